/** Sends a head to another replica in its compressed form, and takes it in there. */
import { ByteFormatError } from '../../../../lib/base/index.ts';
import { SymbolTable } from '../../../../lib/model/index.ts';
import type { HeadExport } from '../../memory/head_export.ts';
import type { LooseSamples } from '../../memory/head_snapshot.ts';
import { HeadStore } from '../../memory/head_store.ts';
import type { Taken } from '../../memory/series_intake.ts';
import { encodeHeadPart, type HeadPart } from '../../wal/head_part.ts';
import { Batches, type ExportedBatch } from './export.ts';

const partBytes = 256 << 10;
const batchSamples = 20_000;

/** Series may come and go between the steps, and samples that are flushed meanwhile may be left out. */
export function* sendHead(shard: number, head: HeadStore): Generator<Uint8Array> {
  for (const part of head.snapshots.transfer(shard, partBytes))
    if (part.series.length > 0) yield encodeHeadPart(part);
}

/** `refs` are those of the part's series, in their order. Throws ByteFormatError. */
export function mergePart(
  head: HeadStore,
  { chunks }: HeadPart,
  { shard, fromMs, refs }: { shard: number; fromMs: number; refs: readonly number[] },
): Taken {
  return head.snapshots.take(chunks, { shard, fromMs, refOf: (id) => refs[id - 1] ?? -1 });
}

/** Throws ByteFormatError. */
export function* batchesOfPart(
  part: HeadPart,
  isWanted = (_: HeadExport): boolean => true,
): Generator<ExportedBatch> {
  const batches = new Batches(batchSamples);
  for (const one of headOf(part).head.exportSeries(0)) if (isWanted(one)) yield* batches.add(one);
  yield* batches.rest();
}

/** Throws ByteFormatError. */
export function samplesOfPart(part: HeadPart, ids: readonly number[]): Generator<LooseSamples> {
  const { head, refs } = headOf(part);
  for (const [i, ref] of refs.entries()) head.setId(ref, ids[i] as number);
  return head.snapshots.loose(refs);
}

function headOf(part: HeadPart): { head: HeadStore; refs: number[] } {
  const symbols = new SymbolTable({ symbolsMax: 2 ** 26, bytesMax: 2 ** 31 });
  const head = new HeadStore({ symbols, hashSeed: 1, outOfOrderSamplesMax: 0 });
  const refs = part.series.map((labels) => {
    const ref = head.ref(0, labels);
    if (ref < 0) throw new ByteFormatError('a part of a head has too many series');
    return ref;
  });
  mergePart(head, part, { shard: 0, fromMs: Number.NEGATIVE_INFINITY, refs });
  return { head, refs };
}
