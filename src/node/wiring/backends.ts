/** Wires the backends of the HTTP APIs. They exist before the services do, and respond "unavailable" until then. */

import { refusalReporter } from '../../lib/base/index.ts';
import { agreedSection } from '../../services/limits/index.ts';
import { type AlertmanagerParts, NodeAlertmanagerBackend } from '../backends/alertmanager_backend.ts';
import { exploreBackend } from '../backends/explore_backend.ts';
import { inspectionBackend } from '../backends/inspection_backend.ts';
import { metricUseBackend, type UsedNode } from '../backends/metric_use_backend.ts';
import type { Notifications } from '../backends/notifications.ts';
import { type ClusterParts, NodeBackend } from '../backends/prometheus_backend.ts';
import { pushgatewayBackend } from '../backends/pushgateway_backend.ts';
import { NodeRemoteBackend } from '../backends/remote_backend.ts';
import { rulesBackend } from '../backends/rules_backend.ts';
import { transferBackend } from '../backends/transfer_backend.ts';
import { usageBackend } from '../backends/usage_backend.ts';
import type { LoadedConfig } from '../config/load_config.ts';
import { featureList } from '../flags/feature_list.ts';
import { countsSteps } from '../flags/features.ts';
import { type ConfigStatus, ownMetrics } from '../own_metrics.ts';
import { retentionText } from '../storage/storage_settings.ts';
import type { NodeContext } from './context.ts';
import type { NodeServices } from './services.ts';

/** The node's state and lifecycle, as the APIs see them. */
export interface NodeControl extends Pick<UsedNode, 'useCounts' | 'dashboards'> {
  /** Undefined while the node starts. */
  readonly services: () => NodeServices | undefined;
  readonly config: () => LoadedConfig;
  readonly configStatus: () => ConfigStatus;
  readonly notifications: Notifications;
  readonly isReady: () => boolean;
  /** What the node is waiting for before it is in sync, if anything. */
  readonly pendingSync: () => Promise<string | undefined>;
  readonly reload: () => Promise<void>;
  readonly reloadCluster: ClusterParts['reloadCluster'];
  readonly quit: () => void;
}

export interface Backends {
  readonly pendingSync: NodeControl['pendingSync'];
  readonly inspection: ReturnType<typeof inspectionBackend>;
  readonly explore: ReturnType<typeof exploreBackend>;
  readonly rules: ReturnType<typeof rulesBackend>;
  readonly usage: ReturnType<typeof usageBackend>;
  readonly metricUse: ReturnType<typeof metricUseBackend>;
  readonly prometheus: NodeBackend;
  readonly alertmanager: NodeAlertmanagerBackend;
  readonly transfer: ReturnType<typeof transferBackend>;
  readonly pushgateway: ReturnType<typeof pushgatewayBackend>;
}

export function createBackends(context: NodeContext, node: NodeControl): Backends {
  const { flags, settings, workers, clock, log, registry } = context;
  let parts: ReturnType<typeof backendParts>;
  const common = {
    parts: () => (parts ??= backendParts(node)),
    clusterName: flags.clusterName,
    clock,
    startedAtMs: clock.nowMs(),
    reload: node.reload,
  };
  const prometheus = new NodeBackend({
    ...common,
    workers,
    limits: settings.limits,
    flags: flags.flagTexts,
    retentionText: () => retentionText(node.config().prometheus.storage, flags),
    features: featureList(flags),
    countsSteps: countsSteps(flags.enableFeatures),
    partialResponse: flags.queryPartialResponse,
    notifications: node.notifications,
    configStatus: node.configStatus,
    isReady: node.isReady,
    metrics: () => ownMetrics(registry, workers, log),
    quit: node.quit,
    remote: remoteBackend(context, node),
  });
  return {
    prometheus,
    pendingSync: node.pendingSync,
    inspection: inspectionBackend(node),
    explore: exploreBackend({ limits: settings.limits, partialResponse: flags.queryPartialResponse }, node),
    rules: rulesBackend(settings.limits, node),
    usage: usageBackend(node),
    metricUse: metricUseBackend(node),
    alertmanager: new NodeAlertmanagerBackend(common),
    transfer: transferBackend(context, node),
    pushgateway: pushgatewayBackend(context, node),
  };
}

function backendParts(node: NodeControl): (ClusterParts & AlertmanagerParts) | undefined {
  const services = node.services();
  if (services === undefined) return undefined;
  return {
    ...services,
    reloadCluster: node.reloadCluster,
    config: () => node.config().alertmanager,
    configText: () => node.config().prometheus.shownYaml,
    scrapePools: () => node.config().prometheus.scrapeConfigs.map(({ jobName }) => jobName),
  };
}

export function remoteBackend(
  { flags, workers, clock, log, registry }: NodeContext,
  node: Pick<NodeControl, 'services' | 'config'>,
): NodeRemoteBackend {
  const { enableFeatures: features, queryLookbackDeltaMs: lookbackMs } = flags;
  return new NodeRemoteBackend({
    workers,
    features,
    onWritten: (permit, samples) => node.services()?.queries.usage.add(permit, { samples }),
    onRefusal: refusalReporter({ clock, log, registry }),
    partialResponse: flags.queryPartialResponse,
    isTablePresent: async () => (await node.services()?.queries.isTablePresent()) === true,
    limits: {
      readSamplesMax: flags.remoteReadSampleLimit,
      readsMax: flags.remoteReadConcurrentLimit,
      frameBytesMax: flags.remoteReadMaxBytesInFrame,
      lookbackMs,
    },
    config: () => node.services()?.applier.config?.prometheus,
    replicaLabel: () =>
      agreedSection('haSenders', node.services()?.cluster, node.config().policy)?.replicaLabel,
    clock,
    registry,
  });
}
