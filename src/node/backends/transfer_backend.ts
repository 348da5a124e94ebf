/** What the bulk transfer endpoint needs from the node. */

import type { Consensus } from '../../cluster/index.ts';
import { CodedError } from '../../lib/base/index.ts';
import { type HistoryRules, keptMs, longestRetentionMs } from '../../lib/model/index.ts';
import { policyInForce } from '../../services/limits/index.ts';
import {
  type ClusterInfo,
  coordinateTransfer,
  requestDeadlineMs,
  transferKind,
  transferRequestType,
} from '../../storage/transfer/index.ts';
import { requestWhileLive } from '../peers/call_transport.ts';
import { type NodeApi, started } from '../routes/node_api.ts';
import { storageSettings } from '../storage/storage_settings.ts';
import { stateKeeper } from './transfer_state.ts';

const auditedActions: Readonly<Record<string, string>> = {
  write: 'restore_or_import',
  restoreState: 'restore_or_import',
  read: 'backup_or_export',
  backupsEnded: 'forget_backup_schedule',
};

export function transferBackend(
  node: Pick<NodeApi, 'flags' | 'clock' | 'services' | 'config'>,
): (request: Uint8Array, audit: (action: string) => void) => Promise<Uint8Array> {
  const { flags, clock } = node;
  const retentionOf = (
    raft: Consensus,
  ): Pick<ClusterInfo, 'retentionMs' | 'nodeRetentionMs' | 'retentionBytes' | 'ruleAgesMs'> => {
    const { prometheus, policy } = node.config();
    const { retentionMs: nodeRetentionMs, retentionBytes } = storageSettings(prometheus.storage, flags);
    const inForce: HistoryRules = policyInForce(raft)?.policy ?? {};
    const ruleAgesMs = [
      nodeRetentionMs,
      ...(inForce.retention ?? []).map(({ timeMs }) => timeMs),
      ...(inForce.downsampling ?? []).map(({ afterMs }) => afterMs),
    ];
    return {
      retentionMs: keptMs(nodeRetentionMs, longestRetentionMs(inForce), longestRetentionMs(policy)),
      nodeRetentionMs,
      retentionBytes,
      ruleAgesMs,
    };
  };
  return async (request, audit) => {
    const action = auditedActions[transferRequestType(request)];
    if (action !== undefined) audit(action);
    const services = started(node);
    const { cluster, admin } = services;
    const execute = async (nodeId: string, payload: Uint8Array): Promise<Uint8Array> => {
      if (nodeId === cluster.nodeId) return admin.transfer(payload);
      const sent = { kind: transferKind, payload, deadlineMs: requestDeadlineMs };
      const [response] = await requestWhileLive(cluster, nodeId, sent);
      if (response === undefined) throw new CodedError('unavailable', 'empty response');
      return response;
    };
    return coordinateTransfer(request, {
      cluster,
      clock,
      retention: () => retentionOf(cluster.raft),
      execute,
      state: stateKeeper(services, clock),
    });
  };
}
