/**
 * Chooses each shard's owner among its replicas. An owner stays while it can, unless it has far more than its share of the work.
 * The choice depends on sizes and capacities, never on measured CPU time, so a change of owners cannot cause the next.
 */
import type { Steps } from '../../lib/base/index.ts';
import { type Effort, shardEffort } from './effort.ts';
import { sumOf } from './size_reports.ts';
import type { Sizes } from './sizes.ts';

/** A shard's possible owners; never empty. */
export interface OwnerChoice {
  readonly previous: string;
  readonly candidates: readonly string[];
}

/**
 * The work of this many series takes a few percent of one core, so it does not matter which members do it. A storm of
 * 20,000 alerts stays below it: each has an input, and up to three series of its own.
 */
const negligibleWork = 100_000;
/** A member's load is its work as a multiple of its share. Between these loads it keeps its shards, so that noise moves none. */
const tolerated = { min: 0.8, max: 1.1 } as const;
/** Owners change only if all members involved end up below this multiple of the donor's load. */
const worthwhile = 0.92;
/** A receiver must stay below this multiple of the donor's present load, or the two could swap a shard forever. */
const belowDonor = 0.99;
/** A load of 1, allowing for rounding. */
const fullShare = 0.999;

/** A step of a chain: `shard` goes to `to`, from the receiver of the step before. */
interface Transfer {
  readonly shard: number;
  readonly to: string;
  readonly before: Transfer | undefined;
}

export function* chooseOwners(
  choices: readonly OwnerChoice[],
  members: readonly string[],
  sizes: Sizes,
  effort: Effort,
): Steps<readonly string[]> {
  const owners = new Owners(choices, members, sizes, effort);
  yield* owners.assignUnowned();
  yield* owners.balance();
  return owners.owners;
}

/**
 * The work that each shard counts for. The cluster's first `negligibleWork` counts as spread evenly, so a lightly loaded
 * cluster balances the number of shards, and work takes over gradually as it grows.
 */
function countedWork(shards: number, sizes: Sizes): number[] {
  const works = Array.from({ length: shards }, (_, shard) => sizes.shard(shard).work);
  const total = sumOf(works, (work) => work);
  const decidingShare = total > negligibleWork ? 1 - negligibleWork / total : 0;
  return works.map((work) => Math.ceil(work * decidingShare + negligibleWork / shards));
}

/** An owner needs both cores and memory, so a member's share follows the one of which it has less. */
function sharesOf(members: readonly string[], sizes: Sizes, work: number): ReadonlyMap<string, number> {
  const nodes = members.map((id) => sizes.node(id));
  const cores = sumOf(nodes, (node) => node.cores);
  const memory = sumOf(nodes, (node) => node.capacity.memory);
  const weights = nodes.map((node) => Math.min(node.cores / cores, node.capacity.memory / memory));
  const total = sumOf(weights, (weight) => weight);
  return new Map(members.map((id, i) => [id, (work * (weights[i] as number)) / total]));
}

class Owners {
  /** By shard; empty while it has none. */
  readonly owners: string[];
  readonly #choices: readonly OwnerChoice[];
  readonly #members: readonly string[];
  readonly #effort: Effort;
  readonly #works: readonly number[];
  readonly #shares: ReadonlyMap<string, number>;
  readonly #owned = new Map<string, { work: number; readonly shards: Set<number> }>();

  constructor(choices: readonly OwnerChoice[], members: readonly string[], sizes: Sizes, effort: Effort) {
    this.#effort = effort;
    this.#choices = choices;
    this.#members = members;
    this.#works = countedWork(choices.length, sizes);
    const total = sumOf(this.#works, (work) => work);
    this.#shares = sharesOf(members, sizes, total);
    this.owners = choices.map(() => '');
    for (const [shard, { previous, candidates }] of choices.entries())
      if (candidates.includes(previous)) this.#give(shard, previous);
  }

  #work(shard: number): number {
    return this.#works[shard] as number;
  }

  #candidates(shard: number): readonly string[] {
    return (this.#choices[shard] as OwnerChoice).candidates;
  }

  /** A member that is leaving or stopping has next to no share. */
  #load(member: string, moreWork = 0): number {
    return ((this.#owned.get(member)?.work ?? 0) + moreWork) / (this.#shares.get(member) ?? 1);
  }

  #hasFullShare(member: string): boolean {
    return this.#load(member) > fullShare;
  }

  #give(shard: number, to: string): void {
    const former = this.#owned.get(this.owners[shard] as string);
    if (former?.shards.delete(shard)) former.work -= this.#work(shard);
    const owned = this.#owned.get(to) ?? { work: 0, shards: new Set() };
    owned.work += this.#work(shard);
    owned.shards.add(shard);
    this.#owned.set(to, owned);
    this.owners[shard] = to;
  }

  /**
   * When two members share shards, one owns all of them, up to its share. Writes are then replicated to half as many
   * nodes, in larger batches.
   */
  *assignUnowned(): Steps<void> {
    const unowned = [...this.owners.keys()].filter((shard) => this.owners[shard] === '');
    /** The unowned work that each member could still get. */
    const available = new Map<string, number>();
    const addAvailable = (shard: number, work: number): void => {
      for (const id of this.#candidates(shard)) available.set(id, (available.get(id) ?? 0) + work);
    };
    for (const shard of unowned) addAvailable(shard, this.#work(shard));
    const byCandidates = Map.groupBy(unowned, (shard) => this.#candidates(shard).toSorted().join(' '));
    for (const shards of byCandidates.values()) {
      let owner: string | undefined;
      for (const shard of shards) {
        if (owner === undefined || this.#hasFullShare(owner)) owner = this.#neediest(shard, available);
        this.#give(shard, owner);
        addAvailable(shard, -this.#work(shard));
        yield* this.#effort.pause(shardEffort + this.#candidates(shard).length);
      }
    }
  }

  /** Picks the candidate below its share that has the fewest other ways to reach it. If none is below, picks the least loaded. */
  #neediest(shard: number, available: ReadonlyMap<string, number>): string {
    const candidates = this.#candidates(shard);
    const lacking = candidates.filter((id) => !this.#hasFullShare(id));
    if (lacking.length === 0) return leastBy(candidates, (id) => this.#load(id));
    return leastBy(lacking, (id) => this.#load(id, available.get(id)));
  }

  /** Each change lowers a load and raises none as high, so the loop ends. */
  *balance(): Steps<void> {
    for (let hasChanged = true; hasChanged;) {
      hasChanged = false;
      const busiestFirst = this.#members.toSorted((a, b) => this.#load(b) - this.#load(a));
      // Underloaded members take shards first, which settles most of a large imbalance far more cheaply than chains do.
      for (const member of busiestFirst)
        if (this.#load(member) < tolerated.min && (yield* this.#takeShards(member))) hasChanged = true;
      for (const member of busiestFirst)
        if (this.#load(member) > tolerated.max && (yield* this.#shedShards(member))) hasChanged = true;
    }
  }

  /**
   * A member that has joined or restarted takes shards from its busiest partners, even if none of them is overloaded.
   * Returns whether it has taken any.
   */
  *#takeShards(member: string): Steps<boolean> {
    yield* this.#effort.pause(this.owners.length);
    const loadBefore = this.#load(member);
    const eligible = [...this.owners.keys()].filter((shard) => this.#candidates(shard).includes(member));
    const byOwner = Map.groupBy(eligible.reverse(), (shard) => this.owners[shard] as string);
    while (this.#load(member) < 1 && byOwner.size > 0) {
      const busiest = leastBy([...byOwner.keys()].reverse(), (id) => -this.#load(id));
      const shard = byOwner.get(busiest)?.pop();
      if (shard === undefined) byOwner.delete(busiest);
      else if (this.#load(member, this.#work(shard)) <= this.#load(busiest) * worthwhile)
        this.#give(shard, member);
    }
    return this.#load(member) > loadBefore;
  }

  /** Passes shards on until `donor` is down to its share. Returns false, and undoes that, if too little was gained. */
  *#shedShards(donor: string): Steps<boolean> {
    const goal = this.#load(donor) * worthwhile;
    const undo: [shard: number, owner: string][] = [];
    while (this.#load(donor) > 1) {
      const last = this.#shortestChain(donor, Math.min(goal, this.#load(donor) * belowDonor));
      yield* this.#effort.pause();
      if (last === undefined) break;
      for (let step: Transfer | undefined = last; step !== undefined; step = step.before) {
        undo.push([step.shard, this.owners[step.shard] as string]);
        this.#give(step.shard, step.to);
      }
    }
    if (this.#load(donor) <= goal) return true;
    for (const [shard, owner] of undo.reverse()) this.#give(shard, owner);
    return false;
  }

  /**
   * The last step of the shortest way for `donor` to lose work that raises no load above `loadMax`. A member without room
   * passes another shard on, as in the augmenting paths of bipartite matching. The search is breadth-first.
   */
  #shortestChain(donor: string, loadMax: number): Transfer | undefined {
    /** By member, the step that brings it the least work. The loop also visits the members that it adds. */
    const reached = new Map<string, Transfer | undefined>([[donor, undefined]]);
    const visited = new Set<string>();
    for (const [from, before] of reached) {
      // The donor stays open as a receiver: a chain may end by passing it a smaller shard than it gave.
      if (from !== donor) visited.add(from);
      const steps = this.#transfersFrom(from, before, loadMax).filter(({ to }) => !visited.has(to));
      const loadAfter = (step: Transfer): number => {
        const givenAway = step.to === donor ? this.#work(firstOf(step).shard) : 0;
        return this.#load(step.to, this.#work(step.shard) - givenAway);
      };
      const endings = steps.filter((step) => loadAfter(step) <= loadMax);
      if (endings.length > 0) return leastBy(endings.reverse(), loadAfter);
      for (const step of steps) {
        const known = reached.get(step.to);
        const isLighter = known === undefined || this.#work(step.shard) < this.#work(known.shard);
        if (isLighter && step.to !== donor) reached.set(step.to, step);
      }
    }
    return undefined;
  }

  /** The ways in which `from` can make room for the shard that `before` brings it. */
  #transfersFrom(from: string, before: Transfer | undefined, loadMax: number): Transfer[] {
    const steps: Transfer[] = [];
    const received = before === undefined ? 0 : this.#work(before.shard);
    for (const shard of this.#owned.get(from)?.shards ?? []) {
      const gained = received - this.#work(shard);
      const staysOverloaded = gained > 0 && this.#load(from, gained) > loadMax;
      if (staysOverloaded) continue;
      for (const to of this.#candidates(shard)) if (to !== from) steps.push({ shard, to, before });
    }
    this.#effort.spend(steps.length);
    return steps;
  }
}

const firstOf = (step: Transfer): Transfer => (step.before === undefined ? step : firstOf(step.before));

/** The first of the items with the lowest value. There must be an item. */
function leastBy<T>(items: readonly T[], measure: (item: T) => number): T {
  const values = items.map(measure);
  return items[values.indexOf(values.reduce((a, b) => Math.min(a, b)))] as T;
}
