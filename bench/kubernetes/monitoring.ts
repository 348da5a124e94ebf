/**
 * Monitoring a Kubernetes cluster: each program in turn scrapes 150 machines of 40 pods, evaluates the given rules and
 * serves the given dashboards. bench/README.md describes the method and the variables.
 */
import { cp, mkdir, mkdtemp, rm, writeFile } from 'node:fs/promises';
import { availableParallelism, tmpdir } from 'node:os';
import { join, resolve } from 'node:path';
import { stringify } from 'yaml';
import { errorText } from '../../src/lib/base/index.ts';
import { intervalMs as parseInterval } from '../../src/server/dashboards/index.ts';
import { type Figure, progress } from '../figure.ts';
import { hasRow } from '../peers/side_by_side.ts';
import { numberIn, pathsIn, variable } from '../peers/variables.ts';
import { chartOf, headlines } from './support/chart.ts';
import { Data, type Scenario } from './support/data.ts';
import { serveTargets } from './support/exporters.ts';
import { readDashboardQueries, readRuleGroups } from './support/inputs.ts';
import { type Measurement, measure } from './support/measure.ts';
import { chosenPrograms, type Program, prometheus } from './support/programs.ts';
import { intervalMs } from './support/series.ts';

type Outcome = Measurement & { readonly comparison: Awaited<ReturnType<Data['compare']>> };

export default async function* monitoring(): AsyncGenerator<Figure> {
  const measuredMs = Math.round(numberIn('MINUTES', 5, 0.5) * 2) * intervalMs;
  const scenario: Scenario = {
    scale: numberIn('SCALE', 1, 0.01),
    churn: numberIn('CHURN', 0, 0),
    apiServerHours: Math.round(numberIn('HOURS', 72, 1)),
    // A longer interval would put the group into one program's measurement and not into another's.
    groups: readRuleGroups(pathsIn('RULES')).map((group) =>
      (parseInterval(group.interval ?? '') ?? 0) > measuredMs
        ? { ...group, interval: `${measuredMs / 1000}s` }
        : group,
    ),
    dashboards: readDashboardQueries(pathsIn('DASHBOARDS')),
  };
  const kept = variable('DATA');
  const root = kept
    ? resolve(kept, `kubernetes-${scenario.scale}-${scenario.churn}`)
    : await mkdtemp(join(tmpdir(), 'torchring-bench-'));
  const outcomes: Record<string, Outcome> = {};
  try {
    const data = new Data(root, scenario);
    const programs = chosenPrograms();
    progress('Loading the history');
    const wanted = programs.filter(
      (program) =>
        programs.find(({ folder }) => folder === program.folder) === program &&
        (!hasRow('run') || !data.has(program)),
    );
    const loads = wanted.map((program) =>
      data.prepare(program, true).then(
        () => progress(`${program.name}: loaded`),
        (error: unknown) => {
          progress(`${program.name}: failed to load: ${errorText(error)}`);
          throw error;
        },
      ),
    );
    for (const load of await Promise.allSettled(loads)) if (load.status === 'rejected') throw load.reason;
    for (const program of hasRow('run') ? programs : []) {
      progress(`${program.name}: bringing the history up to date`);
      const prepared = await data.prepare(program);
      const outcome = await run(program, { root, prepared, data, scenario, measuredMs });
      outcomes[program.name] = outcome;
      await writeReport(scenario, measuredMs, outcomes);
      yield* figuresOf(program, outcome, program === prometheus ? undefined : outcomes[prometheus.name]);
    }
  } finally {
    if (!kept) await rm(root, { recursive: true, force: true });
  }
}

interface Run {
  readonly root: string;
  readonly prepared: string;
  readonly data: Data;
  readonly scenario: Scenario;
  readonly measuredMs: number;
}

/** Runs on a copy of the data, which stays until the next run for the sake of its logs. */
async function run(program: Program, { root, prepared, data, scenario, measuredMs }: Run): Promise<Outcome> {
  const directory = `${prepared}-run`;
  await rm(directory, { recursive: true, force: true });
  await cp(prepared, directory, { recursive: true });
  const ruleFile = join(root, 'rules.yml');
  await writeFile(ruleFile, stringify({ groups: scenario.groups }));
  const { scrapeConfigs, close } = await serveTargets(data.targets);
  const processes = [];
  try {
    progress(`${program.name}: starting`);
    processes.push(...(await program.start(directory, { scrapeConfigs, ruleFile })));
    const url = processes[0]?.url ?? '';
    progress(`${program.name}: measuring at ${url}`);
    const measurement = await measure(processes, scenario, measuredMs);
    if (program === prometheus || !hasRow('compare')) return { ...measurement, comparison: undefined };
    progress(`${program.name}: comparing results`);
    return { ...measurement, comparison: await data.compare(url) };
  } finally {
    await Promise.all(processes.map((one) => one.kill()));
    close();
  }
}

function* figuresOf(
  { name, isPromql }: Program,
  outcome: Outcome,
  baseline: Outcome | undefined,
): Generator<Figure> {
  const rows: typeof headlines = [
    ...headlines,
    { title: 'Mean memory', unit: 'MB', of: (one) => one.meanMegabytes },
    { title: 'Successful scrapes', unit: 'per target', of: (one) => one.scrapesPerTarget },
    { title: 'Scraped', unit: 'series', of: (one) => one.scrapedSeries },
    { title: 'Recorded', unit: 'series', of: (one) => one.recordedSeries },
  ];
  for (const { title, unit, of } of rows)
    yield {
      figure: `${name}: ${title}`,
      value: of(outcome),
      unit,
      ...(baseline && { peer: prometheus.name, peerValue: of(baseline) }),
    };
  const { failedRules, comparison } = outcome;
  const limit = isPromql ? { max: 0 } : {};
  if (isPromql)
    for (const text of [...failedRules, ...(comparison?.differences ?? [])]) progress(`${name}: ${text}`);
  yield { figure: `${name}: Failed`, value: failedRules.length, unit: 'rules', ...limit };
  if (comparison === undefined) return;
  const unit = `of ${comparison.compared} (${comparison.nonEmpty} are not empty)`;
  yield {
    figure: `${name}: Results unlike Prometheus'`,
    value: comparison.differences.length,
    unit,
    ...limit,
  };
}

async function writeReport(
  { scale, churn, groups, dashboards }: Scenario,
  measuredMs: number,
  programs: Readonly<Record<string, Outcome>>,
): Promise<void> {
  const directory = variable('OUT');
  if (!directory) return;
  const [cores, rules] = [availableParallelism(), groups.flatMap((group) => group.rules).length];
  const series = Object.values(programs)[0]?.scrapedSeries.toLocaleString('en');
  const caption = `A Kubernetes cluster of ${series} series, ${rules} rules and ${dashboards.length} dashboard queries. All nodes share ${cores} cores.`;
  await mkdir(directory, { recursive: true });
  await writeFile(
    join(directory, 'kubernetes.json'),
    JSON.stringify({ scale, churn, cores, rules, measuredMs, programs, dashboards }, null, 2),
  );
  await writeFile(join(directory, 'kubernetes.svg'), chartOf(caption, programs));
}
