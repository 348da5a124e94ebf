/** Records in a space of the Raft log. Changes that are not committed yet, as without a quorum, apply on this node. */

import { EntryQueue, putJson, readJson } from '../../alerts/state/index.ts';
import { type Consensus, consumerOfEntry, type EntrySpace, spaceLimits } from '../../cluster/index.ts';
import { type Clock, delay, FairPool } from '../../lib/base/index.ts';
import type { SharedRecords } from '../../server/access/index.ts';

const waitMs = 2_000;

export class RaftRecords<T> implements SharedRecords<T> {
  readonly #space: EntrySpace;
  readonly #raft: () => Consensus | undefined;
  readonly #clock: Clock;
  readonly #queue: EntryQueue;
  readonly #uncommitted = new Map<string, { readonly value: T | undefined }>();
  readonly #consumers = new FairPool<string>();
  #catchingUp: Promise<boolean> | undefined;

  /** `raft` is undefined while the node starts. */
  constructor(space: EntrySpace, raft: () => Consensus | undefined, clock: Clock) {
    this.#space = space;
    this.#raft = raft;
    this.#clock = clock;
    this.#queue = new EntryQueue(async (updates) => {
      const node = raft();
      if (node === undefined) throw new Error('this node is starting');
      await node.propose({ kind: 'updateEntries', updates });
    }, clock);
  }

  get(key: string): T | undefined {
    const own = this.#uncommitted.get(key);
    if (own !== undefined) return own.value;
    const entry = this.#raft()?.keyed(this.#space).get(key);
    return entry && readJson<T>(entry);
  }

  list(): T[] {
    const committed = [...(this.#raft()?.keyed(this.#space).entries() ?? [])].map(({ key }) => key);
    return [...new Set([...committed, ...this.#uncommitted.keys()])].flatMap((key) => this.get(key) ?? []);
  }

  async set(key: string, value: T | undefined, expiresAtMs: number): Promise<boolean> {
    const space = this.#space;
    const change = { value };
    this.#uncommitted.set(key, change);
    const update = value === undefined ? { space, remove: key } : putJson(space, key, value, expiresAtMs);
    this.#consumers.set(key, 'put' in update ? consumerOfEntry(space, update.put) : '');
    for (const evicted of this.#consumers.evictTo(spaceLimits[space].entries))
      this.#uncommitted.delete(evicted);
    const ended = new AbortController();
    const committed = this.#queue.write([update]).then(() => {
      if (this.#uncommitted.get(key) !== change) return;
      this.#uncommitted.delete(key);
      this.#consumers.delete(key);
    });
    // A change that can never be committed, because the node stops, stays local.
    const isCommitted = await Promise.race([
      committed.then(() => true),
      delay(this.#clock, waitMs, ended.signal),
    ]).catch(() => false);
    ended.abort();
    return isCommitted === true;
  }

  /** Concurrent callers share one request to the leader. */
  async catchUp(): Promise<boolean> {
    const raft = this.#raft();
    if (raft === undefined || raft.lacksQuorum) return false;
    this.#catchingUp ??= raft.catchUp(waitMs).finally(() => {
      this.#catchingUp = undefined;
    });
    return this.#catchingUp;
  }

  stop(): void {
    this.#queue.close();
  }
}
