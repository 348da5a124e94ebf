/**
 * Tracks the WAL position of replicas that left the in-sync set. Every in-sync replica notes where its own WAL was
 * shortly before another left, so that as owner it can send the records since then instead of the whole shard. Kept
 * in memory only.
 */
import type { Clock, Timer } from '../base/index.ts';
import type { ClusterView, HostedShards } from '../shards/index.ts';

/**
 * A record that was unacknowledged when a node stopped responding may be this much older than the table that removed
 * the node.
 */
const marginMs = 30_000;
const lookMs = 10_000;

interface Moment {
  readonly atMs: number;
  readonly sequence: number;
}

interface Absence {
  /** The node has all records of this node's WAL up to here; undefined if that is unknown. */
  sequence: number | undefined;
  readonly disk: number;
  /** Since when the table lists it as in sync again. */
  backSinceMs: number | undefined;
}

interface Shard {
  /** WAL positions, oldest first. The first is the newest one older than the margin, if there is one. */
  moments: readonly Moment[];
  /** The in-sync replicas, each with the disk it had when it joined. */
  inSync: ReadonlyMap<string, number>;
  readonly absent: Map<string, Absence>;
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
   * Applies the current table. `storedThrough` returns the last record that this node, as owner, knows another to
   * have; undefined if unknown.
   */
  follow(storedThrough: (shard: number, node: string) => number | undefined): void {
    for (const shard of this.#hosted.hosted) this.#follow(shard, (node) => storedThrough(shard, node));
    this.#look();
  }

  /** The record of this node's WAL up to which the node has everything; undefined if unknown. */
  missedSince(shard: number, node: string): number | undefined {
    const absence = this.#shards.get(shard)?.absent.get(node);
    // A node that returns with another disk has nothing.
    return absence?.disk === this.#view.diskOf(node) ? absence?.sequence : undefined;
  }

  /** The node has stored the records up to `sequence`. */
  caughtUp(shard: number, node: string, sequence: number): void {
    const absence = this.#shards.get(shard)?.absent.get(node);
    if (absence !== undefined) absence.sequence = sequence;
  }

  /** The missed records are no longer available, or the node cannot read them. */
  forget(shard: number, node: string): void {
    this.#shards.get(shard)?.absent.delete(node);
  }

  stop(): void {
    this.#timer?.cancel();
    this.#shards.clear();
  }

  #follow(shard: number, storedThrough: (node: string) => number | undefined): void {
    const entry = this.#view.table.shards[shard];
    if (entry?.inSync.includes(this.#view.self) !== true) {
      // From now on this node receives records out of their acknowledged order.
      this.#shards.delete(shard);
      return;
    }
    const known = this.#shards.get(shard) ?? this.#begin(shard);
    for (const [node, disk] of known.inSync)
      if (!entry.inSync.includes(node)) this.#left(known, node, disk, storedThrough(node));
    // A table from before a partition lists it as in sync. When it leaves again it lacks everything since the
    // partition began.
    for (const node of this.#view.isUnlisted ? entry.inSync : []) {
      if (known.inSync.has(node) || known.absent.has(node)) continue;
      known.absent.set(node, { sequence: undefined, disk: this.#view.diskOf(node), backSinceMs: undefined });
    }
    known.inSync = new Map(
      entry.inSync.map((node) => [node, known.inSync.get(node) ?? this.#view.diskOf(node)]),
    );
    const listed = new Set([...entry.replicas, ...entry.inSync, ...entry.holders]);
    for (const [node, absence] of known.absent) {
      // It may delete its data.
      if (!listed.has(node)) known.absent.delete(node);
      // After a partition heals, the table lists replicas as in sync that missed what was stored meanwhile.
      const isBack = entry.inSync.includes(node) && !this.#view.isUnlisted;
      absence.backSinceMs = isBack ? (absence.backSinceMs ?? this.#clock.monotonicMs()) : undefined;
    }
  }

  #begin(shard: number): Shard {
    const now = { atMs: this.#clock.monotonicMs(), sequence: this.#hosted.store(shard)?.lastSequence ?? 0 };
    const known: Shard = { moments: [now], inSync: new Map(), absent: new Map() };
    this.#shards.set(shard, known);
    return known;
  }

  #left(known: Shard, node: string, disk: number, storedThrough: number | undefined): void {
    const nowMs = this.#clock.monotonicMs();
    const before = known.absent.get(node);
    if (before !== undefined && nowMs - (before.backSinceMs ?? nowMs) < marginMs) return;
    known.absent.delete(node);
    const [oldest] = known.moments;
    // Before the first record nothing can have been missed.
    if (oldest === undefined || (oldest.sequence > 0 && nowMs - oldest.atMs < marginMs)) return;
    const sequence = Math.min(oldest.sequence, storedThrough ?? oldest.sequence);
    known.absent.set(node, { sequence, disk, backSinceMs: undefined });
  }

  /** Samples the WAL positions periodically. */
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
