/** Chooses the cluster's time from the clocks of its nodes. See docs/design/membership.md. */
import { clockToleranceMs } from '../../lib/base/index.ts';

/** A node's clocks, each as its wall time at this node's monotonic time zero. */
export interface MeasuredClock {
  readonly systemOriginMs: number;
  /** The clock that the node works by. */
  readonly workingOriginMs: number;
  readonly uptimeMs: number;
}

/** Nodes that started closer together than this have equal standing. */
const seniorityMs = 60_000;

export const agree = (aMs: number, bMs: number): boolean => Math.abs(aMs - bMs) <= clockToleranceMs;

/** The origin of the cluster's time; undefined when the clocks do not settle it. Needs at least one peer. */
export function agreedOriginMs(own: MeasuredClock, peers: readonly MeasuredClock[]): number | undefined {
  const clocks = [own, ...peers];
  const origins = clocks.map(({ systemOriginMs }) => systemOriginMs).sort((a, b) => a - b);
  const medianMs = origins[(origins.length - 1) >> 1] as number;
  if (origins.filter((originMs) => agree(originMs, medianMs)).length * 2 > origins.length) return medianMs;
  // Without a majority, the time of the longest-running nodes stays, provided that a system clock still shows it.
  const uptimeMaxMs = Math.max(...clocks.map(({ uptimeMs }) => uptimeMs));
  const seniors = clocks.filter(({ uptimeMs }) => uptimeMs > uptimeMaxMs - seniorityMs);
  return origins.find((originMs) => seniors.every(({ workingOriginMs }) => agree(workingOriginMs, originMs)));
}
