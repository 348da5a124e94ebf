/** Wires the status of `--shadow`, and this node's part of /api/v1/status/shadow. */

import { type ControlCall, controlCall } from '../../lib/calls/index.ts';
import { shownUrl } from '../../lib/http/index.ts';
import type { UnsentAlerts } from '../../services/external_alertmanagers/index.ts';
import type { PrometheusConfig } from '../config/config_types.ts';
import { ShadowPeers } from '../shadow/shadow_peers.ts';
import type { ClusterContext } from './context.ts';

/** What a node holds back because of `--shadow`. */
export const shadowCall: ControlCall<void, { enabled: boolean }> = controlCall('shadow');

export function wireShadow(
  { cluster, calls, flags, clock, log, onStop }: ClusterContext,
  unsent: UnsentAlerts | undefined,
  config: () => PrometheusConfig | undefined,
): void {
  const { isShadow } = flags;
  calls.handle(shadowCall, () => ({
    node: cluster.nodeId,
    enabled: isShadow,
    alerts: unsent?.list() ?? [],
    remoteWrite: isShadow ? (config()?.remoteWrite ?? []).map(({ url }) => shownUrl(url)) : [],
  }));
  if (!isShadow) return;
  log.warn({}, 'Shadow mode: notifications, alerts, remote write and traces are not sent (--shadow)');
  const hasShadowFlag = async (nodeId: string): Promise<boolean> =>
    (await calls.node(nodeId, shadowCall, undefined)).enabled;
  const peers = new ShadowPeers({ cluster, hasShadowFlag, clock, log });
  cluster.problems.watch(() => peers.problems());
  const check = (): void => void peers.check();
  onStop(cluster.events.subscribe({ onMembers: check, onLeading: check }));
  onStop(() => peers.stop());
}
