/** Wires access control and tenants to the node's configuration and its Raft group. */

import type { ClusterNode } from '../../cluster/index.ts';
import { type AccessControl, AuditLog, Authenticator, Sessions } from '../../server/access/index.ts';
import type { WebSettings } from '../../server/web/index.ts';
import { agreedSection } from '../../services/limits/index.ts';
import { RaftRecords } from '../access/raft_records.ts';
import type { LoadedConfig } from '../config/load_config.ts';
import type { NodeContext } from './context.ts';

interface Node {
  /** Undefined while the node starts. */
  readonly cluster: () => ClusterNode | undefined;
  readonly config: () => LoadedConfig;
}

export interface NodeAccess extends AccessControl {
  readonly stop: () => void;
}

export function wireAccess({ clock, log, settings }: NodeContext, web: WebSettings, node: Node): NodeAccess {
  const stops: (() => void)[] = [];
  const records = <T>(space: 'session' | 'audit'): RaftRecords<T> => {
    const made = new RaftRecords<T>(space, () => node.cluster()?.raft, clock);
    stops.push(() => made.stop());
    return made;
  };
  const sessions = new Sessions(records('session'), clock);
  return {
    access: () => node.config().access,
    tenantLabel: () => agreedSection('tenants', node.cluster()?.raft, node.config().policy)?.label,
    sessions,
    authenticator: new Authenticator(web, sessions, clock),
    audit: new AuditLog({ records: records('audit'), nodeId: settings.nodeId, clock, log }),
    stop() {
      for (const stop of stops) stop();
    },
  };
}
