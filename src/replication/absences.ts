/**
 * What replicas lack that were in sync and are not any more. Whoever is in sync has a log with all that was acknowledged: it notes
 * where that log was shortly before another left, so that as owner it can send what has come since in place of the whole shard. In
 * memory only.
 */
import type { Clock, Timer } from '../base/index.ts';
import type { ClusterView, HostedShards } from '../shards/index.ts';

/** What was not acknowledged yet when a node stopped answering may be so much older than the table in which it has left. */
const marginMs = 30_000;
const lookMs = 10_000;

interface Moment {
  readonly atMs: number;
  readonly sequence: number;
}

interface Absence {
  /** The node has all records of this node's log up to here; undefined: nobody knows what it has. */
  sequence: number | undefined;
  readonly disk: number;
  /** Since when the table has it in sync again. */
  backSinceMs: number | undefined;
}

interface Shard {
  /** Of the log, in the order of time: the first is the newest that is older than the margin, if there is one. */
  moments: readonly Moment[];
  /** Who is in sync, and with which disk they came to be. */
  inSync: ReadonlyMap<string, number>;
  readonly absent: Map<string, Absence>;
  /** Of these it is not known any more what they have. */
  readonly distrusted: Set<string>;
}

export class Absences {
  readonly #view: Pick<ClusterView, 'self' | 'table' | 'isUnlisted' | 'diskOf'>;
  readonly #hosted: Pick<HostedShards, 'hosted' | 'store'>;
  readonly #clock: Clock;
  readonly #shards = new Map<number, Shard>();
  #timer: Timer | undefined;

  constructor(
    view: Pick<ClusterView, 'self' | 'table' | 'isUnlisted' | 'diskOf'>,
    hosted: Pick<HostedShards, 'hosted' | 'store'>,
    clock: Clock,
  ) {
    this.#view = view;
    this.#hosted = hosted;
    this.#clock = clock;
  }

  /**
   * Follows the table. `storedThrough` says up to which record of its log this node knows, as owner, that another has everything;
   * undefined when it knows nothing of it.
   */
  follow(storedThrough: (shard: number, node: string) => number | undefined): void {
    for (const shard of this.#hosted.hosted) this.#follow(shard, (node) => storedThrough(shard, node));
    this.#look();
  }

  /** The record of this node's log up to which the node has everything; undefined when that is not known. */
  missedSince(shard: number, node: string): number | undefined {
    const absence = this.#shards.get(shard)?.absent.get(node);
    // Who comes back with another disk has nothing.
    return absence?.disk === this.#view.diskOf(node) ? absence?.sequence : undefined;
  }

  /** The node has got the records up to that one. */
  caughtUp(shard: number, node: string, sequence: number): void {
    const absence = this.#shards.get(shard)?.absent.get(node);
    if (absence !== undefined) absence.sequence = sequence;
  }

  /** The records since are not to be had, or can't be read there. */
  forget(shard: number, node: string): void {
    this.#shards.get(shard)?.absent.delete(node);
  }

  /** The node has other samples than it should: when it leaves those in sync, it lacks everything. */
  distrust(shard: number, node: string): void {
    this.forget(shard, node);
    this.#shards.get(shard)?.distrusted.add(node);
  }

  stop(): void {
    this.#timer?.cancel();
    this.#shards.clear();
  }

  #follow(shard: number, storedThrough: (node: string) => number | undefined): void {
    const entry = this.#view.table.shards[shard];
    if (entry?.inSync.includes(this.#view.self) !== true) {
      // What this node gets from now on is not in the order in which it was acknowledged.
      this.#shards.delete(shard);
      return;
    }
    const known = this.#shards.get(shard) ?? this.#begin(shard);
    for (const [node, disk] of known.inSync)
      if (!entry.inSync.includes(node)) this.#left(known, node, disk, storedThrough(node));
    // A table from before a split has it in sync. When it leaves again it lacks all of the split, not only what came shortly before.
    for (const node of this.#view.isUnlisted ? entry.inSync : []) {
      if (known.inSync.has(node) || known.absent.has(node)) continue;
      known.absent.set(node, { sequence: undefined, disk: this.#view.diskOf(node), backSinceMs: undefined });
    }
    known.inSync = new Map(
      entry.inSync.map((node) => [node, known.inSync.get(node) ?? this.#view.diskOf(node)]),
    );
    const listed = new Set([...entry.replicas, ...entry.inSync, ...entry.holders]);
    for (const [node, absence] of known.absent) {
      // It may delete what it has.
      if (!listed.has(node)) known.absent.delete(node);
      // A table that is right again after a split has those in sync who have missed what was stored meanwhile.
      const isBack = entry.inSync.includes(node) && !this.#view.isUnlisted;
      absence.backSinceMs = isBack ? (absence.backSinceMs ?? this.#clock.monotonicMs()) : undefined;
    }
  }

  #begin(shard: number): Shard {
    const now = { atMs: this.#clock.monotonicMs(), sequence: this.#hosted.store(shard)?.lastSequence ?? 0 };
    const known: Shard = { moments: [now], inSync: new Map(), absent: new Map(), distrusted: new Set() };
    this.#shards.set(shard, known);
    return known;
  }

  #left(known: Shard, node: string, disk: number, storedThrough: number | undefined): void {
    const nowMs = this.#clock.monotonicMs();
    const before = known.absent.get(node);
    if (before !== undefined && nowMs - (before.backSinceMs ?? nowMs) < marginMs) return;
    known.absent.delete(node);
    if (known.distrusted.delete(node)) return;
    const [oldest] = known.moments;
    // Before the first record nothing can have been missed.
    if (oldest === undefined || (oldest.sequence > 0 && nowMs - oldest.atMs < marginMs)) return;
    const sequence = Math.min(oldest.sequence, storedThrough ?? oldest.sequence);
    known.absent.set(node, { sequence, disk, backSinceMs: undefined });
  }

  /** Notes where the logs are, now and then. */
  #look(): void {
    if (this.#timer !== undefined || this.#shards.size === 0) return;
    const nowMs = this.#clock.monotonicMs();
    for (const [shard, known] of this.#shards) {
      const sequence = this.#hosted.store(shard)?.lastSequence ?? 0;
      const moments = [...known.moments, { atMs: nowMs, sequence }];
      const first = moments.findLastIndex(({ atMs }) => nowMs - atMs >= marginMs);
      known.moments = moments.slice(Math.max(0, first));
    }
    this.#timer = this.#clock.after(lookMs, () => {
      this.#timer = undefined;
      this.#look();
    });
  }
}
