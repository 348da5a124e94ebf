/**
 * The Raft store: the term, the snapshot, the entries by index and the bootstrap record. Every `persist` is one
 * atomic, synced batch. The store records where the log ends: entries beyond that were never acknowledged, and
 * entries missing or damaged before it were lost.
 */

import { ClassicLevel } from 'classic-level';
import { CodedError } from '../../lib/base/index.ts';
import { ClusterFormatError } from '../../lib/rpc/index.ts';
import type { BootstrapStorage } from '../raft/bootstrap_storage.ts';
import type { BootstrapRecord } from '../raft/bootstrap_types.ts';
import {
  decodeBootstrap,
  decodeEntry,
  decodeHardState,
  decodeLastIndex,
  decodeSnapshot,
  encodeBootstrap,
  encodeEntry,
  encodeHardState,
  encodeLastIndex,
  encodeSnapshot,
} from '../raft/record_codec.ts';
import { type Entry, emptyRaft, type Persist, type RaftStorage, type StoredRaft } from '../raft/types.ts';
import { ControlWriter, type Operation, type Store } from './control_writer.ts';
import { type RaftMembership, readMembership, showsPeers, writeMembership } from './membership_file.ts';

const hardStateKey = 'term';
const snapshotKey = 'snapshot';
const lastKey = 'last';
const bootstrapKey = 'birth';
const notePrefix = 'note/';
const entryPrefix = 'entry/';
const entriesEnd = `${entryPrefix}~`;
const entryKey = (index: number): string => `${entryPrefix}${index.toString(16).padStart(14, '0')}`;

export interface SalvagedRaft {
  readonly bootstrap: BootstrapRecord | undefined;
  readonly log: Persist;
}

/**
 * What a node keeps until the Raft group has recorded it. `freshDisk`: the data that the shard table lists
 * for this node was on another disk. `lostPower`: the latest writes may be gone; its text is the time from which, if that is known. `unlistedData`: samples were stored
 * here without a quorum. `pendingGaps`: the gaps that were found here, as JSON. `probe` never holds: clearing it times the disk.
 * `lostSoleVoter`: the node that its text names lost its disk while it was the only voter.
 * `lostUnlisted`: the power failed while `unlistedData` held.
 */
export type Note =
  | 'freshDisk'
  | 'lostPower'
  | 'lostSoleVoter'
  | 'lostUnlisted'
  | 'unlistedData'
  | 'pendingGaps'
  | 'verification'
  | 'probe';

export interface ClusterStorage extends RaftStorage, BootstrapStorage {
  /** Where present, `persist` resolves even if the disk refuses, and nothing may be promised to a peer while `failure` is set. */
  readonly writer?: Pick<ControlWriter, 'failure' | 'retry'>;
  /** The note's text, which may be empty. Undefined if the note does not hold. */
  readNote(note: Note): Promise<string | undefined>;
  /** Resolves when it is on disk. */
  setNote(note: Note, holds: boolean, text?: string): Promise<void>;
  close(): Promise<void>;
}

export class LevelStorage implements ClusterStorage {
  readonly writer: ControlWriter;
  readonly #store: Store;
  #membership: RaftMembership | undefined;
  /** Indexes of the stored entries: [first, last], empty when last < first. */
  #first = 1;
  #last = 0;
  #isMembershipSaved = true;

  private constructor(store: Store, writer: ControlWriter, membership: RaftMembership | undefined) {
    this.writer = writer;
    this.#membership = membership;
    this.#store = store;
  }

  /** Opens or creates the folder. Rejects when another process has it. */
  static async open(path: string): Promise<LevelStorage> {
    const store: Store = new ClassicLevel<string, Uint8Array>(path, { valueEncoding: 'view' });
    await store.open().catch((cause: Error & { cause?: { code?: string } }) => {
      if (cause.cause?.code !== 'LEVEL_LOCKED') throw cause;
      const message = `${path} is in use by another process; stop that node, or use another --storage.tsdb.path`;
      throw new CodedError('data_directory', message, { cause });
    });
    try {
      return new LevelStorage(store, await ControlWriter.open(store), await readMembership(path));
    } catch (error) {
      await store.close();
      throw error;
    }
  }

  /** Rejects with ClusterFormatError if a record that this node may have acknowledged is damaged. */
  async load(): Promise<StoredRaft> {
    const hardState = await this.#store.get(hardStateKey);
    const snapshotBytes = await this.#store.get(snapshotKey);
    const snapshot = snapshotBytes === undefined ? undefined : decodeSnapshot(snapshotBytes);
    this.#first = (snapshot?.lastIndex ?? 0) + 1;
    const entries = await this.#loadEntries(this.#first);
    this.#last = this.#first + entries.length - 1;
    const stored = {
      hardState: hardState === undefined ? emptyRaft.hardState : decodeHardState(hardState),
      snapshot,
      entries,
    };
    await this.#keepMembership(this.#membership?.bootstrap ?? (await this.loadBootstrap()), stored);
    return stored;
  }

  /** Every record that can be read, with the entries renumbered to close the gaps. */
  async salvage(): Promise<SalvagedRaft> {
    const records = new Map(await this.#store.iterator().all());
    const snapshot = readable(records.get(snapshotKey), decodeSnapshot);
    const first = (snapshot?.lastIndex ?? 0) + 1;
    const entries = [...records]
      .flatMap(([key, bytes]) => (key.startsWith(entryPrefix) && readable(bytes, decodeEntry)) || [])
      .filter(({ index }) => index >= first)
      .map((entry, i) => ({ ...entry, index: first + i }));
    const hardState = { term: entries.at(-1)?.term ?? snapshot?.lastTerm ?? 0, vote: '' };
    const log = { hardState, entries, ...(snapshot === undefined ? {} : { snapshot }) };
    return { bootstrap: readable(records.get(bootstrapKey), decodeBootstrap), log };
  }

  /** The copy is written again with the next change if the disk refuses it now. */
  async #keepMembership(bootstrap: BootstrapRecord | undefined, log: Persist | StoredRaft): Promise<void> {
    if (bootstrap?.group === undefined) return;
    const known = this.#membership;
    const hasPeers = known?.hasPeers === true || showsPeers(bootstrap, log);
    if (this.#isMembershipSaved && known?.bootstrap === bootstrap && known.hasPeers === hasPeers) return;
    this.#membership = { bootstrap, hasPeers };
    this.#isMembershipSaved = await writeMembership(this.#store.location, this.#membership).then(
      () => true,
      () => false,
    );
  }

  async #writeDurably(operation: Operation): Promise<void> {
    await this.writer.write([operation]);
    if (this.writer.failure !== undefined) throw new Error(this.writer.failure);
  }

  async #loadEntries(first: number): Promise<Entry[]> {
    const lastBytes = await this.#store.get(lastKey);
    // Stores of the first version did not say.
    const last = lastBytes === undefined ? undefined : decodeLastIndex(lastBytes);
    const beyond = entryKey((last ?? Number.MAX_SAFE_INTEGER - 1) + 1);
    await this.#store.clear({ gte: beyond, lt: entriesEnd });
    const entries: Entry[] = [];
    for await (const bytes of this.#store.values({ gte: entryPrefix, lt: entriesEnd })) {
      const entry = decodeEntry(bytes);
      const expected = first + entries.length;
      if (entry.index !== expected) {
        throw new ClusterFormatError(
          `the Raft log is missing entry ${expected}: found ${entry.index} in its place`,
        );
      }
      entries.push(entry);
    }
    const end = first + entries.length - 1;
    if (last !== undefined && end < last) {
      throw new ClusterFormatError(`the Raft log ends at entry ${end}, but should reach ${last}`);
    }
    return entries;
  }

  async persist(change: Persist): Promise<void> {
    const { hardState, snapshot, truncateFrom, entries } = change;
    const operations: Operation[] = [];
    const put = (key: string, value: Uint8Array): void => {
      operations.push({ type: 'put', key, value });
    };
    if (hardState !== undefined) put(hardStateKey, encodeHardState(hardState));
    if (truncateFrom !== undefined) {
      for (let index = Math.max(truncateFrom, this.#first); index <= this.#last; index++) {
        operations.push({ type: 'del', key: entryKey(index) });
      }
      this.#last = Math.min(this.#last, truncateFrom - 1);
    }
    if (snapshot !== undefined) {
      put(snapshotKey, encodeSnapshot(snapshot));
      for (let index = this.#first; index <= Math.min(this.#last, snapshot.lastIndex); index++) {
        operations.push({ type: 'del', key: entryKey(index) });
      }
      this.#first = snapshot.lastIndex + 1;
      this.#last = Math.max(this.#last, snapshot.lastIndex);
    }
    for (const entry of entries) {
      put(entryKey(entry.index), encodeEntry(entry));
      this.#last = entry.index;
    }
    put(lastKey, encodeLastIndex(this.#last));
    await this.writer.write(operations);
    await this.#keepMembership(this.#membership?.bootstrap, change);
  }

  async loadBootstrap(): Promise<BootstrapRecord | undefined> {
    const bytes = await this.#store.get(bootstrapKey);
    return bytes === undefined ? undefined : decodeBootstrap(bytes);
  }

  async saveBootstrap(record: BootstrapRecord): Promise<void> {
    await this.#writeDurably({ type: 'put', key: bootstrapKey, value: encodeBootstrap(record) });
    await this.#keepMembership(record, { entries: [] });
  }

  async readNote(note: Note): Promise<string | undefined> {
    const bytes = await this.#store.get(notePrefix + note);
    return bytes && new TextDecoder().decode(bytes);
  }

  async setNote(note: Note, holds: boolean, text = ''): Promise<void> {
    const key = notePrefix + note;
    const operation: Operation = holds
      ? { type: 'put', key, value: new TextEncoder().encode(text) }
      : { type: 'del', key };
    await this.#writeDurably(operation);
  }

  async close(): Promise<void> {
    await this.writer.close();
  }
}

function readable<T>(bytes: Uint8Array | undefined, decode: (bytes: Uint8Array) => T): T | undefined {
  try {
    return bytes === undefined ? undefined : decode(bytes);
  } catch (error) {
    if (error instanceof ClusterFormatError) return undefined;
    throw error;
  }
}
