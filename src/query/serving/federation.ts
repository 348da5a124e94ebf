/** Federation: the newest samples of the selected series over the cluster, as the federating server wants them written. */
import { errorText } from '../../lib/base/index.ts';
import type { SeriesColumns } from '../../lib/model/index.ts';
import { federateFamilies, federateProtobuf, federateText } from '../../remote/protocol/index.ts';
import type { FederateOutcome, FederateSpec } from '../../storage/shards/index.ts';
import { type Replicas, selectSeries } from '../distributed/index.ts';
import { parseSelector } from '../promql/index.ts';
import type { AskingQuery } from './remote_replicas.ts';

const deadlineMs = 60_000;
const encoder = new TextEncoder();

/**
 * Never rejects. Data of a node that is down is missing and counted as a warning. Each selector's samples may take
 * `memoryMax` bytes.
 */
export async function federate(
  { selectors, format, externalLabels, nowMs, lookbackMs, scope }: FederateSpec,
  replicasFor: (deadlineMs: number, query: AskingQuery) => Replicas,
  memoryMax: number,
): Promise<FederateOutcome> {
  let anyOf: ReturnType<typeof parseSelector>[];
  try {
    const parsed = selectors.map((text) => parseSelector(text, { emptyAllowed: true }));
    // `{}` is taken and means nothing, as with Prometheus.
    anyOf = parsed.filter((matchers) => matchers.length > 0);
  } catch (error) {
    return { status: 400, message: errorText(error) };
  }
  try {
    const signal = AbortSignal.timeout(deadlineMs);
    let warnings = 0;
    const found = await Promise.all(
      anyOf.map(async (matchers) => {
        const newestAt = { firstMs: nowMs, stepMs: 1, steps: 1 };
        const request = { matchers, fromMs: nowMs - lookbackMs, toMs: nowMs, stepMs: 0, newestAt };
        const { series, isIncomplete } = await selectSeries(
          replicasFor(deadlineMs, { scope }),
          request,
          { timeoutMs: deadlineMs, memoryMax },
          signal,
        );
        if (isIncomplete) warnings++;
        return series;
      }),
    );
    const series = distinct(found);
    const isProtobuf = format.type === 'protobuf';
    const families = federateFamilies(series, externalLabels, isProtobuf);
    const body = isProtobuf
      ? federateProtobuf(families, format.escaping)
      : encoder.encode(federateText(families, format.escaping));
    return { status: 200, body, warnings };
  } catch (error) {
    return { status: 500, message: errorText(error) };
  }
}

/** Deduplicates series that match several selectors, and sorts by labels. */
function distinct(found: readonly (readonly SeriesColumns[])[]): readonly SeriesColumns[] {
  const [only] = found;
  if (found.length === 1 && only !== undefined) return only;
  const byKey = new Map(found.flat().map((series) => [series.labels.key(), series]));
  return [...byKey.values()].sort((a, b) => a.labels.compare(b.labels));
}
