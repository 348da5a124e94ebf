/**
 * A copy of a shard's tombstones and of the number of its last deletion, beside its block files. Without it, a rebuilt
 * catalog would show deleted samples, and old deletions would be applied again to samples that were restored since.
 */
import { crc32 } from 'node:zlib';
import { ByteFormatError, ByteReader, ByteWriter } from '../../../../lib/base/index.ts';
import { type Entry, entriesOf, type KeyOperation, type StoreEngine } from '../../engine.ts';
import { lastDeletionKey } from '../../wal/keys.ts';
import { readNumber } from '../../wal/state.ts';
import { KeyKind, kindRange } from '../keys.ts';

export const deletionsFileName = (shard: number): string => `${shard}/deletions`;

/** Precedes each commit of a block file, so that every deletion which the copy lacks came after all blocks. */
export async function saveDeletions(shard: number, engine: StoreEngine): Promise<void> {
  const writer = new ByteWriter();
  // The number is read first, because it is written after its tombstones.
  const last = await engine.get(lastDeletionKey(shard));
  if (last !== undefined) for (const bytes of [lastDeletionKey(shard), last]) writer.block(bytes);
  for await (const entry of entriesOf(engine, kindRange(shard, KeyKind.Tombstone)))
    for (const bytes of entry) writer.block(bytes);
  const contents = writer.finish();
  if (Buffer.compare(contents, await readContents(shard, engine)) === 0) return;
  writer.u32(crc32(contents));
  const [{ files }, name] = [engine, deletionsFileName(shard)];
  await files.remove(`${name}.new`);
  await files.write(`${name}.new`, 0, writer.finish());
  await files.rename(`${name}.new`, name);
  await files.sync(`${shard}`);
}

/** The writes that bring back what the engine has lost. Without a sign of damage, a missing tombstone is an applied one. */
export async function lostDeletions(
  shard: number,
  engine: StoreEngine,
  hasLostEntries: boolean,
): Promise<KeyOperation[]> {
  const reader = new ByteReader(await readContents(shard, engine));
  const lost: Entry[] = [];
  let isDamaged = hasLostEntries;
  while (reader.remaining > 0) {
    const [key, value] = [reader.block(), reader.block()];
    const stored = await engine.get(key);
    const isBehind = key[2] !== KeyKind.Tombstone && numberOf(key, stored) < numberOf(key, value);
    isDamaged ||= isBehind;
    if (isBehind || stored === undefined) lost.push([key, value]);
  }
  return isDamaged ? lost.map(([key, value]) => ({ type: 'put', key, value })) : [];
}

function numberOf(key: Uint8Array, value: Uint8Array | undefined): number {
  try {
    return value === undefined ? 0 : readNumber(key, value);
  } catch (error) {
    if (error instanceof ByteFormatError) return 0;
    throw error;
  }
}

/** Empty if the file is missing or damaged; the next commit then writes it again. */
async function readContents(shard: number, { files }: StoreEngine): Promise<Uint8Array> {
  const size = (await files.size(deletionsFileName(shard))) ?? 0;
  if (size <= 4) return new Uint8Array();
  const bytes = await files.read(deletionsFileName(shard), 0, size);
  const contents = bytes.subarray(0, -4);
  return new ByteReader(bytes.subarray(-4)).u32() === crc32(contents) ? contents : new Uint8Array();
}
