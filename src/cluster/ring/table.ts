/** Computes the next shard table from the previous one: replicas, owners and pending handoffs. */
import { assert, atOnce, type Steps } from '../../lib/base/index.ts';
import { Effort, shardEffort } from './effort.ts';
import { chooseOwners, type OwnerChoice } from './owners.ts';
import { type Relief, ReplicaSets, type ShardNeed } from './replica_sets.ts';
import type { ShardEntry, ShardTable } from './shard_table.ts';
import { equalSizes, type Sizes } from './sizes.ts';

/**
 * `present`: may have shards. `leaving`: is up, and gives its shards away. `expected`: is down, keeps its replicas
 * until it is back, and owns nothing. `lost`: is down and replaced, but may still return with data.
 */
export type Availability = 'present' | 'leaving' | 'expected' | 'lost';

export interface RingMember {
  readonly id: string;
  /** Empty if no zone is configured. The member then counts as its own zone. */
  readonly zone: string;
  readonly availability: Availability;
  /** It keeps its replicas, and owns only the shards that no other in-sync replica can. */
  readonly isStopping?: boolean;
  /** It may have an empty disk that it has not reported yet. */
  readonly lacksState?: boolean;
  /** It is `expected` only because its disk is full, so it can still give replicas away. */
  readonly isFull?: boolean;
  /** It keeps the replicas that fit nowhere else, also while it is `lost` because of a restart or a full disk. */
  readonly isDraining?: boolean;
}

export interface TableOptions extends Partial<Relief> {
  readonly sizes?: Sizes;
  /** Names the lost replica that a new one is replacing. If that node is back first, it keeps its place. */
  readonly formerOf?: (shard: number, replica: string) => string | undefined;
}

/**
 * The table that follows `previous` for these members, with `copies` replicas of each shard given enough members with room.
 * Nobody waits for the data of non-members. Returns `previous` itself if nothing changes. With several replicas,
 * ownership moves only to a replica that has caught up. With one, ownership moves at once, and the former owner has a
 * pending handoff until it has sent its data.
 *
 * While all replicas of a shard are `expected`, a temporary owner takes its new samples. It is listed in addition to the
 * replicas, and hands off to the first one that returns, so that the shard's history stays where it is.
 */
export function* tableSteps(
  previous: ShardTable,
  members: readonly RingMember[],
  copies: number,
  { sizes = equalSizes, donors = [], receivers, formerOf }: TableOptions = {},
): Steps<ShardTable> {
  const effort = new Effort();
  const afterPass = (): Steps<void> => effort.pause(previous.shards.length * shardEffort);
  yield* afterPass();
  const ring = new Ring(members);
  assert(ring.present.length > 0, 'a table needs a living member');
  const shards = previous.shards.map(
    (entry, shard) => new ShardChange(entry, ring, copies, (id) => formerOf?.(shard, id)),
  );
  yield* afterPass();
  const placement = new ReplicaSets(shards, ring, copies, sizes, effort);
  const sets = yield* placement.place({ donors, receivers });
  const choices = shards.map((shard, i) => shard.ownerChoice(sets[i] ?? [], () => placement.preferRoom(i)));
  yield* afterPass();
  const running = choices.map((choice) => ({ ...choice, candidates: ring.preferRunning(choice.candidates) }));
  const isMoving = shards.map((shard, i) => shard.movesForBalance(sets[i] ?? []));
  const owners = yield* chooseOwners(
    isMoving.includes(true) ? sparingOthers(running, isMoving, ring.present.length) : running,
    ring.preferRunning(ring.present),
    sizes,
    effort,
  );
  yield* afterPass();
  const entries = shards.map((shard, i) => shard.next(sets[i] ?? [], owners[i] as string));
  return following(previous, entries);
}

/**
 * While replicas move, the other shards keep their owners. Several would otherwise change at once, for the sake of a balance
 * that is minutes away. A member that owns far too few, as after a restart, still takes some.
 */
function sparingOthers(
  choices: readonly OwnerChoice[],
  isMoving: readonly boolean[],
  members: number,
): OwnerChoice[] {
  const owned = Map.groupBy(choices, ({ previous }) => previous);
  const ownsFew = (id: string): boolean => (owned.get(id)?.length ?? 0) < choices.length / members / 2;
  return choices.map(({ previous, candidates }, shard) => {
    const isSpared = !isMoving[shard] && candidates.includes(previous);
    return {
      previous,
      candidates: isSpared ? candidates.filter((id) => id === previous || ownsFew(id)) : candidates,
    };
  });
}

/** In one piece, which is too long for Raft's thread in a large cluster. */
export const computeTable = (...inputs: Parameters<typeof tableSteps>): ShardTable =>
  atOnce(tableSteps(...inputs));

/**
 * Carries the changes from `base` to `computed` over to `current`, a later table with the same shards. A shard whose entry has
 * changed meanwhile keeps it, because its computed owner may no longer be in sync. Returns `current` if no change is left.
 */
export function rebased(base: ShardTable, computed: ShardTable, current: ShardTable): ShardTable {
  assert(base.shards.length === current.shards.length, 'a split restarts the computation');
  return following(
    current,
    current.shards.map((entry, i) => (entry === base.shards[i] ? (computed.shards[i] as ShardEntry) : entry)),
  );
}

function following(previous: ShardTable, shards: readonly ShardEntry[]): ShardTable {
  const isSame = shards.every((entry, i) => entry === previous.shards[i]);
  return isSame ? previous : { version: previous.version + 1, shards };
}

/** Whether the owner is an extra replica that lacks data which another replica has. */
export function hasTemporaryOwner({ replicas, holders }: ShardEntry, copies: number): boolean {
  return replicas.length > copies && replicas.some((id) => holders.includes(id));
}

class Ring {
  readonly present: readonly string[];
  readonly full: readonly string[];
  readonly draining: ReadonlySet<string>;
  readonly zoneOf: ReadonlyMap<string, string>;
  readonly withoutState: ReadonlySet<string>;
  readonly #availabilities: ReadonlyMap<string, Availability>;
  readonly #stopping: ReadonlySet<string>;

  constructor(members: readonly RingMember[]) {
    const sorted = members.toSorted((a, b) => (a.id < b.id ? -1 : 1));
    this.#availabilities = new Map(sorted.map(({ id, availability }) => [id, availability]));
    this.#stopping = new Set(sorted.filter(({ isStopping }) => isStopping).map(({ id }) => id));
    this.withoutState = new Set(sorted.filter(({ lacksState }) => lacksState).map(({ id }) => id));
    this.present = [...this.#availabilities.keys()].filter((id) => this.is(id, 'present'));
    this.full = sorted
      .filter(({ isFull, availability }) => isFull && availability === 'expected')
      .map(({ id }) => id);
    this.draining = new Set(
      sorted.flatMap(({ id, isDraining, availability }) =>
        (isDraining && availability === 'lost') || availability === 'leaving' ? id : [],
      ),
    );
    // The slash keeps zone names distinct from node IDs, which have none.
    this.zoneOf = new Map(sorted.map(({ id, zone }) => [id, zone === '' ? id : `/${zone}`]));
  }

  is(id: string, ...availabilities: readonly Availability[]): boolean {
    const availability = this.#availabilities.get(id);
    return availability !== undefined && availabilities.includes(availability);
  }

  isStopping(id: string): boolean {
    return this.#stopping.has(id);
  }

  /** Those that are not stopping, or all if there is none. */
  preferRunning(ids: readonly string[]): readonly string[] {
    const running = ids.filter((id) => !this.#stopping.has(id));
    return running.length > 0 ? running : ids;
  }

  knows(id: string): boolean {
    return this.#availabilities.has(id);
  }
}

/** One shard between two tables. */
class ShardChange implements ShardNeed {
  readonly kept: readonly string[];
  readonly leaving: readonly string[];
  readonly anchors: readonly string[] | undefined;
  readonly holders: readonly string[];
  readonly #entry: ShardEntry;
  readonly #ring: Ring;
  readonly #copies: number;
  /** The live nodes that have every acknowledged write. */
  readonly #survivors: readonly string[];
  readonly #isTemporary: boolean;

  constructor(entry: ShardEntry, ring: Ring, copies: number, formerOf: (id: string) => string | undefined) {
    this.#entry = entry;
    this.#ring = ring;
    this.#copies = copies;
    this.#survivors = entry.inSync.filter((id) => ring.is(id, 'present', 'leaving'));
    this.holders = [...new Set([...entry.inSync, ...entry.holders])];
    this.#isTemporary = hasTemporaryOwner(entry, copies);
    this.kept = this.#keep(entry.replicas.map((id) => this.#returned(formerOf(id)) ?? id));
    this.leaving = [...new Set([...this.#survivors, ...entry.replicas])].filter((id) =>
      ring.draining.has(id),
    );
    const isWaiting = this.#isTemporary && !this.kept.slice(0, copies).some((id) => ring.is(id, 'present'));
    if (copies === 1 || this.#survivors.length === 0 || isWaiting) this.anchors = [];
    else if (this.#presentSurvivors().length > 0) this.anchors = this.#presentSurvivors();
  }

  #returned(former: string | undefined): string | undefined {
    const isBack = former !== undefined && this.#ring.is(former, 'present');
    return isBack && !this.#entry.replicas.includes(former) ? former : undefined;
  }

  #keep(replicas: readonly string[]): string[] {
    const survives = (id: string): boolean => this.#survivors.includes(id);
    const { owner } = this.#entry;
    const present = replicas.filter((id) => this.#ring.is(id, 'present'));
    // A former replica may be the last that has everything.
    if (!present.some(survives)) present.unshift(...this.#presentSurvivors().slice(0, 1));
    const kept = [...present, ...replicas.filter((id) => this.#ring.is(id, 'expected'))];
    // A temporary owner comes last, so it stays only in the place of a lost replica.
    return this.#isTemporary ? kept.sort((a, b) => Number(a === owner) - Number(b === owner)) : kept;
  }

  #presentSurvivors(): readonly string[] {
    return this.#survivors.filter((id) => this.#ring.is(id, 'present'));
  }

  /** Whether an in-sync replica remains, so that no data is left only on former replicas. */
  #goesOn(replicas: readonly string[]): boolean {
    const heirs = this.#survivors;
    const movesAtOnce = this.#copies === 1 || this.#isTemporary;
    return movesAtOnce ? heirs.some((id) => replicas.includes(id)) : heirs.length > 0;
  }

  /**
   * Whether the owner stays until the new replicas are in sync, even if it is giving its own away. A change of owner is
   * expensive and restarts the transfer, and a join would otherwise begin with one for half of the shards.
   */
  #awaitsBalancing(replicas: readonly string[]): boolean {
    const { owner } = this.#entry;
    const survivors = this.#presentSurvivors();
    const arriving = replicas.filter((id) => !this.#survivors.includes(id));
    const isBalancing =
      arriving.length > 0 && this.#survivors.length >= replicas.length && !this.#isTemporary;
    const canFinish =
      survivors.some((id) => replicas.includes(id)) && arriving.every((id) => this.#ring.is(id, 'present'));
    return isBalancing && canFinish && survivors.includes(owner) && !this.#ring.isStopping(owner);
  }

  /** Whether a replica is on its way for the sake of balance, or has just arrived. */
  movesForBalance(replicas: readonly string[]): boolean {
    return this.#awaitsBalancing(replicas) || this.#survivors.length > replicas.length;
  }

  ownerChoice(replicas: readonly string[], temporaryOwners: () => readonly string[]): OwnerChoice {
    const { owner: previous, replicas: before } = this.#entry;
    const present = replicas.filter((id) => this.#ring.is(id, 'present'));
    // The choice only counts towards the loads, so that other shards do not change owners to make up for this one.
    if (this.#awaitsBalancing(replicas)) return { previous, candidates: present };
    if (this.#goesOn(replicas)) {
      const caughtUp = present.filter((id) => this.#survivors.includes(id));
      // No replica has caught up yet, so the leaving owner continues until one has.
      return { previous, candidates: caughtUp.length > 0 ? caughtUp : this.#survivors };
    }
    if (present.length === 0) {
      const stays = this.#isTemporary && this.#ring.is(previous, 'present');
      return { previous, candidates: stays ? [previous] : temporaryOwners() };
    }
    const stale = present.filter((id) => before.includes(id));
    return { previous, candidates: stale.length > 0 ? stale : present };
  }

  /** An empty disk must not become the last in-sync replica: its report would declare lost what a node that is down still has. */
  #awaitsReport(): boolean {
    const { withoutState } = this.#ring;
    const mayHaveData = (id: string): boolean => this.#ring.knows(id) && !withoutState.has(id);
    return (
      this.#survivors.length > 0 && !this.#survivors.some(mayHaveData) && this.#entry.inSync.some(mayHaveData)
    );
  }

  next(replicas: readonly string[], chosen: string): ShardEntry {
    const entry = this.#entry;
    if (this.#awaitsReport()) return entry;
    const keepsOwner = this.#awaitsBalancing(replicas);
    const owner = keepsOwner ? entry.owner : chosen;
    const inSync = this.#inSync(replicas, owner);
    const left = this.#goesOn(replicas) ? [] : entry.inSync;
    const holders = [...new Set([...left, ...entry.holders])].filter(
      (id) => this.#ring.knows(id) && !inSync.includes(id),
    );
    const before = entry.replicas.filter((id) => replicas.includes(id));
    // An owner that gives its replica away must not be listed again, or the replica would never leave.
    const listedOwner = keepsOwner && !replicas.includes(owner) ? [] : [owner];
    const next = {
      owner,
      epoch: owner === entry.owner ? entry.epoch : entry.epoch + 1,
      replicas: [...new Set([...listedOwner, ...before, ...replicas])],
      inSync,
      holders,
    };
    const isSame =
      next.epoch === entry.epoch &&
      isSameList(next.replicas, entry.replicas) &&
      isSameList(inSync, entry.inSync) &&
      isSameList(holders, entry.holders);
    return isSame ? entry : next;
  }

  /** Former replicas stay in sync until all new ones are, so that a move never reduces the number of replicas. */
  #inSync(replicas: readonly string[], owner: string): readonly string[] {
    if (this.#entry.owner === '') return replicas;
    if (!this.#goesOn(replicas)) return [owner];
    const isComplete = replicas.every((id) => this.#survivors.includes(id));
    return this.#survivors.filter((id) => !isComplete || replicas.includes(id));
  }
}

const isSameList = (a: readonly string[], b: readonly string[]): boolean =>
  a.length === b.length && a.every((item, i) => item === b[i]);
