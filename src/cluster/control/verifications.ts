/** The verification of each of this node's replicas, as it follows from the Raft log and from comparisons. Pure. */
import type { ShardEntry, ShardTable } from '../ring/shard_table.ts';
import {
  type Evidence,
  isInDoubt,
  tasksOf,
  type Verification,
  type VerificationTask,
  verified,
  verify,
} from '../ring/verification.ts';

/** A place in the Raft log. */
export interface LogPosition {
  readonly index: number;
  readonly term: number;
}

/** Shard numbers out of `of`. Each includes the shards later split from it. */
export interface ShardSet {
  readonly numbers: readonly number[];
  readonly of: number;
}

export class Verifications {
  /** The stores are known to be no older than this entry. */
  since: LogPosition;
  readonly #self: string;
  #states: readonly Verification[] = [];
  #table: ShardTable | undefined;
  #hasCaughtUp = false;

  constructor(self: string, since: LogPosition) {
    this.#self = self;
    this.since = since;
  }

  get hasCaughtUp(): boolean {
    return this.#hasCaughtUp;
  }

  get isDone(): boolean {
    return this.#hasCaughtUp && this.#states.length === 0;
  }

  unverifiedIn({ shards }: ShardTable): number[] {
    if (this.isDone) return [];
    return [...shards.keys()].filter((shard) => !this.#hasCaughtUp || isInDoubt(this.#of(shard)));
  }

  tasks(): (VerificationTask & { readonly shards: ShardSet })[] {
    const entries = this.#hasCaughtUp ? (this.#table?.shards ?? []) : [];
    const all = entries.flatMap((entry, shard) =>
      tasksOf(this.#of(shard), entry).map((task) => ({ task, shard })),
    );
    return Array.from(Map.groupBy(all, ({ task }) => `${task.type} ${task.node}`).values(), (same) => ({
      ...(same[0]?.task as VerificationTask),
      shards: { numbers: same.map(({ shard }) => shard), of: entries.length },
    }));
  }

  /** An entry or a snapshot has led to this table, and has shown that the `emptied` nodes have new disks. */
  applied(
    at: LogPosition,
    table: ShardTable | undefined,
    emptied: readonly string[],
    isSnapshot = false,
  ): void {
    if (this.isDone || (table === this.#table && emptied.length === 0)) return;
    const isUnknown = !this.#hasCaughtUp && (at.index > this.since.index || at.term > this.since.term);
    if (isUnknown) this.learn({ type: 'formerTable' });
    this.#table = table;
    // Any replica may have been in sync in the tables that the snapshot skips.
    if (isUnknown && isSnapshot)
      this.#update((known, entry) =>
        verify(
          known,
          this.#self,
          { ...entry, inSync: [this.#self, ...entry.replicas] },
          { type: 'formerTable' },
        ),
      );
    for (const node of emptied) this.learn({ type: 'diskLost', node });
    if (this.#hasCaughtUp) this.learn({ type: 'table' });
  }

  /** No earlier process of this node has seen a later table. */
  caughtUp(): void {
    if (this.#hasCaughtUp) return;
    this.#hasCaughtUp = true;
    this.learn({ type: 'formerTable' });
    this.learn({ type: 'table' });
  }

  learn(evidence: Evidence, { numbers, of }: ShardSet = { numbers: [0], of: 1 }): void {
    const concerned = new Set(numbers);
    this.#update((known, entry, shard) =>
      concerned.has(shard % of) ? verify(known, this.#self, entry, evidence) : known,
    );
  }

  #update(next: (known: Verification, entry: ShardEntry, shard: number) => Verification): void {
    const states = (this.#table?.shards ?? []).map((entry, shard) => next(this.#of(shard), entry, shard));
    this.#states = states.every(({ state }) => state === 'verified') ? [] : states;
  }

  #of(shard: number): Verification {
    return this.#states[shard % this.#states.length] ?? verified;
  }
}
