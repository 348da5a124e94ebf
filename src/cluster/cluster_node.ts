/** Starts and stops this node's share of the cluster, and wires its parts together. */
import type { Problems } from '../lib/base/index.ts';
import { Administration } from './consensus/administration.ts';
import { Consensus } from './consensus/consensus.ts';
import { Expiry } from './consensus/expiry.ts';
import { Minority } from './consensus/minority.ts';
import { PlacementReporter } from './consensus/placement_reporter.ts';
import { Proposer } from './consensus/proposer.ts';
import { QuorumRecovery } from './consensus/quorum_recovery.ts';
import type { RaftGroupHooks } from './consensus/raft_group.ts';
import type { ControlCommand } from './control/commands.ts';
import type { ControlChange } from './control/control_state.ts';
import type { ClusterDeps } from './deps.ts';
import { defaultGossipOptions } from './gossip/options.ts';
import { startingMembers } from './gossip/starting.ts';
import { NodeHealth } from './health/node_health.ts';
import type { ClusterHooks } from './hooks.ts';
import { Members } from './members/members.ts';
import { Membership } from './members/membership.ts';
import { type ClusterOptions, checkClusterOptions, seedsOf } from './options.ts';
import type { AllParts } from './parts.ts';
import { quorumOf } from './raft/progress.ts';
import { Shards } from './shards/shards.ts';
import type { UnlistedData } from './shards/unlisted_data.ts';
import { type Resources, Startup } from './startup.ts';
import { DiskState } from './storage/disk_state.ts';
import type { PendingGaps } from './storage/pending_gaps.ts';
import type { VerificationNote } from './storage/verification_note.ts';
import { Subscribers } from './subscribers.ts';
import { Peers } from './wire/peers.ts';

/** Starts the listener and joins the cluster. Rejects on an unusable option, disk or address, or if `ready` rejects. */
export async function startCluster(options: ClusterOptions, deps: ClusterDeps): Promise<ClusterNode> {
  checkClusterOptions(options, deps.log);
  const startup = new Startup(options, deps);
  const node = await startup.open((resources) => new ClusterNode(options, deps, resources));
  node.start(startup);
  return node;
}

export class ClusterNode implements AllParts {
  readonly nodeId: string;
  readonly members: Members;
  readonly shards: Shards;
  readonly raft: Consensus;
  readonly minority: Minority;
  readonly admin: Administration;
  readonly events: Subscribers;
  readonly peers: Peers;
  readonly health: NodeHealth;
  readonly recovery: QuorumRecovery;
  readonly placement: PlacementReporter;
  readonly unlisted: UnlistedData;
  readonly pendingGaps: PendingGaps;
  readonly verification: VerificationNote;
  readonly diskState: DiskState;
  readonly problems: Problems;
  readonly #options: ClusterOptions;
  readonly #deps: ClusterDeps;
  readonly #resources: Resources;
  readonly #membership: Membership;
  readonly #expiry: Expiry;
  #stopped = false;

  constructor(options: ClusterOptions, deps: ClusterDeps, resources: Resources) {
    const { nodeId } = options;
    const { clock, log } = deps;
    const { group, disk, storage, pool, metrics } = resources;
    const { node } = group;
    this.nodeId = nodeId;
    this.#options = options;
    this.#deps = deps;
    this.#resources = resources;
    this.problems = resources.problems;
    this.unlisted = resources.unlisted;
    this.pendingGaps = resources.gaps;
    this.verification = resources.verification;
    this.events = new Subscribers(log, (hooks) => this.#replay(hooks));

    const membership = this.#newMembership();
    this.#membership = membership;
    this.members = new Members(membership, node, this.unlisted);
    this.peers = new Peers(resources.meta.advertiseAddress, pool, this.members);
    this.diskState = new DiskState({ ...deps, announce: (isDiskFull) => membership.setMeta({ isDiskFull }) });

    const calls = { pool, addressOf: (id: string) => this.peers.addressOf(id) };
    this.raft = new Consensus(node, new Proposer(nodeId, group, calls, { clock, metrics }), {
      events: this.events,
      loggedState: (space) => this.shards.provisional.loggedState(space),
    });
    const propose = (command: ControlCommand): Promise<void> => this.raft.propose(command);
    this.placement = new PlacementReporter(nodeId, {
      ...deps,
      state: () => (node.isCurrent ? node.state : undefined),
      propose,
    });
    this.#expiry = new Expiry({
      ...deps,
      ledState: () => (this.raft.isLeader() ? node.state : undefined),
      propose,
    });
    this.recovery = new QuorumRecovery({ ...deps, nodeId, group, disk, membership });
    this.health = this.#newHealth();
    this.minority = new Minority({
      ...calls,
      selfId: nodeId,
      clock,
      voters: () => node.group?.voters ?? [],
      awaitsQuorum: () => this.health.awaitsQuorum,
    });

    // These two use the parts above.
    this.shards = new Shards(options, this, { clock, log, node, disk, storage, pool });
    this.admin = new Administration(this, { clock, log, node, membership });
  }

  start(startup: Startup): void {
    const { group, disk, storage, meta } = this.#resources;
    this.problems.watch(() => [...this.recovery.problems(), ...disk.problems(group.node)]);
    startup.connect({
      parts: this,
      membership: this.#membership,
      group,
      hooks: this.#groupHooks(),
      onDiskSettled: () => this.#stateChanged(),
    });
    this.#deps.log.info(
      { address: meta.advertiseAddress, join: seedsOf(this.#options)?.() ?? [] },
      'Listening for cluster traffic',
    );
    this.#membership.start();
    group.start();
    this.#membersChanged();
    this.#expiry.start();
    this.diskState.watch(storage);
  }

  /** Leaves gracefully, so that the others move its shards without suspecting a failure. Then stops. */
  async leave(): Promise<void> {
    if (this.shards.provisional.hasOtherOwners) await this.admin.resignIfNeededForQuorum();
    await this.admin.stepDown();
    await this.#membership.leave();
    await this.#stop(true);
  }

  /** Stops at once, as if it had died. */
  stop(): Promise<void> {
    return this.#stop(false);
  }

  async #stop(isClean: boolean): Promise<void> {
    if (this.#stopped) return;
    this.#stopped = true;
    this.raft.stop();
    this.minority.stop();
    this.#expiry.stop();
    this.shards.stop();
    this.diskState.stop();
    this.placement.stop();
    const { disk, unlisted, server, group, pool, healthPool, storage } = this.#resources;
    disk.stop();
    unlisted.stop();
    this.#membership.stop();
    server.stop();
    await group.stop();
    pool.close();
    healthPool.close();
    if (isClean) await this.verification.noteCleanStop();
    await storage.close();
  }

  #newMembership(): Membership {
    const { meta, pool, admission, metrics } = this.#resources;
    const gossip = { ...defaultGossipOptions, ...this.#options.gossip };
    return new Membership(meta, seedsOf(this.#options), gossip, {
      ...this.#deps,
      pool,
      admission,
      metrics,
      isDemoted: (id) => this.health.excluded.includes(id),
      onChange: () => this.#membersChanged(),
    });
  }

  #newHealth(): NodeHealth {
    const { clock, log } = this.#deps;
    const { group, healthPool } = this.#resources;
    const { nodeId, isDemotionOn = true, minInSync = 1 } = this.#options;
    return new NodeHealth(
      { nodeId, isDemotionOn, minInSync },
      {
        clock,
        log,
        group,
        pool: healthPool,
        member: (id) => this.members.get(id),
        proposeAsLeader: (command) => this.raft.proposer.proposeAsLeader(command),
        setTimeoutFactor: (factor) => {
          const voters = group.node.group?.voters ?? [];
          const running = voters.filter((id) => id === nodeId || !this.#membership.seemsDown(id));
          // Waiting longer cannot save a quorum of stopped voters, and would delay the pages of the nodes that are left.
          const isLost = voters.length > 0 && running.length < quorumOf(voters.length);
          group.node.timeoutFactor = isLost ? 1 : factor;
          this.#membership.setTimeoutFactor(factor);
        },
        onChange: () => {
          this.shards.provisional.plan();
          this.events.notify((hooks) => hooks.onMembers?.(this.members.all()));
        },
      },
    );
  }

  #groupHooks(): RaftGroupHooks {
    const { group, disk } = this.#resources;
    return {
      onBootstrapped: (groupId) => this.#membership.setMeta({ groupId }),
      onVoters: (voters) => {
        this.#membership.setMeta({ voter: group.node.isVoter });
        this.admin.votersChanged(voters);
      },
      onLeader: (leader, term) => {
        const text = leader === undefined ? 'no leader' : 'Raft leader elected';
        this.#deps.log.info({ leader: leader ?? '', term }, text);
        this.events.notify((hooks) => hooks.onLeader?.(leader));
        this.raft.checkLeading();
      },
      beforePersist: () => this.shards.followRecovery(),
      onSoleVoterLost: (nodeId) => disk.noteSoleVoter(nodeId),
      onFrozen: (frozen) => {
        if (frozen) this.#deps.log.warn('No quorum: shard placement is frozen');
        else this.#deps.log.info('Quorum restored');
        this.minority.update(frozen);
        this.events.notify((hooks) => hooks.onFrozen?.(frozen));
        this.shards.provisional.plan();
        if (!frozen) this.#stateChanged();
      },
      onApplied: (changes) => {
        disk.check(group.node);
        this.#stateChanged(changes);
        this.health.announce();
        this.raft.checkLeading();
      },
    };
  }

  #membersChanged(): void {
    const { group } = this.#resources;
    const members = this.members.all();
    const living = members.filter(({ state }) => state === 'alive' || state === 'suspect');
    group.step({ kind: 'peers', peers: living.map(({ meta }) => meta), starting: startingMembers(members) });
    this.health.observeMembers();
    this.shards.provisional.updateSide();
    this.events.notify((hooks) => hooks.onMembers?.(members));
  }

  #stateChanged(applied: ReadonlySet<ControlChange> = new Set()): void {
    const changes = this.shards.withCommittedTable(applied);
    if (this.shards.committed !== undefined && this.members.get(this.nodeId)?.meta.lacksState === true)
      this.#membership.setMeta({ lacksState: false });
    for (const change of changes) {
      if (change === 'table') this.shards.tableChanged();
      else if (change === 'members') this.events.notify((hooks) => hooks.onMembers?.(this.members.all()));
      else this.events.notify((hooks) => hooks.onEntries?.(change));
    }
    if (changes.has('policy')) this.placement.check();
  }

  #replay(hooks: ClusterHooks): void {
    const table = this.shards.table();
    hooks.onMembers?.(this.members.all());
    if (table !== undefined) hooks.onTable?.(table);
    this.raft.replay(hooks);
  }
}
