/** "What changed?": ranks the metrics of a selector by how much a range differs from the time before. See docs/design/queries.md. */
import { Matcher, MatchType, metricNameLabel } from '../../../lib/model/index.ts';
import { isMemoryError, parseSelector, QueryError } from '../../promql/index.ts';
import type { Period, Reader } from '../reader.ts';
import type { Change, ChangesTask, ChangesView, Range } from '../types.ts';
import { type Comparison, type Metric, type MetricChanges, metricChanges } from './metric_changes.ts';
import { baselineSteps, baselineValuesMin, firstRangeStep, rangeSteps } from './score.ts';

const namesMax = 10_000;
const queriesAtOnce = 4;
const intervalMsDefault = 15_000;
/** The time before the range in which the sample interval is measured. */
const probedMs = 3_600_000;
const namesShownMax = 5;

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
      return suffix === 'count' ? [{ name, type: 'summed' }] : [];
    if (suffix === 'created' && all.has(`${family}_total`)) return [];
    if (type === 'histogram') return [{ name, type: 'native' }];
    return [{ name, type: type === 'counter' || suffix === 'total' ? 'counter' : 'unknown' }];
  });
}

function gridOf({ startMs, endMs }: ChangesTask, intervalMs: number): Range {
  const stepMs = Math.max(intervalMs, 1000 * Math.ceil((endMs - startMs) / rangeSteps / 1000));
  const steps = firstRangeStep + Math.ceil((endMs - startMs) / stepMs);
  return { startMs: endMs - (steps - 1) * stepMs, endMs, stepMs, instant: false };
}

const named = (name: string, matchers: readonly Matcher[]): Matcher[] => [
  ...matchers,
  Matcher.create(MatchType.Equal, metricNameLabel, name),
];

const periodOf = ({ startMs, endMs }: Range): Period => ({ fromMs: startMs, toMs: endMs });

const isTooLarge = (error: unknown): boolean =>
  isMemoryError(error) || (error instanceof QueryError && error.message.includes('too many samples'));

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
        if (!(error instanceof QueryError && ['execution', 'timeout'].includes(error.errorType))) {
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

const isTargetDown = ({ metric, measure, before, after }: Change): boolean =>
  metric === 'up' && measure === 'value' && after < before;

/** Series that stop or start together, such as a target's, share one entry. Each metric gets at most one. */
function ranked(changes: readonly Change[]): Change[] {
  const sorted = changes.toSorted(
    (a, b) =>
      Number(isTargetDown(b)) - Number(isTargetDown(a)) ||
      b.score - a.score ||
      (a.metric < b.metric ? -1 : 1),
  );
  const alike = Map.groupBy(sorted, (change) =>
    change.measure === 'series' ? JSON.stringify([change.labels, change.after > change.before]) : change,
  );
  const folded = Array.from(alike.values(), (group) => ({
    ...(group[0] as Change),
    similar: group.length - 1,
  }));
  const byMetric = Map.groupBy(folded, (change) => (change.similar > 0 ? change : change.metric));
  return Array.from(byMetric.values(), ([first]) => first as Change);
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
  const grid = gridOf(task, intervalMs);
  const names = await reader.labelValues(metricNameLabel, selector, periodOf(grid), namesMax + 1);
  if (names.length > namesMax)
    reader.warnings.add(`only the first ${namesMax} metric names were compared; add a label matcher`);
  const metrics = metricsOf(names.slice(0, namesMax), task.types);
  const results = await compareAll(metrics, { reader, matchers, grid, intervalMs });
  const found = results.filter(({ series }) => series > 0);
  // Without a baseline, every metric would count as new.
  const hasBaseline = found.some(({ firstStep }) => firstStep < baselineSteps - baselineValuesMin);
  if (found.length > 0 && !hasBaseline)
    reader.warnings.add(
      'these series have too few samples before the range to compare it with; start it later',
    );
  return {
    baselineStart: grid.startMs / 1000,
    start: task.startMs / 1000,
    end: task.endMs / 1000,
    step: grid.stepMs / 1000,
    metrics: found.length,
    series: found.reduce((sum, { series }) => sum + series, 0),
    changes: hasBaseline ? ranked(found.flatMap(({ changes }) => changes)).slice(0, task.limit) : [],
  };
}
