/**
 * The writes of one address enter a node at one worker, which keeps them in order. That worker can run out of CPU while the
 * node still has idle cores. Pure.
 */
import { limitsOf, type SizeReport, sumOf } from '../../cluster/index.ts';

/** Less than this comes from the workers taking turns, or from the timing of a few requests. */
const pinnedCoresMin = 0.1;

/** `before` and `now` have each worker's time as the entry so far. A worker that has restarted meanwhile counts as idle. */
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
