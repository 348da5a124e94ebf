/**
 * Chooses each shard's replicas by consistent hashing with bounded loads (Mirrokni, Thorup, Zadimoghaddam 2017),
 * incrementally and by size. Replicas stay where they are, a missing one goes to a node with room, and a new node takes
 * its share from the fullest ones. See docs/design/placement.md.
 */
import type { Steps } from '../../lib/base/index.ts';
import { compareBytes } from '../../lib/model/index.ts';
import { type Effort, shardEffort } from './effort.ts';
import { type Host, Layout } from './layout.ts';
import { ReplicaCosts } from './replica_costs.ts';
import type { Sizes } from './sizes.ts';

/** The constraints on the replicas of one shard. */
export interface ShardNeed {
  /** Members that have it already and may keep it, best first. */
  readonly kept: readonly string[];
  /** Members that give it away if another node has room. */
  readonly leaving: readonly string[];
  /** All members that have data of it. */
  readonly holders: readonly string[];
  /** One of these must remain a replica, if there are any. Undefined if no replica may move. */
  readonly anchors: readonly string[] | undefined;
}

export interface RingMembers {
  /** The members that may be given shards. */
  readonly present: readonly string[];
  /** Other members that may give replicas away. */
  readonly full: readonly string[];
  /** Zone by id, also of members that may only keep what they have. */
  readonly zoneOf: ReadonlyMap<string, string>;
}

/** Moves for the sake of balance. They are made only if they lower the fullest donor by a tenth. */
export interface Relief {
  /** Other members give replicas only to those that have none. */
  readonly donors: readonly string[];
  /** By default, all present members. */
  readonly receivers?: readonly string[] | undefined;
}

interface Move {
  readonly shard: number;
  readonly from: Host;
  readonly to: Host;
}

/** Replicas move for the sake of balance only if that lowers the fullest donor by this share. */
const gain = 0.1;
/** Donors within this share of the fullest count as equally full. */
const tolerance = 0.02;
/** Bounds the pairs of a replica and a receiver that are compared for one move, unless none of them is possible. */
const comparisonsMax = 512;
/** Bounds the time until a table is committed. The moves that are left follow in later tables. */
const consideredMax = 1_000_000;
/** A donor with many shards gives up to this share of them in one step. */
const stepShare = 1 / 16;
/** The receiver must stay below the donor's former fullness by this share of what the donor frees, or the two only swap roles. */
const receiverMargin = 1 / 4;

/** Hosts and shards are visited in a fixed order, so that equal inputs give equal replica sets. */
export class ReplicaSets {
  readonly #needs: readonly ShardNeed[];
  readonly #layout: Layout;
  readonly #costs: ReplicaCosts;
  readonly #present: readonly Host[];
  readonly #donors: readonly Host[];
  readonly #copies: number;
  /** The most replicas of one shard in one zone. */
  readonly #perZone: number;
  /** The number of moves that have been considered. */
  #considered = 0;
  readonly #effort: Effort;

  constructor(
    needs: readonly ShardNeed[],
    { present, full, zoneOf }: RingMembers,
    copies: number,
    sizes: Sizes,
    effort: Effort,
  ) {
    this.#effort = effort;
    const kept = needs.map((need) => need.kept.slice(0, copies));
    const ids = new Set([...present, ...kept.flat()]);
    const byZone = [...zoneOf].filter(([id]) => ids.has(id)).sort(([, a], [, b]) => compareBytes(a, b));
    const layout = new Layout(new Map(byZone), needs.length, sizes);
    const hosts = new Map(layout.hosts.map((host) => [host.id, host]));
    for (const [shard, set] of kept.entries()) for (const id of set) layout.add(shard, hosts.get(id) as Host);
    this.#needs = needs;
    this.#layout = layout;
    this.#present = present.flatMap((id) => hosts.get(id) ?? []);
    this.#donors = [...present, ...full].flatMap((id) => hosts.get(id) ?? []);
    this.#copies = Math.min(copies, hosts.size);
    this.#perZone = replicasPerZone(layout.hosts, this.#copies);
    this.#costs = new ReplicaCosts(
      layout,
      needs.map(({ holders }) => holders),
      this.#copies,
    );
  }

  /** The members for each shard. A shard has fewer than configured if there are fewer members, or if none has room. */
  *place(relief: Relief): Steps<readonly (readonly string[])[]> {
    const newcomers = this.#present.filter(({ shards }) => shards.size === 0);
    yield* this.#fill();
    yield* this.#redirect();
    yield* this.#spreadOverZones();
    for (const host of newcomers) yield* this.#takeBack(host);
    if (newcomers.length > 0)
      yield* this.#balance(newcomers, 0, (shard, host) => this.#mayLeave(shard, host));
    // A replica that has only been planned moves at no cost.
    yield* this.#balance(this.#present, this.#costs.fair * (1 + 2 * tolerance), (shard, host) =>
      this.#isPlanned(shard, host),
    );
    yield* this.#relieve(relief);
    return this.#needs.map(({ leaving }, shard) =>
      [...this.#layout.replicas(shard).map(({ id }) => id), ...leaving].slice(0, this.#copies),
    );
  }

  /** The present members that have room for the shard, or all of them if none has. */
  preferRoom(shard: number): readonly string[] {
    const fitting = this.#present.filter((host) => this.#layout.fits(shard, host));
    return (fitting.length > 0 ? fitting : this.#present).map(({ id }) => id);
  }

  *#fill(): Steps<void> {
    const layout = this.#layout;
    const isShort = (shard: number): boolean => layout.replicas(shard).length < this.#copies;
    for (const shard of layout.largestFirst([...this.#needs.keys()].filter(isShort))) {
      while (isShort(shard)) {
        const host = this.#cheapest(shard, this.#candidates(shard));
        yield* this.#effort.pause(shardEffort + this.#present.length);
        if (host === undefined) break;
        layout.add(shard, host);
      }
    }
  }

  #candidates(shard: number): readonly Host[] {
    const layout = this.#layout;
    const fitting = this.#present.filter((host) => !host.shards.has(shard) && layout.fits(shard, host));
    const spread = fitting.filter((host) => this.#zoneAllows(shard, host));
    if (fitting.length > 0) return spread.length > 0 ? spread : fitting;
    // Some node has to take the new samples of a shard that has lost all replicas.
    return layout.replicas(shard).length === 0 && this.#needs[shard]?.leaving.length === 0
      ? this.#present
      : [];
  }

  #cheapest(shard: number, hosts: readonly Host[], from?: Host): Host | undefined {
    const costs = hosts.map((host) => this.#costs.of(shard, host, from));
    return hosts[costs.indexOf(Math.min(...costs))];
  }

  #zoneAllows(shard: number, host: Host, inPlaceOf?: Host): boolean {
    let inZone = 0;
    for (const other of this.#layout.replicas(shard))
      if (other !== inPlaceOf && other.zone === host.zone) inZone++;
    return inZone < this.#perZone;
  }

  #mayTake(shard: number, from: Host, to: Host): boolean {
    return this.#zoneAllows(shard, to, from) && !to.shards.has(shard) && this.#layout.fits(shard, to);
  }

  #mayLeave(shard: number, host: Host): boolean {
    const { anchors } = this.#needs[shard] as ShardNeed;
    if (anchors === undefined) return false;
    const remains = (other: Host): boolean => other !== host && anchors.includes(other.id);
    return anchors.length === 0 || this.#layout.replicas(shard).some(remains);
  }

  #isPlanned(shard: number, host: Host): boolean {
    return this.#needs[shard]?.kept.includes(host.id) === false && !this.#costs.hasData(shard, host);
  }

  /** Where a zone has too many of a shard's replicas, as when there are more zones than before, some go to another. */
  *#spreadOverZones(): Steps<void> {
    const layout = this.#layout;
    for (const shard of this.#needs.keys()) {
      if (layout.replicas(shard).every((host) => this.#zoneAllows(shard, host, host))) continue;
      for (const from of layout.replicas(shard).toSorted((a, b) => layout.fullness(b) - layout.fullness(a))) {
        if (this.#zoneAllows(shard, from, from) || !this.#mayLeave(shard, from)) continue;
        yield* this.#giveAway(shard, from);
      }
    }
  }

  /** A node that has run out of room pauses its incoming transfers, so those that have far to go get another node. */
  *#redirect(): Steps<void> {
    for (const host of this.#present) {
      if (host.size.spare.memory >= 0 && host.size.spare.disk >= 0) continue;
      for (const shard of [...host.shards])
        if (!this.#costs.hasData(shard, host) && !this.#layout.fits(shard, host))
          yield* this.#giveAway(shard, host);
    }
  }

  *#giveAway(shard: number, from: Host): Steps<void> {
    yield* this.#effort.pause(shardEffort + this.#present.length);
    const receivers = this.#present.filter((host) => this.#mayTake(shard, from, host));
    const to = this.#cheapest(shard, receivers, from);
    if (to !== undefined) this.#layout.move(shard, from, to);
  }

  /** A node that returns after it was replaced first takes the shards of which it still has data. */
  *#takeBack(host: Host): Steps<void> {
    const layout = this.#layout;
    yield* this.#effort.pause(this.#needs.length / 4);
    for (const shard of this.#needs.keys()) {
      if (!this.#costs.hasData(shard, host)) continue;
      // A donor that is left without replicas would take them back in the next table, forever.
      const donors = layout
        .replicas(shard)
        .filter((from) => this.#donors.includes(from) && from.shards.size > 1 && this.#mayLeave(shard, from));
      const [from] = this.#fullest(donors.filter((donor) => this.#mayTake(shard, donor, host)));
      if (from !== undefined && layout.fullnessWith(host, shard, 1) <= layout.fullness(from))
        layout.move(shard, from, host);
    }
  }

  /** Makes every move to the receivers that improves the balance, from donors that are fuller than `level`. */
  *#balance(
    receivers: readonly Host[],
    level: number,
    isMovable: (shard: number, from: Host) => boolean,
  ): Steps<void> {
    for (let donors = this.#donors; this.#highest(donors) > level;) {
      const fullest = this.#fullest(donors);
      if ((yield* this.#step(fullest, receivers, isMovable)).length === 0)
        donors = donors.filter((host) => !fullest.includes(host));
    }
  }

  /** A donor that cannot be lowered, such as one with a single large shard, does not keep the others from their relief. */
  *#relieve(relief: Relief): Steps<void> {
    const layout = this.#layout;
    const { fair } = this.#costs;
    const mayLeave = (shard: number, host: Host): boolean => this.#mayLeave(shard, host);
    const receivers = this.#present.filter(({ id }) => relief.receivers?.includes(id) ?? true);
    let donors = this.#donors.filter(({ id }) => relief.donors.includes(id));
    while (this.#highest(donors) * (1 - gain) >= fair) {
      const goal = this.#highest(donors) * (1 - gain);
      const moves: Move[] = [];
      while (this.#highest(donors) > fair * (1 + tolerance)) {
        const step = yield* this.#step(this.#fullest(donors), receivers, mayLeave);
        if (step.length === 0) break;
        moves.push(...step);
      }
      if (this.#considered > consideredMax) return;
      const stuck = this.#fullest(donors);
      if (this.#highest([...donors, ...moves.map(({ to }) => to)]) > goal)
        for (const { shard, from, to } of moves.reverse()) layout.move(shard, to, from);
      donors = donors.filter((host) => !stuck.includes(host));
    }
  }

  #highest(hosts: readonly Host[]): number {
    return hosts.reduce((max, host) => Math.max(max, this.#layout.fullness(host)), 0);
  }

  #fullest(hosts: readonly Host[]): readonly Host[] {
    const least = this.#highest(hosts) * (1 - tolerance);
    return hosts.filter((host) => this.#layout.fullness(host) >= least);
  }

  /** Makes the cheapest move that improves the balance. The search is expensive, so similar shards move along. Returns the moves. */
  *#step(
    donors: readonly Host[],
    receivers: readonly Host[],
    isMovable: (shard: number, from: Host) => boolean,
  ): Steps<readonly Move[]> {
    if (this.#considered > consideredMax) return [];
    const first = yield* this.#cheapestMove(donors, receivers, isMovable);
    if (first === undefined) return [];
    const { from, to } = first;
    const costMax = Math.floor(this.#costs.of(first.shard, to, from));
    const partners = this.#layout.replicas(first.shard).filter((host) => host !== from);
    const moves: Move[] = [];
    for (const shard of [first.shard, ...from.shards]) {
      if (!partners.every(({ shards }) => shards.has(shard))) continue;
      if (!isMovable(shard, from) || !this.#improves(shard, from, to)) continue;
      if (Math.floor(this.#costs.of(shard, to, from)) > costMax) continue;
      this.#layout.move(shard, from, to);
      moves.push({ shard, from, to });
      // Further shards wait for the next search, which may find a better donor or receiver.
      const mayMoveAnother = moves.length + 1 <= from.shards.size * stepShare;
      if (!mayMoveAnother) break;
    }
    return moves;
  }

  *#cheapestMove(
    donors: readonly Host[],
    receivers: readonly Host[],
    isMovable: (shard: number, from: Host) => boolean,
  ): Steps<Move | undefined> {
    const highest = this.#highest(donors);
    const emptier = receivers.filter((host) => this.#layout.fullness(host) < highest);
    const replicas = donors.reduce((sum, { shards }) => sum + shards.size, 0);
    const stride = Math.ceil((replicas * emptier.length) / comparisonsMax);
    let best: Move | undefined;
    let bestCost = Number.POSITIVE_INFINITY;
    const compare = (shard: number, from: Host): void => {
      for (const to of emptier) {
        const cost = this.#improves(shard, from, to) ? this.#costs.of(shard, to, from) : bestCost;
        if (cost >= bestCost) continue;
        best = { shard, from, to };
        bestCost = cost;
      }
    };
    let count = 0;
    this.#considered += replicas / 8;
    for (const from of donors) {
      yield* this.#effort.pause(from.shards.size / 4);
      for (const shard of from.shards)
        if ((best === undefined || count++ % stride === 0) && isMovable(shard, from)) compare(shard, from);
    }
    return best;
  }

  /** Both nodes must end up clearly emptier than the donor was, so every sequence of such moves ends. */
  #improves(shard: number, from: Host, to: Host): boolean {
    const layout = this.#layout;
    this.#considered++;
    this.#effort.spend(1);
    const before = layout.fullness(from);
    if (!layout.keepsHistory(shard, to)) return false;
    const freed = before - layout.fullnessWith(from, shard, -1);
    const areBothEmptier = freed > 0 && layout.fullnessWith(to, shard, 1) < before - freed * receiverMargin;
    return areBothEmptier && this.#mayTake(shard, from, to);
  }
}

function replicasPerZone(hosts: readonly Host[], copies: number): number {
  const zones = [...Map.groupBy(hosts, ({ zone }) => zone).values()];
  let perZone = 1;
  while (zones.reduce((sum, { length }) => sum + Math.min(perZone, length), 0) < copies) perZone++;
  return perZone;
}
