/** Compares which series the servers have, metric by metric; if exact, also the number and the sum of their samples. */
import type { Labels } from '../../lib/model/index.ts';
import { metricSelector } from './expressions.ts';
import { counterpartsOf, exampleOf } from './label_differences.ts';
import { troubleOf } from './queries.ts';
import { columnsOf, type Result, type ResultSeries } from './results.ts';
import { both, type Pair, type Reply, sideNames, timeParameter } from './server.ts';
import { type Difference, isIgnored, labelsOf, type Setting } from './setting.ts';
import { judge } from './values.ts';

export interface SeriesReport {
  readonly metrics: number;
  readonly counts: Pair<number>;
  readonly differences: readonly Difference[];
}

/** One series that differs, or a query that failed. */
interface Finding {
  /** Equal for findings that are reported together. */
  readonly kind: string;
  readonly metric: string;
  readonly example: string;
}

interface MetricReport {
  readonly counts: Pair<number>;
  readonly findings: readonly Finding[];
}

const concurrency = 4;
const metricsShownMax = 5;

export async function compareSeries(setting: Setting): Promise<SeriesReport> {
  const range = { start: timeParameter(setting.startMs), end: timeParameter(setting.endMs) };
  const lists = await both(setting.servers, (server) => server.get<string[]>('label/__name__/values', range));
  // Outside exact history, the alerts' own comparison is the better judge of these.
  const names = [...new Set(lists.flat())]
    .sort()
    .filter((name) => setting.isExact || !/^ALERTS(_FOR_STATE)?$/.test(name));
  const counts: [number, number] = [0, 0];
  const groups = new Map<string, { series: number; metrics: Set<string>; example: string }>();
  const queue = names.entries();
  const work = async (): Promise<void> => {
    for (const [index, name] of queue) {
      setting.progress('metrics', index, names.length);
      const report = await (setting.isExact ? compareSamples : comparePresence)(setting, name);
      counts[0] += report.counts[0];
      counts[1] += report.counts[1];
      for (const { kind, metric, example } of report.findings) {
        const group = groups.get(kind) ?? { series: 0, metrics: new Set(), example };
        group.series++;
        group.metrics.add(metric);
        groups.set(kind, group);
      }
    }
  };
  await Promise.all(Array.from({ length: concurrency }, work));
  const differences = [...groups]
    .sort(([, a], [, b]) => b.series - a.series)
    .map(([kind, { series, metrics, example }]) => {
      const more = metrics.size > metricsShownMax ? ` and ${metrics.size - metricsShownMax} more` : '';
      const shown = [...metrics].sort().slice(0, metricsShownMax).join(', ');
      return {
        subject: `${series} ${kind}`,
        details: [`Metrics: ${shown}${more}`, `For example: ${example}`],
      };
    });
  return { metrics: names.length, counts, differences };
}

function instant({ servers }: Setting, query: string, timeMs: number): Promise<Pair<Reply<Result>>> {
  return both(servers, (server) => server.query<Result>('query', { query, time: timeParameter(timeMs) }));
}

/** By the text of their labels, with the metric name that functions drop. */
function seriesOf(
  setting: Setting,
  name: string,
  replies: Pair<Reply<Result>>,
): Pair<Map<string, ResultSeries>> {
  const of = ({ data }: Reply<Result>): Map<string, ResultSeries> => {
    const found = new Map<string, ResultSeries>();
    for (const series of data?.result ?? []) {
      const labels = labelsOf({ ...series.metric, __name__: name });
      if (!isIgnored(setting, labels)) found.set(labels.toString(), series);
    }
    return found;
  };
  return [of(replies[0]), of(replies[1])];
}

const ofJob = ({ metric }: ResultSeries): string =>
  metric['job'] === undefined ? 'series without a job' : `series of job ${JSON.stringify(metric['job'])}`;

function unmatched(name: string, own: Pair<Map<string, ResultSeries>>): Finding[] {
  if (own[0].size === own[1].size && [...own[0].keys()].every((text) => own[1].has(text))) return [];
  const labelsOn = (side: 0 | 1): Labels[] =>
    [...own[side].values()].map(({ metric }) => labelsOf({ ...metric, __name__: name }));
  const sides = [labelsOn(0), labelsOn(1)] as const;
  const pairs = counterpartsOf(sides);
  const paired = new Set(pairs.flatMap(({ labels }) => labels));
  return [
    ...pairs.map((pair) => ({
      kind: `series whose ${pair.difference}`,
      metric: name,
      example: exampleOf(pair),
    })),
    ...sides.flatMap((all, side) =>
      all
        .filter((labels) => !paired.has(labels) && !own[1 - side]?.has(labels.toString()))
        .map((labels) => ({
          kind: `${ofJob({ metric: labels.toRecord() })} only on ${sideNames[side]}`,
          metric: name,
          example: labels.toString(),
        })),
    ),
  ];
}

function failure(name: string, replies: Pair<Reply<Result>>): MetricReport | undefined {
  const [example] = troubleOf(replies);
  if (example === undefined) return undefined;
  return {
    counts: [0, 0],
    findings: [{ kind: 'metrics could not be read completely', metric: name, example }],
  };
}

/** At the end of the range. A series that begins or ends about then may be seen by one server only, or sooner. */
async function comparePresence(setting: Setting, name: string): Promise<MetricReport> {
  const { endMs, lagMs } = setting;
  const selector = metricSelector(name);
  const replies = await instant(setting, selector, endMs);
  const failed = failure(name, replies);
  if (failed !== undefined) return failed;
  const series = seriesOf(setting, name, replies);
  const counts = [series[0].size, series[1].size] as const;
  if (unmatched(name, series).length === 0) return { counts, findings: [] };
  const lasting = new Set<string>();
  for (const timeMs of [endMs - lagMs, endMs + lagMs]) {
    const then = seriesOf(setting, name, await instant(setting, selector, timeMs));
    for (const [side, all] of then.entries())
      for (const text of all.keys()) if (!then[1 - side]?.has(text)) lasting.add(side + text);
  }
  const lastingOn = (side: 0 | 1) =>
    new Map([...series[side]].filter(([text]) => series[1 - side]?.has(text) || lasting.has(side + text)));
  return { counts, findings: unmatched(name, [lastingOn(0), lastingOn(1)]) };
}

async function compareSamples(setting: Setting, name: string): Promise<MetricReport> {
  const { startMs, endMs } = setting;
  const atEnd = { ...setting, startMs: endMs, ignored: [] };
  const findings = new Map<string, Finding>();
  let counts: Pair<number> = [0, 0];
  for (const what of ['count', 'sum']) {
    const replies = await instant(
      setting,
      `${what}_over_time(${metricSelector(name)}[${endMs - startMs}ms])`,
      endMs,
    );
    const failed = failure(name, replies);
    if (failed !== undefined) return failed;
    const series = seriesOf(setting, name, replies);
    if (what === 'count') {
      counts = [series[0].size, series[1].size];
      for (const finding of unmatched(name, series)) findings.set(finding.example, finding);
    }
    for (const [text, a] of series[0]) {
      const b = series[1].get(text);
      if (b === undefined || findings.has(text)) continue;
      const strictness = { isExact: true, tolerance: 0, lagSteps: 0 };
      const [mismatch] = judge(
        columnsOf({ result: [a] }, atEnd),
        columnsOf({ result: [b] }, atEnd),
        strictness,
      ).mismatches;
      if (mismatch === undefined) continue;
      const example = `${text} has a sample ${what} of ${mismatch.values[0] ?? 0} on A and ${mismatch.values[1] ?? 0} on B`;
      findings.set(text, { kind: `${ofJob(a)} with different samples`, metric: name, example });
    }
  }
  return { counts, findings: [...findings.values()] };
}
