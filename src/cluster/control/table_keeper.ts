/**
 * Decides when the leader commits a new shard table: once the live members have been stable for a moment, and for the
 * first table once all voters are up or enough time has passed. Counts ticks.
 */
import type { Steps } from '../../lib/base/index.ts';
import { emptyTable, newReplicas, type ShardTable } from '../ring/shard_table.ts';
import { type SizeReports, sizesOf } from '../ring/size_reports.ts';
import { type Availability, hasTemporaryOwner, type RingMember, rebased, tableSteps } from '../ring/table.ts';
import type { ControlCommand } from './commands.ts';
import { type ControlMember, type MemberFacts, withFacts } from './members.ts';
import { noRelief, type PendingRelief } from './pending_relief.ts';
import { ReliefSchedule } from './relief_schedule.ts';

/** Joins and failures within this many ticks of each other result in one table. */
const graceTicks = 5;
/** The first table waits this long for voters that are not there yet. */
const firstTableTicks = 50;
/** A proposal that was not applied after this many ticks is made again. */
const proposalTicks = 30;
/** New sizes alone lead to a new table this often. */
const reviewTicks = 100;
/** A new node gets no replicas for this long unless it reports its capacity. Then it counts as a typical node. */
const reportTicks = 300;
/** Raft runs on the same thread, so a large table is computed over several ticks. */
const stepsPerTick = 8;

interface Computation {
  /** The inputs whose change makes the result useless. Sizes and single entries of the table may change. */
  readonly premises: string;
  readonly base: ShardTable;
  readonly steps: Steps<ShardTable>;
}

export interface KeeperOptions {
  /** Shards of the first table, unless a member has stores. */
  readonly shards: number;
  /** The replication factor, until the members have committed their own values. */
  readonly copies: number;
  /** A member that is down for longer is replaced. Ownership of its shards moves at once. */
  readonly replaceTicks: number;
}

type LiveMember = MemberFacts & {
  readonly isDiskFull?: boolean;
  readonly isStopping?: boolean;
  /** It counts as down. */
  readonly isDemoted?: boolean;
  readonly lacksState?: boolean;
  readonly storedShards?: number;
};

/** What is known about members that are down. */
export interface Absences {
  /**
   * The member is replaying its WAL. That time does not count as down, but the time between failed starts
   * does.
   */
  isStarting(id: string): boolean;
  /** The member is not replaced, however long it is down. */
  isUnderMaintenance(id: string): boolean;
  /** The lost replica that `replica` is replacing. Undefined once `replica` has caught up. */
  formerOf(shard: number, replica: string): string | undefined;
}

const unexplained: Absences = {
  isStarting: () => false,
  isUnderMaintenance: () => false,
  formerOf: () => undefined,
};

export class TableKeeper {
  /** Copying replicas between starved nodes only adds to their load. */
  isShortOfCpu = false;
  readonly #options: KeeperOptions;
  readonly #absences: Absences;
  #alive: readonly LiveMember[] = [];
  #copies: number;
  #reports: SizeReports = new Map();
  #isReviewDue = false;
  #schedule = new ReliefSchedule(noRelief);
  /** Since which tick each new node has been waited for. */
  readonly #unreportedSince = new Map<string, number>();
  #computation: Computation | undefined;
  #stillTicks = 0;
  #leadingTicks = 0;
  #proposedVersion = 0;
  #proposedTicks = 0;
  /** Since which tick each member has been down. A new leader restarts the grace period. */
  readonly #downSince = new Map<string, number>();
  /** The inputs of the last computation, unless it has changed the table. */
  #settled = '';
  /**
   * The inputs of that computation if no member was down. The result then does not depend on time, so ticks
   * can be skipped.
   */
  #quiet: { readonly table: unknown; readonly members: unknown; readonly alive: unknown } | undefined;

  constructor(options: KeeperOptions, absences: Partial<Absences> = {}) {
    this.#options = options;
    this.#copies = options.copies;
    this.#absences = { ...unexplained, ...absences };
  }

  /** Whether the next tick has work to continue. */
  get isComputing(): boolean {
    return this.#computation !== undefined;
  }

  get pendingRelief(): PendingRelief {
    return this.#schedule.pending;
  }

  /** The live members, sorted by ID. */
  setAlive(alive: readonly LiveMember[]): void {
    const isSame =
      alive.length === this.#alive.length &&
      alive.every(({ id, zone, role, isDiskFull, isStopping, isDemoted, lacksState, storedShards }, i) => {
        const before = this.#alive[i];
        return (
          id === before?.id &&
          zone === before.zone &&
          role === before.role &&
          isDiskFull === before.isDiskFull &&
          isStopping === before.isStopping &&
          isDemoted === before.isDemoted &&
          lacksState === before.lacksState &&
          storedShards === before.storedShards
        );
      });
    if (isSame) return;
    this.#alive = alive;
    this.#stillTicks = 0;
  }

  /** The replication factor that the members have agreed on, or 0. */
  setCopies(agreed: number): void {
    const copies = agreed || this.#options.copies;
    if (copies === this.#copies) return;
    this.#copies = copies;
    this.#review();
  }

  setReports(reports: SizeReports): void {
    const isAwaited = [...reports].some(
      ([id, { shardCount }]) => this.#reports.get(id)?.shardCount !== shardCount,
    );
    this.#reports = reports;
    this.#isReviewDue = true;
    if (isAwaited) this.#review();
  }

  #review(): void {
    this.#settled = '';
    this.#quiet = undefined;
  }

  /** The leader has changed, so earlier proposals no longer count. */
  reset(pending: PendingRelief = noRelief): void {
    this.#review();
    this.#computation = undefined;
    this.#schedule = new ReliefSchedule(pending);
    this.#unreportedSince.clear();
    this.#leadingTicks = 0;
    this.#proposedVersion = 0;
    this.#downSince.clear();
  }

  /** Runs one tick on an established leader, and returns the command to propose, if any. */
  tick(
    state: { readonly table: ShardTable | undefined; readonly members: readonly ControlMember[] },
    voters: readonly string[],
  ): Extract<ControlCommand, { kind: 'setTable' }> | undefined {
    this.#stillTicks++;
    this.#leadingTicks++;
    this.#proposedTicks++;
    if (
      this.#leadingTicks % reviewTicks === 0 &&
      (this.#isReviewDue || this.#schedule.isDue(this.#leadingTicks))
    )
      this.#review();
    const quiet = this.#quiet;
    const isQuiet =
      state.table === quiet?.table && state.members === quiet?.members && this.#alive === quiet.alive;
    if (isQuiet) return undefined;
    const known = withFacts(state.members, this.#alive);
    const members = this.#ringMembers(known, state.table);
    if (!members.some(({ availability }) => availability === 'present')) return undefined;
    if (!this.#isTime(state.table === undefined, voters) && !this.#hasReturnedWithData(state.table))
      return undefined;
    const previous = state.table ?? emptyTable(this.#firstShards());
    if (this.#proposedVersion > previous.version && this.#proposedTicks < proposalTicks) return undefined;
    const premises = [
      previous.shards.length,
      this.#copies,
      ...members.flatMap((member) => Object.values(member)),
    ].join(' ');
    if (this.#computation?.premises !== premises) this.#computation = undefined;
    const inputs = `${previous.version} ${premises}`;
    // Computing a ring is too expensive to repeat at every tick of a quiet cluster.
    if (inputs === this.#settled && known === state.members && !this.isComputing) {
      if (this.#downSince.size + this.#unreportedSince.size === 0)
        this.#quiet = { table: state.table, members: state.members, alive: this.#alive };
      return undefined;
    }
    if (this.#computation === undefined) {
      this.#computation = { premises, base: previous, steps: this.#compute(previous, members) };
      this.#settled = inputs;
      this.#quiet = undefined;
    }
    let table = this.#continue(this.#computation, state.table);
    if (table === undefined) return undefined;
    // A witness is in no table, but must still be in the member list.
    if (table === previous && known !== state.members) table = { ...previous, version: previous.version + 1 };
    if (table === previous) return undefined;
    this.#settled = '';
    this.#proposedVersion = table.version;
    this.#proposedTicks = 0;
    return { kind: 'setTable', table, members: this.#alive };
  }

  /** Undefined while steps are left. Starting again whenever a replica catches up could delay a failover without end. */
  #continue({ base, steps }: Computation, current: ShardTable | undefined): ShardTable | undefined {
    for (let count = 0; count < stepsPerTick; count++) {
      const step = steps.next();
      if (step.done !== true) continue;
      this.#computation = undefined;
      return current === undefined ? this.#withStoredData(step.value) : rebased(base, step.value, current);
    }
    return undefined;
  }

  *#compute(previous: ShardTable, members: readonly RingMember[]): Steps<ShardTable> {
    const reports = this.#reports;
    const staying = members.filter(
      ({ availability }) => availability === 'present' || availability === 'expected',
    );
    const sizes = sizesOf(
      reports,
      previous,
      staying.map(({ id }) => id),
    );
    const { isShortOfCpu } = this;
    this.#isReviewDue = isShortOfCpu;
    const relief = this.#schedule.next({
      table: previous,
      copies: this.#copies,
      members,
      reports,
      sizes,
      isShortOfCpu,
      tick: this.#leadingTicks,
    });
    const formerOf = (shard: number, replica: string): string | undefined => {
      const former = this.#absences.formerOf(shard, replica);
      return former === undefined || this.#lacksState(former) ? undefined : former;
    };
    const table = yield* tableSteps(previous, members, this.#copies, { sizes, ...relief, formerOf });
    if (relief.donors.length > 0 && newReplicas(previous, table).length === 0) this.#schedule.balanced();
    return table;
  }

  /** Whether the member is new, and may be too small for the replicas that a typical node would get. */
  #awaitsReport({ id, availability }: RingMember, table: ShardTable | undefined): boolean {
    const isUnknown = availability === 'present' && this.#reports.size > 0 && !this.#reports.has(id);
    if (!isUnknown || table?.shards.some(({ replicas }) => replicas.includes(id)) !== false) {
      this.#unreportedSince.delete(id);
      return false;
    }
    const since = this.#unreportedSince.get(id) ?? this.#leadingTicks;
    this.#unreportedSince.set(id, since);
    return this.#leadingTicks - since < reportTicks;
  }

  /** The largest number wins, because an empty node that has restarted has stores too, with the default number. */
  #firstShards(): number {
    return Math.max(...this.#alive.map(({ storedShards = 0 }) => storedShards)) || this.#options.shards;
  }

  /** Replicas start out equal only if all are empty. Otherwise the members with stores hand off to the owners first. */
  #withStoredData(first: ShardTable): ShardTable {
    const stored = this.#alive
      .filter(({ role, storedShards }) => role === 'node' && storedShards !== undefined)
      .map(({ id }) => id);
    if (stored.length === 0) return first;
    const shards = first.shards.map((entry) => ({
      ...entry,
      inSync: [entry.owner],
      holders: stored.filter((id) => id !== entry.owner),
    }));
    return { ...first, shards };
  }

  #isTime(isFirst: boolean, voters: readonly string[]): boolean {
    // The first table waits only for the voters: no data has to move yet if more nodes follow.
    const isBootstrap = isFirst && voters.every((voter) => this.#alive.some(({ id }) => id === voter));
    if (isBootstrap) return true;
    return this.#stillTicks >= graceTicks && (!isFirst || this.#leadingTicks >= firstTableTicks);
  }

  /**
   * Whether a replica of a shard with a temporary owner is back. Unless the table changes first, it would
   * hand the whole shard off to that owner.
   */
  #hasReturnedWithData(table: ShardTable | undefined): boolean {
    return (table?.shards ?? []).some(
      (entry) =>
        hasTemporaryOwner(entry, this.#copies) && entry.replicas.slice(1).some((id) => this.#works(id)),
    );
  }

  #works(id: string): boolean {
    return this.#alive.some((alive) => alive.id === id && alive.isDemoted !== true);
  }

  #lacksState(id: string): boolean {
    return this.#alive.some((alive) => alive.id === id && alive.lacksState === true);
  }

  /**
   * A replica that returns with an empty disk must first report its loss, which it infers from its pending
   * handoffs. If it took a shard over before that, it would report that shard as lost too.
   */
  #hasLossToReport({ id, status }: ControlMember, table: ShardTable | undefined): boolean {
    if (status !== 'active' || !this.#lacksState(id)) return false;
    return (table?.shards ?? []).some((entry) => {
      const isBehind = entry.replicas.includes(id) && !entry.inSync.includes(id);
      if (hasTemporaryOwner(entry, this.#copies)) return isBehind || entry.holders.includes(id);
      return isBehind && !entry.inSync.some((other) => this.#works(other));
    });
  }

  #ringMembers(members: readonly ControlMember[], table: ShardTable | undefined): readonly RingMember[] {
    const stopping = new Set(this.#alive.filter(({ isStopping }) => isStopping).map(({ id }) => id));
    const ring = members
      .filter(({ role, status }) => role === 'node' && status !== 'forgotten')
      .map(
        (member): RingMember => ({
          id: member.id,
          zone: member.zone,
          availability: this.#hasLossToReport(member, table) ? 'expected' : this.#availability(member),
          isStopping: stopping.has(member.id),
          lacksState: this.#lacksState(member.id),
          isFull: this.#isShortOfSpace(member.id),
          isDraining: member.status === 'draining' && this.#isExpected(member.id),
        }),
      )
      .map(
        (member): RingMember =>
          this.#awaitsReport(member, table) ? { ...member, availability: 'expected' } : member,
      );
    if (ring.some(({ availability }) => availability === 'present')) return ring;
    // Draining members keep their shards if no other node can take them.
    return ring.map((member) =>
      member.availability === 'leaving' ? { ...member, availability: 'present' } : member,
    );
  }

  /** Where every disk is full, nothing is gained by moving shards. */
  #isShortOfSpace(id: string): boolean {
    const nodes = this.#alive.filter(({ role, isDemoted }) => role === 'node' && !isDemoted);
    return nodes.some((node) => node.id === id && node.isDiskFull) && nodes.some((node) => !node.isDiskFull);
  }

  #availability({ id, status }: ControlMember): Availability {
    if (this.#works(id)) {
      this.#downSince.delete(id);
      // A node with a full disk keeps its replicas, until a relief finds room for them.
      if (this.#isShortOfSpace(id)) return status === 'active' ? 'expected' : 'lost';
      return status === 'active' ? 'present' : 'leaving';
    }
    const pausedTicks = this.#absences.isStarting(id) ? 1 : 0;
    const since = (this.#downSince.get(id) ?? this.#leadingTicks) + pausedTicks;
    this.#downSince.set(id, since);
    return status === 'active' && this.#isExpected(id) ? 'expected' : 'lost';
  }

  #isExpected(id: string): boolean {
    const downTicks = this.#leadingTicks - (this.#downSince.get(id) ?? this.#leadingTicks);
    return downTicks < this.#options.replaceTicks || this.#absences.isUnderMaintenance(id);
  }
}
