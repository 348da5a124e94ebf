/** "What changed?": ranks the metrics of a selector by how much a range differs from the time before. See docs/design/queries.md. */
import { formatDuration, Matcher, MatchType, metricNameLabel } from '../../../lib/model/index.ts';
import { parseSelector, QueryError } from '../../promql/index.ts';
import { type Period, type Reader, selectorText } from '../reader.ts';
import type { ChangesTask, ChangesView, Range } from '../types.ts';
import { baselineSteps, baselineValuesMin } from './baseline.ts';
import { gridOf, timeOf } from './grid.ts';
import {
  type Comparison,
  type Metric,
  type MetricChanges,
  metricChanges,
  targetOf,
} from './metric_changes.ts';
import { familyOf, groupsOf, ranked, sourceLabels } from './ranking.ts';
import { rangeSteps, scoreMin } from './score.ts';

const namesMax = 10_000;
const queriesAtOnce = 4;
const intervalMsDefault = 15_000;
/** The time before the range in which the sample interval is measured. */
const probedMs = 3_600_000;
const namesShownMax = 5;
const fineSteps = 240;

/** Skips metrics that another metric of their family represents, and the ALERTS series. */
function metricsOf(names: readonly string[], types: ChangesTask['types']): Metric[] {
  const all = new Set(names);
  return names.flatMap((name): Metric[] => {
    const [, family = name, suffix] = /^(.+)_(bucket|count|sum|total|created)$/.exec(name) ?? [];
    const isSummed = all.has(`${family}_count`) && all.has(`${family}_sum`);
    const type = types.get(name);
    if (/^ALERTS(_FOR_STATE)?$/.test(name)) return [];
    if (type === 'gauge') return [{ name, type }];
    if (isSummed && suffix !== undefined && suffix !== 'total')
      return suffix === 'count' ? [{ name, type: all.has(`${family}_bucket`) ? 'classic' : 'summary' }] : [];
    if (suffix === 'created' && all.has(`${family}_total`)) return [];
    if (type === 'histogram') return [{ name, type: 'native' }];
    return [{ name, type: type === 'counter' || suffix === 'total' ? 'counter' : 'unknown' }];
  });
}

const named = (name: string, matchers: readonly Matcher[]): Matcher[] => [
  ...matchers,
  Matcher.create(MatchType.Equal, metricNameLabel, name),
];

const periodOf = ({ startMs, endMs }: Range): Period => ({ fromMs: startMs, toMs: endMs });

const isTooLarge = (error: unknown): boolean => error instanceof QueryError && error.limit !== undefined;

const isOfOneQuery = (error: unknown): error is QueryError =>
  error instanceof QueryError && ['execution', 'timeout'].includes(error.errorType);

async function compare(metric: Metric, comparison: Comparison): Promise<MetricChanges> {
  const { reader, matchers, grid } = comparison;
  const found = await metricChanges(metric, comparison).catch((error: unknown) => {
    if (!isTooLarge(error)) throw error;
    reader.warnings.add(
      `${metric.name} has too many series for one query, so it is compared by instance only`,
    );
    return metricChanges(metric, { ...comparison, isByInstance: true });
  });
  if (found.series > 0) return found;
  // The selection may include jobs with a longer scrape interval.
  const intervalMs = (await reader.sampleIntervalMs(named(metric.name, matchers), periodOf(grid))) ?? 0;
  return intervalMs > comparison.intervalMs ? metricChanges(metric, { ...comparison, intervalMs }) : found;
}

/** A metric that fails, or is not reached before the timeout, is named in a warning. */
async function compareAll(metrics: readonly Metric[], comparison: Comparison): Promise<MetricChanges[]> {
  const results: MetricChanges[] = [];
  const failures = new Map<string, string[]>();
  const waiting = metrics.toReversed();
  const work = async (): Promise<void> => {
    for (let metric = waiting.pop(); metric !== undefined; metric = waiting.pop()) {
      try {
        results.push(await compare(metric, comparison));
      } catch (error) {
        if (!isOfOneQuery(error)) {
          waiting.length = 0;
          throw error;
        }
        const reason = error.errorType === 'timeout' ? 'the request reached --query.timeout' : error.message;
        const names = failures.get(reason) ?? [];
        failures.set(reason, names);
        names.push(metric.name);
      }
    }
  };
  await Promise.all(Array.from({ length: queriesAtOnce }, work));
  for (const [reason, names] of failures) {
    const some = names.slice(0, namesShownMax).join(', ') + (names.length > namesShownMax ? ', …' : '');
    comparison.reader.warnings.add(
      `${names.length} of ${metrics.length} metrics were not compared (${some}): ${reason}`,
    );
  }
  return results;
}

/** The first step at which each target of the selected series is present. */
async function firstSteps(
  selector: Matcher[],
  windowMs: number,
  grid: Range,
  reader: Reader,
): Promise<Map<string, number>> {
  const present = `present_over_time(${selectorText(selector)}[${formatDuration(windowMs)}])`;
  const series = await reader
    .query(`group by (${sourceLabels}) (${present})`, grid)
    .catch((error: unknown) => {
      // The comparison works without them, and warns about these limits itself.
      if (isOfOneQuery(error)) return [];
      throw error;
    });
  return new Map(
    series.map(({ labels, timestamps }) => [
      targetOf(labels),
      ((timestamps[0] as number) - grid.startMs) / grid.stepMs,
    ]),
  );
}

/** When a metric began, more exactly than the grid shows. */
async function firstTimeMs(
  { name, firstStep }: MetricChanges,
  matchers: readonly Matcher[],
  grid: Range,
  reader: Reader,
): Promise<number> {
  const stepMs = 1000 * Math.ceil(grid.stepMs / fineSteps / 1000);
  const endMs = timeOf(grid, firstStep);
  const fine = { startMs: endMs - fineSteps * stepMs, endMs, stepMs, instant: false };
  const firsts = await firstSteps(named(name, matchers), stepMs, fine, reader);
  return timeOf(
    fine,
    [...firsts.values()].reduce((min, first) => Math.min(min, first), fineSteps),
  );
}

/** By metric, the source labels that its series share, unless the whole selection does. */
function sourcesOf(found: readonly MetricChanges[]): (metric: string) => [string, string][] {
  const telling = sourceLabels.filter(
    (name) => new Set(found.map(({ source }) => source.get(name))).size > 1,
  );
  const sources = new Map(found.map(({ name, source }) => [familyOf(name), source]));
  return (metric) => [...(sources.get(familyOf(metric)) ?? [])].filter(([name]) => telling.includes(name));
}

/** Rejects with QueryError `bad_data` for an invalid selector, or as a query does. */
export async function findChanges(task: ChangesTask, reader: Reader): Promise<ChangesView> {
  const selector = parseSelector(task.selector);
  const matchers = selector.filter(({ name }) => name !== metricNameLabel);
  const probed = { fromMs: task.startMs - probedMs, toMs: task.endMs };
  const intervalMs =
    (await reader.sampleIntervalMs(named('up', matchers), probed)) ??
    (await reader.sampleIntervalMs(selector, probed)) ??
    intervalMsDefault;
  let grid = gridOf(task, intervalMs);
  const names = await reader.labelValues(metricNameLabel, selector, periodOf(grid), namesMax + 1);
  if (names.length > namesMax)
    reader.warnings.add(`only the first ${namesMax} metric names were compared; add a label matcher`);
  const metrics = metricsOf(names.slice(0, namesMax), task.types);
  const compareOn = async (on: Range): Promise<MetricChanges[]> => {
    const targets = await firstSteps(named('up', matchers), on.stepMs, on, reader);
    const results = await compareAll(metrics, { reader, matchers, grid: on, intervalMs, targets });
    return results.filter(({ series }) => series > 0).sort((a, b) => a.firstStep - b.firstStep);
  };
  let found = await compareOn(grid);
  if (found[0] !== undefined && found[0].firstStep > baselineSteps - rangeSteps) {
    const fitted = gridOf(task, intervalMs, await firstTimeMs(found[0], matchers, grid, reader));
    const isSame = fitted.startMs === grid.startMs && fitted.stepMs === grid.stepMs;
    const again = isSame ? found : await compareOn(fitted);
    // It finds nothing if the first pass has used up the time.
    if (again.length > 0) [grid, found] = [fitted, again];
  }
  const firstStep = found[0]?.firstStep ?? 0;
  // Without a baseline, every metric would count as new.
  const hasBaseline = firstStep <= baselineSteps - baselineValuesMin;
  if (!hasBaseline)
    reader.warnings.add('these series have too few samples to compare; try again after a few more scrapes');
  else if (grid.rangeStartMs > task.startMs)
    reader.warnings.add(
      `these series have too few samples before the range, so its last ${formatDuration(task.endMs - grid.rangeStartMs)} are compared with the time since they began`,
    );
  const changes = hasBaseline ? ranked(found.flatMap((one) => one.changes)) : [];
  const listed = changes.slice(0, task.limit);
  return {
    baselineStart: (hasBaseline ? timeOf(grid, firstStep) : grid.rangeStartMs) / 1000,
    start: grid.rangeStartMs / 1000,
    end: task.endMs / 1000,
    step: grid.stepMs / 1000,
    metrics: found.length,
    series: found.reduce((sum, { series }) => sum + series, 0),
    groups: groupsOf(changes, sourcesOf(found)),
    changes: listed.filter(({ score }) => score >= scoreMin),
    slightChanges: listed.filter(({ score }) => score < scoreMin),
  };
}
