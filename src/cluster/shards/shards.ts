/** Which shard table is in force on this node, and whether it lists all data that is stored here. */

import { type Clock, CodedError, type Logger } from '../../lib/base/index.ts';
import type { Calls, PeerClient } from '../../lib/rpc/index.ts';
import type { Consensus } from '../consensus/consensus.ts';
import type { PlacementReporter } from '../consensus/placement_reporter.ts';
import type { NodeShards } from '../control/commands.ts';
import type { ControlChange } from '../control/control_state.ts';
import type { GroupNode } from '../control/group_node.ts';
import { isLiving } from '../gossip/types.ts';
import type { NodeHealth } from '../health/node_health.ts';
import type { Members } from '../members/members.ts';
import type { ClusterOptions } from '../options.ts';
import { generationOf } from '../raft/generation.ts';
import type { ShardTable } from '../ring/shard_table.ts';
import type { DiskReporter } from '../storage/disk_reporter.ts';
import type { ClusterStorage } from '../storage/level_storage.ts';
import type { LogMark } from '../storage/lost_disk.ts';
import type { Subscribers } from '../subscribers.ts';
import type { Peers } from '../wire/peers.ts';
import { KnownSplits } from './known_splits.ts';
import { ProvisionalMode } from './provisional_mode.ts';
import { askToNote, inFormerGroup, type UnlistedData, type UnorderedWrites } from './unlisted_data.ts';

interface Cluster {
  readonly events: Subscribers;
  readonly health: NodeHealth;
  readonly members: Members;
  readonly peers: Peers;
  readonly placement: PlacementReporter;
  readonly raft: Consensus;
  readonly unlisted: UnlistedData;
}

interface Deps {
  readonly clock: Clock;
  readonly log: Logger;
  readonly node: GroupNode;
  readonly disk: DiskReporter;
  readonly storage: ClusterStorage;
  readonly pool: Calls;
}

export class Shards {
  readonly splits: KnownSplits;
  readonly provisional: ProvisionalMode;
  readonly #options: ClusterOptions;
  readonly #cluster: Cluster;
  readonly #deps: Deps;
  #isCurrent = false;
  #generation: number;

  constructor(options: ClusterOptions, cluster: Cluster, deps: Deps) {
    const { clock, log, node, disk, pool } = deps;
    const { members, raft, health } = cluster;
    this.#options = options;
    this.#cluster = cluster;
    this.#deps = deps;
    this.#generation = node.generation;
    this.splits = new KnownSplits({ shards: this, raft }, deps, () => this.provisional.tableChanged());
    this.provisional = new ProvisionalMode({
      splits: () => this.splits.all,
      selfId: options.nodeId,
      clock,
      log,
      pool: () => pool,
      members: () => members.all(),
      voters: () => raft.group()?.voters ?? [],
      lacksQuorum: () => raft.lacksQuorum,
      awaitsQuorum: () => health.awaitsQuorum,
      prepare: () => this.#announceUnlisted(),
      loggedState: () => {
        if (this.committed !== undefined && node.hasAppliedLog) return undefined;
        return disk.isFresh ? undefined : node.loggedState();
      },
      committed: () => this.committed,
      announce: (frozenTableVersion) => members.announce({ frozenTableVersion }),
      isCurrent: () => node.isCurrent,
      onTable: () => this.tableChanged(),
      onPolicy: () => cluster.events.notify((hooks) => hooks.onEntries?.('policy')),
    });
  }

  /**
   * The table in force: the committed one, or the provisional one of this side of a partition without a quorum.
   * Undefined until this node has caught up with a committed table since its start, or has given up waiting for a
   * leader.
   */
  table(): ShardTable | undefined {
    return this.provisional.table();
  }

  /** Undefined until this node has caught up for the first time since its start. */
  get committed(): ShardTable | undefined {
    const { node, disk } = this.#deps;
    return node.isCurrent && disk.isSettled ? node.state.table : undefined;
  }

  /** The acting leader of this partition without a quorum, the same on all its nodes. Changes come with `onTable`. */
  standIn(): string | undefined {
    return this.provisional.standIn;
  }

  /** Whether `table` is a provisional table, used without a quorum. */
  get isProvisional(): boolean {
    return this.provisional.isActive;
  }

  /** Whether the node has a shard table. */
  get readyForService(): boolean {
    return this.table() !== undefined;
  }

  /** This node's Raft log position on disk. Undefined if unknown, or while the committed table is not in use. */
  get logMark(): LogMark | undefined {
    const { node, storage } = this.#deps;
    if (this.committed === undefined || storage.writer?.failure !== undefined) return undefined;
    return { raftId: node.selfId, index: node.applied.index };
  }

  /** Whether a committed table is in force again and may not list data that is stored here. */
  get mustDeclare(): boolean {
    return (
      this.#cluster.unlisted.canBeSettled && !this.provisional.isActive && !this.#cluster.raft.lacksQuorum
    );
  }

  /** Announces that the table lists all data stored here, unless the quorum is lost again. */
  async declaredAll(): Promise<void> {
    if (this.mustDeclare) await this.#cluster.unlisted.settle();
  }

  /** Commits pending handoffs for this node, whose own samples begin at `fromMs`. Rejects with CodedError. */
  async reportData(found: Omit<NodeShards, 'nodeId'>, fromMs: number): Promise<void> {
    const [{ nodeId }, { members, raft }] = [this.#options, this.#cluster];
    // The report takes this node out of sync, and others may leave at the same moment. A node that is down or has an
    // empty disk must leave first: as the last in sync, it would record its new disk as a loss of the whole shard.
    const entries = this.table()?.shards ?? [];
    const inSyncSets = found.shards.map((shard) => entries[shard]?.inSync ?? []);
    for (const id of new Set(inSyncSets.filter((inSync) => inSync.includes(nodeId)).flat())) {
      const member = members.get(id);
      if (member === undefined || !isLiving(member.state))
        throw new CodedError('unavailable', `${id} is down, but still counts as in sync`);
      if (member.meta.lacksState === true)
        throw new CodedError('unavailable', `${id} has yet to report its new disk`);
    }
    await raft.propose({
      kind: 'holderFound',
      nodeId,
      ...found,
      fromMs,
    });
  }

  /**
   * The writes here that the deletions of a Raft group of that generation are not ordered with. Without a quorum, a node
   * may learn of those before it learns of the recovery.
   */
  unorderedWrites(generation: number): UnorderedWrites {
    const { writes } = this.#cluster.unlisted;
    return generation > this.#generation ? { ...writes, ...inFormerGroup } : writes;
  }

  /**
   * After a recovery, this node may have samples that the new Raft group never heard of. Must be awaited before that
   * group's log is stored, after which a restart could not tell.
   */
  async followRecovery(): Promise<void> {
    const { node, log } = this.#deps;
    const { members, unlisted } = this.#cluster;
    if (node.generation === this.#generation) return;
    this.#generation = node.generation;
    if (members.get(this.#options.nodeId)?.meta.lacksState === true) return;
    log.warn({ term: node.term }, 'The Raft group was recovered; replacing the Raft log of this node');
    // The voter has founded the new group, so its writes precede all deletions of that.
    if (this.#options.role !== 'witness') await unlisted.begin(node.isVoter ? {} : inFormerGroup);
  }

  /**
   * Switches to the committed table if there is one and a quorum. Subscribers were not told of tables that were
   * applied before this node had caught up.
   */
  withCommittedTable(changes: ReadonlySet<ControlChange>): ReadonlySet<ControlChange> {
    if (this.committed === undefined) return changes;
    // The leader of a recovered group is heard before its snapshot arrives, and the table is still the former group's.
    const { term, applied } = this.#deps.node;
    if (this.provisional.isActive && generationOf(term) > generationOf(applied.term)) return changes;
    const isNews = !this.#isCurrent || (this.provisional.isActive && !this.#cluster.raft.lacksQuorum);
    // The policy that was read from the log may never have been committed.
    const replaced: ControlChange[] =
      !this.#isCurrent && this.provisional.isActive ? ['table', 'policy'] : ['table'];
    if (!this.#cluster.raft.lacksQuorum) this.provisional.end();
    this.#isCurrent = true;
    return isNews ? new Set([...changes, ...replaced]) : changes;
  }

  tableChanged(): void {
    const table = this.table();
    if (table === undefined) return;
    if (table.shards.length !== this.#options.shards) {
      const fields = { cluster: table.shards.length, option: this.#options.shards };
      this.#deps.log.debug(fields, 'Ignoring --cluster.shards: it counts at bootstrap only');
    }
    this.#cluster.events.notify((hooks) => hooks.onTable?.(table));
    this.#cluster.placement.check();
  }

  stop(): void {
    this.splits.stop();
    this.provisional.stop();
  }

  #otherDataNodes(): PeerClient[] {
    const { members, peers } = this.#cluster;
    return members
      .all()
      .filter(
        ({ state, meta }) => isLiving(state) && meta.role !== 'witness' && meta.id !== this.#options.nodeId,
      )
      .map(({ meta }) => peers.client(meta.id));
  }

  async #announceUnlisted(): Promise<void> {
    // A witness stores nothing.
    if (this.#options.role !== 'witness')
      await Promise.all([this.#cluster.unlisted.begin(), askToNote(this.#otherDataNodes())]);
  }
}
