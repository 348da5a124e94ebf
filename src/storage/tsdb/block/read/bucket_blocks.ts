/** A shard's blocks in the bucket, as reads see them. src/storage/bucket supplies the list. See docs/design/bucket.md. */

import { isDeepStrictEqual } from 'node:util';
import type { Pace } from '../../../../lib/base/index.ts';
import { type Split, shareOf } from '../../../../lib/model/index.ts';
import { Block } from '../block.ts';
import type { BlockSetDeps } from '../block_set_deps.ts';
import { decodeHeader, decodeHeaderDigests } from '../format/block_header.ts';
import { createTombstone, type Tombstone } from '../format/tombstone.ts';
import { blocksAtOnceMax } from '../limits.ts';
import { splitEntry } from '../stored/catalog_entry.ts';
import { FileContents } from '../stored/file_reader.ts';
import { neighbourReachMs } from './neighbours.ts';

type Selection = Pick<Tombstone, 'matchers' | 'fromMs' | 'toMs'>;
type Range = Pick<Tombstone, 'fromMs' | 'toMs'>;

export interface BucketBlock {
  readonly id: string;
  readonly startMs: number;
  /** The payload of a catalog entry, in Base64. */
  readonly header: string;
  /** Orders the blocks of the bucket as the sequence orders local ones. */
  readonly sequence: number;
  /** The number of shards when it was written. */
  readonly shards: number;
  /** `Stage.idWithin` of the last stage that is known to leave it unchanged. */
  readonly stage: number;
  /** Deletions that it has yet to be rewritten for. */
  readonly deleted: readonly Selection[];
  /** Throws BlockError (`bucket_unreadable`). */
  read(offset: number, length: number): Promise<Uint8Array>;
}

/** Within one epoch the first write wins, and the bucket has the earlier ones. */
const firstSequence = -(2 ** 48);

export class BucketBlocks {
  blocks: readonly Block[] = [];
  tombstones: readonly Tombstone[] = [];
  /** A read outside this range does not need the bucket. */
  range: Range = { fromMs: Infinity, toMs: -Infinity };
  minTimeMs: number = Number.POSITIVE_INFINITY;
  /** Called before samples or series are selected from these blocks. It may return an error with which the read fails. */
  onSelect: ((selection: Selection, pace: Pace | undefined) => Error | undefined) | undefined;
  readonly #shard: number;
  readonly #deps: BlockSetDeps;
  #splits: readonly Split[] = [];
  #load: (() => Promise<void>) | undefined;
  #joined: { readonly local: readonly Block[]; readonly all: readonly Block[] } | undefined;

  constructor(shard: number, deps: BlockSetDeps) {
    this.#shard = shard;
    this.#deps = deps;
  }

  /** The list is out of date. Reads of the range call `load`, which has to call `show` or `expect`, or to reject. */
  expect(range: Range, load: () => Promise<void>): void {
    this.range = {
      fromMs: Math.min(range.fromMs, this.range.fromMs),
      toMs: Math.max(range.toMs, this.range.toMs),
    };
    if (Number.isFinite(range.fromMs)) this.minTimeMs = Math.min(this.minTimeMs, range.fromMs);
    this.#load = load;
  }

  isPending(fromMs: number, toMs: number): boolean {
    return this.#load !== undefined && fromMs <= this.range.toMs && toMs >= this.range.fromMs;
  }

  /** Throws BlockError (`bucket_unreadable`). */
  async load(): Promise<void> {
    while (this.#load !== undefined) await this.#load();
  }

  /** All nodes must divide a block in the bucket alike, so the `committed` splits take precedence over the store's own. */
  show(listed: readonly BucketBlock[], committed: readonly Split[] = []): void {
    const known = new Map(this.blocks.map((block) => [block.inBucket?.id, block]));
    const splits = this.#deps.splits?.map((own, i) => committed[i] ?? own) ?? [];
    if (!isDeepStrictEqual(splits, this.#splits)) known.clear();
    this.#splits = splits;
    const covered = new Map<Selection, Set<Block>>();
    this.blocks = listed.map((one) => {
      const block = known.get(one.id) ?? this.#open(one);
      block.inBucket = {
        id: one.id,
        stage: one.stage,
        digests: () =>
          block.share === undefined ? decodeHeaderDigests(block.header, entryOf(one).rest) : undefined,
      };
      for (const range of one.deleted)
        covered.set(range, (covered.get(range) ?? new Set<Block>()).add(block));
      return block;
    });
    this.tombstones = Array.from(covered, ([range, blocks]) => {
      const tombstone = createTombstone({
        ...range,
        number: 0,
        fromSequence: firstSequence,
        throughSequence: -1,
      });
      for (const block of this.blocks) if (!blocks.has(block)) tombstone.spared.add(block.header);
      return tombstone;
    });
    this.range = {
      fromMs: Math.min(...this.blocks.map(({ header }) => header.minTimeMs)),
      toMs: Math.max(...this.blocks.map((block) => block.header.maxTimeMs + reachMsOf(block))),
    };
    this.minTimeMs = this.range.fromMs;
    this.#load = undefined;
    this.#joined = undefined;
  }

  /** Starts to fetch the first indexes that the selection will need, and returns their number. */
  readAhead({ matchers, fromMs, toMs }: Selection): number {
    const blocks = this.blocks
      .filter((one) => one.overlaps(fromMs, toMs) && one.index.mayHave(matchers))
      .slice(0, 2 * blocksAtOnceMax);
    for (const { index } of blocks) index.prefetch();
    return blocks.length;
  }

  /** The same array until either list changes. */
  joinedWith(local: readonly Block[]): readonly Block[] {
    if (this.blocks.length === 0) return local;
    if (this.#joined?.local !== local) this.#joined = { local, all: [...this.blocks, ...local] };
    return this.#joined.all;
  }

  /** The other blocks in the bucket that share time with this one. */
  overlapping(block: Block): Block[] {
    return this.blocks.filter(
      (one) => one !== block && one.header.startMs < block.endMs && one.endMs > block.header.startMs,
    );
  }

  mayOverlap(block: Block): boolean {
    return this.isPending(block.header.startMs, block.endMs - 1) || this.overlapping(block).length > 0;
  }

  #open(listed: BucketBlock): Block {
    const { cache } = this.#deps;
    const { file, rest } = entryOf(listed);
    const header = {
      ...decodeHeader(listed.startMs, 0, rest),
      file,
      sequence: firstSequence + listed.sequence,
    };
    const contents = new FileContents(
      { read: (_, offset, length) => listed.read(offset, length) },
      listed.id,
      header,
      cache,
    );
    const share = shareOf(
      this.#shard,
      this.#splits.filter(({ from }) => from >= listed.shards),
    );
    return new Block(this.#shard, header, { contents, cache, share });
  }
}

const reachMsOf = (block: Block): number => neighbourReachMs([block], -Infinity, Infinity);

const entryOf = ({ header }: BucketBlock): ReturnType<typeof splitEntry> =>
  splitEntry(new Uint8Array(Buffer.from(header, 'base64')));
