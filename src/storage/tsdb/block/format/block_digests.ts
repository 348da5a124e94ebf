/**
 * The digests of a block's samples. They are stored behind its header and read when needed. A block of an earlier release,
 * or one that was imported or restored, is decoded once to get them.
 */

import type { Pace } from '../../../../lib/base/index.ts';
import { addBySlice, coverHistograms, type Digests, digestSliceMs } from '../../digest.ts';
import type { KeyOperation, StoreEngine } from '../../engine.ts';
import type { Block } from '../block.ts';
import { compactedBlockRangeMs, isLong } from '../limits.ts';
import { decodeEntryDigests, headerKey, headerPut } from '../stored/catalog_entry.ts';

/** A block longer than a day has a digest for each day, so that its header stays small. */
export const digestUnitMs = (block: { readonly lengthMs: number }): number =>
  isLong(block) ? compactedBlockRangeMs : digestSliceMs;

export class BlockDigests {
  readonly #engine: StoreEngine;
  readonly #rewriteHeader: (block: Block, put: KeyOperation) => Promise<void>;
  /** Digests that are being computed, or that the disk has not taken. */
  readonly #unstored = new WeakMap<Block, Promise<Digests>>();

  constructor(engine: StoreEngine, rewriteHeader: (block: Block, put: KeyOperation) => Promise<void>) {
    this.#engine = engine;
    this.#rewriteHeader = rewriteHeader;
  }

  /** By `digestUnitMs`, including samples that a tombstone hides. The caller holds the block. Throws BlockError. */
  async of(block: Block, pace: Pace): Promise<Digests> {
    const stored = this.#unstored.has(block) ? undefined : await this.stored(block);
    // All replicas read the same object of the bucket, so its histograms are not worth a download.
    if (stored !== undefined && (block.inBucket !== undefined || coverHistograms(stored))) return stored;
    const computed = this.#unstored.get(block) ?? this.#compute(block, pace);
    this.#unstored.set(block, computed);
    computed.catch(() => this.#unstored.delete(block));
    return computed;
  }

  /** A block that has just been compacted away has no header any more, but its pages are still there. */
  async stored({ source, header, inBucket }: Block): Promise<Digests | undefined> {
    if (inBucket !== undefined) return inBucket.digests();
    const value = await this.#engine.get(headerKey(source.shard, header));
    return value && decodeEntryDigests(source.shard, header, value);
  }

  async #compute(block: Block, pace: Pace): Promise<Digests> {
    const digests: Digests = new Map();
    for await (const part of block.stream(pace))
      addBySlice(digests, { ...part, count: part.times.length }, digestUnitMs(block.header));
    if (block.inBucket !== undefined) return digests;
    // Not awaited: the write may have to wait for a compaction.
    this.#rewriteHeader(block, headerPut(block.source.shard, block.header, digests)).then(
      () => this.#unstored.delete(block),
      () => undefined,
    );
    return digests;
  }
}
