/** Gives the new half of a shard what its parent has on disk. Checksums cover the keys, so values are framed again. */

import type { Logger } from '../../../lib/base/index.ts';
import { KeyKind, kindRange } from '../block/format/keys.ts';
import { frameChunk, openChunk, Section } from '../block/index/chunk_frame.ts';
import { headerPut } from '../block/stored/catalog_entry.ts';
import type { DeletionsFile } from '../block/stored/deletions_file.ts';
import { openFileCatalog } from '../block/stored/file_catalog.ts';
import { blockFileName } from '../block/stored/file_format.ts';
import { type Entry, entriesOf, type KeyOperation, plainBytes, type StoreEngine } from '../engine.ts';
import type { GroupCommit } from '../group_commit.ts';
import { shardsWithFiles } from '../shard/store/store_format.ts';
import { decodeFrame, encodeFrame, frameVersion } from '../wal/frame.ts';
import { parseRecordKey, shardsFrom, snapshotKey, syncMarker, WalKeyKind } from '../wal/keys.ts';
import { RecordKind } from '../wal/record.ts';
import type { WalCopy } from './split_record.ts';

function keyIn(shard: number, key: Uint8Array): Uint8Array {
  const moved = new Uint8Array(key);
  moved.set([shard >> 8, shard & 0xff]);
  return moved;
}

/** A damaged frame stays damaged, so that the replay of either half finds it. */
function walEntryIn(shard: number, [from, stored]: Entry): Extract<KeyOperation, { type: 'put' }> {
  const [key, frame] = [keyIn(shard, from), decodeFrame(from, stored)];
  if (!frame.ok) return { type: 'put', key, value: plainBytes(stored).slice() };
  const value = encodeFrame(key, frame.payload);
  value[0] = frame.version;
  const isDeletion =
    key[2] === WalKeyKind.Record &&
    frame.version === frameVersion &&
    frame.payload[0] === RecordKind.Deletion;
  return { type: 'put', key, value, ...(isDeletion && { isForMain: true }) };
}

/** Links the block files, and copies the catalog, the tombstones and the WAL's state. The engine is not synced. */
export async function prepareHalf(
  parent: number,
  child: number,
  engine: StoreEngine,
  log: Logger,
): Promise<void> {
  const { headers, missing } = await openFileCatalog(parent, engine, log);
  // The parent's head snapshot and stored digests describe both halves together, so they go.
  const operations: KeyOperation[] = [{ type: 'del', key: snapshotKey(parent) }];
  for (const header of headers) {
    operations.push(headerPut(parent, header), headerPut(child, header));
    if (!missing.includes(header))
      await engine.files.link(blockFileName(parent, header), blockFileName(child, header));
  }
  if (headers.length > 0) await engine.files.sync(`${child}`);
  for await (const [from, value] of entriesOf(engine, kindRange(parent, KeyKind.Tombstone))) {
    const key = keyIn(child, from);
    operations.push({
      type: 'put',
      key,
      value: frameChunk(key, Section.Tombstone, openChunk(from, Section.Tombstone, value)),
    });
  }
  for await (const entry of entriesOf(engine, kindRange(parent, WalKeyKind.State)))
    operations.push(walEntryIn(child, entry));
  await engine.write(operations, false);
}

/** Deletes what an uncommitted split has prepared. */
export async function discardHalves(from: number, engine: StoreEngine): Promise<void> {
  const { files } = engine;
  for (const shard of await shardsWithFiles(engine, from)) {
    for (const entry of await files.list(`${shard}`)) await files.remove(`${shard}/${entry}`);
    await files.sync(`${shard}`);
  }
  await engine.clear(shardsFrom(from));
  await engine.write([syncMarker], true);
}

/** Copies the series definitions and the records from before the split. Safe to repeat until either WAL is truncated. */
export async function copyWal(
  { parent, child, throughSequence }: WalCopy,
  engine: StoreEngine,
  commit: GroupCommit,
  deletions: DeletionsFile,
): Promise<void> {
  const isShared = ([key]: Entry): boolean => (parseRecordKey(key)?.sequence ?? 0) <= throughSequence;
  for (const kind of [WalKeyKind.Definition, WalKeyKind.Record]) {
    for await (const rows of engine.blocks(kindRange(parent, kind))) {
      const shared = rows.filter(isShared).map((row) => walEntryIn(child, row));
      for (const { key, value, isForMain } of shared)
        if (isForMain) deletions.noteRecord([key.slice(), value.slice()]);
      await Promise.all(shared.map((put) => commit.write([put])));
      if (shared.length < rows.length) break;
    }
  }
  await commit.clear(kindRange(parent, WalKeyKind.Snapshot));
  await commit.write([syncMarker], { sync: true });
  if (deletions.hasNewRecords) await deletions.save();
}
