/**
 * The blocks of one shard: flushing, deletion, compaction, retention. Changes are serialized. Readers use
 * the blocks that existed when they began, whose files stay until they finish. A block appears and disappears with a
 * synced write of its header, so a crash leaves the state before or after a change.
 */

import { assert, type Counter, errorText, type Pace } from '../../../lib/base/index.ts';
import type { Matcher } from '../../../lib/model/index.ts';
import type { Cardinality } from '../cardinality.ts';
import type { KeyOperation } from '../engine.ts';
import { Block } from './block.ts';
import { type Catalog, type Generations, openCatalog } from './block_catalog.ts';
import type { BlockSetDeps } from './block_set_deps.ts';
import { type BlockStats, statsOf } from './block_stats.ts';
import type { FlushRequest, ReceiveHooks, SpanPlan } from './block_types.ts';
import { epochOf, mergedStream } from './compaction/compaction.ts';
import { Compactor } from './compaction/compactor.ts';
import { WaitingFlushes } from './compaction/waiting_flushes.ts';
import { BlockCopies } from './copy/block_copies.ts';
import { copyInto, copyOfStored } from './copy/block_copy.ts';
import { readHead, trailerIn } from './copy/block_head.ts';
import { BlockIntake, mustBeSentAgain } from './copy/block_intake.ts';
import { FileAssembler, FileItems } from './copy/file_pieces.ts';
import { ItemAssembler } from './copy/item_pieces.ts';
import { isDamage } from './errors.ts';
import { BlockDigests } from './format/block_digests.ts';
import { type BlockHeader, nameOfBlock } from './format/block_header.ts';
import { BlockWriter, type FlushPlan, type SeriesSource } from './format/block_writer.ts';
import { isSameBlock, tombstoneKey } from './format/keys.ts';
import { covers, createTombstone, type Tombstone, tombstonePut } from './format/tombstone.ts';
import { countCardinality } from './index/cardinality.ts';
import { type BytesByValue, blockBytesBy } from './index/disk_use.ts';
import { blockRangeMs, longestBlockMs } from './limits.ts';
import { type BlockMetrics, SetGauges, timed } from './metrics.ts';
import { BlockReads } from './read/block_reads.ts';
import { BlockStorage, type Fill } from './stored/block_storage.ts';
import { headerRemoval } from './stored/catalog_entry.ts';
import type { WrittenBlock } from './stored/contents.ts';
import type { FileId } from './stored/file_format.ts';

export class BlockSet extends BlockReads {
  readonly shard: number;
  readonly storage: BlockStorage;
  readonly digests: BlockDigests;
  readonly copies: BlockCopies;
  readonly compactor: Compactor;
  readonly #deps: BlockSetDeps;
  #blocks: readonly Block[] = [];
  #tombstones: readonly Tombstone[] = [];
  #generations: Generations;
  /** The sequence of the last requested block: a deletion must also cover a block that still waits for its turn. */
  #sequence = 0;
  /** Blocks up to this sequence are dropped, or about to be. */
  #hiddenThrough = 0;
  /** Deletions that hold and may not be on the disk yet. */
  #unwritten: readonly Tombstone[] = [];
  #tombstoneNumber = 0;
  #damaged = 0;
  /** Set until what a crash may have left is deleted. */
  #pendingSweep: Catalog['sweep'] | undefined;
  #changing: Promise<unknown> = Promise.resolve();
  #changes = 0;
  /** A write failed, so that what is on the disk is not known; it is read again before the next change. */
  #isUncertain = false;
  /** The block being received from another replica. */
  #arriving: BlockIntake | undefined;
  readonly #flushes = new WaitingFlushes();
  readonly #retiring = new Map<BlockHeader, Promise<void>>();
  readonly #metrics: BlockMetrics | undefined;
  readonly #gauges: SetGauges;

  private constructor(storage: BlockStorage, deps: BlockSetDeps, generations: Generations) {
    super(storage.shard, deps);
    this.shard = storage.shard;
    this.storage = storage;
    this.#sequence = storage.sequenceMin;
    this.#deps = deps;
    this.#generations = generations;
    this.#metrics = deps.metrics;
    this.#gauges = new SetGauges(deps.metrics);
    this.copies = new BlockCopies(this);
    this.compactor = new Compactor(deps.history, this.bucket);
    this.digests = new BlockDigests(deps.engine, (block, put) =>
      this.#exclusively(async () => {
        if (this.#shown.includes(block)) await this.#writing(() => deps.engine.write([put], false));
      }),
    );
  }

  /** Throws BlockError (`window_damaged`) when a deletion can't be read; blocks that can't be are left out. */
  static async open(shard: number, deps: BlockSetDeps): Promise<BlockSet> {
    const storage = new BlockStorage(shard, deps);
    const catalog = await openCatalog(storage, deps.log);
    const set = new BlockSet(storage, deps, catalog.generations);
    set.#adopt(catalog);
    set.#tell();
    return set;
  }

  /** Flushes one block; undefined when there was no sample. Rejects with what the engine or `series` threw. */
  flush(request: FlushRequest): Promise<BlockHeader | undefined> {
    const { startMs, epoch, series, alongside = [] } = request;
    assert(startMs % blockRangeMs === 0, `a block starts at a multiple of two hours, not at ${startMs} ms`);
    const span = { startMs, lengthMs: blockRangeMs, epoch, alongside, sequence: ++this.#sequence };
    const write = () => timed(this.#deps, 'flushSeconds', () => this.#write(span, [], () => series));
    return this.#flushes.add(write, (change) => this.#exclusively(change));
  }

  /**
   * Takes a block in that another store's `copies` gave; undefined when the same is here. Throws BlockError
   * (`window_damaged`).
   */
  async receive(head: Uint8Array, { before, after }: ReceiveHooks = {}): Promise<BlockIntake | undefined> {
    if (await this.copies.has(head)) return undefined;
    const foreign = readHead(head);
    if (this.#pendingSweep !== undefined || this.#isUncertain) await this.#exclusively(async () => undefined);
    const generation = this.#generations.take(foreign.startMs);
    const planned = { ...foreign, generation, sequence: ++this.#sequence };
    const end = async ({ header, contents, digests }: WrittenBlock): Promise<void> => {
      const block = new Block(this.shard, header, { ...this.#deps, contents });
      await before?.(header, await copyOfStored(block));
      await this.#exclusively(async () => {
        // Everything was deleted meanwhile, or what had come of it swept away, or another one has come.
        if (this.#arriving !== intake) throw mustBeSentAgain();
        this.#arriving = undefined;
        await this.#writing(() => this.storage.commit({ header, digests }));
        this.#blocks = [...this.#blocks, this.storage.open(header)];
        after?.(header);
      });
    };
    const { engine, cache } = this.#deps;
    const trailer = trailerIn(head, foreign);
    const assembler =
      trailer.length === 0
        ? new ItemAssembler(planned, this.storage.create(planned))
        : new FileAssembler(this.shard, new FileItems(planned, trailer), engine.files, cache);
    void this.#abandonArriving();
    const intake = new BlockIntake(planned, assembler, end);
    this.#arriving = intake;
    return intake;
  }

  hasDeletions(header: BlockHeader): boolean {
    return this.#tombstones.some((one) => covers(one, header));
  }

  /** What can't be deleted now is swept before the next change. */
  async #abandonArriving(): Promise<void> {
    const intake = this.#arriving;
    this.#arriving = undefined;
    await intake?.abandon().catch(() => {
      this.#isUncertain = true;
    });
  }

  /** Whether there is a block, or one that is being received or streamed, that the deletion applies to. */
  #isOfUse(tombstone: Tombstone): boolean {
    const headers = [this.#blocks, ...this.streamed].flat().map(({ header }) => header);
    if (this.#arriving !== undefined) headers.push(this.#arriving.header);
    return headers.some((header) => covers(tombstone, header));
  }

  /** The most frequent metrics, labels and pairs of the newest block; undefined when there is no block. */
  async cardinality(topMax: number): Promise<Cardinality | undefined> {
    const newest = [...this.#shown].sort((a, b) => b.header.maxTimeMs - a.header.maxTimeMs)[0];
    if (newest === undefined) return undefined;
    return this.holding([newest], (pace) => countCardinality(newest, topMax, pace));
  }

  /** Passes on an estimate for each local block. If `take` throws, no further block is read. */
  eachDiskUse(label: string, take: (bytes: BytesByValue) => void): Promise<void> {
    const blocks = [...this.#shown];
    return this.holding(blocks, async (pace) => {
      for (const block of blocks) {
        take(await blockBytesBy(block, label, pace));
        await pace.pauseIfDue();
      }
    });
  }

  /**
   * Deletes the matching series' flushed samples in the closed time range. Takes effect in memory at once, and on disk
   * when the promise resolves. `write` is called at once; if it fails, the deletion stays in memory and is written
   * later. Throws BlockError (`window_bad_deletion`) before calling it.
   */
  async delete(
    matchers: readonly Matcher[],
    fromMs: number,
    toMs: number,
    write: (operations: readonly KeyOperation[]) => Promise<void> = (operations) =>
      this.#deps.engine.write(operations, true),
  ): Promise<void> {
    // A block that is being written counts: it holds what was there before the deletion.
    const throughSequence = this.#sequence;
    const number = ++this.#tombstoneNumber;
    const tombstone = createTombstone({ number, matchers, fromMs, toMs, throughSequence });
    if (this.#changes === 0 && !this.#isUncertain && !this.#isOfUse(tombstone)) return write([]);
    this.#tombstones = [...this.#tombstones, tombstone];
    this.#unwritten = [...this.#unwritten, tombstone];
    this.#tell();
    await write([tombstonePut(this.shard, tombstone)]);
    this.#unwritten = this.#unwritten.filter((one) => one !== tombstone);
  }

  /** Compacts one group that is due; false if none is. An unreadable group throws, then waits an hour. */
  compact(nowMs: number): Promise<boolean> {
    const sequence = ++this.#sequence;
    return this.#exclusively(async () => {
      const group = await this.compactor.next(this.#shown, this.#tombstones, nowMs, this.pace());
      await this.#forgetTombstones();
      if (group.length === 0) return false;
      const isCleanup = group.some(({ header }) => this.hasDeletions(header));
      try {
        await timed(this.#deps, 'compactionSeconds', () => this.#join(group, sequence), isCleanup);
      } catch (error) {
        this.countDamage(error);
        if (isDamage(error)) this.compactor.noteUnreadable(group, nowMs);
        throw error;
      }
      await this.#forgetTombstones();
      return true;
    });
  }

  /** Copies a block from the engine into a file. It keeps its sequence, and so its precedence and its tombstones. */
  moveToFile(header: BlockHeader): Promise<void> {
    return this.#exclusively(async () => {
      const block = this.#shown.find((one) => one.header === header);
      if (block === undefined) return;
      const generation = this.#generations.take(header.startMs);
      const fill: Fill = async (sink) => ({
        ...(await copyInto(sink, block, generation)),
        digests: await this.digests.stored(block),
      });
      await this.holding([block], () => this.#replace([block], { ...header, generation }, fill));
    });
  }

  /** Drops blocks that hold nothing at or behind `floorMs`; gives their bytes. */
  dropBefore(floorMs: number): Promise<number> {
    if (this.#changes === 0 && !this.#isUncertain && this.oldestEndMs > floorMs) return Promise.resolve(0);
    const choose = (): Block[] => this.#blocks.filter(({ endMs }) => endMs <= floorMs);
    return this.#drop(choose, this.#metrics?.timeRetentions);
  }

  /** Drops those of the blocks that compaction has not replaced meanwhile; gives their bytes. */
  drop(blocks: readonly Block[]): Promise<number> {
    return this.#drop(() => this.#blocks.filter((block) => blocks.includes(block)));
  }

  /** Drops the blocks that end by `throughMs`, or else first; gives their bytes, 0 when there were none. */
  dropOldest(throughMs?: number): Promise<number> {
    const choose = (): Block[] =>
      this.#blocks.filter(({ endMs }) => endMs <= (throughMs ?? this.oldestEndMs));
    return this.#drop(choose, this.#metrics?.sizeRetentions);
  }

  /**
   * Drops everything, a block that is being written or waits to be too. Nobody reads it any more when this returns
   * its promise; on the disk it goes by one call of `write`, which is to be synced and may write more. When that
   * fails all of it is still on the disk, and the same is to be asked for again.
   */
  dropAll(
    write: (removals: readonly KeyOperation[]) => Promise<void> = (removals) =>
      this.#deps.engine.write(removals, true),
  ): Promise<void> {
    const throughSequence = this.#sequence;
    this.#hiddenThrough = throughSequence;
    const abandoned = this.#abandonArriving();
    return this.#exclusively(async () => {
      await abandoned;
      const gone = this.#blocks.filter(({ header }) => header.sequence <= throughSequence);
      await this.#remove(gone, write);
      await this.storage.clearDeletions();
    });
  }

  /** Where the oldest block ends; Infinity when there is none. */
  get oldestEndMs(): number {
    return Math.min(Number.POSITIVE_INFINITY, ...this.#blocks.map(({ endMs }) => endMs));
  }

  get deletions(): readonly Tombstone[] {
    return this.#tombstones;
  }

  get local(): readonly Block[] {
    return this.#shown;
  }

  get #shown(): readonly Block[] {
    const through = this.#hiddenThrough;
    return through === 0 ? this.#blocks : this.#blocks.filter(({ header }) => header.sequence > through);
  }

  get bytes(): number {
    return this.#shown.reduce((sum, { bytes }) => sum + bytes, 0);
  }

  /** The local blocks, in no particular order. */
  blocks(): readonly BlockHeader[] {
    return this.#shown.map(({ header }) => header);
  }

  stats(): BlockStats {
    const { length: tombstones } = this.#tombstones;
    return statsOf(this.blocks(), { bytes: this.bytes, tombstones, damaged: this.#damaged });
  }

  /** Takes the set's part out of the metrics; it is not used any more. */
  forget(): void {
    this.#gauges.withdraw();
  }

  changesSettled(): Promise<unknown> {
    return this.#changing;
  }

  /** Resolves when no change and no clean-up is under way any more; readers must have left. */
  async settle(): Promise<void> {
    await this.#changing;
    await Promise.all(this.#retiring.values());
  }

  #adopt({ headers, tombstones, damaged, missing, sweep }: Catalog): void {
    this.#pendingSweep = sweep;
    const known = new Map(this.#blocks.map((block) => [nameOfBlock(block.header), block]));
    const unwritten = this.#unwritten.filter((one) => tombstones.every((t) => t.number !== one.number));
    // A header that was read once is still right where it can't be read now.
    const kept = this.#blocks.filter(({ header }) => damaged.some((id) => isSameBlock(id, header)));
    const found = headers.map((header) => known.get(nameOfBlock(header)) ?? this.storage.open(header));
    this.#blocks = [...found, ...kept];
    this.#tombstones = [...tombstones, ...unwritten];
    this.#damaged = damaged.length - kept.length + missing.length;
    for (const { sequence } of headers) this.#sequence = Math.max(this.#sequence, sequence);
    for (const { number, throughSequence } of tombstones) {
      this.#sequence = Math.max(this.#sequence, throughSequence);
      this.#tombstoneNumber = Math.max(this.#tombstoneNumber, number);
    }
  }

  /** One change after the other. */
  #exclusively<T>(change: () => Promise<T>): Promise<T> {
    this.#changes++;
    const run = async (): Promise<T> => {
      try {
        this.#deps.frozen?.throwIfAborted();
        await this.#ascertain();
        // Not at the start, where it would cost a read for each block in the engine.
        await this.#pendingSweep?.([...this.#retiring.keys()]);
        this.#pendingSweep = undefined;
        return await change();
      } finally {
        this.#changes--;
        this.#tell();
      }
    };
    const result = this.#changing.then(run, run);
    // The caller hears of a failure; the next change begins either way.
    this.#changing = result.catch(() => undefined);
    return result;
  }

  async #ascertain(): Promise<void> {
    if (!this.#isUncertain) return;
    // The sweep spares the files that still have readers, but not the pages in the engine.
    for (const [header, retired] of this.#retiring) if (header.file === undefined) await retired;
    const { engine, log } = this.#deps;
    // A write may have landed although it failed. Data that is served must survive a power loss: a synced delete of
    // an unused key flushes everything before it.
    await engine.write([{ type: 'del', key: tombstoneKey(this.shard, 0) }], true);
    const catalog = await openCatalog(this.storage, log);
    this.#generations = catalog.generations;
    this.#adopt(catalog);
    this.#isUncertain = false;
    await this.#abandonArriving();
  }

  async #join(group: readonly Block[], sequence: number): Promise<void> {
    const startMs = Math.min(...group.map(({ header }) => header.startMs));
    const lengthMs = Math.max(...group.map(({ endMs }) => endMs)) - startMs;
    assert(lengthMs <= longestBlockMs, `a block of ${lengthMs} ms is too long`);
    const { history, closing } = this.#deps;
    const stage = this.compactor.stageFor(group);
    const [tombstones, flushes] = [this.#tombstones, this.#flushes];
    const span = { startMs, lengthMs, epoch: epochOf(group), sequence, alongside: [] };
    const isUncertain = (): boolean => this.#isUncertain;
    // Changes are serialized, so nothing retires the group while it is read.
    await this.#write({ ...span, downsampledAs: stage.markOf(span) }, group, async function* (pace) {
      for await (const series of stage.applied(mergedStream(group, tombstones, pace))) {
        closing?.throwIfAborted();
        yield series;
        if (flushes.size > 0) await flushes.runNext(isUncertain());
      }
    });
    if (startMs < stage.beforeMs) history?.noteRewritten(startMs);
  }

  async #write(
    { alongside, ...span }: SpanPlan,
    replaced: readonly Block[],
    series: (pace: Pace) => SeriesSource,
  ): Promise<BlockHeader | undefined> {
    const plan: FlushPlan = { ...span, generation: this.#generations.take(span.startMs) };
    const pace = this.pace();
    const fill: Fill = (sink) => new BlockWriter(plan, sink, pace).write(series(pace));
    const header = await this.#replace(replaced, plan, fill, alongside);
    if (header !== undefined) this.#metrics?.compactions.inc();
    return header;
  }

  async #replace(
    replaced: readonly Block[],
    id: FileId,
    fill: Fill,
    alongside: readonly KeyOperation[] = [],
  ): Promise<BlockHeader | undefined> {
    const others = [...replaced.map(({ header }) => headerRemoval(this.shard, header)), ...alongside];
    const header = await this.storage.write(id, fill, others, (isUndone) => {
      if (isUndone) this.#generations.giveBack(id);
      else this.#isUncertain = true;
    });
    const added = header === undefined ? [] : [this.storage.open(header)];
    this.#blocks = [...this.#blocks.filter((block) => !replaced.includes(block)), ...added];
    this.#retire(replaced);
    this.#tell();
    return header;
  }

  #drop(choose: () => readonly Block[], counter?: Counter): Promise<number> {
    return this.#exclusively(async () => {
      await this.#forgetTombstones();
      const gone = choose();
      if (gone.length === 0) return 0;
      const beganMs = this.#deps.clock.monotonicMs();
      await this.#remove(gone, (removals) => this.#deps.engine.write(removals, true));
      this.#metrics?.retentionSeconds.observe((this.#deps.clock.monotonicMs() - beganMs) / 1000);
      counter?.inc();
      return gone.reduce((sum, { bytes }) => sum + bytes, 0);
    });
  }

  async #remove(
    gone: readonly Block[],
    write: (removals: readonly KeyOperation[]) => Promise<void>,
  ): Promise<void> {
    await this.#writing(() => write(gone.map(({ header }) => headerRemoval(this.shard, header))));
    this.#blocks = this.#blocks.filter((block) => !gone.includes(block));
    this.#retire(gone);
    await this.#forgetTombstones();
  }

  async #writing<T>(write: () => Promise<T>): Promise<T> {
    try {
      return await write();
    } catch (error) {
      this.#isUncertain = true;
      throw error;
    }
  }

  /** Their files go when their readers have left; what can't be deleted now is swept before the next change. */
  #retire(blocks: readonly Block[]): void {
    for (const { source, header } of blocks) {
      const retiring = source
        .retire()
        .then(() => this.storage.remove(header))
        .then(() => this.#deps.onRetired?.(this.shard, header))
        .catch((error: unknown) => {
          this.#isUncertain = true;
          const fields = { shard: this.shard, startMs: header.startMs, reason: errorText(error) };
          this.#deps.log.warn(fields, 'Failed to delete an obsolete block; retrying');
        })
        .finally(() => this.#retiring.delete(header));
      this.#retiring.set(header, retiring);
    }
  }

  /** Those that cover no block any more. After a failed write, the disk may have a block that is not listed. */
  async #forgetTombstones(): Promise<void> {
    const done = this.#tombstones.filter((tombstone) => !this.#isOfUse(tombstone));
    if (done.length === 0 || this.#isUncertain) return;
    const operations = done.map(
      ({ number }): KeyOperation => ({ type: 'del', key: tombstoneKey(this.shard, number) }),
    );
    await this.#deps.engine.write(operations, false);
    this.#tombstones = this.#tombstones.filter((tombstone) => !done.includes(tombstone));
    this.#unwritten = this.#unwritten.filter((tombstone) => !done.includes(tombstone));
  }

  #tell(): void {
    this.#gauges.tell(this.stats());
  }
}
