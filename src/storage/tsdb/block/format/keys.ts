/**
 * Keys of blocks and tombstones: docs/formats/block-index.md draws them. Everything of one block in one kind lies
 * together, so that dropping it is deleting a key range.
 */
import { assert } from '../../../../lib/base/index.ts';
import type { KeyRange } from '../../engine.ts';
import { shardMax } from '../../wal/keys.ts';

/** The kinds of a shard's keys that belong to blocks. */
export const KeyKind = { Catalog: 0x42, Index: 0x49, Page: 0x50, Tombstone: 0x54 } as const;
export type BlockKind = typeof KeyKind.Index | typeof KeyKind.Page;

/** Pages of times are numbered from here. */
export const timesPagesFrom = 0x8000_0000;

const blockKeyBytes = 14;
const tombstoneKeyBytes = 7;
const startSecondsMax: number = 2 ** 40 - 1;
export const generationMax = 0xffff;

/** What tells one block of a shard from another. */
export interface BlockId {
  /** A multiple of 1000. */
  readonly startMs: number;
  readonly generation: number;
}

export const nameOfId = ({ startMs, generation }: BlockId): string => `${startMs}/${generation}`;

export function isSameBlock(a: BlockId, b: BlockId): boolean {
  return a.startMs === b.startMs && a.generation === b.generation;
}

export function blockKey(
  shard: number,
  kind: BlockKind | typeof KeyKind.Catalog,
  id: BlockId,
  number: number,
): Uint8Array<ArrayBuffer> {
  const seconds = id.startMs / 1000;
  assert(shard >= 0 && shard <= shardMax, 'the shard of a key fits 16 bits');
  assert(Number.isInteger(seconds), 'a block starts at a full second');
  assert(seconds >= 0 && seconds <= startSecondsMax, "a block's start fits 40 bits");
  assert(id.generation >= 0 && id.generation <= generationMax, "a block's generation fits 16 bits");
  assert(number >= 0 && number <= 0xffff_ffff, 'the number of a key fits 32 bits');
  // Byte by byte: a DataView would give each of the thousands of keys of a query a buffer outside the heap.
  const key = new Uint8Array(blockKeyBytes);
  key[0] = shard >>> 8;
  key[1] = shard;
  key[2] = kind;
  key[3] = Math.floor(seconds / 2 ** 32);
  for (let i = 0; i < 4; i++) {
    key[7 - i] = seconds >>> (8 * i);
    key[13 - i] = number >>> (8 * i);
  }
  key[8] = id.generation >>> 8;
  key[9] = id.generation;
  return key;
}

/** Undefined when the bytes are no key of a block. */
export function parseBlockKey(key: Uint8Array): (BlockId & { readonly number: number }) | undefined {
  if (key.length !== blockKeyBytes) return undefined;
  const view = new DataView(key.buffer, key.byteOffset, key.byteLength);
  const seconds = view.getUint8(3) * 2 ** 32 + view.getUint32(4);
  return { startMs: seconds * 1000, generation: view.getUint16(8), number: view.getUint32(10) };
}

/** All keys of one block in one kind. */
export function blockKeyRange(shard: number, kind: BlockKind, id: BlockId): KeyRange {
  return { from: blockKey(shard, kind, id, 0), to: behind(blockKey(shard, kind, id, 0xffff_ffff)) };
}

/** All keys of one kind of the shard. */
export function kindRange(shard: number, kind: number): KeyRange {
  return { from: kindPrefix(shard, kind), to: kindPrefix(shard, kind + 1) };
}

export function tombstoneKey(shard: number, number: number): Uint8Array<ArrayBuffer> {
  const key = new Uint8Array(tombstoneKeyBytes);
  key.set(kindPrefix(shard, KeyKind.Tombstone));
  new DataView(key.buffer).setUint32(3, number);
  return key;
}

/** Undefined when the bytes are no key of a tombstone. */
export function parseTombstoneKey(key: Uint8Array): number | undefined {
  if (key.length !== tombstoneKeyBytes) return undefined;
  return new DataView(key.buffer, key.byteOffset, key.byteLength).getUint32(3);
}

/** The first key that sorts behind `key`. */
export function behind(key: Uint8Array): Uint8Array<ArrayBuffer> {
  const next = new Uint8Array(key.length + 1);
  next.set(key);
  return next;
}

function kindPrefix(shard: number, kind: number): Uint8Array<ArrayBuffer> {
  return new Uint8Array([shard >> 8, shard & 0xff, kind]);
}
