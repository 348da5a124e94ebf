/** What a batch must satisfy as a whole before any of its samples is admitted. */
import type { WriteBatch } from '../../../../lib/model/index.ts';
import { StoreError, storeErrorCodes } from '../../errors.ts';

/** A batch comes from other threads and nodes: refuses one whose columns contradict each other. */
export function assertConsistent(batch: WriteBatch): void {
  const fault = columnFault(batch) ?? sampleFault(batch);
  if (fault !== undefined)
    throw new StoreError(storeErrorCodes.badBatch, `the write batch is inconsistent: ${fault}`);
}

function columnFault(batch: WriteBatch): string | undefined {
  const { refs, series } = batch;
  const count = refs.length;
  const { timestamps, values, histograms, startTimes } = batch;
  if (timestamps.length !== count) return `${timestamps.length} timestamps for ${count} samples`;
  if (values.length !== count) return `${values.length} values for ${count} samples`;
  if ((histograms?.length ?? count) !== count) return `${histograms?.length} histograms for ${count} samples`;
  if ((startTimes?.length ?? count) !== count) return `${startTimes?.length} startTimes for ${count} samples`;
  const { storeRefs } = batch;
  if (storeRefs !== undefined && storeRefs.length < series.length)
    return `${storeRefs.length} store references for ${series.length} series`;
  for (const { ref, timestampMs } of batch.exemplars ?? []) {
    if (!(ref < series.length)) return `an exemplar names series ${ref} of ${series.length}`;
    if (!Number.isSafeInteger(timestampMs)) return `an exemplar has time ${timestampMs}`;
  }
  return undefined;
}

function sampleFault({ refs, timestamps, series }: WriteBatch): string | undefined {
  for (let i = 0; i < refs.length; i++) {
    if ((refs[i] as number) >= series.length)
      return `sample ${i} names series ${refs[i]} of ${series.length}`;
    if (!Number.isSafeInteger(timestamps[i])) return `sample ${i} has time ${timestamps[i]}`;
  }
  return undefined;
}

/** Throws StoreError unless the epoch fits its stored width. */
export function assertEpoch(epoch: number): void {
  if (Number.isInteger(epoch) && epoch >= 0 && epoch <= 0xffff_ffff) return;
  throw new StoreError(storeErrorCodes.badBatch, `epoch ${epoch} is not an unsigned 32-bit number`);
}
