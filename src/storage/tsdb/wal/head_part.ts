/**
 * Some series of a head with their compressed samples, as they travel to another replica and are logged there.
 * docs/formats/wal-frame.md has the layout.
 */
import { ByteFormatError, ByteReader, ByteWriter } from '../../../lib/base/index.ts';
import type { Labels } from '../../../lib/model/index.ts';
import { readDefinitions, writeDefinitions } from './definitions.ts';

export interface HeadPart {
  /** The chunks refer to these series by position, starting at 1. */
  readonly series: readonly Labels[];
  readonly oldestMs: number;
  readonly newestMs: number;
  /** Parts of a head snapshot: the series, and the blocks that they have samples for. */
  readonly chunks: readonly Uint8Array[];
}

export function encodeHeadPart({ series, oldestMs, newestMs, chunks }: HeadPart): Uint8Array<ArrayBuffer> {
  const into = new ByteWriter(chunks.reduce((sum, { length }) => sum + length, series.length * 32));
  writeDefinitions(
    into,
    series.map((labels, i) => ({ id: i + 1, labels })),
  );
  into.f64(oldestMs);
  into.f64(newestMs);
  for (const bytes of chunks) into.block(bytes);
  return into.bytes.subarray(0, into.length);
}

/** The chunks share the memory of `bytes`. Throws ByteFormatError. */
export function decodeHeadPart(bytes: Uint8Array): HeadPart {
  const reader = new ByteReader(bytes);
  const series = readDefinitions(reader).map(({ labels }) => labels);
  const [oldestMs, newestMs] = [reader.f64(), reader.f64()];
  if (!(oldestMs <= newestMs)) throw new ByteFormatError(`a part of a head from ${oldestMs} to ${newestMs}`);
  const chunks: Uint8Array[] = [];
  while (reader.remaining > 0) chunks.push(reader.block());
  return { series, oldestMs, newestMs, chunks };
}
