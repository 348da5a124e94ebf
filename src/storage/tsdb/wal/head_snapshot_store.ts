/**
 * A head snapshot beside the WAL: what all records up to a sequence have left in memory, so that replay can begin
 * after them. The records stay until they are flushed, and are read instead when a snapshot is damaged: it saves time
 * and is never needed. A snapshot counts from the write that names it on, in which the one before goes.
 */
import { ByteFormatError, ByteReader, ByteWriter } from '../../../lib/base/index.ts';
import { entriesOf, type KeyOperation, type StoreEngine } from '../engine.ts';
import type { GroupCommit } from '../group_commit.ts';
import { encodeFrame, payloadOf } from './frame.ts';
import { idMax, kindRange, type RecordPosition, snapshotKey, snapshotPartKey, WalKeyKind } from './keys.ts';
import type { RecordGroup } from './record_groups.ts';
import { framed } from './state.ts';

/** The WAL when a snapshot was begun. */
export interface SnapshotStart {
  /** The sequence of the last record that the snapshot contains in full. */
  readonly position: RecordPosition;
  /** Where the records up to there are. */
  readonly blocks: readonly RecordGroup[];
}

export interface HeadSnapshot extends SnapshotStart {
  readonly number: number;
  readonly parts: number;
}

/** The head may have got a part of the snapshot: it is to be emptied, and filled from the records alone. */
export class DamagedSnapshotError extends Error {
  override readonly name = 'DamagedSnapshotError';
}

export class HeadSnapshotStore {
  readonly #shard: number;
  readonly #commit: GroupCommit;
  /** The snapshot that counts, and how many parts it has. */
  #current = { number: 0, parts: 0 };
  #lastNumber = 0;
  #parts = 0;
  /** A snapshot that was not finished may have left parts. */
  #isLittered = true;

  constructor(shard: number, commit: GroupCommit) {
    this.#shard = shard;
    this.#commit = commit;
  }

  get exists(): boolean {
    return this.#current.parts > 0;
  }

  /** Notes the snapshot that was read; undefined when there is none. */
  found(snapshot: HeadSnapshot | undefined): void {
    this.#current = { number: snapshot?.number ?? 0, parts: snapshot?.parts ?? 0 };
    this.#lastNumber = this.#current.number;
  }

  /** Begins a new one; what it had not finished before is gone. */
  async begin(): Promise<void> {
    const wasLittered = this.#isLittered;
    const { number } = this.#current;
    // A number is never used twice: what failed to be written is written late.
    this.#lastNumber++;
    this.#parts = 0;
    this.#isLittered = true;
    if (!wasLittered) return;
    const range = kindRange(this.#shard, WalKeyKind.Snapshot);
    const [from, to] = [snapshotPartKey(this.#shard, number, 0), snapshotPartKey(this.#shard, number + 1, 0)];
    await this.#commit.clear({ from: snapshotPartKey(this.#shard, 0, 0), to: from });
    await this.#commit.clear({ from: to, to: range.to });
  }

  /** Writes a part, whose bytes are free again at once. */
  put(payload: ByteWriter): Promise<void> {
    const key = snapshotPartKey(this.#shard, this.#lastNumber, this.#parts++);
    const take = (bytes: number): Uint8Array<ArrayBuffer> => this.#commit.frames.take(bytes);
    return this.#commit.write([
      { type: 'put', key, value: encodeFrame(key, payload.bytes, payload.length, take) },
    ]);
  }

  /** Makes the snapshot count. */
  finish(start: SnapshotStart): Promise<void> {
    const before = this.#current;
    this.#current = { number: this.#lastNumber, parts: this.#parts };
    this.#isLittered = false;
    const operations = [headerOperation(this.#shard, { ...start, ...this.#current })];
    for (let part = 0; part < before.parts; part++)
      operations.push({ type: 'del', key: snapshotPartKey(this.#shard, before.number, part) });
    return this.#commit.write(operations);
  }

  /** Deletes all of it, ahead of anything new. */
  clear(): Promise<void> {
    this.found(undefined);
    return this.#commit.clear(kindRange(this.#shard, WalKeyKind.Snapshot));
  }
}

/** Which snapshot counts; undefined when there is none. Throws DamagedSnapshotError. */
export async function readSnapshotHeader(
  engine: StoreEngine,
  shard: number,
): Promise<HeadSnapshot | undefined> {
  const key = snapshotKey(shard);
  const value = await engine.get(key);
  return value === undefined ? undefined : orDamaged(() => readHeader(payloadOf(key, value)));
}

/** Gives every part of a snapshot to `take`. Throws DamagedSnapshotError when one is missing, damaged or refused. */
export async function readSnapshotParts(
  engine: StoreEngine,
  shard: number,
  { number, parts }: HeadSnapshot,
  take: (payload: Uint8Array) => void,
): Promise<void> {
  const range = { from: snapshotPartKey(shard, number, 0), to: snapshotPartKey(shard, number, parts) };
  let next = 0;
  for await (const [key, value] of entriesOf(engine, range)) {
    const expected = snapshotPartKey(shard, number, next++);
    if (Buffer.compare(key, expected) !== 0) break;
    orDamaged(() => take(payloadOf(key, value)));
  }
  if (next !== parts) throw new DamagedSnapshotError(`it has not all of its ${parts} parts`);
}

function orDamaged<T>(read: () => T): T {
  try {
    return read();
  } catch (cause) {
    if (cause instanceof ByteFormatError) throw new DamagedSnapshotError(cause.message, { cause });
    throw cause;
  }
}

function headerOperation(shard: number, { number, parts, position, blocks }: HeadSnapshot): KeyOperation {
  const writer = new ByteWriter(64 + blocks.length * 16);
  writer.varint(number);
  writer.varint(parts);
  writer.varint(position.epoch);
  writer.varint(position.sequence);
  writer.varint(blocks.length);
  let next = 0;
  for (const { epoch, firstSequence, count, bytes, newestMs } of blocks) {
    writer.varint(epoch);
    writer.varsint(firstSequence - next);
    writer.varint(count);
    writer.varint(bytes);
    writer.f64(newestMs);
    next = firstSequence + count;
  }
  return framed(snapshotKey(shard), writer);
}

function readHeader(payload: Uint8Array): HeadSnapshot {
  const reader = new ByteReader(payload);
  const number = reader.varint();
  const parts = reader.varint();
  if (number >= idMax || parts > idMax) throw new ByteFormatError(`image ${number} of ${parts} parts`);
  const position = { epoch: reader.varint(), sequence: reader.varint() };
  const blocks: RecordGroup[] = [];
  let next = 0;
  for (let left = reader.varint(); left > 0; left--) {
    const epoch = reader.varint();
    const firstSequence = next + reader.varsint();
    const count = reader.varint();
    blocks.push({ epoch, firstSequence, count, bytes: reader.varint(), newestMs: reader.f64() });
    next = firstSequence + count;
  }
  return { number, parts, position, blocks };
}
