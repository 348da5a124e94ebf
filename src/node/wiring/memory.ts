/** Tells the other nodes when this one is close to its memory limit, and warns if it could not stand in for a lost one. */
import { repeat } from '../../lib/base/index.ts';
import { headroomProblems } from '../../storage/replication/index.ts';
import type { ClusterContext } from './context.ts';

const intervalMs = 500;
/** A collection often ends the pressure for a moment. */
const calmMs = 10_000;
/** The lowest use in so long leaves out queries and garbage. */
const periodMs = 60_000;

export function wireMemory({ memory, cluster, flags, workers, clock, onStop }: ClusterContext): void {
  if (memory === undefined || workers.layout.workers === 0) return;
  let [isMemoryLow, lowUntilMs] = [false, 0];
  let lowest = { last: 0, current: 1, untilMs: clock.monotonicMs() + periodMs };
  const timer = repeat(clock, intervalMs, () => {
    const nowMs = clock.monotonicMs();
    if (nowMs >= lowest.untilMs) lowest = { last: lowest.current, current: 1, untilMs: nowMs + periodMs };
    lowest.current = Math.min(lowest.current, memory.share);
    if (memory.isLow()) lowUntilMs = nowMs + calmMs;
    if (isMemoryLow === nowMs < lowUntilMs) return;
    isMemoryLow = !isMemoryLow;
    cluster.members.announce({ isMemoryLow });
  });
  onStop(() => timer.cancel());
  cluster.problems.watch(() => {
    const nodes = new Set(cluster.shards.table()?.shards.flatMap(({ replicas }) => replicas)).size;
    const use = { limitBytes: memory.limitBytes, share: Math.min(lowest.last, lowest.current) };
    return headroomProblems(use, nodes, flags.clusterReplicationFactor);
  });
}
