/** Opens a node's sockets and disk. Peers and scrapes of its metrics arrive meanwhile, before its parts exist. */

import { Problems } from '../lib/base/index.ts';
import type { Calls } from '../lib/rpc/index.ts';
import { OlderMembersWatch } from './compat/older_members.ts';
import { proposalDeadlineMs } from './consensus/consensus.ts';
import { PeerOutbox } from './consensus/outbox.ts';
import { RaftGroup, type RaftGroupHooks } from './consensus/raft_group.ts';
import { oldestVersion } from './control/cluster_version.ts';
import type { ClusterDeps } from './deps.ts';
import { ProposalError, proposalErrorCodes } from './errors.ts';
import type { MemberMeta } from './gossip/types.ts';
import type { Membership } from './members/membership.ts';
import { ownMeta } from './members/own_meta.ts';
import { PeerAdmission } from './members/peer_admission.ts';
import { listenForCluster } from './members/seed_calls.ts';
import { StartAnnouncer } from './members/start_announcer.ts';
import { type ClusterMetrics, type ClusterReadings, clusterMetrics } from './metrics.ts';
import { type ClusterOptions, seedsOf } from './options.ts';
import type { AllParts } from './parts.ts';
import { defaultRaftOptions } from './raft/options.ts';
import { UnlistedData } from './shards/unlisted_data.ts';
import { DiskReporter } from './storage/disk_reporter.ts';
import type { ClusterStorage } from './storage/level_storage.ts';
import { PendingGaps } from './storage/pending_gaps.ts';
import { openClusterStorage } from './storage/recovery.ts';
import { VerificationNote } from './storage/verification_note.ts';
import { nodeHandlers } from './wire/handlers.ts';
import { startListener } from './wire/listener.ts';
import { openGrpcTransport, type Transport } from './wire/transport.ts';

interface Stored {
  readonly storage: ClusterStorage;
  readonly disk: DiskReporter;
  readonly unlisted: UnlistedData;
  readonly gaps: PendingGaps;
  readonly verification: VerificationNote;
  readonly group: RaftGroup;
}

export interface Resources extends Transport, Stored {
  readonly problems: Problems;
  readonly metrics: ClusterMetrics;
  readonly admission: PeerAdmission;
  readonly meta: MemberMeta;
}

/** Where the resources deliver their events once the node is assembled. */
interface Wiring {
  readonly parts: AllParts;
  readonly membership: Membership;
  readonly group: RaftGroup;
  readonly hooks: RaftGroupHooks;
  readonly onDiskSettled: () => void;
}

export class Startup {
  readonly #options: ClusterOptions;
  readonly #deps: ClusterDeps;
  readonly #problems: Problems;
  readonly #metrics: ClusterMetrics;
  readonly #announcer: StartAnnouncer;
  readonly #admission: PeerAdmission;
  #advertised = '';
  #wiring: Wiring | undefined;

  constructor(options: ClusterOptions, deps: ClusterDeps) {
    this.#options = options;
    this.#deps = deps;
    this.#problems = Problems.of(deps.registry);
    this.#metrics = clusterMetrics(deps.registry, this.#readings());
    this.#announcer = new StartAnnouncer(deps.clock, seedsOf(options));
    this.#admission = new PeerAdmission({
      ...deps,
      problems: this.#problems,
      clusterId: () => this.#wiring?.group.node.groupId ?? '',
      clusterVersion: () => this.#parts?.members.version ?? oldestVersion,
      member: (id) => this.#parts?.members.get(id),
    });
  }

  /** Calls `assemble` when the node may join. If anything fails, closes what it has opened. */
  async open<T>(assemble: (resources: Resources) => T): Promise<T> {
    const { openTransport = openGrpcTransport } = this.#deps;
    const handlers = nodeHandlers({
      parts: () => {
        if (this.#wiring === undefined) return undefined;
        const { membership, group, parts } = this.#wiring;
        return { membership, group, health: parts.health, unlisted: parts.unlisted };
      },
      upper: () => this.#parts?.peers.handlers ?? {},
      announcer: this.#announcer,
    });
    const olderMembers = new OlderMembersWatch(this.#options.holdsVersion === true);
    const transport = await openTransport(this.#options, handlers, this.#deps, this.#admission, {
      advertised: () => this.#advertised,
      olderMembers,
    });
    let { storage } = this.#deps;
    try {
      storage ??= await openClusterStorage(this.#options.dataPath, this.#deps);
      const stored = await this.#load(storage, transport.pool);
      olderMembers.load(stored.group.node);
      const meta = await this.#listenUntilReady(transport, stored);
      return assemble({
        ...transport,
        ...stored,
        meta,
        problems: this.#problems,
        metrics: this.#metrics,
        admission: this.#admission,
      });
    } catch (error) {
      transport.server.stop();
      transport.pool.close();
      transport.healthPool.close();
      await storage?.close();
      throw error;
    }
  }

  connect(wiring: Wiring): void {
    this.#wiring = wiring;
  }

  async #load(storage: ClusterStorage, pool: Calls): Promise<Stored> {
    const { clock, log } = this.#deps;
    const disk = await DiskReporter.open(this.#options, {
      clock,
      log,
      storage,
      propose: (command) => this.#started().parts.raft.propose(command),
      catchUp: () => this.#started().parts.raft.catchUp(proposalDeadlineMs),
      onSettled: () => this.#wiring?.onDiskSettled(),
    });
    const unlisted = await UnlistedData.open({
      clock,
      log,
      storage,
      tell: (hasUnlistedData) => this.#wiring?.membership.setMeta({ hasUnlistedData }),
      incarnation: () => this.#parts?.members.get(this.#options.nodeId)?.incarnation ?? 0,
      onChange: () => this.#parts?.shards.tableChanged(),
    });
    const gaps = await PendingGaps.open({ log, storage });
    const group = await this.#openGroup(storage, pool, unlisted);
    const verification = await VerificationNote.open(group.node, { log, storage });
    return { storage, disk, unlisted, gaps, group, verification };
  }

  #openGroup(storage: ClusterStorage, pool: Calls, unlisted: UnlistedData): Promise<RaftGroup> {
    const { clock, random, log } = this.#deps;
    const { nodeId, expect, shards, copies, replaceAfterMs } = this.#options;
    const outbox = new PeerOutbox(pool, (id) => this.#parts?.peers.addressOf(id), {
      metrics: this.#metrics,
      log,
      unlisted,
    });
    const raft = { ...defaultRaftOptions, ...this.#options.raft };
    const hasSeeds = seedsOf(this.#options) !== undefined;
    const settings = { nodeId, expect, hasSeeds, shards, copies, replaceAfterMs, raft };
    return RaftGroup.open(settings, {
      clock,
      random,
      log,
      storage,
      outbox,
      hooks: () => this.#started().hooks,
    });
  }

  /** Resolves with what the node tells the others when it joins. */
  async #listenUntilReady(
    { server, pool }: Transport,
    { group, disk, unlisted }: Stored,
  ): Promise<MemberMeta> {
    const { clock, log, ready } = this.#deps;
    const advertiseAddress = await startListener(server, this.#options, group.node, log);
    this.#advertised = advertiseAddress;
    const meta = (): MemberMeta =>
      ownMeta(this.#options, group, {
        advertiseAddress,
        startedAtMs: clock.nowMs(),
        hasUnlistedData: unlisted.isThere,
        lacksState: disk.isFresh || !group.node.hadTableAtStart,
      });
    const isCalled = listenForCluster(this.#options, group.node, this.#admission, this.#deps);
    await this.#announcer.announceUntil(ready, meta(), pool);
    if (await isCalled()) group.node.awaitExistingGroup();
    return meta();
  }

  #readings(): ClusterReadings {
    const { nodeId } = this.#options;
    return {
      memberCounts: () => this.#parts?.members.counts() ?? {},
      dataNodes: () =>
        this.#parts?.members.all().filter(({ state, meta }) => state === 'alive' && meta.role === 'node')
          .length ?? 0,
      term: () => this.#parts?.raft.term() ?? 0,
      isLeader: () => this.#parts?.raft.isLeader() === true,
      lacksQuorum: () => this.#parts?.raft.lacksQuorum === true,
      hasLeader: () => this.#parts?.raft.leader() !== undefined,
      tableVersion: () => this.#parts?.shards.table()?.version ?? 0,
      ownedShards: () =>
        this.#parts?.shards.table()?.shards.filter(({ owner }) => owner === nodeId).length ?? 0,
      commitIndex: () => this.#wiring?.group.node.raft?.commitIndex ?? 0,
    };
  }

  get #parts(): AllParts | undefined {
    return this.#wiring?.parts;
  }

  #started(): Wiring {
    if (this.#wiring === undefined)
      throw new ProposalError(proposalErrorCodes.stopped, 'this node has not started');
    return this.#wiring;
  }
}
