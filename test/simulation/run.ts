/**
 * npm test -- protocols [--seeds N] [--first K] [--seed S] [--minutes M] [--actors N] [--storage N]
 * [--storage-seed S] [--storage-path P] [--until-failure]: runs clusters from seeds K, K+1, ..., N clusters with rule groups,
 * then N histories of a shard, and ends with `N passed, M failed`. --seed runs one cluster alone and prints its trace with
 * every message; --storage-path one history alone.
 */
import { parseArgs } from 'node:util';
import { drawOptions } from './options.ts';
import { simulate } from './simulate.ts';
import { simulateStorage, type Tally } from './storage.ts';
import { simulateVirtualActors } from './virtual_actors.ts';

const { values } = parseArgs({
  options: {
    seeds: { type: 'string', default: '200' },
    first: { type: 'string', default: '1' },
    seed: { type: 'string' },
    minutes: { type: 'string' },
    'until-failure': { type: 'boolean', default: false },
    actors: { type: 'string', default: '100' },
    storage: { type: 'string', default: '2000' },
    'storage-seed': { type: 'string', default: '1' },
    'storage-path': { type: 'string' },
  },
});
const print = (line: string): void => void process.stdout.write(`${line}\n`);
const storagePath = values['storage-path'];
const one = values.seed !== undefined;
const first = Number(values.seed ?? values.first);
const safetyMs = values.minutes === undefined ? undefined : Number(values.minutes) * 60_000;

const progressEveryMs = 30_000;

function simulateClusters(count: number): Tally {
  let passed = 0;
  let failed = 0;
  let toldMs = performance.now();
  for (let seed = first; seed < first + count; seed++) {
    if (performance.now() - toldMs >= progressEveryMs) {
      toldMs = performance.now();
      process.stderr.write(`${passed + failed} of ${count} clusters, ${failed} failed\n`);
    }
    if (simulateCluster(seed)) passed++;
    else failed++;
    if (failed > 0 && values['until-failure']) break;
  }
  return { passed, failed };
}

function simulateCluster(seed: number): boolean {
  const options = drawOptions(seed, safetyMs);
  const result = simulate(options, { messages: one });
  if (result.violation === undefined && !one) return true;
  print(JSON.stringify(options));
  for (const line of one ? result.trace : result.trace.slice(-30)) print(`  ${line}`);
  if (result.violation === undefined) {
    print(
      `  converged ${result.convergedAfterMs} ms after repair, ${result.acknowledged} writes acknowledged`,
    );
    return true;
  }
  const minutes = values.minutes === undefined ? '' : ` --minutes ${values.minutes}`;
  print(`  seed ${seed}: ${result.violation}`);
  print(`  again: npm test -- protocols --seed ${seed}${minutes}`);
  return false;
}

async function simulateActors(count: number): Promise<Tally> {
  let failed = 0;
  for (let seed = first; seed < first + count; seed++) {
    const { violation } = await simulateVirtualActors(seed);
    if (violation === undefined) continue;
    failed++;
    print(`  seed ${seed}: ${violation}`);
    print(`  again: npm test -- protocols --seeds 0 --storage 0 --actors 1 --first ${seed}`);
  }
  return { passed: count - failed, failed };
}

const none: Tally = { passed: 0, failed: 0 };
const clusters = storagePath === undefined ? simulateClusters(one ? 1 : Number(values.seeds)) : none;
if (storagePath === undefined) print(`clusters: ${clusters.passed} passed, ${clusters.failed} failed`);
const actors = one || storagePath !== undefined ? none : await simulateActors(Number(values.actors));
if (!one) print(`rule groups: ${actors.passed} passed, ${actors.failed} failed`);
const firstSeed = Number(values['storage-seed']);
const storage = one
  ? none
  : await simulateStorage({ runs: Number(values.storage), firstSeed, path: storagePath, print });
if (!one) print(`storage: ${storage.passed} passed, ${storage.failed} failed`);
const all = [clusters, actors, storage];
const failures = all.reduce((sum, { failed }) => sum + failed, 0);
print(`${all.reduce((sum, { passed }) => sum + passed, 0)} passed, ${failures} failed`);
process.exitCode = failures === 0 ? 0 : 1;
