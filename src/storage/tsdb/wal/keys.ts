/**
 * The keys of a shard's WAL and of its related state; docs/formats/wal-frame.md has the layout. They are
 * big-endian, so that records sort in the order of writing.
 */
import { assert } from '../../../lib/base/index.ts';
import type { KeyOperation, KeyRange } from '../engine.ts';

/** Shard numbers end here; the keys after belong to the store itself. */
export const shardMax = 0xfffe;
const storePrefix = 0xffff;

/** The kinds of a shard's keys that belong to its WAL. */
export const WalKeyKind = { Record: 0x4c, Definition: 0x53, State: 0x4d, Snapshot: 0x48 } as const;
export type WalKeyKind = (typeof WalKeyKind)[keyof typeof WalKeyKind];

export const recordKeyBytes = 15;
const definitionsKeyBytes = 7;
const snapshotPartKeyBytes = 11;
const deletionMark = 0x64; // 'd'
const flushedMark = 0x66; // 'f', for the floor
const gapsMark = 0x67; // 'g'
const stampsMark = 0x72; // 'r', for replication
const splitsMark = 0x73; // 's'
const metadataMark = 0x6d; // 'm'
/** Series ids and epochs have 32 bits. */
export const idMax = 0xffff_ffff;

const encoder = new TextEncoder();

export interface RecordPosition {
  readonly epoch: number;
  readonly sequence: number;
}

export function recordKey(
  shard: number,
  { epoch, sequence }: RecordPosition,
  key: Uint8Array<ArrayBuffer> = new Uint8Array(recordKeyBytes),
): Uint8Array<ArrayBuffer> {
  assert(epoch >= 0 && epoch <= idMax, 'the epoch of a key fits 32 bits');
  assert(Number.isSafeInteger(sequence) && sequence >= 0, 'the sequence of a key is a safe integer');
  assert(shard >= 0 && shard <= shardMax, 'the shard of a key fits 16 bits');
  key[0] = shard >> 8;
  key[1] = shard;
  key[2] = WalKeyKind.Record;
  const high = Math.floor(sequence / 2 ** 32);
  for (let i = 0; i < 4; i++) {
    key[6 - i] = epoch >>> (8 * i);
    key[10 - i] = high >>> (8 * i);
    key[14 - i] = sequence >>> (8 * i);
  }
  return key;
}

/** Undefined when the bytes are no key of a record. */
export function parseRecordKey(key: Uint8Array): RecordPosition | undefined {
  if (key.length !== recordKeyBytes || key[2] !== WalKeyKind.Record) return undefined;
  const view = new DataView(key.buffer, key.byteOffset, key.byteLength);
  const sequence = view.getUint32(7) * 2 ** 32 + view.getUint32(11);
  return Number.isSafeInteger(sequence) ? { epoch: view.getUint32(3), sequence } : undefined;
}

/** A group of definitions of series; groups are numbered as they are written. */
export function definitionsKey(shard: number, number: number): Uint8Array<ArrayBuffer> {
  assert(number >= 0 && number <= idMax, `group ${number} of definitions`);
  const key = kindKey(shard, WalKeyKind.Definition, definitionsKeyBytes);
  new DataView(key.buffer).setUint32(3, number);
  return key;
}

/** Undefined when the bytes are no key of definitions. */
export function parseDefinitionsKey(key: Uint8Array): number | undefined {
  if (key.length !== definitionsKeyBytes || key[2] !== WalKeyKind.Definition) return undefined;
  return new DataView(key.buffer, key.byteOffset, key.byteLength).getUint32(3);
}

/** The key of the header that names the current head snapshot. It sorts before all parts. */
export function snapshotKey(shard: number): Uint8Array<ArrayBuffer> {
  return kindKey(shard, WalKeyKind.Snapshot, 3);
}

export function snapshotPartKey(shard: number, snapshot: number, part: number): Uint8Array<ArrayBuffer> {
  assert(
    snapshot >= 0 && snapshot <= idMax && part >= 0 && part <= idMax,
    `part ${part} of image ${snapshot}`,
  );
  const key = kindKey(shard, WalKeyKind.Snapshot, snapshotPartKeyBytes);
  const view = new DataView(key.buffer);
  view.setUint32(3, snapshot);
  view.setUint32(7, part);
  return key;
}

/** How far the shard is flushed. */
export function flushedKey(shard: number): Uint8Array<ArrayBuffer> {
  const key = kindKey(shard, WalKeyKind.State, 4);
  key[3] = flushedMark;
  return key;
}

/** Up to which sequence gaps between the records are accounted for. */
export function knownGapsKey(shard: number): Uint8Array<ArrayBuffer> {
  const key = kindKey(shard, WalKeyKind.State, 4);
  key[3] = gapsMark;
  return key;
}

/** The number of the last deletion that the shard has applied. */
export function lastDeletionKey(shard: number): Uint8Array<ArrayBuffer> {
  const key = kindKey(shard, WalKeyKind.State, 4);
  key[3] = deletionMark;
  return key;
}

/** The stamps that the shard has, and where its records came from. */
export function stampsKey(shard: number): Uint8Array<ArrayBuffer> {
  const key = kindKey(shard, WalKeyKind.State, 4);
  key[3] = stampsMark;
  return key;
}

/** The last sequence before each split. */
export function splitSequencesKey(shard: number): Uint8Array<ArrayBuffer> {
  const key = kindKey(shard, WalKeyKind.State, 4);
  key[3] = splitsMark;
  return key;
}

/** A metric's metadata. */
export function metadataKey(shard: number, metric: string): Uint8Array<ArrayBuffer> {
  const name = encoder.encode(metric);
  const key = kindKey(shard, WalKeyKind.State, 4 + name.length);
  key[3] = metadataMark;
  key.set(name, 4);
  return key;
}

export function metadataRange(shard: number): KeyRange {
  const to = metadataKey(shard, '');
  to[3] = metadataMark + 1;
  return { from: metadataKey(shard, ''), to };
}

/** All keys of one kind of the shard. */
export function kindRange(shard: number, kind: WalKeyKind): KeyRange {
  const to = kindKey(shard, kind, 3);
  to[2] = kind + 1;
  return { from: kindKey(shard, kind, 3), to };
}

/** All keys of one shard. */
export function shardRange(shard: number): KeyRange {
  assert(shard >= 0 && shard <= shardMax, `shard ${shard} is not between 0 and ${shardMax}`);
  return { from: prefix(shard), to: prefix(shard + 1) };
}

/** All keys of this shard and of those after it. */
export function shardsFrom(shard: number): KeyRange {
  return { from: prefix(shard), to: prefix(storePrefix) };
}

/** The shard that a key belongs to. */
export function shardOfKey(key: Uint8Array): number {
  return ((key[0] ?? 0) << 8) | (key[1] ?? 0);
}

/** A key of the store itself, named by one letter. */
export function storeKey(letter: string): Uint8Array<ArrayBuffer> {
  return new Uint8Array([0xff, 0xff, letter.charCodeAt(0)]);
}

/** An entry whose only purpose is to be written with a sync, which carries everything before it to the disk. */
export const syncMarker: KeyOperation = { type: 'put', key: storeKey('S'), value: new Uint8Array(0) };

/** Records and the parts of head snapshots, which live for hours. */
export function isSegmentKey(key: Uint8Array): boolean {
  if (key[2] === WalKeyKind.Record) return key.length === recordKeyBytes;
  return key[2] === WalKeyKind.Snapshot && key.length === snapshotPartKeyBytes;
}

/** False for a range within one shard and one kind of key that segments do not hold. */
export function mayHaveSegmentKeys({ from, to }: KeyRange): boolean {
  const [high = 0, low = 0, kind] = from;
  if (kind === undefined || kind === WalKeyKind.Record || kind === WalKeyKind.Snapshot) return true;
  return Buffer.compare(to, Uint8Array.of(high, low, kind + 1)) > 0;
}

/** A batch goes to a WAL segment if this holds for all of its operations. */
export function fitsSegment(operation: KeyOperation): boolean {
  return (
    operation === syncMarker ||
    (operation.type === 'put' && !operation.isForMain && isSegmentKey(operation.key))
  );
}

function prefix(shard: number): Uint8Array<ArrayBuffer> {
  return new Uint8Array([shard >> 8, shard & 0xff]);
}

function kindKey(shard: number, kind: WalKeyKind, length: number): Uint8Array<ArrayBuffer> {
  assert(shard >= 0 && shard <= shardMax, `shard ${shard} is not between 0 and ${shardMax}`);
  const key = new Uint8Array(length);
  key[0] = shard >> 8;
  key[1] = shard & 0xff;
  key[2] = kind;
  return key;
}
