/** The cluster's numbered deletions on the control thread: commits new ones, and lists them for the workers. */
import {
  type ClusterParts,
  changeGaps,
  deletionKey,
  deletionNumber,
  generationOf,
  lastDeletionNumber,
} from '../../cluster/index.ts';
import {
  type Clock,
  CodedError,
  errorText,
  type Logger,
  pause,
  type Random,
  type Timer,
} from '../../lib/base/index.ts';
import type { FileTree } from '../../lib/disk/index.ts';
import { withGap } from '../../lib/model/index.ts';
import {
  type Deletion,
  type DeletionList,
  deletionsPerGeneration,
  generationOfDeletion,
} from '../shards/index.ts';
import { gapOfWhole } from './late_deletions.ts';
import { type CommittedDeletion, RememberedDeletions } from './remembered_deletions.ts';

const formatVersion = 2;
const pollMs = 2_000;
const commitDeadlineMs = 10_000;
/**
 * Limits on the unexpired entries. Each new deletion sends the whole list to the workers, and Raft snapshots
 * contain it.
 */
const limits = { entries: 40_000, bytes: 8 << 20 };
/** Numbers stay safe integers up to this generation. */
const generationMax = 1_000;
const encoder = new TextEncoder();
const decoder = new TextDecoder();

interface Parts {
  readonly cluster: ClusterParts<'events' | 'raft'>;
  /** Calls `take` with each reachable node's deletions after that number. */
  readonly askPeers: (after: number, take: (list: DeletionList) => void) => void;
  readonly onChange: () => void;
  readonly files: FileTree;
  readonly clock: Clock;
  readonly log: Logger;
  readonly random: Random;
}

export class DeletionLog {
  readonly #parts: Parts;
  readonly #remembered: RememberedDeletions;
  readonly #stopped = new AbortController();
  readonly #decoded = new WeakMap<object, CommittedDeletion>();
  #committed: DeletionList = { last: 0, entries: [] };
  /** The generation and the last number for which `#committed` and `#lost` were computed. */
  #seen = '';
  /** Deletions of a former Raft group that this node remembers and the present group lacks. */
  #lost: readonly CommittedDeletion[] = [];
  #isCommittingLost = false;
  /** Committed deletions that reached this node through its peers, while it had no quorum. */
  #learned: DeletionList | undefined;
  #poll: Timer | undefined;
  #unsubscribe: (() => void) | undefined;

  constructor(parts: Parts) {
    this.#parts = parts;
    this.#remembered = new RememberedDeletions(parts);
  }

  /** The same object until there is a new deletion. */
  get list(): DeletionList {
    this.#refresh();
    const [learned, committed] = [this.#learned, this.#committed];
    return learned !== undefined && learned.last > committed.last ? learned : committed;
  }

  /**
   * Whether this node still has to recommit deletions that a recovery has lost. Until it has, it must accept
   * no samples from other nodes, and its stores must keep the numbers that show which of those deletions they
   * have applied.
   */
  get isRestoring(): boolean {
    this.#refresh();
    return !this.#remembered.isLoaded || (this.#lost.length > 0 && !this.#parts.cluster.raft.lacksQuorum);
  }

  /** Resolves once the listed deletions are saved to disk, or saving them has failed. */
  saved(): Promise<void> {
    this.#refresh();
    return this.#remembered.saved;
  }

  get #generation(): number {
    return Math.min(generationOf(this.#parts.cluster.raft.term()), generationMax);
  }

  #refresh(): void {
    const space = this.#parts.cluster.raft.keyed('deletion');
    const [last, generation] = [lastDeletionNumber(space), this.#generation];
    if (!this.#remembered.isLoaded || this.#seen === `${generation}/${last}`) return;
    this.#seen = `${generation}/${last}`;
    const byId = new Map<number, CommittedDeletion>();
    for (const stored of space.entries()) {
      const number = deletionNumber(stored.key);
      if (number === undefined) continue;
      const one = this.#decoded.get(stored) ?? {
        ...decode(stored.payload),
        number,
        expiresAtMs: stored.expiresAtMs,
      };
      this.#decoded.set(stored, one);
      // Several nodes may recommit the same deletion.
      if (!byId.has(one.id)) byId.set(one.id, one);
    }
    this.#remembered.add(byId.values());
    this.#lost = this.#remembered
      .unexpired()
      .filter(({ id, number }) => !byId.has(id) && generationOfDeletion(number) < generation);
    if (this.#lost.length > 0) void this.#commitLost();
    else if (last !== this.#committed.last)
      this.#committed = {
        last,
        entries: Array.from(byId.values(), ({ deletion, number }) => ({ ...deletion, number })),
      };
  }

  async #commitLost(): Promise<void> {
    const { cluster, clock, log, onChange } = this.#parts;
    const { signal } = this.#stopped;
    if (this.#isCommittingLost) return;
    this.#isCommittingLost = true;
    while (this.#lost.length > 0 && !signal.aborted) {
      try {
        // After a start, the deletion may be in a part of the log that is not applied yet.
        if (!(await cluster.raft.catchUp(pollMs))) throw new CodedError('unavailable', 'there is no quorum');
        this.#seen = '';
        this.#refresh();
        for (const { id, number, deletion, expiresAtMs } of this.#lost) {
          const formerNumbers = [...(deletion.formerNumbers ?? []), number];
          const features = cluster.raft.keyed('feature').entries();
          const gap = changeGaps(features, (gaps) => withGap(gaps, gapOfWhole(deletion)));
          if (gap !== undefined) await cluster.raft.propose(gap);
          await this.#propose(encode(id, { ...deletion, formerNumbers }), id, number, expiresAtMs);
          log.warn({ selectors: deletion.selectors }, 'Committed a deletion again that a recovery had lost');
        }
        this.#refresh();
      } catch (error) {
        log.debug(
          { err: errorText(error) },
          'Failed to commit the deletions that a recovery has lost; retrying',
        );
        await pause(clock, pollMs, signal);
      }
    }
    this.#isCommittingLost = false;
    if (!signal.aborted) onChange();
  }

  start(): void {
    void this.#remembered.load().then(() => this.#stopped.signal.aborted || this.#parts.onChange());
    this.#unsubscribe = this.#parts.cluster.events.subscribe({
      onFrozen: () => this.#learn(),
      onEntries: (space) => {
        if (space === 'deletion') this.#parts.onChange();
      },
    });
  }

  stop(): void {
    this.#stopped.abort();
    this.#unsubscribe?.();
    this.#poll?.cancel();
  }

  /**
   * Resolves with the deletion's number, which exceeds `above`. Numbers follow the Raft generation and the clock, so
   * that they also exceed those of a former Raft group on nodes that are down. Rejects with CodedError.
   */
  async commit(deletion: Deletion, above: number, expiresAtMs: number): Promise<number> {
    const id = this.#parts.random.below(2 ** 47);
    const payload = encode(id, deletion);
    this.#assertRoom(payload.length);
    return this.#propose(payload, id, above, expiresAtMs);
  }

  async #propose(payload: Uint8Array, id: number, above: number, expiresAtMs: number): Promise<number> {
    const { cluster, clock } = this.#parts;
    for (const endMs = clock.monotonicMs() + commitDeadlineMs; clock.monotonicMs() < endMs;) {
      const last = Math.max(above, this.list.last, lastDeletionNumber(cluster.raft.keyed('deletion')));
      const number = Math.max(last + 1, this.#generation * deletionsPerGeneration + Math.ceil(clock.nowMs()));
      const key = deletionKey(number);
      await cluster.raft.propose({ kind: 'recordDeletion', entry: { key, payload, expiresAtMs } });
      const stored = cluster.raft.keyed('deletion').get(key);
      if (stored !== undefined && decode(stored.payload).id === id) return number;
    }
    throw new CodedError('unavailable', 'too many deletions are running at once; repeat the request');
  }

  #assertRoom(bytes: number): void {
    const stored = [...this.#parts.cluster.raft.keyed('deletion').entries()];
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
    if (!cluster.raft.lacksQuorum && this.#learned === undefined) return;
    this.#poll = clock.after(pollMs, () => this.#learn());
    const known = this.list;
    const take = ({ last, entries }: DeletionList): void => {
      if (!cluster.raft.lacksQuorum || last <= this.list.last || this.#lost.length > 0) return;
      this.#learned = {
        last,
        entries: [...known.entries, ...entries],
        learnedGeneration: generationOfDeletion(last),
      };
      onChange();
    };
    const forget = (isCurrent: boolean): void => {
      if (!isCurrent) return;
      this.#learned = undefined;
      onChange();
    };
    if (cluster.raft.lacksQuorum) askPeers(known.last, take);
    else cluster.raft.catchUp(pollMs).then(forget, () => undefined);
  }
}

const encode = (id: number, deletion: CommittedDeletion['deletion']): Uint8Array =>
  encoder.encode(JSON.stringify({ version: formatVersion, id, deletion }));

const decode = (payload: Uint8Array): Pick<CommittedDeletion, 'id' | 'deletion'> =>
  JSON.parse(decoder.decode(payload));
