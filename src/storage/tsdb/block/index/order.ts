/**
 * The order of series in a block: by metric name, then by labels. A query names its metric nearly always, so that its
 * series are neighbours and fill few pages.
 */
import { compareBytes, type Labels } from '../../../../lib/model/index.ts';

export function compareMetricFirst(a: Labels, b: Labels): number {
  return compareBytes(a.metricName, b.metricName) || a.compare(b);
}
