/** Wires the control thread's part in storage: replication traffic, deletions and the admin operations. */

import { controlName, controlProps } from '../../actors/index.ts';
import { GapKeeper } from '../../services/gaps/index.ts';
import { bucketState, handleBucketSync, storeActionCall } from '../../storage/bucket/index.ts';
import { Deletions03 } from '../../storage/replication/index.ts';
import type { BucketState, DeletionList } from '../../storage/shards/index.ts';
import { Admin } from '../backends/admin.ts';
import { SeriesDeletion } from '../backends/series_deletion.ts';
import { declareOnce, keepDeclared } from '../peers/declaration.ts';
import { announceStreamPorts, handlePeerCalls } from '../peers/peer_calls.ts';
import { ReplicaVerifier } from '../peers/replica_verifier.ts';
import { longestKeptMs } from '../storage/storage_settings.ts';
import type { ClusterContext } from './context.ts';

/** How long a deletion is remembered when retention is unlimited. */
const longestMs = 10 * 365 * 86_400_000;
const ignoredText = 'Ignored a deletion from another node: --web.enable-admin-api is not set';

export interface StorageServices {
  /** The deletions that the workers have to apply. */
  readonly deletions: () => DeletionList;
  readonly bucketState: () => BucketState;
  readonly awaitsDeletions: () => boolean;
  readonly gaps: GapKeeper;
  readonly verifier: ReplicaVerifier;
  readonly admin: Admin;
}

/** Calls `onChange` when the workers need a new cluster state. */
export function wireStorage(context: ClusterContext, onChange: () => void): StorageServices {
  const { cluster, system, workers, calls, clock, log } = context;
  const { dataPath, storage } = context.settings;
  handlePeerCalls(context);
  announceStreamPorts(context);
  handleBucketSync(calls, cluster);
  // On a node without cluster flags, the cluster port must not bypass --web.enable-admin-api.
  const isAdminAllowed = context.flags.webEnableAdminApi || context.flags.hasClusterFlags;
  const deletions03 = new Deletions03({
    cluster,
    dataPath,
    clock,
    log,
    perform: async (deletion) => {
      if (isAdminAllowed) await workers.all(storeActionCall, { type: 'delete', ...deletion });
      else log.warn(deletion, ignoredText);
    },
    onCaughtUp: onChange,
  });
  const keptMs = (): number => longestKeptMs(storage, cluster.raft, clock.nowMs()) || longestMs;
  const seriesDeletion = new SeriesDeletion({ ...context, isAdminAllowed, keptMs, onChange });
  for (const part of [deletions03, seriesDeletion.log]) {
    part.start();
    context.onStop(() => part.stop());
  }
  context.onStop(keepDeclared({ cluster, workers, clock, log }));
  const gaps = new GapKeeper({ ...context, keptMs, onChange, declare: () => declareOnce(context) });
  context.onStop(gaps.start());
  const verifier = new ReplicaVerifier({ ...context, onChange });
  context.onStop(verifier.start());
  const onSplits = cluster.shards.splits.learn.bind(cluster.shards.splits);
  system.spawn(controlProps({ calls, onSplits, onGap: (gap) => gaps.add(gap) }), controlName);
  const admin = new Admin({ ...context, dataPath, isAdminAllowed, seriesDeletion });
  let ignored = 0;
  const deletions = (): DeletionList => {
    const { list } = seriesDeletion.log;
    // Blocks in the bucket may still lack a deletion that this node made while it had the flag.
    if (isAdminAllowed || (context.flags.bucketUrl !== '' && cluster.members.committed().length === 1))
      return list;
    if (list.last > ignored && cluster.members.committed().length > 1)
      log.warn({ ...list.entries.at(-1) }, ignoredText);
    ignored = list.last;
    return { ...list, entries: [] };
  };
  const awaitsDeletions = (): boolean => deletions03.isBehind || seriesDeletion.log.isRestoring;
  return { deletions, bucketState: () => bucketState(cluster), awaitsDeletions, gaps, verifier, admin };
}
