/** The calls to a worker's router. */
import {
  type CallHandlers,
  type LocalCall,
  localCall,
  type WorkerCall,
  workerCall,
} from '../../lib/calls/index.ts';
import { decodeWriteBatch } from '../../lib/model/index.ts';
import type { IngestOutcome } from './ingest_outcome.ts';
import type { RefusedSeries } from './refused_series.ts';
import type { Router } from './router.ts';
import type { SenderUse } from './senders/sender_uses.ts';

/** Stores an encoded write batch. */
export const ingestCall: LocalCall<Uint8Array, IngestOutcome> = localCall('ingest', { deadlineMs: 30_000 });
export const sendersCall: WorkerCall<void, SenderUse> = workerCall('senders');
/** The deadline is short, because an alert that is about to resolve waits for it. */
export const refusedSeriesCall: WorkerCall<{ metrics?: readonly string[] | undefined }, RefusedSeries> =
  workerCall('refusedSeries', { deadlineMs: 1_000 });

export function handleIngestCalls({ calls, router }: { calls: CallHandlers; router: Router }): void {
  calls.handle(ingestCall, (batch) => router.ingest(decodeWriteBatch(batch)));
  calls.handle(sendersCall, () => router.senders.uses());
  calls.handle(refusedSeriesCall, ({ metrics }) => router.refusals.list(metrics));
}
