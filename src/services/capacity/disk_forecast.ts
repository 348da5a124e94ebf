/** Forecasts a shard's local blocks from the blocks themselves, so that a restart or a move loses no history. */
import { diskOf, type SizeReport, sumOf } from '../../cluster/index.ts';

export const forecastDays = 30;
const dayMs = 86_400_000;
const horizonMs = forecastDays * dayMs;
/** A forecast needs the blocks of two flushes, because the first block may cover only minutes. */
const historyMsMin = 3 * 3_600_000;
/** Samples outlive the retention time by this factor on average, because a block may cover a tenth of it and is dropped whole. */
const overhang = 1.05;

export interface BlockSize {
  readonly minTimeMs: number;
  readonly maxTimeMs: number;
  readonly bytes: number;
}

function bytesSince(blocks: readonly BlockSize[], fromMs: number): number {
  let sum = 0;
  for (const { minTimeMs, maxTimeMs, bytes } of blocks)
    sum += bytes * Math.max(0, Math.min(1, (maxTimeMs + 1 - fromMs) / (maxTimeMs + 1 - minTimeMs)));
  return sum;
}

/**
 * The bytes of the blocks in `forecastDays`, at the rate of the last day. Blocks leave the disk after `keptMs`. Undefined
 * if the shard receives samples, but the last day's blocks cover too little time.
 */
export function forecastBlocks(
  blocks: readonly BlockSize[],
  {
    nowMs,
    keptMs,
    isActive,
  }: { readonly nowMs: number; readonly keptMs: number; readonly isActive: boolean },
): number | undefined {
  const remaining = bytesSince(blocks, nowMs + horizonMs - keptMs * overhang);
  if (!isActive) return remaining;
  const recent = blocks.filter(({ maxTimeMs }) => maxTimeMs > nowMs - dayMs);
  const toMs = Math.max(...recent.map(({ maxTimeMs }) => maxTimeMs));
  const fromMs = Math.max(nowMs - dayMs, Math.min(...recent.map(({ minTimeMs }) => minTimeMs)));
  if (toMs - fromMs < Math.min(historyMsMin, keptMs / 4)) return undefined;
  return remaining + (bytesSince(recent, fromMs) / (toMs - fromMs)) * Math.min(horizonMs, keptMs * overhang);
}

/** When the forecast of all nodes on the report's disk fills it. Null if that is not within `forecastDays`. */
export function secondsUntilFull(
  report: SizeReport,
  all: readonly SizeReport[],
  keptMs: number,
): number | null {
  const shards = all.flatMap(({ disk, shards }) => (disk.id === report.disk.id ? shards : []));
  const growthBytes = sumOf(shards, ({ bytes, laterBytes = bytes }) => laterBytes - bytes);
  const freeBytes = Math.max(0, report.disk.free - report.disk.reserve);
  if (growthBytes <= freeBytes || diskOf(report, all).isBounded) return null;
  // The growth ends when as many blocks expire as are written.
  return Math.round((Math.min(horizonMs, keptMs * overhang) / 1000) * (freeBytes / growthBytes));
}
