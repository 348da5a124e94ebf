import { type ClusterParts, shardsMax } from '../../cluster/index.ts';
import { CodedError, errorText } from '../../lib/base/index.ts';
import { type Calls, type ControlCall, controlCall } from '../../lib/calls/index.ts';
import type { ClusterOverview, NodeSplitView, SplitView } from '../../server/api/index.ts';
import type { SplitStatus } from '../../storage/shards/index.ts';

export const splitCapacityCall: ControlCall<void, SplitCapacity> = controlCall('splitCapacity');

export interface SplitCapacity extends Pick<NodeSplitView, 'freeBytes' | 'idleWorkers'> {
  readonly workers: readonly SplitStatus[];
  readonly hasBucket?: boolean;
  /** Without hard links, a worker would copy all its blocks while it serves nothing. */
  readonly linkError?: string | undefined;
}

export type SplittingCluster = ClusterParts<'members' | 'raft'>;

export interface SplitParts {
  readonly cluster: SplittingCluster;
  readonly status: { view(): Promise<ClusterOverview> };
  readonly calls: Pick<Calls, 'node'>;
}

const blockingProblems: ReadonlySet<string> = new Set([
  ...[
    'awaiting_bootstrap',
    'no_quorum',
    'no_leader',
    'node_down',
    'node_stopped',
    'node_starting',
    'node_maintenance',
  ],
  ...['shards_under_replicated', 'replica_damaged', 'disk_full', 'split_stalled'],
]);

export async function planSplit({ cluster, status, calls }: SplitParts): Promise<SplitView> {
  const {
    members,
    movements,
    verdict,
    shards: { length: shards },
  } = await status.view();
  const transfers = movements.length;
  const obstacles = verdict.problems
    .filter(({ code }) => blockingProblems.has(code))
    .map(({ scope, nodes, reason }) => (scope === 'node' ? `${nodes.join(', ')}: ${reason}` : reason));
  if (2 * shards > shardsMax) obstacles.push(`A cluster can have at most ${shardsMax} shards`);
  if (transfers > 0) obstacles.push(`Shard transfers are pending: ${transfers}`);
  const withData = members.filter(
    (one) => one.role === 'node' && ['active', 'draining'].includes(one.status),
  );
  for (const member of cluster.members.all())
    if (cluster.members.hasUnlistedData(member) && withData.some(({ id }) => id === member.meta.id))
      obstacles.push(`${member.meta.id} has yet to hand off samples from a time without a quorum`);
  const nodeView = async ({ id, state }: (typeof members)[number]): Promise<NodeSplitView> => {
    try {
      if (state === 'alive' || state === 'suspect') {
        const capacity = await calls.node(id, splitCapacityCall, undefined);
        const view = summed(id, shards, capacity);
        obstacles.push(...obstaclesOf(view, capacity));
        return view;
      }
    } catch (error) {
      obstacles.push(`${id} did not respond: ${errorText(error)}`);
    }
    return { ...summed(id, shards, { workers: [], freeBytes: 0, idleWorkers: 0 }), state: 'unavailable' };
  };
  return { shards, transfers, obstacles, nodes: await Promise.all(withData.map(nodeView)) };
}

/**
 * Resolves once the cluster has `shards`, so a request may be repeated. Rejects with CodedError: `bad_data` if the split
 * cannot start, `unavailable` if the outcome is unknown.
 */
export async function startSplit(parts: SplitParts, shards: number): Promise<void> {
  const { shards: from, obstacles } = await planSplit(parts);
  if (shards === from) return;
  if (from > 0 && shards !== 2 * from)
    throw new CodedError(
      'bad_data',
      `the cluster has ${from} shards, so a split gives ${2 * from}, not ${shards}`,
    );
  if (obstacles.length > 0) throw new CodedError('bad_data', `cannot split now: ${obstacles.join('; ')}`);
  await parts.cluster.raft.propose({ kind: 'split', from }).catch((cause: unknown) => {
    throw new CodedError('unavailable', `the split may or may not have started: ${errorText(cause)}`, {
      cause,
    });
  });
}

function summed(
  node: string,
  shards: number,
  { workers, freeBytes, idleWorkers, hasBucket = false }: SplitCapacity,
): NodeSplitView {
  const sum = (field: 'walCopies' | 'sharedBlocks' | 'sharedBytes' | 'walBytes' | 'blockBytes'): number =>
    Math.ceil(workers.reduce((total, worker) => total + worker[field], 0));
  const left = {
    walCopies: sum('walCopies'),
    sharedBlocks: sum('sharedBlocks'),
    sharedBytes: sum('sharedBytes'),
  };
  let state: NodeSplitView['state'] = left.sharedBlocks > 0 ? 'rewriting' : 'done';
  if (left.walCopies > 0) state = 'copying';
  if (workers.some((worker) => worker.isDividing || worker.shards !== shards)) state = 'dividing';
  return {
    node,
    state,
    ...left,
    neededBytes: sum('walBytes') + Math.ceil(sum('blockBytes') / 2),
    freeBytes,
    idleWorkers,
    hasBucket,
  };
}

function obstaclesOf(
  { node, state, neededBytes, freeBytes }: NodeSplitView,
  { workers, linkError }: SplitCapacity,
): string[] {
  if (state === 'dividing' || state === 'copying') return [`${node} is still applying the last split`];
  if (workers.some(({ isMigrating }) => isMigrating))
    return [`${node} has not finished its storage migration`];
  if (workers.some(({ unopenedShards = 0 }) => unopenedShards > 0))
    return [`${node} has shards that it cannot open; see its log`];
  if (linkError !== undefined)
    return [`${node} cannot create hard links in its data directory: ${linkError}`];
  if (freeBytes >= neededBytes) return [];
  return [`${node} needs ${Math.ceil((neededBytes - freeBytes) / 1e6)} MB more free disk space`];
}
