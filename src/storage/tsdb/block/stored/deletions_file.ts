/**
 * A second copy of a shard's tombstones, of the deletion records in its WAL and of the number of its last deletion, beside its
 * block files. Without it, damage to the engine would bring deleted samples back, or repeat old deletions on restored samples.
 */
import { crc32 } from 'node:zlib';
import { ByteFormatError, ByteReader, ByteWriter } from '../../../../lib/base/index.ts';
import { type Entry, entriesOf, type KeyOperation, type StoreEngine } from '../../engine.ts';
import { decodeFrame } from '../../wal/frame.ts';
import {
  flushedKey,
  lastDeletionKey,
  parseRecordKey,
  WalKeyKind,
  kindRange as walRange,
} from '../../wal/keys.ts';
import { readNumber, readState } from '../../wal/state.ts';
import { isMismatch } from '../errors.ts';
import type { BlockHeader } from '../format/block_header.ts';
import { KeyKind, kindRange } from '../format/keys.ts';
import { covers, decodeTombstone } from '../format/tombstone.ts';
import { openChunk, Section } from '../index/chunk_frame.ts';

const deletionsFileName = (shard: number): string => `${shard}/deletions`;

export class DeletionsFile {
  readonly #shard: number;
  readonly #engine: StoreEngine;
  #newRecords: Entry[] = [];
  #changing: Promise<void> = Promise.resolve();
  #atStart: { readonly lastDeletion: number | undefined } | undefined;

  constructor(shard: number, engine: StoreEngine) {
    this.#shard = shard;
    this.#engine = engine;
  }

  get hasNewRecords(): boolean {
    return this.#newRecords.length > 0;
  }

  /** The number of the last deletion that the file had when the shard was opened. Undefined if it was missing or damaged. */
  async lastAtStart(): Promise<number | undefined> {
    await this.#inTurn(async () => void (await this.#read()));
    return this.#atStart?.lastDeletion;
  }

  async #read(): Promise<Uint8Array> {
    const contents = await readContents(this.#shard, this.#engine);
    const last = parse(contents).find(([key]) => key[2] === WalKeyKind.State);
    this.#atStart ??= { lastDeletion: contents.length === 0 ? undefined : last ? numberOf(...last) : 0 };
    return contents;
  }

  readonly noteRecord = (record: Entry): void => void this.#newRecords.push(record);

  /** Follows a deletion, and precedes each commit of a block file. */
  save(): Promise<void> {
    return this.#inTurn(() => this.#save());
  }

  remove(): Promise<void> {
    const [{ files }, folder] = [this.#engine, `${this.#shard}`];
    return this.#inTurn(async () => {
      this.#newRecords = [];
      for (const entry of await files.list(folder)) {
        if (!`${folder}/${entry}`.startsWith(deletionsFileName(this.#shard))) continue;
        await files.remove(`${folder}/${entry}`);
        await files.sync(folder);
      }
    });
  }

  #inTurn(change: () => Promise<void>): Promise<void> {
    this.#changing = this.#changing.then(change, change);
    return this.#changing;
  }

  async #save(): Promise<void> {
    const [shard, engine] = [this.#shard, this.#engine];
    const before = await this.#read();
    // The number is read first, because it is written after its tombstones and records.
    const last = await engine.get(lastDeletionKey(shard));
    const entries: Entry[] = last === undefined ? [] : [[lastDeletionKey(shard), last]];
    for await (const entry of entriesOf(engine, kindRange(shard, KeyKind.Tombstone))) entries.push(entry);
    const copied = parse(before).filter(([key]) => key[2] === WalKeyKind.Record);
    const records = [...copied, ...this.#newRecords];
    const stored = records.length === 0 ? [] : await engine.getMany(records.map(([key]) => key));
    const first = stored.includes(undefined)
      ? await engine.firstKey(walRange(shard, WalKeyKind.Record))
      : undefined;
    // If the flush state is lost, the records before a truncated deletion are replayed with their flushed samples.
    const followsFirst = (key: Uint8Array): boolean => first !== undefined && Buffer.compare(key, first) > 0;
    const live = new Set(
      records.filter(([key], i) => stored[i] !== undefined || (i < copied.length && followsFirst(key))),
    );
    const writer = new ByteWriter();
    for (const bytes of [...entries, ...live].flat()) writer.block(bytes);
    const contents = writer.finish();
    if (Buffer.compare(contents, before) === 0) return;
    writer.u32(crc32(contents));
    const [{ files }, name] = [engine, deletionsFileName(shard)];
    await files.remove(`${name}.new`);
    await files.write(`${name}.new`, 0, [writer.finish()]);
    await files.rename(`${name}.new`, name);
    this.#newRecords = this.#newRecords.filter((record) => !live.has(record));
    await files.sync(`${shard}`);
  }
}

/**
 * The writes that bring back what the engine has lost. Without a sign of damage, a missing deletion is taken for an applied one,
 * unless it overlaps one of `blocks` or has not been flushed.
 */
export async function lostDeletions(
  shard: number,
  engine: StoreEngine,
  hasLostEntries: boolean,
  blocks: readonly BlockHeader[] = [],
): Promise<KeyOperation[]> {
  const lost: Entry[] = [];
  let isDamaged = hasLostEntries;
  for (const [key, value] of parse(await readContents(shard, engine))) {
    const stored = await engine.get(key);
    const isWrong =
      key[2] === WalKeyKind.State
        ? numberOf(key, stored) < numberOf(key, value)
        : stored !== undefined && !isIntact(key, stored);
    isDamaged ||= isWrong;
    if (isWrong || stored === undefined) lost.push([key, value]);
  }
  const flushed = isDamaged || lost.length === 0 ? 0 : await flushedSequence(shard, engine);
  const isNeeded = ([key, value]: Entry): boolean => {
    if (key[2] === WalKeyKind.Record) return (parseRecordKey(key)?.sequence ?? 0) > flushed;
    const tombstone = decodeTombstone(0, openChunk(key, Section.Tombstone, value));
    return blocks.some((header) => covers(tombstone, header));
  };
  return lost
    .filter((entry) => isDamaged || isNeeded(entry))
    .map(([key, value]) => ({ type: 'put', key, value, isForMain: true }));
}

async function flushedSequence(shard: number, engine: StoreEngine): Promise<number> {
  const key = flushedKey(shard);
  const value = await engine.get(key);
  if (value === undefined || !decodeFrame(key, value).ok) return 0;
  const { throughSequence, deletedThrough } = readState(key, value);
  return Math.max(throughSequence, deletedThrough);
}

function isIntact(key: Uint8Array, value: Uint8Array): boolean {
  if (key[2] === WalKeyKind.Record) return decodeFrame(key, value).ok;
  try {
    openChunk(key, Section.Tombstone, value);
    return true;
  } catch (error) {
    if (isMismatch(error)) return false;
    throw error;
  }
}

function parse(contents: Uint8Array): Entry[] {
  const reader = new ByteReader(contents);
  const entries: Entry[] = [];
  while (reader.remaining > 0) entries.push([reader.block(), reader.block()]);
  return entries;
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
