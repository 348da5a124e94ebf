/** Chooses each shard's owner among its replicas. An owner stays while it can; shards without one are spread evenly. */
import { shortestChain } from './chain.ts';
import { loadMax } from './replica_sets.ts';

/** A shard's possible owners; never empty. */
export interface OwnerChoice {
  readonly previous: string;
  readonly candidates: readonly string[];
}

/** An owner per shard: nobody of `members` has more than ceil(1.1 × the mean), or far less, if that can be helped. */
export function chooseOwners(choices: readonly OwnerChoice[], members: readonly string[]): readonly string[] {
  const owners = new Owners(choices, members);
  owners.balance();
  return owners.owners;
}

class Owners {
  readonly owners: string[];
  readonly #choices: readonly OwnerChoice[];
  readonly #members: readonly string[];
  readonly #loads = new Map<string, number>();

  constructor(choices: readonly OwnerChoice[], members: readonly string[]) {
    this.#choices = choices;
    this.#members = members;
    this.owners = choices.map(({ previous, candidates }) => (candidates.includes(previous) ? previous : ''));
    for (const owner of this.owners) if (owner !== '') this.#add(owner, 1);
    this.#assign();
  }

  /**
   * Of two members that share shards, one owns all of them, up to its share. Writes are then replicated to half as
   * many nodes, in larger batches.
   */
  #assign(): void {
    const open = [...this.owners.keys()].filter((shard) => this.owners[shard] === '');
    const candidatesOf = (shard: number): readonly string[] => this.#choices[shard]?.candidates ?? [];
    const bySet = Map.groupBy(open, (shard) => candidatesOf(shard).toSorted().join(' '));
    const share = Math.ceil(this.owners.length / this.#members.length);
    /** What each could have in the end. */
    const prospects = new Map(this.#loads);
    for (const member of open.flatMap(candidatesOf)) prospects.set(member, (prospects.get(member) ?? 0) + 1);
    const weight = (member: string): number =>
      this.#load(member) < share ? (prospects.get(member) ?? 0) : this.owners.length + this.#load(member);
    for (const shards of bySet.values()) {
      let owner = '';
      for (const shard of shards) {
        const candidates = candidatesOf(shard);
        if (owner === '' || this.#load(owner) >= share)
          owner = candidates.reduce((a, b) => (weight(b) < weight(a) ? b : a));
        this.owners[shard] = owner;
        this.#add(owner, 1);
        for (const other of candidates)
          if (other !== owner) prospects.set(other, (prospects.get(other) ?? 0) - 1);
      }
    }
  }

  #load(member: string): number {
    return this.#loads.get(member) ?? 0;
  }

  #add(member: string, count: number): void {
    this.#loads.set(member, this.#load(member) + count);
  }

  balance(): void {
    const mean = this.owners.length / this.#members.length;
    const max = loadMax(this.owners.length, this.#members.length);
    for (const member of this.#members) {
      while (this.#load(member) > max && this.#pass(member, (end) => this.#load(end) < mean));
    }
    for (const member of this.#members) {
      if (this.#load(member) >= Math.floor(mean * 0.9)) continue;
      while (this.#load(member) < Math.floor(mean) && this.#takeOne(member));
    }
  }

  #takeOne(member: string): boolean {
    const donors = this.#members.filter((donor) => this.#load(donor) > this.#load(member) + 1);
    donors.sort((a, b) => this.#load(b) - this.#load(a));
    return donors.some((donor) => this.#pass(donor, (end) => end === member));
  }

  /**
   * Moves one shard's worth of load from `from` to a member for which `isEnd` holds. Each member in between passes
   * one shard on.
   */
  #pass(from: string, isEnd: (member: string) => boolean): boolean {
    const chain = shortestChain(from, isEnd, (member) => this.#heirs(member).keys());
    if (chain === undefined) return false;
    // The shards of a chain are different ones, as their owners are.
    const steps = chain.slice(1).map((to, i) => ({ to, shard: this.#heirs(chain[i] as string).get(to) }));
    for (const { to, shard } of steps) if (shard !== undefined) this.owners[shard] = to;
    this.#add(from, -1);
    this.#add(chain.at(-1) as string, 1);
    return true;
  }

  /** The members that could own one of this member's shards, with that shard. */
  #heirs(member: string): ReadonlyMap<string, number> {
    const heirs = new Map<string, number>();
    for (const [shard, { candidates }] of this.#choices.entries()) {
      if (this.owners[shard] !== member) continue;
      for (const candidate of candidates) {
        if (candidate !== member && !heirs.has(candidate)) heirs.set(candidate, shard);
      }
    }
    return heirs;
  }
}
