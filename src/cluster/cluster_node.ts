/** The cluster module's facade: members, the leader, the shard table, calls to peers and Raft proposals. */
import { Problems } from '../lib/base/index.ts';
import type { PlacementRule } from '../lib/model/index.ts';
import { type Calls, PeerClient } from '../lib/rpc/index.ts';
import { type ClusterVersion, clusterVersions, oldestVersion } from './control/cluster_version.ts';
import type { ControlCommand, EntrySpace } from './control/commands.ts';
import type { ControlChange } from './control/control_state.ts';
import { gapsOfForgetting } from './control/lost_shards.ts';
import { type ControlMember, refusalOf, type SettableStatus } from './control/members.ts';
import type { ClusterDeps } from './deps.ts';
import { DiskReporter } from './disk_reporter.ts';
import { DiskState } from './disk_state.ts';
import { ProposalError, proposalErrorCodes } from './errors.ts';
import { Expiry } from './expiry.ts';
import { defaultGossipOptions } from './gossip/options.ts';
import { startingMembers } from './gossip/starting.ts';
import { isLiving, type Member, type MemberMeta } from './gossip/types.ts';
import { nodeHandlers, type UpperHandlers } from './handlers.ts';
import { NodeHealth } from './health/node_health.ts';
import type { ClusterHooks, KeyedEntries } from './hooks.ts';
import { KnownSplits } from './known_splits.ts';
import { startListener } from './listener.ts';
import type { LogMark } from './lost_disk.ts';
import { Membership } from './membership.ts';
import { type ClusterMetrics, clusterMetrics } from './metrics.ts';
import { type ClusterOptions, checkClusterOptions } from './options.ts';
import { PeerOutbox } from './outbox.ts';
import { ownMeta } from './own_meta.ts';
import { PeerAdmission } from './peer_admission.ts';
import { PendingGaps } from './pending_gaps.ts';
import { PlacementReporter } from './placement_reporter.ts';
import { Proposer } from './proposer.ts';
import { ProvisionalMode } from './provisional_mode.ts';
import { QuorumRecovery } from './quorum_recovery.ts';
import type { Group } from './raft/bootstrap_types.ts';
import { defaultRaftOptions } from './raft/options.ts';
import { RaftGroup, type RaftGroupHooks } from './raft_group.ts';
import type { ShardTable } from './ring/shard_table.ts';
import { listenForCluster } from './seed_calls.ts';
import { StartAnnouncer } from './start_announcer.ts';
import type { ClusterStorage } from './storage/level_storage.ts';
import { openClusterStorage } from './storage/recovery.ts';
import { Subscribers } from './subscribers.ts';
import { askToNote, UnlistedData } from './unlisted_data.ts';
import { VoterChanges } from './voter_changes.ts';
import { openGrpcTransport, type Transport } from './wire/transport.ts';

const proposalDeadlineMs = 5_000;

interface Parts extends Transport {
  readonly storage: ClusterStorage;
  readonly disk: DiskReporter;
  readonly unlisted: UnlistedData;
  readonly gaps: PendingGaps;
  readonly membership: Membership;
  readonly group: RaftGroup;
  readonly proposer: Proposer;
  readonly recovery: QuorumRecovery;
  readonly health: NodeHealth;
}

/** Starts the listener and joins the cluster. Rejects on an unusable option, disk or address, or if `ready` rejects. */
export async function startCluster(options: ClusterOptions, deps: ClusterDeps): Promise<ClusterNode> {
  checkClusterOptions(options, deps.log);
  const node = new ClusterNode(options, deps);
  await node.start();
  return node;
}

export class ClusterNode {
  readonly nodeId: string;
  /** The control thread's problems. */
  readonly problems: Problems;
  readonly diskState: DiskState;
  readonly splits: KnownSplits;
  readonly #options: ClusterOptions;
  readonly #deps: ClusterDeps;
  readonly #metrics: ClusterMetrics;
  readonly #subscribers: Subscribers;
  readonly #placement: PlacementReporter;
  #upper: UpperHandlers = {};
  #parts: Parts | undefined;
  #advertiseAddress = '';
  #leads = false;
  #isCurrent = false;
  readonly #expiry: Expiry;
  readonly #provisional: ProvisionalMode;
  #generation = 0;
  #stopped = false;
  readonly #voterChanges: VoterChanges;

  constructor(options: ClusterOptions, deps: ClusterDeps) {
    this.nodeId = options.nodeId;
    this.#options = options;
    this.#deps = deps;
    const announce = (isDiskFull: boolean): void => this.#parts?.membership.setMeta({ isDiskFull });
    this.diskState = new DiskState({ ...deps, announce });
    this.#subscribers = new Subscribers(deps.log);
    this.problems = Problems.of(deps.registry);
    this.#voterChanges = new VoterChanges(this, deps);
    this.#placement = new PlacementReporter(this.nodeId, {
      ...deps,
      state: () => {
        const node = this.#parts?.group.node;
        return node?.isCurrent === true ? node.state : undefined;
      },
      propose: (command) => this.propose(command),
    });
    this.splits = new KnownSplits(this, deps, () => this.#provisional.tableChanged());
    this.#provisional = new ProvisionalMode({
      splits: () => this.splits.all,
      selfId: this.nodeId,
      clock: deps.clock,
      log: deps.log,
      pool: () => this.#started().pool,
      members: () => this.members(),
      voters: () => this.group()?.voters ?? [],
      isFrozen: () => this.isFrozen,
      awaitsQuorum: () => this.health.awaitsQuorum,
      prepare: () => this.#announceUnlisted(),
      loggedState: () => {
        const { group, disk } = this.#started();
        if (this.#committed !== undefined && group.node.hasAppliedLog) return undefined;
        return disk.isFresh ? undefined : group.node.loggedState();
      },
      onTable: () => this.#tableChanged(),
    });
    this.#expiry = new Expiry({
      ...deps,
      ledState: () => (this.isLeader() ? this.#parts?.group.node.state : undefined),
      propose: (command) => this.propose(command),
    });
    this.#metrics = clusterMetrics(deps.registry, {
      memberCounts: () => {
        const forgotten = this.controlMembers().filter(({ status }) => status === 'forgotten');
        return this.#parts?.membership.counts((id) => !forgotten.some((one) => one.id === id)) ?? {};
      },
      term: () => this.term(),
      isLeader: () => this.isLeader(),
      isFrozen: () => this.isFrozen,
      hasLeader: () => this.leader() !== undefined,
      tableVersion: () => this.table()?.version ?? 0,
      ownedShards: () => this.table()?.shards.filter(({ owner }) => owner === this.nodeId).length ?? 0,
      commitIndex: () => this.#parts?.group.node.raft?.commitIndex ?? 0,
    });
  }

  /** host:port that others reach this node at. */
  get advertiseAddress(): string {
    return this.#advertiseAddress;
  }
  /** All known members, including this one. Members that are dead or have left stay listed for a day. */
  members(): readonly Member[] {
    return this.#parts?.membership.members() ?? [];
  }
  member(id: string): Member | undefined {
    return this.#parts?.membership.member(id);
  }
  /**
   * The table in force: the committed one, or the provisional one of this side of a partition without a quorum.
   * Undefined until this node has caught up with a committed table since its start, or has given up waiting for a
   * leader.
   */
  table(): ShardTable | undefined {
    return this.#provisional.table(this.#committed);
  }
  /** Undefined until this node has caught up for the first time since its start. */
  get #committed(): ShardTable | undefined {
    const { group: { node } = {}, disk } = this.#parts ?? {};
    return node?.isCurrent === true && disk?.isSettled === true ? node.state.table : undefined;
  }
  /** The Raft group and its voters, by node ID; undefined before bootstrap. */
  group(): Group | undefined {
    return this.#parts?.group.node.group;
  }
  leader(): string | undefined {
    return this.#parts?.group.node.leader;
  }
  /** The acting leader of this partition without a quorum, the same on all its nodes. Changes come with `onTable`. */
  standIn(): string | undefined {
    return this.#provisional.standIn;
  }
  term(): number {
    return this.#parts?.group.node.term ?? 0;
  }
  /** Whether this node leads and has applied all that its predecessors committed. */
  isLeader(): boolean {
    return !this.#stopped && this.#parts?.group.node.leadsFully === true;
  }
  /** Whether this node sees no quorum, so that the table, silences and the notification log cannot change. */
  get isFrozen(): boolean {
    // A stopped node has no quorum either.
    return this.#stopped || this.#parts?.group.node.isFrozen === true;
  }
  /** Whether `table` is a provisional table, used without a quorum. */
  get isProvisional(): boolean {
    return this.#provisional.isActive;
  }
  /** Whether the node has a shard table. */
  get readyForService(): boolean {
    return this.table() !== undefined;
  }
  /** The committed cluster version, which never goes back. Changes come with `onMembers`. */
  get version(): number {
    return this.#parts?.group.node.version ?? oldestVersion;
  }
  /** Whether every member, including those that are down, understands the formats of this release. */
  hasVersion(version: ClusterVersion): boolean {
    return this.version >= clusterVersions[version];
  }
  /** The replicated entries of one space. */
  keyed(space: EntrySpace): KeyedEntries {
    const { node } = this.#started().group;
    const state = node.isLed ? node.state : (this.#provisional.loggedState(space) ?? node.state);
    return {
      get: (key) => state.get(space, key),
      entries: () => state.entries(space),
      changesSince: (mark) => state.changesSince(space, mark),
    };
  }

  /** Calls the hooks on every change, and at once with the current state. Returns a function that unsubscribes. */
  subscribe(hooks: ClusterHooks): () => void {
    const unsubscribe = this.#subscribers.add(hooks);
    const table = this.table();
    if (this.#parts !== undefined) hooks.onMembers?.(this.members());
    if (table !== undefined) hooks.onTable?.(table);
    if (this.leader() !== undefined) hooks.onLeader?.(this.leader());
    if (this.#leads) hooks.onLeading?.(true);
    if (this.isFrozen) hooks.onFrozen?.(true);
    return unsubscribe;
  }

  /** Registers handlers for the peers' calls; later registrations replace earlier ones of the same name. */
  handle(handlers: UpperHandlers): void {
    this.#upper = { ...this.#upper, ...handlers };
  }

  /** Calls to another node. They fail with TransportError while it is unknown. */
  client(nodeId: string): PeerClient {
    return new PeerClient(nodeId, this.#started().pool, () => this.member(nodeId)?.meta.advertiseAddress);
  }

  /** Leader-only proposals and quorum probes. */
  get proposer(): Pick<Proposer, 'proposeAsLeader' | 'probeQuorum'> {
    return this.#started().proposer;
  }

  /** Detects and repairs the permanent loss of the quorum. */
  get recovery(): QuorumRecovery {
    return this.#started().recovery;
  }
  /** Sick nodes. Changes come with `onMembers`. */
  get health(): NodeHealth {
    return this.#started().health;
  }
  get pendingGaps(): PendingGaps {
    return this.#started().gaps;
  }
  /** This node's Raft log position on disk. Undefined if unknown, or while the committed table is not in use. */
  get logMark(): LogMark | undefined {
    const { group, storage } = this.#started();
    if (this.#committed === undefined || storage.writer?.failure !== undefined) return undefined;
    return { raftId: group.node.selfId, index: group.node.applied.index };
  }

  /** Resolves when the command is committed and applied here. Rejects with ProposalError. */
  async propose(command: ControlCommand, deadlineMs: number = proposalDeadlineMs): Promise<void> {
    if (this.#stopped) throw new ProposalError(proposalErrorCodes.stopped, 'this node has stopped');
    await this.#started().proposer.propose(command, deadlineMs);
  }

  /** Resolves with whether this node applied, within the deadline, every entry that was committed before the call. */
  async catchUp(deadlineMs: number): Promise<boolean> {
    return !this.#stopped && (await this.#started().proposer.catchUp(deadlineMs));
  }

  /** Records that a node has completed its handoff of a shard. Rejects with ProposalError. */
  holderDone(shard: number, epoch: number, nodeId: string): Promise<void> {
    return this.propose({ kind: 'holderDone', shard, epoch, nodeId });
  }

  /**
   * Adds a replica to the in-sync sets of these shards, or removes it. `epochs` and `version` are from the caller's
   * table. Resolves when the command is applied here; the table then shows for which shards it had an effect. After a
   * rejection it may still be committed. Rejects with ProposalError.
   */
  changeInSync(
    nodeId: string,
    isInSync: boolean,
    shards: readonly number[],
    epochs: readonly number[],
    version: number,
  ): Promise<void> {
    return this.propose({ kind: 'changeInSync', nodeId, isInSync, shards, epochs, version });
  }

  /** The committed member list, sorted by ID; empty before the first table. */
  controlMembers(): readonly ControlMember[] {
    return this.#parts?.group.node.state.members ?? [];
  }

  /**
   * Drains, reactivates or forgets a member. Resolves when that is committed, before any shard has moved. Rejects
   * with ProposalError; with the code `refused` its message is for the operator.
   */
  async setMember(nodeId: string, status: SettableStatus): Promise<void> {
    const { membership, group } = this.#started();
    const [seen, nowMs] = [this.member(nodeId), this.#deps.clock.nowMs()];
    const isDrained = this.controlMembers().some((each) => each.id === nodeId && each.status === 'drained');
    if (status === 'forgotten' && !isDrained && seen !== undefined && isLiving(seen.state))
      throw new ProposalError(proposalErrorCodes.refused, `${nodeId} is still running: drain it first`);
    const losses = status === 'forgotten' && gapsOfForgetting(group.node.state, nodeId, seen, nowMs);
    if (losses) await this.propose(losses);
    await this.propose({ kind: 'setMember', nodeId, status });
    const reason = refusalOf(group.node.state, nodeId, status);
    if (reason !== undefined) throw new ProposalError(proposalErrorCodes.refused, reason);
    if (status === 'forgotten') membership.forget(nodeId);
  }

  /**
   * Transfers leadership to another voter, and resolves when this node sees it lead. Rejects with ProposalError; with
   * the code `refused` its message is for the operator.
   */
  async transferLeadership(nodeId: string, deadlineMs: number = proposalDeadlineMs): Promise<void> {
    await this.#voterChanges.transferLeadership(nodeId, deadlineMs);
  }

  /** Transfers leadership to another voter, if this node leads and there is one. Never rejects. */
  stepDown(): Promise<void> {
    return this.#voterChanges.stepDown();
  }

  /**
   * Reports this node's configured placement rules, sorted by job and label. Rules apply once more than half of the
   * members have configured them. `keptMs` is this node's retention time; Infinity for unlimited.
   */
  setPlacementRules(rules: readonly PlacementRule[], keptMs: number): void {
    this.#placement.configure(rules, keptMs);
  }

  /** A number that changes when the node loses its disk, no later than `table` reflects the loss. */
  diskOf(nodeId: string): number {
    return this.#parts?.group.node.diskOf(nodeId) ?? 0;
  }

  /** Whether a member may have data that the table does not list. */
  hasUnlistedData({ meta, incarnation }: Member): boolean {
    return meta.hasUnlistedData || this.#parts?.unlisted.isNewsOf(meta.id, incarnation) === true;
  }

  /** Whether a committed table is in force again and may not list data that is stored here. */
  get mustDeclare(): boolean {
    return this.#parts?.unlisted.canBeSettled === true && !this.#provisional.isActive && !this.isFrozen;
  }

  /** How often owners without a quorum have started to replicate to this node since its start. */
  get timesShared(): number {
    return this.#parts?.unlisted.times ?? 0;
  }

  /** Announces that the table lists all data stored here, unless the quorum is lost again. */
  async declaredAll(): Promise<void> {
    if (this.mustDeclare) await this.#parts?.unlisted.settle();
  }

  /** Must be awaited before acknowledging a write to an owner that has no quorum. */
  async noteShared(): Promise<void> {
    await this.#parts?.unlisted.share();
  }

  /** Announces the port on which each store's worker accepts worker streams. */
  setStreamPorts(streamPorts: readonly number[]): void {
    this.#parts?.membership.setMeta({ streamPorts });
  }

  /** Announces the hash of this node's current configuration. */
  setConfigHash(configHash: string): void {
    this.#parts?.membership.setMeta({ configHash });
  }

  /** Asks the leader to give this node's shards to other in-sync replicas. */
  announceStop(): void {
    this.#parts?.membership.setMeta({ isStopping: true });
  }

  /** Leaves gracefully, so that the others move its shards without suspecting a failure. Then stops. */
  async leave(): Promise<void> {
    if (this.#provisional.hasOtherOwners) await this.#voterChanges.resignIfNeededForQuorum();
    await this.stepDown();
    await this.#parts?.membership.leave();
    await this.stop();
  }

  /** Stops at once, as if it had died. */
  async stop(): Promise<void> {
    if (this.#stopped) return;
    this.#stopped = true;
    this.#setLeads(false);
    this.#expiry.stop();
    this.splits.stop();
    this.diskState.stop();
    this.#provisional.stop();
    this.#placement.stop();
    const parts = this.#parts;
    if (parts === undefined) return;
    parts.disk.stop();
    parts.unlisted.stop();
    parts.membership.stop();
    parts.server.stop();
    await parts.group.stop();
    parts.pool.close();
    parts.healthPool.close();
    await parts.storage.close();
  }

  async start(): Promise<void> {
    const { clock, log, openTransport = openGrpcTransport } = this.#deps;
    const announcer = new StartAnnouncer(clock, this.#options.join);
    const handlers = nodeHandlers({ parts: () => this.#parts, upper: () => this.#upper, announcer });
    const admission = new PeerAdmission({
      ...this.#deps,
      problems: this.problems,
      clusterId: () => this.#parts?.group.node.groupId ?? '',
      clusterVersion: () => this.version,
      member: (id) => this.member(id),
    });
    const { pool, healthPool, server } = await openTransport(this.#options, handlers, this.#deps, admission);
    let { storage } = this.#deps;
    try {
      storage ??= await openClusterStorage(this.#options.dataPath, this.#deps);
      const disk = await DiskReporter.open(this.#options, {
        clock,
        log,
        storage,
        propose: (command) => this.propose(command),
        catchUp: () => this.catchUp(proposalDeadlineMs),
        onSettled: () => this.#stateChanged(this.#withCommittedTable(new Set())),
      });
      const unlisted = await UnlistedData.open({
        clock,
        log,
        storage,
        tell: (hasUnlistedData) => this.#parts?.membership.setMeta({ hasUnlistedData }),
        incarnation: () => this.member(this.nodeId)?.incarnation ?? 0,
        onChange: () => this.#tableChanged(),
      });
      const gaps = await PendingGaps.open({ log, storage });
      const group = await this.#openGroup(storage, pool, unlisted);
      this.#advertiseAddress = await startListener(server, this.#options, group.node, log);
      const meta = (): MemberMeta =>
        ownMeta(this.#options, group, {
          advertiseAddress: this.#advertiseAddress,
          startedAtMs: clock.nowMs(),
          hasUnlistedData: unlisted.isThere,
          lacksState: disk.isFresh || !group.node.hadTableAtStart,
        });
      const isCalled = listenForCluster(this.#options, group.node, admission, this.#deps);
      await announcer.announceUntil(this.#deps.ready, meta(), pool);
      if (await isCalled()) group.node.awaitExistingGroup();
      const membership = new Membership(
        meta(),
        this.#options.join,
        { ...defaultGossipOptions, ...this.#options.gossip },
        {
          ...this.#deps,
          pool,
          admission,
          metrics: this.#metrics,
          isDemoted: (id) => this.health.demoted.includes(id),
          onChange: () => this.#membersChanged(),
        },
      );
      const calls = { pool, addressOf: (id: string) => this.#addressOf(id) };
      const proposer = new Proposer(this.nodeId, group, calls, { clock, metrics: this.#metrics });
      const recovery = new QuorumRecovery({ ...this.#deps, nodeId: this.nodeId, group, disk, membership });
      const { nodeId, isDemotionOn = true, minInSync = 1 } = this.#options;
      const health = new NodeHealth(
        { nodeId, isDemotionOn, minInSync },
        {
          clock,
          log,
          group,
          pool: healthPool,
          member: (id) => this.member(id),
          proposeAsLeader: (command) => proposer.proposeAsLeader(command),
          onChange: () => {
            this.#provisional.plan();
            this.#subscribers.notify((hooks) => hooks.onMembers?.(this.members()));
          },
        },
      );
      this.problems.watch(() => [...recovery.problems(), ...disk.problems(group.node)]);
      this.#generation = group.node.generation;
      this.#parts = {
        storage,
        disk,
        unlisted,
        gaps,
        pool,
        healthPool,
        server,
        membership,
        group,
        proposer,
        recovery,
        health,
      };
    } catch (error) {
      server.stop();
      pool.close();
      healthPool.close();
      await storage?.close();
      throw error;
    }
    log.info({ address: this.#advertiseAddress, join: this.#options.join }, 'Listening for cluster traffic');
    this.#parts.membership.start();
    this.#parts.group.start();
    this.#membersChanged();
    this.#expiry.start();
    this.diskState.watch(storage);
  }

  #openGroup(storage: ClusterStorage, pool: Calls, unlisted: UnlistedData): Promise<RaftGroup> {
    const { clock, random, log } = this.#deps;
    const { nodeId, expect, join, shards, copies, replaceAfterMs } = this.#options;
    const outbox = new PeerOutbox(pool, (id) => this.#addressOf(id), {
      metrics: this.#metrics,
      log,
      unlisted,
    });
    const raft = { ...defaultRaftOptions, ...this.#options.raft };
    const settings = { nodeId, expect, hasSeeds: join.length > 0, shards, copies, replaceAfterMs, raft };
    return RaftGroup.open(settings, { clock, random, log, storage, outbox, hooks: this.#groupHooks() });
  }

  #groupHooks(): RaftGroupHooks {
    return {
      onBootstrapped: (groupId) => this.#parts?.membership.setMeta({ groupId }),
      onVoters: (voters) => {
        this.#parts?.membership.setMeta({ voter: this.#parts.group.node.isVoter });
        this.#voterChanges.votersChanged(voters);
      },
      onLeader: (leader, term) => {
        const text = leader === undefined ? 'no leader' : 'Raft leader elected';
        this.#deps.log.info({ leader: leader ?? '', term }, text);
        this.#subscribers.notify((hooks) => hooks.onLeader?.(leader));
        this.#setLeads(this.isLeader());
      },
      onFrozen: (frozen) => {
        if (frozen) this.#deps.log.warn('No quorum: shard placement is frozen');
        else this.#deps.log.info('Quorum restored');
        this.#subscribers.notify((hooks) => hooks.onFrozen?.(frozen));
        this.#provisional.plan();
        if (!frozen) this.#stateChanged(this.#withCommittedTable(new Set()));
      },
      onApplied: (changes) => {
        if (this.#parts !== undefined) {
          this.#followRecovery(this.#parts);
          this.#parts.disk.check(this.#parts.group.node);
        }
        this.#stateChanged(this.#withCommittedTable(changes));
        this.#parts?.health.announce();
        this.#setLeads(this.isLeader());
      },
    };
  }

  #membersChanged(): void {
    const { membership, group } = this.#parts ?? {};
    if (membership === undefined || group === undefined) return;
    const members = membership.members();
    const living = members.filter(({ state }) => state === 'alive' || state === 'suspect');
    group.step({ kind: 'peers', peers: living.map(({ meta }) => meta), starting: startingMembers(members) });
    this.health.observeMembers();
    this.#provisional.updateSide();
    this.#subscribers.notify((hooks) => hooks.onMembers?.(members));
  }

  async #announceUnlisted(): Promise<void> {
    const { unlisted } = this.#started();
    const others = this.members().filter(
      ({ state, meta }) => isLiving(state) && meta.role !== 'witness' && meta.id !== this.nodeId,
    );
    // A witness stores nothing.
    if (this.#options.role !== 'witness')
      await Promise.all([unlisted.begin(), askToNote(others.map(({ meta }) => this.client(meta.id)))]);
  }

  /** After a recovery, this node may have samples that the new Raft group never heard of. */
  #followRecovery({ group: { node }, unlisted }: Parts): void {
    if (node.generation === this.#generation) return;
    this.#generation = node.generation;
    if (this.member(this.nodeId)?.meta.lacksState === true) return;
    this.#deps.log.warn(
      { term: node.term },
      'The Raft group was recovered; replacing the Raft log of this node',
    );
    if (this.#options.role !== 'witness') void unlisted.begin();
  }

  #stateChanged(changes: ReadonlySet<ControlChange>): void {
    if (this.#committed !== undefined && this.member(this.nodeId)?.meta.lacksState === true)
      this.#parts?.membership.setMeta({ lacksState: false });
    for (const change of changes) {
      if (change === 'table') this.#tableChanged();
      else if (change === 'members') this.#subscribers.notify((hooks) => hooks.onMembers?.(this.members()));
      else this.#subscribers.notify((hooks) => hooks.onEntries?.(change));
    }
    if (changes.has('policy')) this.#placement.check();
  }

  /**
   * Switches to the committed table if there is one and a quorum. Subscribers were not told of tables that were
   * applied before this node had caught up.
   */
  #withCommittedTable(changes: ReadonlySet<ControlChange>): ReadonlySet<ControlChange> {
    if (this.#committed === undefined) return changes;
    const isNews = !this.#isCurrent || (this.#provisional.isActive && !this.isFrozen);
    if (!this.isFrozen) this.#provisional.end();
    this.#isCurrent = true;
    return isNews ? new Set([...changes, 'table']) : changes;
  }

  #tableChanged(): void {
    const table = this.table();
    if (table === undefined) return;
    if (table.shards.length !== this.#options.shards) {
      const fields = { cluster: table.shards.length, option: this.#options.shards };
      this.#deps.log.debug(fields, 'Ignoring --cluster.shards: it counts at bootstrap only');
    }
    this.#subscribers.notify((hooks) => hooks.onTable?.(table));
    this.#placement.check();
  }

  #setLeads(leads: boolean): void {
    if (leads === this.#leads) return;
    this.#leads = leads;
    this.#subscribers.notify((hooks) => hooks.onLeading?.(leads));
  }

  #addressOf(id: string): string | undefined {
    return this.member(id)?.meta.advertiseAddress;
  }

  #started(): Parts {
    if (this.#parts === undefined)
      throw new ProposalError(proposalErrorCodes.stopped, 'this node has not started');
    return this.#parts;
  }
}
