/**
 * Decides on the control thread which rule groups run on this node, and assigns them to the workers. Each placement key
 * is a virtual actor that only holds a lease: the committed table gives it one node, and a new node first asks the old
 * one to release it. A release is confirmed once the worker has stopped the key's groups.
 */

import {
  groupsById,
  type OutgoingOptions,
  placementKey,
  type RuleGroupConfig,
  type RuleGroupView,
  withOrigin,
} from '../../alerts/rules/index.ts';
import type { QuorumWatch, RuleAuthority } from '../../alerts/state/index.ts';
import type { ClusterParts, ShardTable } from '../../cluster/index.ts';
import { type Clock, errorText, type Logger } from '../../lib/base/index.ts';
import type { Calls } from '../../lib/calls/index.ts';
import type { ActorSystem, Behavior, NodeLink, ReplyTo, VirtualActors } from '../../lib/runtime/index.ts';
import { KeyPlacement, workerOfShard } from '../../storage/shards/index.ts';
import type { LocalWorkers } from '../control/local_workers.ts';
import { jsonMessages } from '../json_messages.ts';
import { AssignmentSender } from './assignment_sender.ts';
import { groupOptions } from './group_options.ts';
import { type RuleOptions, type RuleSettings, rulesCall } from './messages.ts';

const reportDeadlineMs = 4_000;

/** Answered once the lease is held. */
interface LeaseMessage {
  readonly type: 'ready';
  readonly replyTo: ReplyTo<void>;
}

export interface RuleManagerDeps {
  readonly system: ActorSystem;
  readonly link: NodeLink;
  readonly calls: Calls;
  readonly workers: Pick<LocalWorkers, 'layout' | 'get'>;
  readonly cluster: ClusterParts<'members' | 'raft' | 'shards'>;
  readonly quorum: Pick<QuorumWatch, 'mayActAlone' | 'isLostEverywhere'>;
  readonly clock: Clock;
  readonly log: Logger;
}

export class RuleManager {
  readonly #deps: RuleManagerDeps;
  readonly #leases: VirtualActors<LeaseMessage>;
  readonly #placement = new KeyPlacement();
  readonly #senders: readonly AssignmentSender[];
  readonly #heldKeys = new Set<string>();
  #settings: RuleSettings | undefined;
  #table: ShardTable | undefined;
  #authority: RuleAuthority;
  #resends = 0;

  constructor(deps: RuleManagerDeps) {
    const { system, link, workers } = deps;
    this.#deps = deps;
    deps.calls.handleBeforeWorkers(rulesCall, () => this.#started().then(() => []));
    this.#authority = this.#currentAuthority();
    this.#senders = Array.from(
      { length: workers.layout.workers },
      (_, index) =>
        new AssignmentSender(
          () => workers.get(index),
          () => this.#assignmentOf(index),
          deps,
        ),
    );
    this.#leases = system.virtual<LeaseMessage>({
      kind: 'rule_group',
      props: (key) => ({ create: () => this.#lease(key) }),
      selfNodeId: link.selfNodeId,
      link,
      codec: jsonMessages<LeaseMessage>([]),
      ...this.#placement.options,
    });
  }

  #lease(key: string): Behavior<LeaseMessage> {
    const sender = this.#senders[this.#workerOf(key)];
    return {
      started: () => {
        this.#heldKeys.add(key);
        void sender?.send();
      },
      receive: ({ replyTo }) => replyTo.ok(),
      stopped: () => {
        this.#heldKeys.delete(key);
        return sender?.send();
      },
    };
  }

  #workerOf(key: string): number {
    return workerOfShard(this.#placement.shardOf(key), this.#deps.workers.layout);
  }

  #assignmentOf(worker: number): ReturnType<AssignmentSender['current']> {
    if (this.#settings === undefined) return undefined;
    const held = this.#settings.options.isWaiting === true ? [] : [...this.#heldKeys];
    const own = held.filter((key) => this.#workerOf(key) === worker);
    const keys = new Map(own.map((key) => [key, this.#placement.shardOf(key)]));
    return { settings: this.#settings, keys, authority: this.#authority, resends: this.#resends };
  }

  #currentAuthority(): RuleAuthority {
    const { cluster, quorum, link } = this.#deps;
    return {
      epochs: (this.#table?.shards ?? []).map(({ owner, epoch }) =>
        owner === link.selfNodeId ? epoch : null,
      ),
      hasQuorum: !cluster.raft.lacksQuorum && !cluster.shards.isProvisional,
      mayActAlone: quorum.mayActAlone,
      isLostEverywhere: quorum.isLostEverywhere,
      hasOtherMembers: cluster.members.all().length > 1,
    };
  }

  /** Takes a new set of groups. Those that stay keep their state. */
  configure(configs: readonly RuleGroupConfig[], options: RuleOptions): void {
    const groups = [...groupsById(configs)].map(([id, config]) => ({
      id,
      config,
      key: placementKey(config),
    }));
    this.#settings = { groups, options };
    this.#settle(this.#leases.setEagerKeys(groups.map(({ key }) => key)));
    void this.tellWorkers();
  }

  /** The external labels, URL and relabeling for outgoing alerts. Undefined until the node is configured. */
  outgoing(): OutgoingOptions | undefined {
    return this.#settings && groupOptions(this.#settings.options).outgoing;
  }

  /** By shard, how many rules its owner evaluates in a minute. */
  evaluationsPerMinute(): ReadonlyMap<number, number> {
    const counts = new Map<number, number>();
    if (this.#settings === undefined) return counts;
    for (const { key, config } of this.#settings.groups) {
      const shard = this.#placement.shardOf(key);
      const intervalMs = config.intervalMs || this.#settings.options.defaultIntervalMs;
      counts.set(shard, (counts.get(shard) ?? 0) + (config.rules.length * 60_000) / intervalMs);
    }
    return counts;
  }

  setTable(table: ShardTable): void {
    this.#table = table;
    this.#placement.setTable(table);
    this.followCluster();
    this.#settle(this.#leases.placementChanged());
  }

  /** Call when the members, the leader or the quorum may have changed. */
  followCluster(): void {
    const before = JSON.stringify(this.#authority);
    this.#authority = this.#currentAuthority();
    if (JSON.stringify(this.#authority) !== before) void this.tellWorkers();
  }

  #settle(moves: Promise<void>): void {
    moves.catch((error: unknown) =>
      this.#deps.log.error({ err: errorText(error) }, 'Failed to move rule groups'),
    );
  }

  /** Sends each worker its assignment; also for a worker that has restarted. Never rejects. */
  async tellWorkers(): Promise<void> {
    await Promise.all(this.#senders.map((sender) => sender.send()));
  }

  /** Makes this node's groups send every active alert again, for a new dispatcher. */
  resendAlerts(): void {
    this.#resends++;
    this.#authority = this.#currentAuthority();
    void this.tellWorkers();
  }

  stop(): void {
    for (const sender of this.#senders) sender.stopRetries();
  }

  /** Waits for the groups that a reload or a move has just brought here, so that they are listed too. */
  async #started(): Promise<void> {
    const starting = this.#leases.localKeys.filter((key) => !this.#heldKeys.has(key));
    await Promise.allSettled(
      starting.map((key) =>
        this.#leases.ref(key).ask((replyTo) => ({ type: 'ready', replyTo }), reportDeadlineMs),
      ),
    );
    await Promise.all(this.#senders.map((sender) => sender.sent()));
  }

  /** Shows other nodes' groups under the paths that their files have on this node, and adds each group's origin. */
  withLocalPaths(views: readonly (RuleGroupView & { readonly id?: string })[]): RuleGroupView[] {
    const configs = new Map(this.#settings?.groups.map(({ id, config }) => [id, config]));
    return views.map(({ id = '', ...view }) => {
      const config = configs.get(id);
      return config === undefined ? view : withOrigin(view, config);
    });
  }
}
