/**
 * `npm test -- days [--seeds N] [--first K] [--size small|large]`: days of seeds K, K+1, ... beside the reference;
 * ends with `N passed, M failed`. `--seed S` runs one, and prints its plan and all that happened. `--with` and `--without`
 * add features and disturbances to those of each seed, or remove them. `--copies` sets the replication factor.
 */
import { parseArgs } from 'node:util';
import { disturbances, drawDay, drawOptions, features } from './draw_day.ts';
import { SimulatedDay } from './simulated_day.ts';

const { values } = parseArgs({
  options: {
    seeds: { type: 'string', default: '100' },
    first: { type: 'string', default: '1' },
    seed: { type: 'string' },
    size: { type: 'string' },
    with: { type: 'string' },
    without: { type: 'string' },
    copies: { type: 'string' },
    minutes: { type: 'string' },
  },
});
const print = (line: string): void => void process.stdout.write(`${line}\n`);

function numberOf(name: 'seed' | 'seeds' | 'first' | 'copies' | 'minutes'): number | undefined {
  const value = values[name] === undefined ? undefined : Number(values[name]);
  if (value === undefined || (Number.isSafeInteger(value) && value > 0)) return value;
  throw new Error(`--${name} takes a number from 1 on`);
}

function namesOf(name: 'with' | 'without'): string[] {
  const [names, known] = [values[name]?.split(',') ?? [], [...features, ...disturbances] as string[]];
  if (names.every((one) => known.includes(one))) return names;
  throw new Error(`--${name} takes a comma-separated list of: ${known.join(', ')}`);
}

if (![undefined, 'small', 'large'].includes(values.size)) throw new Error('--size takes small or large');
const [added, removed] = [namesOf('with'), namesOf('without')];
const chosen = <T extends string>(all: readonly T[], drawn: readonly T[]): T[] =>
  all.filter((one) => added.includes(one) || (drawn.includes(one) && !removed.includes(one)));
const flags = (['size', 'with', 'without', 'copies', 'minutes'] as const)
  .map((name) => (values[name] === undefined ? '' : ` --${name} ${values[name]}`))
  .join('');
const isOne = values.seed !== undefined;
const first = numberOf(isOne ? 'seed' : 'first') as number;
const count = isOne ? 1 : (numberOf('seeds') as number);
const differencesShown = isOne ? Number.POSITIVE_INFINITY : 5;

const progressEvery = 10;

let failed = 0;
const totals = { scrapes: 0, states: 0, pages: 0 };
for (let seed = first; seed < first + count; seed++) {
  const drawn = drawOptions(seed, values.size === undefined ? undefined : values.size === 'large');
  const disturbed = chosen(disturbances, drawn.disturbances);
  const stopsNode = disturbed.some((kind) => ['kill', 'restart', 'crashes'].includes(kind));
  const options = {
    ...drawn,
    nodes: stopsNode ? Math.max(3, drawn.nodes) : drawn.nodes,
    copies: numberOf('copies') ?? drawn.copies,
    minutes: numberOf('minutes') ?? drawn.minutes,
    features: chosen(features, drawn.features),
    disturbances: disturbed,
  };
  const day = drawDay(options);
  const simulated = new SimulatedDay(day);
  const { differences, counts } = await simulated.run().catch((error: Error) => ({
    differences: [`${error.stack}`],
    counts: undefined,
  }));
  for (const what of ['scrapes', 'states', 'pages'] as const) totals[what] += counts?.[what] ?? 0;
  if (isOne) print([JSON.stringify(day), ...simulated.cluster.trace].join('\n'));
  if (!isOne && (seed - first + 1) % progressEvery === 0)
    process.stderr.write(`${seed - first + 1} of ${count} days\n`);
  if (differences.length === 0) continue;
  failed++;
  print([JSON.stringify(options), ...differences.slice(0, differencesShown)].join('\n  '));
  if (differences.length > differencesShown) print(`  and ${differences.length - differencesShown} more`);
  print(`  again: npm test -- days --seed ${seed}${flags}`);
}
print(`Compared ${totals.scrapes} scrapes, ${totals.states} alert states and ${totals.pages} pages`);
print(`${count - failed} passed, ${failed} failed`);
process.exitCode = failed === 0 ? 0 : 1;
