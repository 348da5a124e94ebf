/**
 * The records that replicas receive in addition to WAL records (docs/formats/wal-frame.md); replica_batches.ts reads
 * them. All are encoded in the caller's writer.
 */
import type { ByteWriter } from '../../../../lib/base/index.ts';
import {
  isStaleAt,
  isStartZeroAt,
  type Labels,
  PackedHistograms,
  type WriteBatch,
} from '../../../../lib/model/index.ts';
import type { LooseSamples } from '../../memory/head_snapshot.ts';
import type { HeadStore } from '../../memory/head_store.ts';
import { encodeSamples, noSamples, type SampleParts } from '../../wal/record.ts';
import { SampleVerdict } from '../write/verdicts.ts';

/** The bytes written so far. */
export function copyOf({ bytes, length }: ByteWriter): Uint8Array<ArrayBuffer> {
  return bytes.slice(0, length);
}

/**
 * Encodes the samples that a batch repeated, with the series IDs from the head. It uses the lowest epoch, so
 * it only fills gaps. If nothing was repeated the record is empty but keeps its place in the order.
 */
export function repeatedRecord(
  payload: ByteWriter,
  batch: WriteBatch,
  verdicts: Uint8Array | undefined,
  head: HeadStore,
  shard: number,
): Uint8Array<ArrayBuffer> {
  const { refs, timestamps, values } = batch;
  const ids = new Uint32Array(refs.length);
  const times = new Float64Array(refs.length);
  // Values move as words, so that no bit changes.
  const from = new Uint32Array(values.buffer, values.byteOffset, refs.length * 2);
  const words = new Uint32Array(refs.length * 2);
  const picks: number[] = [];
  let [count, series, ref, id] = [0, -1, -1, 0];
  for (let i = 0; i < refs.length; i++) {
    if (verdicts?.[i] !== SampleVerdict.duplicate) continue;
    // Such a zero counts as a duplicate even if it was never stored.
    if (isStartZeroAt(batch, i)) continue;
    // Handoff batches are grouped by series, so look up each series only once.
    if (refs[i] !== series) {
      series = refs[i] as number;
      ref = head.find(shard, batch.series.at(series) as Labels);
      id = ref < 0 ? 0 : head.idOf(ref);
    }
    if (id === 0) continue;
    // The dropped marker of an unknown series also counts as a duplicate, and a later sample may have created the series.
    if (isStaleAt(batch, i) && !head.holds(ref, timestamps[i] as number, values, i, batch.histograms))
      continue;
    ids[count] = id;
    times[count] = timestamps[i] as number;
    words[count * 2] = from[i * 2] as number;
    words[count * 2 + 1] = from[i * 2 + 1] as number;
    if (batch.histograms !== undefined) picks.push(i);
    count++;
  }
  head.endAppends();
  const histograms = batch.histograms?.pick(picks);
  return recordOf(payload, {
    ...noSamples,
    count,
    ids,
    times,
    values: new Float64Array(words.buffer),
    ...(histograms && { histograms }),
  });
}

export function looseRecord({
  id,
  epoch,
  count,
  times,
  values,
  histograms,
  startTimes,
}: LooseSamples): SampleParts {
  return {
    epoch,
    newSeries: [],
    count,
    ids: new Uint32Array(count).fill(id),
    times,
    values,
    ...(histograms && { histograms: PackedHistograms.ofColumn(histograms) }),
    ...(startTimes === undefined ? {} : { startTimes }),
  };
}

export function recordOf(payload: ByteWriter, parts: SampleParts): Uint8Array<ArrayBuffer> {
  payload.reset();
  encodeSamples(payload, parts);
  return copyOf(payload);
}
