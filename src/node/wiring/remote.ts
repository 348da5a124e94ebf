/** Wires remote write, OTLP, remote read and federation. */

import { overloadReporter, refusalReporter } from '../../lib/base/index.ts';
import { agreedSection } from '../../services/limits/index.ts';
import { minorityWrites } from '../backends/minority_writes.ts';
import { NodeRemoteBackend } from '../backends/remote_backend.ts';
import type { NodeApi } from '../routes/node_api.ts';
import type { NodeContext } from './context.ts';

export function remoteBackend(node: NodeContext & Pick<NodeApi, 'services' | 'config'>): NodeRemoteBackend {
  const { flags, workers, clock, log, registry } = node;
  const { enableFeatures: features, queryLookbackDeltaMs: lookbackMs } = flags;
  return new NodeRemoteBackend({
    workers,
    entrances: node.entrances,
    features,
    minorityRefusal: minorityWrites(node),
    isUpgraded: () => node.services()?.cluster.members.hasVersion('0.11') === true,
    onUse: (permit, counts) => node.services()?.queries.usage.add(permit, counts),
    readObserver: overloadReporter('reads', node),
    onRefusal: refusalReporter({ clock, log, registry }),
    partialResponse: flags.queryPartialResponse,
    tableState: async () => (await node.services()?.queries.tableState()) ?? { isTableOld: true },
    limits: {
      readSamplesMax: flags.remoteReadSampleLimit,
      readsMax: flags.remoteReadConcurrentLimit,
      frameBytesMax: flags.remoteReadMaxBytesInFrame,
      lookbackMs,
    },
    config: () => node.services()?.applier.config?.prometheus,
    policy: (section) => agreedSection(section, node.services()?.cluster.raft, node.config().policy),
    clock,
    registry,
  });
}
