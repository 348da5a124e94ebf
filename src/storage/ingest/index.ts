export { metadataShard } from './batch_split.ts';
export { emptyOutcome, type IngestOutcome } from './ingest_outcome.ts';
export { shortSamplesMax } from './long_batch.ts';
export { otlpOutcome } from './otlp_outcome.ts';
export { ReceivedWrites } from './received_writes.ts';
export { nothingWritten, RemoteWrites } from './remote_writes.ts';
export { Router } from './router.ts';
export { mergeUses, type SenderUse } from './senders/sender_uses.ts';
export type { SelectFromCluster } from './stored_samples.ts';
