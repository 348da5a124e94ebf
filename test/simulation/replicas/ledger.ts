/** Which writes of each shard a node has, and which were acknowledged: one bit per write. Disks outlive their nodes. */

import type { ShardTable } from '../../../src/cluster/ring/shard_table.ts';
import { Violation } from '../checkers/checker.ts';
import type { SimNode } from '../sim_node.ts';
import type { AloneTime } from './settlement.ts';

/** By shard. */
export interface Store {
  readonly has: bigint[];
  /** Set for each shard in which this node may have writes that the table does not reflect yet. */
  readonly alone: (AloneTime | undefined)[];
}

export class Ledger {
  readonly #shards: number;
  readonly #stores = new Map<string, Store>();
  readonly #acknowledged: bigint[];
  /** The subset of `#acknowledged` that was acknowledged with a quorum. */
  readonly #known: bigint[];
  #agingVersion = 0;
  #lastingVersion = 0;
  #aging: readonly bigint[] = [];
  #lasting: readonly bigint[] = [];
  readonly #writes: number[];
  #newest: ShardTable | undefined;

  constructor(shards: number) {
    this.#shards = shards;
    this.#acknowledged = Array.from({ length: shards }, () => 0n);
    this.#known = [...this.#acknowledged];
    this.#writes = this.#acknowledged.map(() => 0);
  }

  /** The version of the newest table. */
  get version(): number {
    return this.#newest?.version ?? 0;
  }

  /**
   * Whether a node lags far behind although it has a quorum: its disk is so slow, and messages carry so few entries,
   * that it never catches up.
   */
  isBehind({ group }: SimNode): boolean {
    return group?.lacksQuorum === false && (group.state.table?.version ?? 0) < this.#lastingVersion;
  }

  storeOf(id: string): Store {
    let store = this.#stores.get(id);
    if (store === undefined) {
      store = { has: Array.from({ length: this.#shards }, () => 0n), alone: [] };
      this.#stores.set(id, store);
    }
    return store;
  }

  newWrite(shard: number): bigint {
    const number = this.#writes[shard] ?? 0;
    this.#writes[shard] = number + 1;
    return 1n << BigInt(number);
  }

  /** `alone`: acknowledged without a quorum. Other nodes learn of that only when they reach this one. */
  acknowledge(shard: number, writes: bigint, alone: boolean): void {
    this.#acknowledged[shard] = this.#of(this.#acknowledged, shard) | writes;
    if (!alone) this.#known[shard] = this.#of(this.#known, shard) | writes;
    this.#check(shard);
  }

  /** To be called at equal intervals: what was acknowledged more than one of them ago, every answer has to have. */
  age(): void {
    this.#lasting = this.#aging;
    this.#lastingVersion = this.#agingVersion;
    this.#agingVersion = this.version;
    this.#aging = [...this.#known];
  }

  /** The writes that every result must have, depending on whether the node `knowsAll`. */
  wanted(shard: number, knowsAll: boolean): bigint {
    return this.#of(knowsAll ? this.#acknowledged : this.#lasting, shard);
  }

  /**
   * Writes acknowledged without a quorum whose in-sync replicas all lost their disks before declaring them. Another
   * node may have them by chance. `ids`: the live nodes.
   */
  lostAlone(shard: number, ids: readonly string[]): bigint {
    const acknowledgedAlone = this.#of(this.#acknowledged, shard) & ~this.#of(this.#known, shard);
    let lost = 0n;
    for (const { has, alone } of this.#stores.values()) {
      const { sharers } = alone[shard] ?? {};
      if (sharers?.some((id) => ids.includes(id)) === false) lost |= this.#of(has, shard);
    }
    return lost & acknowledgedAlone;
  }

  /** The nodes that have any of these writes. */
  holdersOf(shard: number, writes: bigint): readonly string[] {
    return [...this.#stores]
      .filter(([, { has }]) => (this.#of(has, shard) & writes) !== 0n)
      .map(([id]) => id);
  }

  /** A table was committed. Throws Violation when by the newest one acknowledged writes are lost. */
  committed(table: ShardTable): void {
    if (table.version <= this.version) return;
    this.#newest = table;
    for (const shard of table.shards.keys()) this.#check(shard);
  }

  /** Each in-sync replica has every write, except those pending in a handoff or not declared yet. */
  #check(shard: number): void {
    const { inSync = [], holders = [] } = this.#newest?.shards[shard] ?? {};
    let elsewhere = 0n;
    for (const [id, { has, alone }] of this.#stores) {
      if (holders.includes(id) || alone[shard] !== undefined) elsewhere |= this.#of(has, shard);
    }
    for (const id of inSync) {
      const missing =
        this.#of(this.#acknowledged, shard) & ~(this.#of(this.storeOf(id).has, shard) | elsewhere);
      if (missing === 0n) continue;
      throw new Violation(
        `by table ${this.version} ${id} is in sync of shard ${shard}, and lacks what ${this.holdersOf(shard, missing)} acknowledged`,
      );
    }
  }

  /** Which live replica has not caught up yet; undefined if all have. */
  notCaughtUp(ids: readonly string[]): string | undefined {
    for (const [shard, { replicas, inSync, holders }] of this.#newest?.shards.entries() ?? []) {
      const behind = replicas.find((id) => !inSync.includes(id));
      if (behind !== undefined) return `${behind} has not caught up with shard ${shard}`;
      const holder = holders.find((id) => ids.includes(id));
      if (holder !== undefined) return `${holder} has not handed over shard ${shard}`;
      const alone = ids.find((id) => this.storeOf(id).alone[shard] !== undefined);
      if (alone !== undefined) return `${alone} has not told what it has of shard ${shard}`;
    }
    return undefined;
  }

  #of(bits: readonly bigint[], shard: number): bigint {
    return bits[shard] ?? 0n;
  }
}
