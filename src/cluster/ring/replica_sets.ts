/**
 * Chooses each shard's replicas by consistent hashing with bounded loads (Mirrokni, Thorup, Zadimoghaddam 2017),
 * incrementally. Well-placed replicas stay, a lost member's go to the next in the shard's preference order, a new
 * member pulls its share, and no member has more than ceil(1.1 × its fair share). Among members with spare capacity,
 * one that shares no replica group with the shard's other replicas comes first, regardless of preference.
 */
import { assert } from '../../lib/base/index.ts';
import { compareBytes } from '../../lib/model/index.ts';
import { shortestChain } from './chain.ts';
import { preferenceOrders } from './preference.ts';
import { ReplicaGroups } from './replica_groups.ts';
import { type Quota, spreadOf } from './zones.ts';

/** What is asked for one shard. */
export interface ShardNeed {
  /** Members that have it already and may keep it, best first. */
  readonly kept: readonly string[];
  /** Others that have data of it. */
  readonly holders: readonly string[];
  /** Whether it would do if `member` gave its replica away. */
  mayLeave(member: string, replicas: readonly string[]): boolean;
}

export interface RingMembers {
  /** The members that may be given shards. */
  readonly present: readonly string[];
  /** Zone by id, also of members that may only keep what they have. */
  readonly zoneOf: ReadonlyMap<string, string>;
}

/** The most replicas or shards for one of `members` that share `slots`: ceil(1.1 × the mean). */
export function loadMax(slots: number, members: number): number {
  return Math.ceil((slots * 11) / (members * 10));
}

/** Up to where replicas are placed: the mean rounded up, so that the next join leaves hardly anyone above the bound. */
const roomOf = ({ slots, members }: Quota): number => Math.ceil(slots / members);

/** `copies` members per shard, fewer where there are fewer. Everything is ordered, so that equal inputs give equal sets. */
export function placeReplicas(
  needs: readonly ShardNeed[],
  members: RingMembers,
  copies: number,
): readonly (readonly string[])[] {
  const sets = new ReplicaSets(needs, members, copies);
  const newcomers = members.present.filter((member) => sets.load(member) === 0);
  sets.fill();
  sets.spreadOverZones();
  for (const newcomer of newcomers) sets.giveShare(newcomer);
  for (const member of members.present) sets.relieve(member, newcomers);
  sets.useReplicaGroups();
  return sets.replicas;
}

class ReplicaSets {
  readonly replicas: string[][];
  readonly #needs: readonly ShardNeed[];
  readonly #present: readonly string[];
  readonly #zoneOf: ReadonlyMap<string, string>;
  readonly #copies: number;
  /** Place of each member in each shard's preference order. */
  readonly #ranks: readonly ReadonlyMap<string, number>[];
  readonly #loads = new Map<string, number>();
  readonly #quotas: ReadonlyMap<string, Quota>;
  readonly #perZone: number;
  readonly #sides: ReplicaGroups;

  constructor(needs: readonly ShardNeed[], { present, zoneOf }: RingMembers, copies: number) {
    this.#needs = needs;
    this.#present = present;
    this.replicas = needs.map(({ kept }) => kept.slice(0, copies));
    for (const member of this.replicas.flat()) this.#loads.set(member, this.load(member) + 1);
    const hosts = [...zoneOf].filter(([id]) => present.includes(id) || this.load(id) > 0);
    this.#zoneOf = new Map(hosts);
    this.#copies = Math.min(copies, hosts.length);
    const { perZone, quotas } = spreadOf(this.#zoneOf, needs.length, this.#copies);
    this.#perZone = perZone;
    this.#quotas = quotas;
    const byZone = hosts.toSorted(([, a], [, b]) => compareBytes(a, b)).map(([id]) => id);
    this.#sides = new ReplicaGroups(byZone, this.replicas, this.#copies);
    const orders = preferenceOrders(present, needs.length);
    this.#ranks = orders.map((order) => new Map(order.map((member, rank) => [member, rank])));
  }

  load(member: string): number {
    return this.#loads.get(member) ?? 0;
  }

  #quota(member: string): Quota {
    const quota = this.#quotas.get(member);
    assert(quota !== undefined, `${member} has a share`);
    return quota;
  }

  #max(member: string): number {
    const { slots, members } = this.#quota(member);
    return loadMax(slots, members);
  }

  #hasRoom(member: string): boolean {
    return this.load(member) < roomOf(this.#quota(member));
  }

  #rank(shard: number, member: string): number {
    return this.#ranks[shard]?.get(member) ?? this.#present.length;
  }

  #set(shard: number): string[] {
    return this.replicas[shard] as string[];
  }

  /** Whether `member` can have the shard besides its replicas, or in place of one of them. */
  #fits(shard: number, member: string, inPlaceOf?: string): boolean {
    const zone = this.#zoneOf.get(member);
    let inZone = 0;
    for (const other of this.#set(shard)) {
      if (other === member) return false;
      if (other !== inPlaceOf && this.#zoneOf.get(other) === zone) inZone++;
    }
    return inZone < this.#perZone;
  }

  /** How many replicas of the shard, except `inPlaceOf`, are in the member's replica group. */
  #companions(shard: number, member: string, inPlaceOf?: string): number {
    let count = 0;
    for (const other of this.#set(shard))
      if (other !== member && other !== inPlaceOf && this.#sides.areOnOne(member, other)) count++;
    return count;
  }

  #move(shard: number, from: string, to: string): void {
    const set = this.#set(shard);
    set[set.indexOf(from)] = to;
    this.#loads.set(from, this.load(from) - 1);
    this.#loads.set(to, this.load(to) + 1);
  }

  /** Shards with too few replicas get the next in their order that have room, or else the least loaded. */
  fill(): void {
    for (const shard of this.replicas.keys()) {
      while (this.#set(shard).length < this.#copies) {
        const others = this.#present.filter((member) => !this.#set(shard).includes(member));
        const fitting = others.filter((member) => this.#fits(shard, member));
        const member = this.#best(shard, fitting.length > 0 ? fitting : others);
        if (member === undefined) break;
        this.#set(shard).push(member);
        this.#loads.set(member, this.load(member) + 1);
      }
    }
  }

  #best(shard: number, members: readonly string[], inPlaceOf?: string): string | undefined {
    const free = members.filter((member) => this.#hasRoom(member));
    const weight = (member: string): number =>
      this.#companions(shard, member, inPlaceOf) * this.#present.length + this.#rank(shard, member);
    if (free.length > 0) return least(free, weight);
    return least(members, (member) => this.load(member));
  }

  /** Where a zone has too many of a shard's replicas, as when there are more zones than before, some go to another. */
  spreadOverZones(): void {
    for (const shard of this.replicas.keys()) {
      for (const member of [...this.#set(shard)].reverse()) {
        const zone = this.#zoneOf.get(member);
        const inZone = this.#set(shard).filter((other) => this.#zoneOf.get(other) === zone).length;
        if (inZone <= this.#perZone || !this.#mayLeave(shard, member)) continue;
        const fitting = this.#present.filter((other) => this.#fits(shard, other, member));
        const to = this.#best(shard, fitting, member);
        if (to !== undefined) this.#move(shard, member, to);
      }
    }
  }

  #mayLeave(shard: number, member: string): boolean {
    return this.#needs[shard]?.mayLeave(member, this.#set(shard)) === true;
  }

  /**
   * A member without replicas takes those that it has data of, then its most preferred ones from the most loaded
   * members. A member that stood in for it keeps as many; left with none, it would take them back next time, forever.
   */
  giveShare(newcomer: string): void {
    for (const shard of this.#heldBy(newcomer)) {
      if (this.load(newcomer) >= this.#max(newcomer)) break;
      const givers = this.#set(shard).filter((member) => this.#canGive(shard, member, newcomer));
      const giver = least(givers, (member) => -this.load(member));
      if (giver !== undefined && this.load(giver) > Math.max(1, this.load(newcomer)))
        this.#move(shard, giver, newcomer);
    }
    const { slots, members } = this.#quota(newcomer);
    while (this.load(newcomer) < Math.floor(slots / members) && this.#takeOne(newcomer));
  }

  /** Shards of which the member has data from before, those that prefer it most first. */
  #heldBy(member: string): number[] {
    const held = [...this.#needs.keys()].filter((shard) => this.#needs[shard]?.holders.includes(member));
    return held.sort((a, b) => this.#rank(a, member) - this.#rank(b, member) || a - b);
  }

  #canGive(shard: number, from: string, to: string): boolean {
    return (
      this.#ranks[shard]?.has(from) === true && this.#fits(shard, to, from) && this.#mayLeave(shard, from)
    );
  }

  #takeOne(newcomer: string): boolean {
    const donors = this.#present.filter((member) => this.load(member) > this.load(newcomer) + 1);
    donors.sort((a, b) => this.load(b) - this.load(a));
    for (const donor of donors) {
      const shard = this.#shardToGive(donor, newcomer);
      if (shard === undefined) continue;
      this.#move(shard, donor, newcomer);
      return true;
    }
    return false;
  }

  /**
   * Of the shards that `from` can give to `to`, one with no other replica in the same replica group, and that prefers
   * `to` most.
   */
  #shardToGive(from: string, to: string): number | undefined {
    const shards = [...this.replicas.keys()].filter(
      (shard) => this.#set(shard).includes(from) && this.#canGive(shard, from, to),
    );
    return least(
      shards,
      (shard) => this.#crowding(shard, from, to) * this.#present.length + this.#rank(shard, to),
    );
  }

  /**
   * A new replica that shares a replica group with another replica of its shard moves elsewhere, or swaps with
   * another new replica.
   */
  useReplicaGroups(): void {
    for (const shard of this.replicas.keys()) {
      for (const member of this.#set(shard)) {
        if (!this.#isNew(shard, member) || this.#companions(shard, member) === 0) continue;
        const better = this.#present.filter(
          (other) =>
            this.load(other) < this.load(member) &&
            this.#fits(shard, other, member) &&
            this.#crowding(shard, member, other) < 0,
        );
        const to = least(better, (other) => this.load(other));
        if (to !== undefined) this.#move(shard, member, to);
        else this.#exchange(shard, member);
      }
    }
  }

  /** Whether the member is to get the shard's data from others. */
  #isNew(shard: number, member: string): boolean {
    const { kept, holders } = this.#needs[shard] as ShardNeed;
    return !kept.includes(member) && !holders.includes(member);
  }

  #exchange(shard: number, member: string): void {
    for (const other of this.replicas.keys()) {
      for (const to of this.#set(other)) {
        if (to === member || !this.#isNew(other, to)) continue;
        if (!this.#fits(shard, to, member) || !this.#fits(other, member, to)) continue;
        if (this.#crowding(shard, member, to) + this.#crowding(other, to, member) >= 0) continue;
        this.#move(shard, member, to);
        this.#move(other, to, member);
        return;
      }
    }
  }

  /** How many more of the shard's replicas share a replica group if `to` replaces `from`. */
  #crowding(shard: number, from: string, to: string): number {
    return this.#companions(shard, to, from) - this.#companions(shard, from);
  }

  /** Takes from `member` what it has above its bound: to newcomers first, then to the least loaded. */
  relieve(member: string, newcomers: readonly string[]): void {
    const byLoad = (): string[] => this.#present.toSorted((a, b) => this.load(a) - this.load(b));
    while (this.load(member) > this.#max(member)) {
      const receivers = [...newcomers, ...byLoad()];
      const chain = shortestChain(
        member,
        (end) => this.#hasRoom(end),
        (from) => receivers.filter((to) => this.#shardToGive(from, to) !== undefined),
      );
      if (chain === undefined || !this.#passOn(chain)) return;
    }
  }

  /** From the end, so that nobody has more than before on the way. */
  #passOn(chain: readonly string[]): boolean {
    for (let i = chain.length - 1; i > 0; i--) {
      const [from, to] = [chain[i - 1] as string, chain[i] as string];
      const shard = this.#shardToGive(from, to);
      if (shard === undefined) return false;
      this.#move(shard, from, to);
    }
    return true;
  }
}

/** The first of the items with the least weight. */
function least<T>(items: readonly T[], weight: (item: T) => number): T | undefined {
  let best: T | undefined;
  let bestWeight = Number.POSITIVE_INFINITY;
  for (const item of items) {
    const itemWeight = weight(item);
    if (itemWeight >= bestWeight) continue;
    best = item;
    bestWeight = itemWeight;
  }
  return best;
}
