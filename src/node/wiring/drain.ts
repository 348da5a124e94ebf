/** Makes a stopping node wait until its workers have stored the scrapes in flight. */
import { drainScrapesCall } from '../../actors/index.ts';
import type { ClusterNode } from '../../cluster/index.ts';
import { CodedError } from '../../lib/base/index.ts';
import { runtimeErrorCodes } from '../../lib/runtime/index.ts';
import type { ClusterContext } from './context.ts';

/** Nobody sends a scrape again, so the wait must outlast the failover of an owner or follower that hangs. */
const drainMs = 18_000;

export async function drainScrapes({ cluster, workers, clock }: ClusterContext): Promise<void> {
  const endMs = clock.monotonicMs() + drainMs;
  for (let leftMs = drainMs; leftMs > 0; leftMs = Math.floor(endMs - clock.monotonicMs())) {
    const deadlineMs = Math.min(leftMs, drainScrapesCall.deadlineMs);
    const results = await Promise.allSettled(workers.each(drainScrapesCall, undefined, deadlineMs));
    if (!results.some(mayHoldScrapes) || isClusterEnding(cluster)) return;
  }
}

/** A worker that was too busy to respond may still store its scrapes. One that has crashed cannot. */
function mayHoldScrapes(result: PromiseSettledResult<boolean>): boolean {
  if (result.status === 'fulfilled') return !result.value;
  return result.reason instanceof CodedError && result.reason.code === runtimeErrorCodes.deadline;
}

/** Whether a node has left and all others are stopping. Writes then wait for nodes that are gone, not for one that hangs. */
function isClusterEnding({ members, nodeId }: ClusterNode): boolean {
  const others = members.all().filter(({ meta }) => meta.id !== nodeId);
  const remaining = others.filter(({ state }) => state !== 'left');
  return remaining.length < others.length && remaining.every(({ meta }) => meta.isStopping === true);
}
