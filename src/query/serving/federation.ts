/** Federation: the newest samples of the selected series over the cluster, in the format that the client requests. */

import { FederateBody } from '../../formats/remote/index.ts';
import { errorText, inSlices } from '../../lib/base/index.ts';
import type { FederateOutcome, FederateSpec } from '../../storage/shards/index.ts';
import {
  assertAcceptable,
  IncompleteResultError,
  lossWarnings,
  selectInBatches,
} from '../distributed/index.ts';
import { parseSelectors } from '../promql/index.ts';
import { beginRead, type ReadDeps } from './cluster_reads.ts';

const deadlineMs = 60_000;

/** Never rejects. All selectors share one budget. */
export async function federate(
  { selectors, format, externalLabels, nowMs, lookbackMs, partialResponse = true, ...asking }: FederateSpec,
  deps: ReadDeps,
  signal: AbortSignal,
): Promise<FederateOutcome> {
  let anyOf: ReturnType<typeof parseSelectors>;
  try {
    const parsed = parseSelectors(selectors, { emptyAllowed: true });
    // `{}` is accepted and ignored, as in Prometheus.
    anyOf = parsed.filter((matchers) => matchers.length > 0);
  } catch (error) {
    return { status: 400, message: errorText(error) };
  }
  let read: ReturnType<typeof beginRead> | undefined;
  try {
    read = beginRead(deps, asking, deadlineMs, signal);
    const { pace, charge } = read.budget;
    const body = new FederateBody(format, externalLabels, charge);
    const newestAt = { firstMs: nowMs, stepMs: 1, steps: 1 };
    const selection = { anyOf, fromMs: nowMs - lookbackMs, toMs: nowMs, newestAt };
    const { lost, expired } = lossWarnings(read.replicas, selection);
    assertAcceptable({ warnings: [...lost, ...expired] }, partialResponse);
    let warnings = lost.length + expired.length;
    // Listing the series first takes longer than reading one sample of each, and a scrape has a short timeout.
    const wholeBytesMax = Math.ceil(deps.memoryMax / 2) || Number.MAX_SAFE_INTEGER;
    for await (const batch of selectInBatches(read, selection, wholeBytesMax)) {
      if (batch.isIncomplete) {
        assertAcceptable({ ...batch, warnings: ['a replica may be out of date'] }, partialResponse);
        warnings ||= 1;
      }
      await inSlices(body.add(batch.series), pace);
    }
    return { status: 200, body: await inSlices(body.finish(), pace), warnings };
  } catch (error) {
    return { status: error instanceof IncompleteResultError ? 503 : 500, message: errorText(error) };
  } finally {
    read?.end();
  }
}
