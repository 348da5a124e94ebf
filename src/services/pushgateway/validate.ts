/** The consistency checks that need no other group. The node that receives a push runs them. */
import { HistogramError, isValidMetricName, quoteGo } from '../../lib/model/index.ts';
import { InconsistentPush } from './errors.ts';
import {
  encodeValues,
  failureTimeName,
  type LabelPairs,
  type ParsedFamily,
  pushTimeName,
  type StoredFamily,
} from './group.ts';
import { isPushableLabelName } from './grouping_key.ts';
import { storedSamples } from './samples.ts';
import type { Steps } from './steps.ts';

export function metricError(name: string, labels: LabelPairs, reason: string): InconsistentPush {
  const pairs = labels.map(([label, value]) => `${label}=${quoteGo(value)}`);
  return new InconsistentPush(`collected metric ${quoteGo(name)} {${pairs.join(',')}} ${reason}`);
}

/** Throws InconsistentPush. */
export function* validateFamilies(
  families: readonly ParsedFamily[],
  grouping: LabelPairs,
): Steps<StoredFamily[]> {
  const stored: StoredFamily[] = [];
  for (const family of families) {
    if (family.name === pushTimeName || family.name === failureTimeName) continue;
    if (!isValidMetricName(family.name)) throw new InconsistentPush('a metric family has no valid name');
    const metrics = [];
    let seriesCount = 0;
    for (const metric of family.metrics) {
      seriesCount += validateMetric(family, metric, grouping);
      metrics.push([metric.labels, encodeValues(metric.values)] as const);
      yield;
    }
    stored.push({ ...family, metrics, seriesCount, pushedMs: 0 });
  }
  return stored;
}

/** Returns the number of its series. */
function validateMetric(
  { name, type }: ParsedFamily,
  { labels, values }: ParsedFamily['metrics'][number],
  grouping: LabelPairs,
): number {
  if (Object.hasOwn(values, 'timestampMs'))
    throw new InconsistentPush('pushed metrics must not have timestamps');
  const invalid = (reason: string): InconsistentPush => metricError(name, labels, reason);
  if (values[type] === undefined) throw invalid(`is not a ${type.toUpperCase()}`);
  if (new Map(labels).size < labels.length) throw invalid('has two or more labels with the same name');
  for (const [label] of [...labels, ...grouping]) {
    if (!isPushableLabelName(label)) throw invalid(`has a label with an invalid name: ${label}`);
    if ((type === 'summary' && label === 'quantile') || (type === 'histogram' && label === 'le')) {
      throw invalid(`must not have an explicit "${label}" label`);
    }
  }
  try {
    return storedSamples(type, values).length;
  } catch (error) {
    throw error instanceof HistogramError
      ? invalid(`is not a valid native histogram: ${error.message}`)
      : error;
  }
}
