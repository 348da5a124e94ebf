/** Evaluates a long range query piece by piece once it turns out not to fit into memory as a whole. */

import { inSlices, type Pace, type Steps } from '../../lib/base/index.ts';
import { isMemoryError } from '../../lib/promql/index.ts';
import { bytesOfSeries, MemoryLimitError, type QueryRange } from '../promql/index.ts';
import { joinInSteps } from './cache/extents.ts';
import type { CoordinatedResult } from './coordinated_result.ts';

/** A query that does not fit at this length selects too many series, and fails. */
const pieceMsMin = 86_400_000;

/** Each step of the query must be independent of its range; see `isCacheable`. */
export async function inPieces(
  { startMs, endMs, stepMs }: QueryRange,
  memoryMax: number,
  evaluate: (startMs: number, endMs: number) => Promise<CoordinatedResult>,
  pace?: Pace,
): Promise<CoordinatedResult> {
  let steps = Math.floor((endMs - startMs) / stepMs) + 1;
  let result: CoordinatedResult | undefined;
  for (let fromMs = startMs; result === undefined || fromMs <= endMs;) {
    let piece: CoordinatedResult;
    try {
      piece = await evaluate(fromMs, Math.min(endMs, fromMs + steps * stepMs - 1));
    } catch (error) {
      if (!isMemoryError(error) || steps === 1 || steps * stepMs <= pieceMsMin) throw error;
      steps = Math.ceil(steps / 4);
      continue;
    }
    result = result === undefined ? piece : await inSlices(appended(result, piece, memoryMax), pace);
    fromMs += steps * stepMs;
  }
  return result;
}

/** The result over two consecutive ranges of steps. */
export function* appended(
  earlier: CoordinatedResult,
  later: CoordinatedResult,
  memoryMax: number,
): Steps<CoordinatedResult> {
  if (earlier.value.type !== 'matrix' || later.value.type !== 'matrix') return later;
  const series = yield* joinInSteps(earlier.value.series, later.value.series);
  if (memoryMax > 0 && bytesOfSeries(series) > memoryMax) throw new MemoryLimitError(memoryMax);
  const [a, b] = [earlier.stats.samples, later.stats.samples];
  const samples = {
    ...(a.peakSamples > b.peakSamples ? a : b),
    totalSamples: a.totalSamples + b.totalSamples,
    samplesRead: (a.samplesRead ?? 0) + (b.samplesRead ?? 0),
    workMs: a.workMs + b.workMs,
  };
  const total = (part: keyof typeof later.stats.timings): number =>
    earlier.stats.timings[part] + later.stats.timings[part];
  const timings = {
    preparation: total('preparation'),
    evaluation: total('evaluation'),
    sorting: total('sorting'),
  };
  return {
    ...later,
    value: { type: 'matrix', series },
    warnings: [...new Set([...earlier.warnings, ...later.warnings])],
    infos: [...new Set([...earlier.infos, ...later.infos])],
    stats: { samples, timings },
    isUnsettled: earlier.isUnsettled || later.isUnsettled,
    ...(later.nodes && { nodes: [...(earlier.nodes ?? []), ...later.nodes] }),
    ...(later.explain !== undefined && { explain: `${earlier.explain}\n\n${later.explain}` }),
  };
}
