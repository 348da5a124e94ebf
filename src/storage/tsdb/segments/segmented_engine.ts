/**
 * Presents a store's main database and its WAL segments as one key space. WAL records and head snapshots go to the newest
 * segment, a database that is closed before it needs a compaction. Deleting them only changes the segment's entry in the
 * main database, and a segment without live keys is removed whole.
 *
 * A batch goes to one database, so it is atomic. A database is synced before another is written, so a power failure leaves a
 * prefix of all writes. A key of a segment gets another value only after it was deleted.
 */
import { type Clock, errorText, type Logger, type Timer } from '../../../lib/base/index.ts';
import type { FileTree } from '../../../lib/disk/index.ts';
import { behind } from '../block/format/keys.ts';
import {
  type EngineCapabilities,
  type Entry,
  entriesOf,
  type KeyOperation,
  type KeyRange,
  type OpenEngine,
  type ReadOptions,
  type SegmentFolders,
  type StoreEngine,
  writeBufferBytesDefault,
} from '../engine.ts';
import {
  fitsSegment,
  isSegmentKey,
  mayHaveSegmentKeys,
  shardsFrom,
  syncMarker,
  WalKeyKind,
} from '../wal/keys.ts';
import { KeySpans, keyText, rangeOf, type Span, spanOf } from './key_spans.ts';
import { mergedRows } from './merged_rows.ts';
import { entryOverheadBytes, Segment } from './segment.ts';
import { entryKey, entryPut, readEntries } from './segment_entries.ts';

/** RocksDB compacts after four write buffers, and LevelDB after six. */
const buffersPerSegment = 3.5;
/**
 * A large WAL gets larger segments: the write buffer grows by its default size every `segmentsPerStep`
 * segments, up to `stepsMax` times that size.
 */
const growth = { segmentsPerStep: 32, stepsMax: 8 } as const;
/** Time for the engine to write the last table of a finished segment. */
const finishMs = 1000;
/**
 * Beyond this many, a segment is closed after each read. A replay reads all segments in the same order for each shard, so
 * closing the least recently used one instead would reopen every one of them.
 */
export const openSegmentsMax = 64;
/** A node deletes the shards that it has given away one after another. */
const reclaimDelayMs = 3_000;
/** Segments with deleted shards are rewritten if they take about this share of the free space. Otherwise flushes remove them. */
const reclaimedShare = 0.1;

export interface SegmentedDeps {
  /** Returns the free space on the disk. */
  readonly freeBytes?: (() => Promise<number>) | undefined;
  readonly openEngine: OpenEngine;
  readonly clock: Clock;
  readonly log: Logger;
  /** See `EngineLayout`. */
  readonly writesSegments: () => boolean;
  /** Awaited before a missing segment is forgotten. */
  readonly onMissing: (number: number) => Promise<unknown>;
}

interface Current {
  readonly segment: Segment;
  readonly engine: StoreEngine;
  bytesLeft: number;
}

interface Piece extends Span {
  readonly segment: Segment;
}

export class SegmentedEngine implements StoreEngine {
  readonly capabilities: EngineCapabilities;
  readonly files: FileTree;
  readonly segments: SegmentFolders;
  readonly #path: string;
  readonly #main: StoreEngine;
  readonly #deps: SegmentedDeps;
  /** Oldest first, including those that wait for their removal. */
  readonly #all = new Set<Segment>();
  #current: Current | undefined;
  #lastNumber = 0;
  readonly #unsynced = new Set<StoreEngine>();
  /** Removed segments whose entries are still in the main database. */
  readonly #removed: number[] = [];
  #changing: Promise<unknown> = Promise.resolve();
  #isClosed = false;
  /** Segments that still take the space of a deleted shard's records. */
  readonly #reclaimable = new Set<Segment>();
  #reclaimTimer: Timer | undefined;
  #evacuating: Promise<void> = Promise.resolve();
  #removing: Promise<void> = Promise.resolve();

  private constructor(path: string, main: StoreEngine, deps: SegmentedDeps) {
    this.capabilities = main.capabilities;
    this.files = main.files;
    this.segments = main.segments;
    this.#path = path;
    this.#main = main;
    this.#deps = deps;
    this.#unsynced.add(main);
  }

  static async open(path: string, deps: SegmentedDeps): Promise<SegmentedEngine> {
    const engine = new SegmentedEngine(path, await deps.openEngine(path), deps);
    try {
      await engine.#load();
      return engine;
    } catch (error) {
      await engine.close();
      throw error;
    }
  }

  async #load(): Promise<void> {
    const entries = await readEntries(this.#main);
    const present = new Set(await this.segments.list());
    const cleared = Map.groupBy(await this.segments.cleared(), ({ number }) => number);
    const changes = new Map<Segment, KeySpans>();
    for (const number of [...new Set([...present, ...entries.keys()])].sort((a, b) => a - b)) {
      const segment = this.#add(number);
      const keys = entries.get(number);
      if (keys?.all.length === 0 || !present.has(number)) {
        if (keys?.all.length !== 0) await this.#deps.onMissing(number);
        changes.set(segment, new KeySpans());
      } else if (keys === undefined) await this.#resume(segment);
      else segment.keys = keys;
      const dead = (cleared.get(number) ?? []).map(spanOf);
      if (dead.some((span) => segment.keys.within(span).length > 0))
        changes.set(segment, segment.keys.without(dead));
    }
    if (changes.size > 0) await this.#record(changes);
  }

  #add(number: number): Segment {
    const segment = new Segment(number, this.#deps.clock);
    this.#lastNumber = number;
    this.#all.add(segment);
    return segment;
  }

  async #resume(segment: Segment): Promise<void> {
    const current = await this.#makeCurrent(segment);
    this.#unsynced.add(current.engine);
    for await (const rows of current.engine.blocks(shardsFrom(0))) {
      for (const [key, value] of rows) {
        current.bytesLeft -= segment.add(key, value);
      }
    }
  }

  async #makeCurrent(segment: Segment): Promise<Current> {
    const former = this.#current?.segment;
    if (former !== undefined) await this.#record(new Map([[former, former.keys.without([])]]));
    const steps = Math.min(Math.ceil(this.#all.size / growth.segmentsPerStep), growth.stepsMax);
    const options = { number: segment.number, writeBufferBytes: steps * writeBufferBytesDefault };
    segment.enter();
    const engine = await segment.acquire(() => this.#deps.openEngine(this.#path, options));
    this.#current = { segment, engine, bytesLeft: options.writeBufferBytes * buffersPerSegment };
    return this.#current;
  }

  async get(key: Uint8Array): Promise<Uint8Array | undefined> {
    return (await this.getMany([key]))[0];
  }

  async getMany(keys: readonly Uint8Array[]): Promise<(Uint8Array | undefined)[]> {
    const values = await this.#main.getMany(keys);
    for (const [i, key] of keys.entries())
      if (values[i] === undefined && isSegmentKey(key))
        for await (const [, value] of entriesOf(this, { from: key, to: behind(key) })) values[i] = value;
    return values;
  }

  async *blocks(range: KeyRange, options: ReadOptions = {}): AsyncIterable<readonly Entry[]> {
    const pieces = this.#piecesOf(range, this.#all);
    const ofMain = this.#main.blocks(range, options);
    if (pieces.length === 0) return yield* ofMain;
    let { limit = Number.POSITIVE_INFINITY } = options;
    for (const { segment } of pieces) segment.enter();
    try {
      for await (const rows of mergedRows(ofMain, this.#read(pieces, options))) {
        yield rows.slice(0, limit);
        limit -= rows.length;
        if (limit <= 0) return;
      }
    } finally {
      for (const { segment } of pieces) segment.leave();
    }
  }

  /** Opens no segment, so it may name a key that damage has destroyed. */
  async firstKey(range: KeyRange): Promise<Uint8Array | undefined> {
    const [piece] = this.#piecesOf(range, this.#all);
    const key = await this.#main.firstKey(range);
    if (piece === undefined || (key !== undefined && keyText(key) < piece.from)) return key;
    return new Uint8Array(rangeOf(piece).from);
  }

  #piecesOf(range: KeyRange, segments: Iterable<Segment>): Piece[] {
    if (!mayHaveSegmentKeys(range)) return [];
    const wanted = spanOf(range);
    return [...segments]
      .flatMap((segment) => segment.keys.within(wanted).map((span) => ({ ...span, segment })))
      .sort((a, b) => (a.from < b.from ? -1 : Number(a.from > b.from)));
  }

  /** Pieces overlap where a write was repeated after a failure. */
  async *#read(pieces: readonly Piece[], options?: ReadOptions): AsyncGenerator<readonly Entry[]> {
    let next = '';
    for (const { segment, from, to } of pieces) {
      if (next >= to) continue;
      try {
        const engine = await segment.acquire((isVerified) =>
          this.#deps.openEngine(this.#path, { number: segment.number, isVerified }),
        );
        for await (const rows of engine.blocks(rangeOf({ from: from > next ? from : next, to }), options)) {
          next = `${keyText((rows.at(-1) as Entry)[0])}\0`;
          yield rows;
        }
      } finally {
        const openCount = [...this.#all].filter(({ isOpen }) => isOpen).length;
        segment.release(openCount > openSegmentsMax ? 0 : undefined);
      }
    }
  }

  write(operations: readonly KeyOperation[], sync: boolean): Promise<void> {
    return this.#inTurn(() => {
      if (this.#deps.writesSegments() && operations.every(fitsSegment)) return this.#append(operations, sync);
      const deleted = new KeySpans();
      for (const { type, key } of operations) if (type === 'del' && isSegmentKey(key)) deleted.add(key);
      return this.#record(this.#without(deleted.all), operations, sync);
    });
  }

  clear(range: KeyRange): Promise<void> {
    return this.#inTurn(async () => {
      const changes = this.#without([spanOf(range)]);
      // A snapshot's header goes in the same write as its parts.
      const key = await this.#main.firstKey(range);
      if (changes.size > 0) await this.#record(changes, key === undefined ? [] : [{ type: 'del', key }]);
      // After the end of a shard's WAL is deleted, its series IDs may be used again. If damage to an entry brought those records
      // back, samples would go to the wrong series.
      const kept = [...changes].flatMap(([{ number }, keys]) => (keys.all.length > 0 ? number : []));
      if (kept.length > 0 && range.from[2] === WalKeyKind.Record && !isSegmentKey(range.to)) {
        await this.segments.noteCleared(kept, range);
        this.#reclaimSoon(changes.keys());
      }
      if (key !== undefined) {
        await this.#switchTo(this.#main);
        await this.#main.clear(range);
      }
      this.#evacuateDue();
    });
  }

  #inTurn(change: () => Promise<void>): Promise<void> {
    const changed = this.#changing.then(change, change);
    this.#changing = changed;
    return changed;
  }

  async #append(operations: readonly KeyOperation[], sync: boolean): Promise<void> {
    if (!operations.some(({ key }) => isSegmentKey(key))) {
      const [engine = this.#current?.engine ?? this.#main] = this.#unsynced;
      return this.#writeTo(engine, operations, sync);
    }
    let current = this.#current;
    if (current === undefined || current.bytesLeft <= 0) {
      current = await this.#makeCurrent(this.#add(this.#lastNumber + 1));
      await this.segments.sync();
      await this.#writeTo(this.#main, [entryPut(current.segment.number)], true);
      this.#evacuateDue();
    }
    await this.#writeTo(current.engine, operations, sync);
    for (const operation of operations) {
      if (operation.type !== 'put' || !isSegmentKey(operation.key)) continue;
      current.bytesLeft -= current.segment.add(operation.key, operation.value);
    }
    // The commit counter adds an entry to each write.
    current.bytesLeft -= 2 * entryOverheadBytes;
  }

  async #writeTo(engine: StoreEngine, operations: readonly KeyOperation[], sync: boolean): Promise<void> {
    await this.#switchTo(engine);
    await engine.write(operations, sync);
    if (sync) this.#unsynced.clear();
  }

  async #switchTo(engine: StoreEngine): Promise<void> {
    for (const other of this.#unsynced) {
      if (other === engine) continue;
      await other.write([syncMarker], true);
      this.#unsynced.delete(other);
    }
    this.#unsynced.add(engine);
  }

  /** The remaining keys of each segment that has some of these. */
  #without(spans: readonly Span[]): Map<Segment, KeySpans> {
    const touched = [...this.#all].filter(({ keys }) => spans.some((span) => keys.within(span).length > 0));
    return new Map(touched.map((segment) => [segment, segment.keys.without(spans)]));
  }

  /** Writes the segments' entries and `alongside` to the main database. A segment whose keys are recorded takes no more. */
  async #record(
    changes: ReadonlyMap<Segment, KeySpans>,
    alongside: readonly KeyOperation[] = [],
    sync = false,
  ): Promise<void> {
    const operations = [...alongside];
    for (const number of this.#removed.splice(0)) operations.push({ type: 'del', key: entryKey(number) });
    for (const [{ number }, keys] of changes) operations.push(entryPut(number, keys));
    await this.#writeTo(this.#main, operations, sync || changes.size > 0);
    for (const [segment, keys] of changes) {
      segment.keys = keys;
      if (segment === this.#current?.segment) {
        this.#current = undefined;
        segment.release(finishMs);
        segment.leave();
      }
      if (keys.all.length === 0) segment.whenUnused(() => this.#remove(segment));
    }
  }

  #remove(segment: Segment): void {
    this.#removing = this.#removing.then(async () => {
      try {
        await segment.close();
        await this.segments.remove(segment.number);
        this.#all.delete(segment);
        this.#removed.push(segment.number);
      } catch (error) {
        this.#postpone(segment, error);
      }
    });
  }

  #evacuateDue(): void {
    for (const segment of this.#all) {
      if (segment === this.#current?.segment || !segment.takeEvacuation()) continue;
      this.#evacuating = this.#evacuating
        .then(() => this.#evacuate(segment))
        .catch((error: unknown) => this.#postpone(segment, error));
    }
  }

  #reclaimSoon(segments: Iterable<Segment>): void {
    const { clock, freeBytes } = this.#deps;
    if (freeBytes === undefined || this.#isClosed) return;
    for (const segment of segments) this.#reclaimable.add(segment);
    this.#reclaimTimer?.cancel();
    this.#reclaimTimer = clock.after(reclaimDelayMs, () => {
      const bytes = this.#reclaimable.size * writeBufferBytesDefault * buffersPerSegment;
      for (const segment of this.#reclaimable)
        this.#evacuating = this.#evacuating
          .then(async () => {
            await this.#removing;
            const free = await freeBytes();
            // The engine writes the copy twice: to its log and to a table.
            if (bytes > free * reclaimedShare && segment.keys.all.length > 0)
              await this.#evacuate(segment, free / 2);
          })
          .catch((error: unknown) => this.#postpone(segment, error));
      this.#reclaimable.clear();
    });
  }

  /** Writes go on while the segment is read. */
  async #evacuate(segment: Segment, bytesMax = Infinity): Promise<void> {
    const { keys } = segment;
    const operations: (KeyOperation & { value: Uint8Array })[] = [];
    segment.enter();
    try {
      for await (const rows of this.#read(this.#piecesOf(shardsFrom(0), [segment])))
        for (const [key, value] of rows) operations.push({ type: 'put', key, value });
    } finally {
      segment.leave();
    }
    if (operations.reduce((sum, { value }) => sum + value.length, 0) > bytesMax) return;
    await this.#inTurn(async () => {
      if (segment.keys === keys && !this.#isClosed)
        await this.#record(new Map([[segment, new KeySpans()]]), operations);
    });
  }

  #postpone({ number }: Segment, error: unknown): void {
    if (this.#isClosed) return;
    const fields = { store: this.#path, segment: number, err: errorText(error) };
    this.#deps.log.warn(fields, 'Failed to delete an old WAL segment; retrying later');
  }

  /** Counts only the main database, not the segments. */
  approximateSize(range: KeyRange): Promise<number> {
    return this.#main.approximateSize(range);
  }

  /** A range of the store's own keys, which every database has, also makes the newest segment write its buffer to a table. */
  async compact(range: KeyRange): Promise<void> {
    if (Buffer.compare(range.from, shardsFrom(0).to) >= 0)
      await this.#inTurn(async () => this.#current?.engine.compact(range));
    await this.#main.compact(range);
  }

  async close(): Promise<void> {
    this.#isClosed = true;
    this.#reclaimTimer?.cancel();
    await this.#inTurn(async () => {
      for (const segment of this.#all) await segment.close();
    });
    await this.#removing;
    await this.#main.close();
  }
}
