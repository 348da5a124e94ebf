/** What routes and backends see of their node. They exist before its services do. */
import type { FastifyReply, FastifyRequest } from 'fastify';
import { CodedError } from '../../lib/base/index.ts';
import { type CallOptions, toJson } from '../../lib/calls/index.ts';
import {
  clientSignal,
  type LiveNotifications,
  permitOf,
  type ReloadResult,
  type Reply,
} from '../../server/api/index.ts';
import type { DashboardCatalog } from '../../server/web/index.ts';
import type { UseCounts } from '../../services/usage/index.ts';
import type { LoadedConfig } from '../config/load_config.ts';
import type { ConfigStatus } from '../own_metrics.ts';
import type { NodeContext } from '../wiring/context.ts';
import type { NodeServices } from '../wiring/services.ts';

export interface NodeApi extends NodeContext {
  /** Undefined while the node starts. */
  readonly services: () => NodeServices | undefined;
  readonly config: () => LoadedConfig;
  readonly configStatus: () => ConfigStatus;
  readonly notifications: LiveNotifications;
  readonly useCounts: UseCounts;
  readonly dashboards: DashboardCatalog;
  readonly isReady: () => boolean;
  /** What the node is waiting for before it is in sync, if anything. */
  readonly pendingSync: () => Promise<string | undefined>;
  readonly reload: (only?: 'alertmanager') => Promise<string>;
  readonly reloadCluster: () => Promise<readonly ReloadResult[]>;
  readonly quit: () => void;
}

/** Throws CodedError `unavailable` while the node starts. */
export function started<Services>(node: { readonly services: () => Services | undefined }): Services {
  const services = node.services();
  if (services === undefined) throw new CodedError('unavailable', 'this node is starting');
  return services;
}

/** Also throws until the rule files are loaded. */
export function withRules({ services }: NodeApi): NodeServices {
  return started({ services: () => (services()?.ruleCatalog.isConfigured ? services() : undefined) });
}

export function replyOf(data: unknown, warnings: readonly string[]): Reply {
  return { data: toJson(data), warnings: [...new Set(warnings)], infos: [] };
}

/** The options of a call on behalf of an HTTP client. */
export function onBehalfOf(request: FastifyRequest, reply: FastifyReply): CallOptions {
  return { signal: clientSignal(request, reply), scope: permitOf(request).scope };
}
