/** The cluster's numbered deletions on the control thread: commits new ones, and lists them for the workers. */
import {
  type ClusterNode,
  deletionKey,
  deletionNumber,
  generationOf,
  lastDeletionNumber,
} from '../../cluster/index.ts';
import { type Clock, CodedError, type Random, type Timer } from '../../lib/base/index.ts';
import type { Deletion, DeletionList } from '../shards/index.ts';

const formatVersion = 2;
const pollMs = 2_000;
const commitDeadlineMs = 10_000;
/** Of the unexpired entries. Each new one sends the list to the workers, and Raft snapshots contain it. */
const limits = { entries: 40_000, bytes: 8 << 20 };
/** More than any time in milliseconds. Numbers stay safe integers up to the last generation. */
const generations = { numbers: 2 ** 43, max: 1_000 };
const encoder = new TextEncoder();
const decoder = new TextDecoder();

interface Parts {
  readonly cluster: Pick<ClusterNode, 'keyed' | 'propose' | 'subscribe' | 'catchUp' | 'isFrozen' | 'term'>;
  /** Passes on what each reachable node knows after that number. */
  readonly askPeers: (after: number, take: (list: DeletionList) => void) => void;
  readonly onChange: () => void;
  readonly clock: Clock;
  readonly random: Random;
}

export class DeletionLog {
  readonly #parts: Parts;
  readonly #decoded = new WeakMap<object, DeletionList['entries'][number]>();
  #committed: DeletionList = { last: 0, entries: [] };
  /** Committed deletions that reached this node through its peers, while it had no quorum. */
  #learned: DeletionList | undefined;
  #poll: Timer | undefined;
  #unsubscribe: (() => void) | undefined;

  constructor(parts: Parts) {
    this.#parts = parts;
  }

  /** The same object until there is a new deletion. */
  get list(): DeletionList {
    const space = this.#parts.cluster.keyed('deletion');
    const last = lastDeletionNumber(space);
    if (last !== this.#committed.last) {
      const entries = [...space.entries()].flatMap((stored) => {
        const number = deletionNumber(stored.key);
        if (number === undefined) return [];
        const entry = this.#decoded.get(stored) ?? { ...decode(stored.payload).deletion, number };
        this.#decoded.set(stored, entry);
        return entry;
      });
      this.#committed = { last, entries };
    }
    return this.#learned !== undefined && this.#learned.last > last ? this.#learned : this.#committed;
  }

  start(): void {
    this.#unsubscribe = this.#parts.cluster.subscribe({
      onFrozen: () => this.#learn(),
      onEntries: (space) => {
        if (space === 'deletion') this.#parts.onChange();
      },
    });
  }

  stop(): void {
    this.#unsubscribe?.();
    this.#poll?.cancel();
  }

  /**
   * Resolves with the deletion's number, which exceeds `above`. Numbers follow the Raft generation and the clock, so
   * that they also exceed those of a former Raft group on nodes that are down. Rejects with CodedError.
   */
  async commit(deletion: Deletion, above: number, expiresAtMs: number): Promise<number> {
    const { cluster, clock, random } = this.#parts;
    const id = random.below(2 ** 47);
    const payload = encoder.encode(JSON.stringify({ version: formatVersion, id, deletion }));
    this.#assertRoom(payload.length);
    for (const endMs = clock.monotonicMs() + commitDeadlineMs; clock.monotonicMs() < endMs; ) {
      const first = Math.min(generationOf(cluster.term()), generations.max) * generations.numbers;
      const number = Math.max(above + 1, this.list.last + 1, first + Math.ceil(clock.nowMs()));
      const key = deletionKey(number);
      await cluster.propose({ kind: 'recordDeletion', entry: { key, payload, expiresAtMs } });
      const stored = cluster.keyed('deletion').get(key);
      if (stored !== undefined && decode(stored.payload).id === id) return number;
    }
    throw new CodedError('unavailable', 'too many deletions are running at once; repeat the request');
  }

  #assertRoom(bytes: number): void {
    const stored = [...this.#parts.cluster.keyed('deletion').entries()];
    const total = stored.reduce((sum, { payload }) => sum + payload.length, bytes);
    if (stored.length < limits.entries && total <= limits.bytes) return;
    throw new CodedError(
      'unavailable',
      `the cluster remembers at most ${limits.entries} deletions or ${limits.bytes >> 20} MiB of them, each until its samples are past the retention time`,
    );
  }

  /** Nodes without a quorum replicate to each other, for which they need the same deletions. */
  #learn(): void {
    const { cluster, clock, askPeers, onChange } = this.#parts;
    this.#poll?.cancel();
    if (!cluster.isFrozen && this.#learned === undefined) return;
    this.#poll = clock.after(pollMs, () => this.#learn());
    const known = this.list;
    const take = ({ last, entries }: DeletionList): void => {
      if (!cluster.isFrozen || last <= this.list.last) return;
      this.#learned = { last, entries: [...known.entries, ...entries] };
      onChange();
    };
    const forget = (isCurrent: boolean): void => {
      if (!isCurrent) return;
      this.#learned = undefined;
      onChange();
    };
    if (cluster.isFrozen) askPeers(known.last, take);
    else cluster.catchUp(pollMs).then(forget, () => undefined);
  }
}

const decode = (payload: Uint8Array): { readonly id: number; readonly deletion: Deletion } =>
  JSON.parse(decoder.decode(payload));
