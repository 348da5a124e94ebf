/** Tells the cluster what a restore or a backfill has filled in, so that its known gaps shrink. */
import { errorText } from '../../lib/base/index.ts';
import type { FilledRange } from '../../lib/model/index.ts';
import type { TransferClient } from '../../storage/transfer/index.ts';

/** Never rejects: the samples are stored, and a gap that stays only keeps a warning. */
export async function reportFilled(
  client: TransferClient,
  { fromMs, toMs, metric, labels = [], keepsDoubts }: FilledRange,
  warn: (text: string) => void,
): Promise<void> {
  const range = { start: `${Math.max(0, fromMs) / 1000}`, end: `${toMs / 1000}` };
  const query = new URLSearchParams({ ...range, ...(metric !== undefined && { metric }) });
  for (const label of labels) query.append('label', label);
  if (keepsDoubts === false) query.set('doubts', 'clear');
  await client
    .call({ method: 'POST', path: `/api/v1/cluster/gaps/filled?${query}` })
    .catch((error: unknown) => warn(`Warning: failed to update the list of gaps: ${errorText(error)}`));
}
