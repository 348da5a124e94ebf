/** Estimates which samples of a shard a finding affects. Lost data cannot be read, so the estimate errs on the wide side. */

import { KeyKind, kindRange } from '../block/format/keys.ts';
import { blockRangeMs, longestBlockMs } from '../block/limits.ts';
import type { KeyRange } from '../engine.ts';
import { shardRange, WalKeyKind } from '../wal/keys.ts';
import type { Finding, TimeRange } from './incident.ts';

/** What the surviving data of all shards of the store covers. */
export interface StoreSpan {
  readonly oldestMs: number;
  readonly oldestInHeadMs: number;
  readonly nowMs: number;
}

type KeysFinding = Extract<Finding, { kind: 'keys' }>;

/** Where the start time, in seconds, lies in the hexadecimal key of a block. */
const startDigits = { from: 6, count: 10 } as const;

export const hex = (key: Uint8Array): string => Buffer.from(key).toString('hex');

const touches = ({ first, last }: KeysFinding, { from, to }: KeyRange): boolean =>
  first < hex(to) && last >= hex(from);

export function mayAffectBlocks(finding: Finding, shard: number): boolean {
  return (
    finding.kind === 'hole' ||
    (finding.kind === 'keys' && !finding.isOfSegment && touches(finding, shardRange(shard)))
  );
}

/** The longest range that a block with this start can cover. */
export function blockRange(startMs: number): TimeRange {
  return {
    fromMs: startMs,
    toMs: (Math.floor(startMs / longestBlockMs) + 1) * longestBlockMs - 1,
  };
}

/** Sorted, with overlapping ranges merged. */
export function lostRanges(findings: readonly Finding[], shard: number, span: StoreSpan): TimeRange[] {
  const merged: { fromMs: number; toMs: number }[] = [];
  const ranges = findings.flatMap((finding) => rangesOf(finding, shard, span));
  for (const { fromMs, toMs } of ranges.sort((a, b) => a.fromMs - b.fromMs)) {
    const endMs = Math.min(toMs, span.nowMs);
    const last = merged.at(-1);
    if (last !== undefined && fromMs <= last.toMs + 1) last.toMs = Math.max(last.toMs, endMs);
    else merged.push({ fromMs: Math.min(fromMs, endMs), toMs: endMs });
  }
  return merged;
}

function rangesOf(finding: Finding, shard: number, span: StoreSpan): TimeRange[] {
  if ('shard' in finding && finding.shard !== shard) return [];
  if (finding.kind === 'block') return [finding];
  const head = { fromMs: blockStart(span.oldestInHeadMs), toMs: span.nowMs };
  if (finding.kind !== 'keys') return [head];
  const kinds = [WalKeyKind.Record, WalKeyKind.Definition, WalKeyKind.State, KeyKind.Tombstone];
  const ranges = kinds.some((kind) => touches(finding, kindRange(shard, kind))) ? [head] : [];
  // Missing pages show when a block is verified. A block whose index is gone may have left no trace.
  const index = kindRange(shard, KeyKind.Index);
  if (finding.isOfSegment || !touches(finding, index)) return ranges;
  const startOf = (key: string, padding: string): number | undefined => {
    const digits = key.slice(startDigits.from).padEnd(startDigits.count, padding).slice(0, startDigits.count);
    return key.startsWith(hex(index.from)) ? Number.parseInt(digits, 16) * 1000 : undefined;
  };
  const fromMs = Math.max(startOf(finding.first, '0') ?? 0, blockStart(span.oldestMs));
  return [...ranges, { fromMs, toMs: blockRange(startOf(finding.last, 'f') ?? span.nowMs).toMs }];
}

const blockStart = (timeMs: number): number => Math.floor(timeMs / blockRangeMs) * blockRangeMs;
