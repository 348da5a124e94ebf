/** Tells whether a time range of a shard still has the samples that it had when it was read. */
import { changedSince, PastChanges, summarizedGapMsMax } from '../../../lib/model/index.ts';
import type { BlockHeader } from '../block/format/block_header.ts';
import type { Tombstone } from '../block/format/tombstone.ts';
import type { ShardParts } from '../shard/read/shard_queries.ts';

/** Everything that the samples in `[fromMs, endMs)` depend on. */
export interface RangeVersion {
  readonly fromMs: number;
  readonly endMs: number;
  /** The sequence number of the last change, which is an append or a deletion. */
  readonly sequence: number;
  readonly blocks: readonly BlockHeader[];
  /** The head's floor, limited to the range. Above it, the head wins conflicts with blocks. */
  readonly floorMs: number;
  readonly expiries: readonly Tombstone[];
}

/** Scrapes and rule results arrive within this time of their timestamps. */
const arrivalMs = 2 * 60_000;
/** A writer that lags by more is backfilling. */
const lagMsMax = 3_600_000;
const lagRememberedMs = 15 * 60_000;

export class RangeVersions {
  readonly #shard: number;
  readonly #parts: ShardParts;
  readonly #changes = new PastChanges();
  /** No version reaches beyond this time, so newer changes need no record. */
  #watchedEndMs = Number.NEGATIVE_INFINITY;
  #lagMs = 0;
  #lagUntilMs = 0;

  constructor(shard: number, parts: ShardParts) {
    this.#shard = shard;
    this.#parts = parts;
  }

  /** Samples at `oldestMs` or later were added or removed. Must be called in the same turn. */
  noteChange(oldestMs: number, nowMs: number): void {
    if (oldestMs < this.#watchedEndMs) this.#changes.note(oldestMs, Number.POSITIVE_INFINITY);
    const lagMs = nowMs - oldestMs;
    if (lagMs > lagMsMax || (lagMs < this.#lagMs && nowMs < this.#lagUntilMs)) return;
    this.#lagMs = Math.max(0, lagMs);
    this.#lagUntilMs = nowMs + lagRememberedMs;
  }

  /** Samples before this time are unlikely to change, judging by how far the shard's writers lag. */
  settledMs(nowMs: number): number {
    return Math.floor(nowMs - arrivalMs - (nowMs < this.#lagUntilMs ? this.#lagMs : 0));
  }

  of(fromMs: number, endMs: number): RangeVersion {
    const { head, blocks, rules } = this.#parts;
    this.#watchedEndMs = Math.max(this.#watchedEndMs, endMs);
    return {
      fromMs,
      endMs,
      sequence: this.#changes.sequence,
      blocks: blocks.allHeaders().filter(({ minTimeMs, maxTimeMs, resolutionMs }) => {
        const reachMs = resolutionMs === undefined ? 0 : resolutionMs + summarizedGapMsMax;
        return minTimeMs - reachMs < endMs && maxTimeMs + reachMs >= fromMs;
      }),
      floorMs: Math.min(endMs, Math.max(fromMs, head.floorMs(this.#shard))),
      expiries: rules.expiries(fromMs),
    };
  }

  /** More samples may have expired by selector since; the caller has to hide those. */
  isCurrent(version: RangeVersion): boolean {
    if (changedSince(this.#changes, version.sequence) < version.endMs) return false;
    const { blocks, floorMs, expiries } = this.of(version.fromMs, version.endMs);
    return (
      floorMs === version.floorMs &&
      blocks.length === version.blocks.length &&
      blocks.every((header, i) => header === version.blocks[i]) &&
      version.expiries.every((then) =>
        expiries.some((now) => now.matchers === then.matchers && now.toMs >= then.toMs),
      )
    );
  }

  /** The end of the block, the head or the gap that contains this time. Cutting reads there decodes each chunk once. */
  boundaryAfter(timeMs: number): number {
    const floorMs = this.#parts.head.floorMs(this.#shard);
    let blockEndMs = timeMs;
    let gapEndMs = floorMs > timeMs ? floorMs : Number.POSITIVE_INFINITY;
    for (const { startMs, lengthMs } of this.#parts.blocks.allHeaders()) {
      if (startMs > timeMs) gapEndMs = Math.min(gapEndMs, startMs);
      else blockEndMs = Math.max(blockEndMs, startMs + lengthMs);
    }
    return blockEndMs > timeMs ? blockEndMs : gapEndMs;
  }
}
