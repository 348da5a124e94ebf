/** The dependencies that the wiring files share. The simulator supplies virtual ones. */

import { LocalWorkers } from '../../actors/index.ts';
import type { Notifiers } from '../../alerts/alertmanager/index.ts';
import type { ClusterNode } from '../../cluster/index.ts';
import {
  type createDiscovery,
  createDiscoveryMetrics,
  type DiscoveryDeps,
} from '../../collect/discovery/index.ts';
import { type Clock, type Logger, NodeClock, type Random, type Registry } from '../../lib/base/index.ts';
import type { Calls } from '../../lib/calls/index.ts';
import type { FileTree } from '../../lib/disk/index.ts';
import type { OpenPorts } from '../../lib/rpc/index.ts';
import { ActorSystem, type NodeLink } from '../../lib/runtime/index.ts';
import { Tracing } from '../../lib/tracing/index.ts';
import { QueryMetrics } from '../../query/serving/index.ts';
import type { WebSettings } from '../../server/web/index.ts';
import type { Machine } from '../../services/capacity/index.ts';
import type { ResourceUse } from '../../services/health/index.ts';
import { QueryLog } from '../../services/usage/index.ts';
import type { MoveBudget } from '../../storage/replication/index.ts';
import type { ParsedNodeFlags } from '../flags/flags.ts';
import { type MemoryAccount, memoryAccount } from '../memory_account.ts';
import { version } from '../version.ts';
import type { WorkerSettings } from '../worker/start_worker.ts';
import { createEntrances, type Entrances } from './entrances.ts';

interface Environment {
  readonly flags: ParsedNodeFlags;
  readonly settings: WorkerSettings;
  readonly clock: Clock;
  readonly random: Random;
  readonly log: Logger;
  readonly registry: Registry;
  /** In place of MessagePorts. */
  readonly openPorts?: OpenPorts;
}

/** Available from the start of the process. */
export interface NodeContext extends Environment {
  readonly clock: NodeClock;
  readonly system: ActorSystem;
  readonly workers: LocalWorkers;
  /** Undefined without a memory limit. */
  readonly memory: MemoryAccount | undefined;
  readonly entrances: Entrances;
  readonly discoveryDeps: DiscoveryDeps;
  readonly queryMetrics: QueryMetrics;
  readonly queryLog: QueryLog;
  readonly tracing: Tracing;
}

/** Available once the workers are ready and cluster membership has started. */
export interface ClusterContext extends NodeContext {
  readonly cluster: ClusterNode;
  readonly link: NodeLink;
  readonly calls: Calls;
  /** Without a trailing slash. */
  readonly externalUrl: string;
  readonly web: Pick<WebSettings, 'scheme'>;
  /** The files of the data directory. */
  readonly files: FileTree;
  /** Limits the rate of outbound shard transfers. */
  readonly moves: Pick<MoveBudget, 'take'>;
  readonly use: ResourceUse;
  readonly machine: Machine;
  /** In place of the configured integrations. */
  readonly notify?: Notifiers['notify'] | undefined;
  /** In place of the discovery mechanisms. */
  readonly createDiscovery?: typeof createDiscovery | undefined;
  /** Called during a shutdown, once a power failure can lose no write any more. */
  readonly onSynced?: () => void;
  /** Registers a shutdown step. Steps run in reverse order, before the node leaves the cluster. */
  readonly onStop: (step: StopStep) => void;
}

/** `inFlightMs` is what remains of the time that the waits for scrapes and for notifications in flight share. */
export type StopStep = (budget: { inFlightMs: number }) => void | Promise<void>;

export function createContext(environment: Environment): NodeContext {
  const { flags, settings, random, log, registry } = environment;
  const clock = new NodeClock(environment.clock);
  const deps = { clock, random, log, registry };
  const memory = memoryAccount(settings, 'control', clock);
  const queryMetrics = new QueryMetrics(registry, flags.queryMaxConcurrency);
  return {
    ...environment,
    clock,
    system: new ActorSystem({ ...deps, name: 'control' }),
    workers: new LocalWorkers(settings.layout, environment.openPorts),
    memory,
    entrances: createEntrances(settings, deps, memory),
    discoveryDeps: { clock, random, log, version, metrics: createDiscoveryMetrics(registry) },
    queryMetrics,
    queryLog: new QueryLog({ ...deps, metrics: queryMetrics }),
    tracing: new Tracing({ log, registry, version, nodeId: settings.nodeId }),
  };
}
