/** What the bulk transfer endpoint needs from the node. */

import type { ClusterNode } from '../../cluster/index.ts';
import { type Clock, CodedError } from '../../lib/base/index.ts';
import { type HistoryRules, keptMs, longestRetentionMs } from '../../lib/model/index.ts';
import { policyInForce } from '../../services/limits/index.ts';
import {
  type ClusterInfo,
  coordinateTransfer,
  requestDeadlineMs,
  transferKind,
  transferRequestType,
} from '../../storage/transfer/index.ts';
import type { LoadedConfig } from '../config/load_config.ts';
import type { ParsedNodeFlags } from '../flags/flags.ts';
import { onMemberDeath } from '../peers/dead_members.ts';
import { storageSettings } from '../storage/storage_settings.ts';
import type { Admin } from './admin.ts';
import { type StateServices, stateKeeper } from './transfer_state.ts';

const auditedActions: Readonly<Record<string, string>> = {
  write: 'restore_or_import',
  restoreState: 'restore_or_import',
  read: 'backup_or_export',
};

interface Node {
  /** Undefined while the node starts. */
  readonly services: () => (StateServices & { readonly admin: Admin }) | undefined;
  readonly config: () => LoadedConfig;
}

export function transferBackend(
  { flags, clock }: { readonly flags: ParsedNodeFlags; readonly clock: Clock },
  node: Node,
): (request: Uint8Array, audit: (action: string) => void) => Promise<Uint8Array> {
  const retentionOf = (
    cluster: ClusterNode,
  ): Pick<ClusterInfo, 'retentionMs' | 'nodeRetentionMs' | 'retentionBytes' | 'ruleAgesMs'> => {
    const { prometheus, policy } = node.config();
    const { retentionMs: nodeRetentionMs, retentionBytes } = storageSettings(prometheus.storage, flags);
    const inForce: HistoryRules = policyInForce(cluster)?.policy ?? {};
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
    const services = node.services();
    if (services === undefined) throw new CodedError('unavailable', 'the node is starting');
    const { cluster, admin } = services;
    const execute = (nodeId: string, payload: Uint8Array): Promise<Uint8Array> =>
      nodeId === cluster.nodeId ? admin.transfer(payload) : executeAt(cluster, nodeId, payload);
    return coordinateTransfer(request, {
      cluster,
      clock,
      retention: () => retentionOf(cluster),
      execute,
      state: stateKeeper(services, clock),
    });
  };
}

/** A request to a hanging node is aborted when gossip declares the node dead. */
async function executeAt(cluster: ClusterNode, nodeId: string, payload: Uint8Array): Promise<Uint8Array> {
  const abort = new AbortController();
  const onMembers = onMemberDeath((dead) => {
    if (dead === nodeId) abort.abort(new CodedError('unavailable', 'the node is down'));
  });
  const unsubscribe = cluster.subscribe({ onMembers });
  try {
    const request = { kind: transferKind, payload, deadlineMs: requestDeadlineMs };
    const [response] = await cluster.client(nodeId).request(request, abort.signal);
    if (response === undefined) throw new CodedError('unavailable', 'empty response');
    return response;
  } finally {
    unsubscribe();
  }
}
