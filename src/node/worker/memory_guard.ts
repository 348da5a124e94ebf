/** A worker's checks against the node's memory limit, and how they are reported. */
import {
  type Clock,
  Counter,
  Gauge,
  type Logger,
  type Problem,
  Problems,
  type Registry,
} from '../../base/index.ts';
import { MemoryPressure } from './memory_pressure.ts';

interface MemoryGuard {
  readonly hasRoom: (moreBytes: number) => boolean;
  readonly isMemoryLow: () => boolean;
}

const logIntervalMs = 60_000;

export function guardMemory(
  workerIndex: number,
  limitBytes: number | undefined,
  { clock, log, registry }: { readonly clock: Clock; readonly log: Logger; readonly registry: Registry },
): MemoryGuard {
  if (limitBytes === undefined) return { hasRoom: () => true, isMemoryLow: () => false };
  const pressure = new MemoryPressure(limitBytes, clock);
  const refusedQueries = new Counter({
    name: 'torchring_memory_refused_queries_total',
    help: 'Queries and query fragments refused because the node was close to its memory limit.',
    registers: [registry],
  });
  const problem = (severity: Problem['severity'], refused: string): Problem => ({
    code: 'memory_pressure',
    severity,
    message: `The node is close to its memory limit of ${Math.round(limitBytes / 2 ** 20)} MiB and refuses ${refused}`,
  });
  const full = problem('error', 'new series and heavy queries');
  // Memory belongs to the process, so one worker reports for all.
  if (workerIndex === 0) {
    new Gauge({
      name: 'torchring_memory_limit_bytes',
      help: 'The memory limit that the node works with.',
      registers: [registry],
    }).set(limitBytes);
    Problems.of(registry).watch(() => {
      if (pressure.refusesNewSeries()) return [full];
      return pressure.hasRoomForQuery(0) ? [] : [problem('warning', 'heavy queries')];
    });
  }
  let logAgainMs = Number.NEGATIVE_INFINITY;
  return {
    hasRoom: (moreBytes) => {
      const hasRoom = pressure.hasRoomForQuery(moreBytes);
      if (!hasRoom) refusedQueries.inc();
      return hasRoom;
    },
    isMemoryLow: () => {
      const isLow = pressure.refusesNewSeries();
      if (isLow && clock.monotonicMs() >= logAgainMs) {
        logAgainMs = clock.monotonicMs() + logIntervalMs;
        log.warn({}, full.message);
      }
      return isLow;
    },
  };
}
