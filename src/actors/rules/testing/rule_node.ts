/** The rule components of a one-worker node in one actor system, with scripted queries and in-memory Raft state. */

import {
  joinViewParts,
  type PostedAlert,
  type RuleGroupDeps,
  type RuleGroupView,
  standaloneDeps,
} from '../../../alerts/rules/index.ts';
import type { ClusterNode, ControlCommand, KeyedEntry } from '../../../cluster/index.ts';
import { fakeCluster } from '../../../cluster/testing/fake_cluster.ts';
import { type Clock, Registry, silentLogger } from '../../../lib/base/index.ts';
import type { CallMessage, Calls } from '../../../lib/calls/index.ts';
import { CallNetwork } from '../../../lib/calls/testing/index.ts';
import { type ActorRef, type ActorSystem, NodeLink, type NodeTransport } from '../../../lib/runtime/index.ts';
import { QueryActivity } from '../../query/query_activity.ts';
import type { WorkerMessage } from '../../worker/messages.ts';
import { type RuleOptions, rulesCall } from '../messages.ts';
import { RuleGroups } from '../rule_groups.ts';
import { RuleManager } from '../rule_manager.ts';
import { ruleSupportProps } from '../rule_support_actor.ts';

export const testRuleOptions: RuleOptions = {
  defaultIntervalMs: 10_000,
  defaultQueryOffsetMs: 0,
  resendDelayMs: 60_000,
  externalLabels: {},
  externalUrl: 'http://n',
  alertRelabeling: [[]],
  queryConcurrencyMax: 20,
  hasQueryLog: false,
  hasOutOfOrderWindow: false,
  restore: { outageToleranceMs: 3_600_000, gracePeriodMs: 600_000 },
};

/** What the nodes of a test share. */
export class RuleCluster {
  readonly entries: Map<string, KeyedEntry> = new Map();
  readonly posted: PostedAlert[] = [];

  apply(command: ControlCommand): void {
    for (const update of command.kind === 'updateEntries' ? command.updates : []) {
      if ('put' in update) this.entries.set(update.put.key, update.put);
      else this.entries.delete(update.remove);
    }
  }
}

export interface RuleNodeDeps {
  readonly id: string;
  readonly system: ActorSystem;
  readonly transport: NodeTransport;
  readonly clock: Clock;
  readonly cluster: RuleCluster;
  readonly sources: Pick<RuleGroupDeps, 'query' | 'append'>;
}

export class RuleNode {
  readonly #calls: Calls;
  readonly manager: RuleManager;
  /** The calls of the rules to the staleness module, with the metric name. */
  readonly leases: string[] = [];
  readonly registry: Registry = new Registry();

  constructor({ id, system, transport, clock, cluster, sources }: RuleNodeDeps) {
    const raft = {
      members: { all: () => [] },
      raft: {
        keyed: () => ({ entries: () => cluster.entries.values() }),
        propose: async (command: ControlCommand) => cluster.apply(command),
      },
    } as unknown as ClusterNode;
    const { calls, worker: handlers } = new CallNetwork(clock).add(id);
    const support = system.spawn(
      ruleSupportProps({
        cluster: raft,
        table: { ready: async () => true, ageMs: 0 },
        sendAlerts: async (alerts) => void cluster.posted.push(...alerts),
        calls,
        logQuery: () => undefined,
      }),
      'support',
    );
    this.#calls = calls;
    const standaloneSources = standaloneDeps();
    new RuleGroups({
      calls: handlers,
      nodeId: id,
      system,
      support,
      clock,
      log: silentLogger,
      registry: this.registry,
      staleness: {
        setRules: () => undefined,
        open: ({ describe }) => {
          const name = describe().selector[0]?.[1][0];
          const note = (call: string) => () => void this.leases.push(`${call} ${name}`);
          return { wrote: note('wrote'), changed: note('changed'), close: note('close') };
        },
      },
      sources: {
        within: () => ({ ...standaloneSources, ...sources }),
        configure: () => undefined,
        plannedReads: async () => [],
        activity: new QueryActivity(clock),
      },
    });
    const receive = (message: WorkerMessage): void => handlers.receive(message as CallMessage);
    const worker: ActorRef<WorkerMessage> = system.spawn(
      { kind: 'worker', create: () => ({ receive }) },
      'worker',
    );
    this.manager = new RuleManager({
      calls,
      system,
      clock,
      log: silentLogger,
      link: new NodeLink(system, transport, id),
      workers: { layout: { shards: 128, stores: 1, workers: 1 }, get: () => worker },
      cluster: fakeCluster({
        raft: { lacksQuorum: false },
        shards: { isProvisional: false },
        members: { all: () => [] },
      }),
      quorum: { mayActAlone: false, isLostEverywhere: false },
    });
  }

  async views(): Promise<RuleGroupView[]> {
    return joinViewParts(await this.#calls.here(rulesCall, { alerts: 'parts' }));
  }
}
