/**
 * Sends a head to another replica in its compressed form, and takes it in there. Chunks can only be given to series without
 * samples. For any other, they are decoded in a head of their own, and merged like samples from a handoff.
 */
import { ByteFormatError } from '../../../../lib/base/index.ts';
import { type DataFormat, SymbolTable } from '../../../../lib/model/index.ts';
import type { LooseSamples } from '../../memory/head_snapshot.ts';
import { HeadStore } from '../../memory/head_store.ts';
import { encodeHeadPart, type HeadPart } from '../../wal/head_part.ts';
import { Batches, type ExportedBatch, exportHead } from './export.ts';

const partBytes = 256 << 10;
const batchSamples = 20_000;

/**
 * Encoded parts, and batches with the samples that are in no chunk. Series may come and go between the steps, and samples
 * that are flushed meanwhile may be left out.
 */
export function* sendHead(
  shard: number,
  head: HeadStore,
  format: DataFormat,
): Generator<Uint8Array | ExportedBatch> {
  const batches = new Batches(batchSamples);
  const full: ExportedBatch[] = [];
  const parts = head.snapshots.transfer(shard, partBytes, format, (samples) =>
    full.push(...batches.add(samples)),
  );
  for (const part of parts) {
    if (part.series.length > 0) yield encodeHeadPart(part);
    yield* full.splice(0);
  }
  yield* batches.rest();
}

/** Gives the chunks to series without samples, by their place in the part. Returns whether any has start times. */
export function takeChunks(
  head: HeadStore,
  { chunks }: HeadPart,
  { shard, fromMs, refs }: { shard: number; fromMs: number; refs: readonly number[] },
): boolean {
  const target = { shard, fromMs, refOf: (id: number): number => refs[id - 1] ?? -1 };
  return chunks.map((bytes) => head.snapshots.take(bytes, target)).includes(true);
}

/** Throws ByteFormatError. */
export function batchesOfPart(part: HeadPart): Generator<ExportedBatch> {
  return exportHead(0, headOf(part, 1).head, batchSamples);
}

/** The series are numbered from `firstId`. Throws ByteFormatError. */
export function samplesOfPart(part: HeadPart, firstId: number): Generator<LooseSamples> {
  const { head, refs } = headOf(part, firstId);
  return head.snapshots.loose(refs);
}

function headOf(part: HeadPart, firstId: number): { head: HeadStore; refs: number[] } {
  const symbols = new SymbolTable({ symbolsMax: 2 ** 26, bytesMax: 2 ** 31 });
  const head = new HeadStore({ symbols, hashSeed: firstId, outOfOrderSamplesMax: 0 });
  const refs = part.series.map((labels, i) => {
    const ref = head.ref(0, labels);
    if (ref < 0) throw new ByteFormatError('a part of a head has too many series');
    head.setId(ref, firstId + i);
    return ref;
  });
  takeChunks(head, part, { shard: 0, fromMs: Number.NEGATIVE_INFINITY, refs });
  return { head, refs };
}
