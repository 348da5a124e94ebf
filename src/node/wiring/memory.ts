/** Reports the node's memory account: to the status, and to the owners of the shards that this node follows. */
import {
  Gauge,
  marginBytes,
  type Problem,
  Problems,
  reclaimRoomFor,
  repeat,
  roomFor,
} from '../../lib/base/index.ts';
import type { MemoryAccount } from '../memory_account.ts';
import type { ClusterContext } from './context.ts';

const intervalMs = 500;
/** A garbage collection often ends the pressure for a moment, so the owners keep rationing for this long. */
const calmMs = 10_000;
/** With so many margins free, which is 68% of the limit, the pressure is really over, and rationing ends at once. */
const relievedMargins = 8;
const logIntervalMs = 60_000;

export function wireMemory({ memory, cluster, workers, clock, log, registry, onStop }: ClusterContext): void {
  if (memory === undefined || workers.layout.workers === 0) return;
  new Gauge({
    name: 'torchring_memory_limit_bytes',
    help: 'The memory limit that the node works with.',
    registers: [registry],
    collect() {
      this.set(memory.limitBytes);
    },
  });
  let [isMemoryLow, lowUntilMs, logAgainMs] = [false, 0, 0];
  Problems.of(registry).watch(() =>
    isMemoryLow || roomFor('queries', memory) <= 0 ? [problemOf(memory)] : [],
  );
  const timer = repeat(clock, intervalMs, () => {
    const nowMs = clock.monotonicMs();
    // Gossip takes seconds, so the owners are told at 84%, before this node rations its own series at 88%.
    // The memory that queries hold does not count here, so no query makes an owner refuse a series.
    const isLow = reclaimRoomFor('queries', memory) <= 0;
    const { limitBytes, usedBytes } = memory;
    if (isLow) lowUntilMs = nowMs + calmMs;
    else if (limitBytes - usedBytes >= relievedMargins * marginBytes(limitBytes)) lowUntilMs = nowMs;
    if (isLow && nowMs >= logAgainMs) {
      logAgainMs = nowMs + logIntervalMs;
      log.warn({}, problemOf(memory).message);
    }
    if (isMemoryLow === nowMs < lowUntilMs) return;
    isMemoryLow = !isMemoryLow;
    cluster.members.announce({ isMemoryLow });
  });
  onStop(() => timer.cancel());
}

function problemOf(memory: MemoryAccount): Problem {
  const shared = Number.isFinite(memory.sharedFreeBytes) ? ', which it shares with other processes,' : '';
  const message = `The node is close to its memory limit of ${Math.round(memory.capBytes / 2 ** 20)} MiB${shared} and refuses heavy queries`;
  return roomFor('growth', memory) > 0
    ? { code: 'memory_pressure', severity: 'warning', message }
    : {
        code: 'memory_pressure',
        severity: 'error',
        message: `${message}, and new series from sources that grow fast`,
      };
}
