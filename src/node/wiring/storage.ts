/** Wires the control thread's part in storage: replication traffic, deletions and the admin operations. */
import { controlName, controlProps } from '../../actors/index.ts';
import { Deletions } from '../../storage/replication/index.ts';
import { Admin, actOnStores } from '../backends/admin.ts';
import { keepDeclared } from '../peers/declaration.ts';
import { ClusterPeers } from '../peers/peer_calls.ts';
import { longestKeptMs } from '../storage/storage_settings.ts';
import type { ClusterContext } from './context.ts';

export interface StorageServices {
  readonly deletions: Deletions;
  readonly admin: Admin;
}

/** Calls `onCaughtUp` once the node has applied the deletions that it missed while it was down. */
export function wireStorage(context: ClusterContext, onCaughtUp: () => void): StorageServices {
  const { cluster, system, workers, moves, clock, random, log } = context;
  const { dataPath, layout, storage } = context.settings;
  system.spawn(controlProps(workers, new ClusterPeers(cluster, layout), moves), controlName);
  // A node that nobody configured as a cluster member must not let its cluster port bypass the admin flag.
  const isAdminAllowed = context.flags.webEnableAdminApi || context.flags.hasClusterFlags;
  const deletions = new Deletions({
    cluster,
    dataPath,
    clock,
    log,
    perform: async (deletion) => {
      if (isAdminAllowed) await actOnStores(workers, { type: 'delete', ...deletion });
      else log.warn(deletion, 'Ignored a deletion from another node: --web.enable-admin-api is not set');
    },
    onCaughtUp,
  });
  deletions.start();
  context.onStop(() => deletions.stop());
  context.onStop(keepDeclared({ cluster, workers, clock, log }));
  const admin = new Admin(cluster, workers, dataPath, {
    clock,
    random,
    deletions,
    isAdminAllowed,
    retentionMs: () => longestKeptMs(storage, cluster),
  });
  return { deletions, admin };
}
