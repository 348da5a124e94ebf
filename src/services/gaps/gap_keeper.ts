/** The cluster's known gaps on the control thread: commits those that this node finds, and removes those that have ended. */
import { type ClusterParts, changeGaps, gapsIn, noOwnSamplesMs, splitCount } from '../../cluster/index.ts';
import {
  CodedError,
  delay,
  errorText,
  Gauge,
  type Logger,
  type NodeClock,
  type Problem,
  type Registry,
  repeat,
} from '../../lib/base/index.ts';
import {
  describeGap,
  gapId,
  gapTime,
  hasShard,
  isLoss,
  type KnownGap,
  withGap,
} from '../../lib/model/index.ts';
import { tableValidMs } from '../../storage/shards/index.ts';

/** Reports about one event come from many targets and rules, and are committed together. */
const tickMs = 1_000;
const catchUpMs = 5_000;
/** How long the status shows a gap that is no loss. */
const shownMs = 3_600_000;

interface Deps {
  readonly cluster: ClusterParts<
    'events' | 'members' | 'nodeId' | 'pendingGaps' | 'problems' | 'raft' | 'shards'
  >;
  /** The longest time for which any sample is kept. */
  readonly keptMs: () => number;
  /** Resolves when the shard table lists all data of this node. */
  readonly declare: () => Promise<void>;
  readonly onChange: () => void;
  readonly clock: NodeClock;
  readonly log: Logger;
  readonly registry: Registry;
}

export class GapKeeper {
  readonly #deps: Deps;
  /** The `unverified` gaps for which this node has committed a handoff. */
  readonly #reported = new WeakSet<KnownGap>();

  constructor(deps: Deps) {
    this.#deps = deps;
  }

  /** Returns a function that stops it. */
  start(): () => void {
    const { cluster, clock, log, registry, onChange } = this.#deps;
    const gauge: Gauge<'cause'> = new Gauge({
      name: 'torchring_cluster_gaps',
      help: 'Time ranges in which the cluster is known to lack samples, by cause.',
      labelNames: ['cause'],
      registers: [registry],
      collect: () => {
        gauge.reset();
        for (const { cause } of this.list) gauge.inc({ cause });
      },
    });
    let known = this.#committed;
    const onEntries = (space: string): void => {
      if (space !== 'feature') return;
      const before = known;
      known = this.#committed;
      if (known.length !== before.length || known.some((gap, i) => gap !== before[i])) onChange();
    };
    const stops = [cluster.events.subscribe({ onEntries }), cluster.problems.watch(() => this.#problems())];
    const failed = (error: unknown): void =>
      log.debug({ err: errorText(error) }, 'Failed to change the list of gaps; retrying');
    // Separate, because a node that has returned may wait long for its handoffs.
    const timers = [() => this.#commit(), () => this.#endReturned()].map((task) =>
      repeat(clock, tickMs, () => (cluster.raft.lacksQuorum ? undefined : task().catch(failed))),
    );
    return () => {
      for (const stop of stops) stop();
      for (const timer of timers) timer.cancel();
    };
  }

  get #committed(): readonly KnownGap[] {
    return gapsIn(this.#deps.cluster.raft.keyed('feature').entries());
  }

  /** Reads on this node warn of them already. */
  get #pending(): readonly KnownGap[] {
    return this.#deps.cluster.pendingGaps.list;
  }

  /** After a restart without a quorum, only the Raft log has the gaps since the last snapshot. */
  get list(): readonly KnownGap[] {
    const logged = gapsIn(this.#deps.cluster.shards.provisional.logged?.entries('feature') ?? []);
    return [...logged, ...this.#pending].reduce(withGap, this.#committed);
  }

  /** The gap is committed once there is a quorum. One that names nodes is dropped if none of them was running at its time. */
  add(gap: KnownGap): void {
    const before = this.#pending;
    void this.#deps.cluster.pendingGaps.set(withGap(before, gap));
    // Thousands of targets may report one event, so only the first report updates the workers before the commit.
    if (before.length === 0) this.#deps.onChange();
  }

  /**
   * Like `add`, for a loss. Resolves when it is on this node's disk, or else committed, and rejects if neither is possible.
   * Until it is committed, the replicas of its shards warn.
   */
  async addLoss(gap: KnownGap): Promise<void> {
    const { cluster, onChange } = this.#deps;
    const before = this.#pending;
    const saved = cluster.pendingGaps.set(withGap(before, gap));
    if (this.#pending !== before) onChange();
    if (await saved) return;
    if (cluster.raft.lacksQuorum) throw new CodedError('unavailable', 'the disk has refused a gap');
    await this.change((gaps) => withGap(gaps, gap));
  }

  /** Resolves when the changed list is committed. Rejects with CodedError. */
  async change(change: (gaps: readonly KnownGap[]) => readonly KnownGap[]): Promise<void> {
    const { cluster } = this.#deps;
    if (!(await cluster.raft.catchUp(catchUpMs)))
      throw new CodedError('unavailable', 'the list of gaps cannot change without a quorum');
    const command = changeGaps(cluster.raft.keyed('feature').entries(), change);
    if (command !== undefined) await cluster.raft.propose(command);
  }

  async #commit(): Promise<void> {
    const { cluster, clock, log, keptMs } = this.#deps;
    // Once this node has declared what it stored without a quorum, gossip tells which nodes ran meanwhile.
    const isDeclared = cluster.members.get(cluster.nodeId)?.meta.hasUnlistedData !== true;
    const pending = this.#pending.filter((gap) => isDeclared || isLoss(gap));
    if (pending.length > 0) {
      let real = pending;
      await this.change((gaps) => {
        // Only with a quorum: just after a start, gossip knows no other node.
        real = pending.filter((gap) => gap.nodes?.some((id) => this.#ranSince(id, gap.fromMs)) !== false);
        return real.reduce(withGap, gaps);
      });
      // Other nodes learn of the gap a moment later.
      if (pending.some(isLoss)) await delay(clock, tableValidMs);
      void cluster.pendingGaps.set(this.#pending.filter((gap) => !pending.includes(gap)));
      this.#deps.onChange();
      for (const gap of real) log.warn({ cause: gap.cause, range: gapTime(gap) }, 'Recorded a gap');
    }
    if (!cluster.raft.isLeader() || this.#committed.length === 0) return;
    // Blocks outlive the retention time by up to a tenth of it.
    const keptFromMs = (clock.confirmedMs?.() ?? clock.nowMs()) - keptMs() * 1.1;
    const isKept = ({ toMs }: KnownGap): boolean => toMs >= keptFromMs;
    if (!this.#committed.every(isKept)) await this.change((gaps) => gaps.filter(isKept));
  }

  #ranSince(nodeId: string, timeMs: number): boolean {
    const member = this.#deps.cluster.members.get(nodeId);
    return member?.state === 'alive' && member.meta.startedAtMs < timeMs;
  }

  /** A node that was given up or could not be compared with, and is back, ends its gaps once it has handed off what it has. */
  async #endReturned(): Promise<void> {
    const { cluster, declare } = this.#deps;
    const { nodeId } = cluster;
    const own = this.#committed.filter(
      ({ cause, nodes }) => (cause === 'node_gone' || cause === 'unverified') && nodes?.includes(nodeId),
    );
    const table = cluster.shards.committed;
    const isMember = (): boolean =>
      cluster.members.committed().some(({ id, status }) => id === nodeId && status !== 'forgotten');
    if (own.length === 0 || table === undefined || !isMember()) return;
    for (const gap of own.filter((one) => one.cause === 'unverified' && !this.#reported.has(one))) {
      const shards = [...table.shards.keys()].filter((shard) => hasShard(gap, shard));
      await cluster.shards.reportData({ shards, splits: splitCount(table) }, noOwnSamplesMs);
      this.#reported.add(gap);
    }
    const isHandedOff = (): boolean =>
      isMember() && cluster.shards.table()?.shards.every(({ holders }) => !holders.includes(nodeId)) === true;
    if (!isHandedOff()) return;
    await declare();
    const ended = new Set(own.map(gapId));
    await this.change((gaps) => (isHandedOff() ? gaps.filter((gap) => !ended.has(gapId(gap))) : gaps));
  }

  /** One node reports each gap: the node that it names, or else the leader. */
  #problems(): Problem[] {
    const { cluster, clock } = this.#deps;
    return this.list.flatMap((gap): Problem[] => {
      const named = gap.nodes?.find((id) => cluster.members.get(id)?.state === 'alive');
      if ((named ?? cluster.raft.leader() ?? cluster.nodeId) !== cluster.nodeId) return [];
      const what = `Gap ${gapId(gap)}: ${describeGap(gap)}`;
      if (gap.cause === 'unverified')
        return [{ code: 'replica_unverified', severity: 'warning', message: what }];
      const time = `${gap.fromMs > 0 ? 'from ' : ''}${gapTime(gap)}`;
      if (gap.cause === 'deleted_late')
        return [{ code: 'deletion_applied_late', severity: 'warning', message: `${what}, ${time}` }];
      if (isLoss(gap)) {
        const where =
          gap.shards === undefined ? '' : ` in ${gap.shards.numbers.length} of ${gap.shards.of} shards`;
        const back =
          '. They come back with the node and its data directory, after "torchring cluster undrain" if it is forgotten';
        const message = `${what}; samples ${time} may be missing${where}${gap.cause === 'node_gone' ? back : ''}`;
        return [{ code: 'data_lost', severity: 'error', message }];
      }
      // The takeover reports its own gaps.
      if (gap.cause === 'not_imported' || clock.nowMs() > gap.toMs + shownMs) return [];
      return [{ code: 'gap_recorded', severity: 'warning', message: `${what} from ${gapTime(gap)}` }];
    });
  }
}
