/** Decides when replicas may move for the sake of balance alone. Counts the leader's ticks. See docs/design/placement.md. */
import { tickMs } from '../raft/options.ts';
import type { Relief } from '../ring/replica_sets.ts';
import type { ShardEntry, ShardTable } from '../ring/shard_table.ts';
import { measuredFullness, type SizeReport, type SizeReports, storedBytes } from '../ring/size_reports.ts';
import { type NodeSize, type NodeUse, type Sizes, usesOf } from '../ring/sizes.ts';
import { hasTemporaryOwner, type RingMember } from '../ring/table.ts';
import type { PendingRelief } from './pending_relief.ts';

/**
 * Shares of a node's capacity. From `pressed` on, a node is about to refuse heavy queries. Reports omit changes of 3%, so
 * a node that is reported as `full` may be refusing samples already.
 */
const fullness = { crowded: 0.5, pressed: 0.7, critical: 0.9, full: 0.97 } as const;
/** A smaller change of a node's fullness may be noise. */
const noise = 0.12;
/** Memory that is crowded for less than this may be a daily peak. */
const peakTicks = 86_400_000 / tickMs;

export interface ReliefInputs {
  readonly table: ShardTable;
  readonly members: readonly RingMember[];
  readonly copies: number;
  readonly reports: SizeReports;
  readonly sizes: Sizes;
  readonly isShortOfCpu: boolean;
  readonly tick: number;
}

/** One node, in shares of its capacity. */
interface Reading {
  readonly replicas: number;
  /** The use of its scarcer resource. */
  readonly level: number;
  /** The same without a retention size, which is meant to be reached. At 1 the node refuses series or samples. */
  readonly urgency: number;
  readonly spare: number;
  /** Whether growth is relieved without waiting for a day. */
  readonly isPressed: boolean;
}

interface Watched {
  latest: Reading;
  /** When the node last changed by more than noise, or the cluster was found balanced. */
  settled: Reading;
  crowdedSince: number | undefined;
}

/** `all` lets all nodes give and take. `join` limits the receivers to new nodes, and `crowded` the donors to those over half full. */
type Occasion = 'all' | 'join' | 'crowded';

export class ReliefSchedule {
  /** By ID, the facts whose change calls for a new balance. */
  #members: ReadonlyMap<string, string> | undefined;
  /** A relief may take several tables. */
  readonly #due = new Set<Occasion>();
  #joiners: readonly string[];
  #offered: Occasion | undefined;
  #isMoving = false;
  /** The crowded nodes could not be relieved further, and sizes have changed only by noise since. */
  #isBalanced = false;
  /** The first table is made without the nodes' capacities, so it is reviewed once they are reported. */
  #awaitsFirstReports = false;
  #watched = new Map<string, Watched>();

  constructor({ isGeneral, joiners }: PendingRelief) {
    this.#joiners = joiners;
    if (isGeneral) this.#due.add('all');
    if (joiners.length > 0) this.#due.add('join');
  }

  get pending(): PendingRelief {
    return { isGeneral: this.#due.has('all'), joiners: this.#due.has('join') ? this.#joiners : [] };
  }

  /** Whether the donors may have changed with time alone. */
  isDue(tick: number): boolean {
    return [...this.#watched.values()].some((node) => hasLasted(node, tick));
  }

  /** The table that was computed with the last relief has moved no replica. */
  balanced(): void {
    if (this.#offered === undefined || this.#isMoving) return;
    this.#due.delete(this.#offered);
    if (this.#offered === 'join') return;
    this.#due.delete('crowded');
    if (this.#offered === 'all') this.#due.delete('join');
    this.#isBalanced = true;
    for (const node of this.#watched.values()) node.settled = node.latest;
  }

  /** The members that may give and take replicas in the next table. */
  next(inputs: ReliefInputs): Relief {
    const { table, members, reports } = inputs;
    if (table.version === 0) {
      this.#awaitsFirstReports = true;
      return { donors: [] };
    }
    const hosts = new Set(table.shards.flatMap(({ replicas }) => replicas));
    const involved = members.filter(({ id, availability }) => hosts.has(id) || availability === 'present');
    this.#watchMembers(involved, hosts, inputs);
    if (reports.size > 0 && this.#awaitsFirstReports) {
      this.#awaitsFirstReports = false;
      this.#due.add('all');
    }
    const crowded = this.#watchSizes(inputs);
    if (crowded.length === 0) this.#due.delete('crowded');
    const isSteady = ({ id, availability, isFull, isStopping }: RingMember): boolean =>
      (availability !== 'expected' || isFull === true) &&
      isStopping !== true &&
      (reports.size === 0 || reports.get(id)?.shardCount === table.shards.length);
    this.#offered = undefined;
    if (this.#due.size === 0) return { donors: [] };
    const receivers = this.#due.size === 1 && this.#due.has('join') ? this.#joiners : undefined;
    const isCritical = (id: string): boolean =>
      (this.#watched.get(id)?.latest.urgency ?? 0) >= fullness.critical;
    if (!involved.every(isSteady)) return { donors: crowded.filter(isCritical), receivers };
    this.#isMoving = table.shards.some(({ replicas, inSync }) => replicas.some((id) => !inSync.includes(id)));
    // New nodes are the remedy for a shortage of CPU, so they get their share during one.
    const isAffordable = !inputs.isShortOfCpu || this.#due.has('join');
    if (!this.#isMoving && isAffordable && (this.#due.has('all') || this.#due.has('join'))) {
      this.#offered = receivers === undefined ? 'all' : 'join';
      return { donors: [...hosts], receivers };
    }
    if (receivers === undefined) this.#offered = 'crowded';
    return { donors: crowded, receivers };
  }

  #watchMembers(
    involved: readonly RingMember[],
    hosts: ReadonlySet<string>,
    { table, copies }: ReliefInputs,
  ): void {
    const before = this.#members;
    const now = new Map(
      involved.map(({ id, zone, availability }) => [
        id,
        [table.shards.length, zone, availability === 'leaving'].join(),
      ]),
    );
    this.#members = now;
    const hasChanged = [...(before ?? [])].some(([id, facts]) => now.get(id) !== facts);
    if (hasChanged || table.shards.some((entry) => hasAdopted(entry, copies))) this.#due.add('all');
    const earlier = this.pending.joiners;
    // A node may have joined during the election. The new leader recognizes it by its lack of replicas.
    const known = before ?? hosts;
    this.#joiners = [...now.keys()].filter((id) => !known.has(id) || earlier.includes(id));
    if (this.#joiners.length > 0) this.#due.add('join');
  }

  /** Returns the nodes that are over half full, and notes if one of them needs relief. */
  #watchSizes({ table, reports, sizes, tick }: ReliefInputs): string[] {
    const before = this.#watched;
    this.#watched = new Map();
    for (const [id, use] of usesOf(table, sizes)) {
      const report = reports.get(id);
      if (report === undefined) continue;
      const latest = readingOf(use, sizes.node(id), report);
      const node = { settled: latest, crowdedSince: undefined, ...before.get(id), latest };
      this.#watched.set(id, node);
      if (this.#needsRelief(node, tick)) this.#due.add('crowded');
    }
    return [...this.#watched].flatMap(([id, { crowdedSince }]) => (crowdedSince === undefined ? [] : id));
  }

  /** Updates `node`, so that each growth and each crowded day counts once. */
  #needsRelief(node: Watched, tick: number): boolean {
    const { latest, settled } = node;
    const hasMoved = latest.replicas !== settled.replicas;
    const hasGrown = !hasMoved && latest.level > settled.level * (1 + noise);
    if (hasMoved || hasGrown || latest.level < settled.level * (1 - noise)) node.settled = latest;
    if (node.settled !== settled || latest.spare > settled.spare + noise) this.#isBalanced = false;
    const isDayOver = hasLasted(node, tick);
    if (isDayOver || latest.level <= fullness.crowded) node.crowdedSince = undefined;
    if (latest.level <= fullness.crowded) return false;
    node.crowdedSince ??= tick;
    return (
      latest.urgency >= fullness.full || (hasGrown && latest.isPressed) || (isDayOver && !this.#isBalanced)
    );
  }
}

const hasLasted = ({ crowdedSince }: Watched, tick: number): boolean =>
  tick - (crowdedSince ?? tick) >= peakTicks;

/** Whether a temporary owner has been handed the whole shard, and so takes the place of a replica. */
const hasAdopted = (entry: ShardEntry, copies: number): boolean =>
  entry.replicas.length > copies && !hasTemporaryOwner(entry, copies);

function readingOf(use: NodeUse, { capacity, retainedBytes, spare }: NodeSize, report: SizeReport): Reading {
  // If other files have filled the disk, moving a little data would not let the node write again.
  const { total, reserve } = report.disk;
  const helps = storedBytes(report) >= Math.min(reserve / 2, Math.abs(total - reserve) / 20);
  const memory = use.memory / capacity.memory;
  const disk = helps ? use.disk / (retainedBytes ?? capacity.disk) : 0;
  return {
    replicas: use.replicas,
    level: Math.max(memory, disk),
    urgency: Math.max(memory, measuredFullness(report), retainedBytes === undefined ? disk : 0),
    spare: Math.min(spare.memory / capacity.memory, spare.disk / capacity.disk),
    isPressed: disk > fullness.crowded || memory > fullness.pressed,
  };
}
