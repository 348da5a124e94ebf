/** Wires access control and tenants to the node's configuration and its Raft group. */

import { resolve } from 'node:path';
import type { ClusterNode } from '../../cluster/index.ts';
import { systemClock } from '../../lib/base/index.ts';
import { secretsOf } from '../../lib/rpc/index.ts';
import {
  type AccessControl,
  AuditLog,
  Authenticator,
  Sessions,
  Signatures,
} from '../../server/access/index.ts';
import type { WebSettings } from '../../server/web/index.ts';
import { agreedSection } from '../../services/limits/index.ts';
import { ensureAdminKey } from '../access/admin_key.ts';
import { RaftRecords } from '../access/raft_records.ts';
import type { LoadedConfig } from '../config/load_config.ts';
import { readSecrets } from '../peers/cluster_secret.ts';
import type { NodeContext } from './context.ts';

interface Node {
  /** Undefined while the node starts. */
  readonly cluster: () => ClusterNode | undefined;
  readonly config: () => LoadedConfig;
}

export interface NodeAccess extends AccessControl {
  readonly stop: () => void;
}

export function wireAccess(
  { clock, flags, log, settings }: NodeContext,
  web: WebSettings,
  node: Node,
): NodeAccess {
  const stops: (() => void)[] = [];
  const records = <T>(space: 'session' | 'audit'): RaftRecords<T> => {
    const made = new RaftRecords<T>(space, () => node.cluster()?.raft, clock);
    stops.push(() => made.stop());
    return made;
  };
  const sessions = new Sessions(records('session'), clock);
  const keys = [
    { name: 'data directory', key: ensureAdminKey(settings.dataPath, log) },
    ...secretsOf(readSecrets(flags)).map((key) => ({ name: 'cluster secret', key })),
  ];
  return {
    // A command on this machine signs with the system's time, whichever clock the node works by.
    signatures: new Signatures(keys, systemClock),
    keyDirectory: resolve(settings.dataPath),
    isClusterOpen: () =>
      flags.webEnableAdminApi || (node.config().access === undefined && web.hasAuthentication),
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
