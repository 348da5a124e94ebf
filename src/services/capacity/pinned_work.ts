/**
 * The writes of one address enter a node at one worker, which keeps them in order. That worker can run out of CPU while the
 * node still has idle cores. Pure.
 */
import { limitsOf, type SizeReport, sumOf } from '../../cluster/index.ts';

/** A `cpu.pinned` below this many cores is ignored as noise, such as from the timing of a few requests. */
const pinnedCoresMin = 0.1;

/**
 * Returns how many cores the busiest worker spent on splitting and forwarding writes, minus the average of all workers.
 * `before` and `now` hold each worker's `RemoteWrites.entryMs` counter at the start and end of the period. A counter
 * that has fallen, because its worker restarted, counts as no work.
 */
export function pinnedCores(before: readonly number[], now: readonly number[], periodMs: number): number {
  const spent = now.map((ms, worker) => Math.max(0, ms - (before[worker] ?? 0)));
  return (Math.max(...spent) - sumOf(spent, Number) / spent.length) / periodMs;
}

/** The cores that the node would use if its present load grew until it, or its busiest worker, had none left. */
export function usableCores(report: SizeReport, all: readonly SizeReport[]): number {
  const { cores } = limitsOf(report, all);
  const { limit, used, pinned = 0 } = report.cpu;
  if (pinned < pinnedCoresMin) return cores;
  const ofBusiestWorker = used / limit + pinned;
  return Math.min(cores, Math.max(1, used / ofBusiestWorker));
}
