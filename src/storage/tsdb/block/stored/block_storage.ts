/**
 * Creates, commits and deletes the stored blocks of one shard. A file is synced under a temporary name, committed to the
 * catalog and then renamed, so every `.block` file is one that the catalog has accepted.
 */
import { errorText } from '../../../../lib/base/index.ts';
import { type Share, shareOf } from '../../../../lib/model/index.ts';
import type { Digests } from '../../digest.ts';
import { blocksPath, type Entry, entriesOf, type KeyOperation, type StoreEngine } from '../../engine.ts';
import { shardRange, storeKey } from '../../wal/keys.ts';
import { Block } from '../block.ts';
import type { BlockSetDeps } from '../block_set_deps.ts';
import { damaged } from '../errors.ts';
import type { BlockHeader } from '../format/block_header.ts';
import { KeyKind, kindRange, nameOfId, parseBlockKey } from '../format/keys.ts';
import { fileEntryKey, headerPut, isObsoleteMark } from './catalog_entry.ts';
import type { BlockSink } from './contents.ts';
import { DeletionsFile } from './deletions_file.ts';
import { clearEngineBlock, engineContents } from './engine_blocks.ts';
import type { Leftovers } from './file_catalog.ts';
import { blockFileName, type FileId, parseFileName, temporaryFileName } from './file_format.ts';
import { FileContents } from './file_reader.ts';
import { FileSink } from './file_sink.ts';

/** Each split starts a new range of sequences, so a file's name tells which splits it predates. */
const sequencesPerSplit = 2 ** 32;

/** A finished block that is yet to be committed. */
interface NewBlock {
  readonly header: BlockHeader;
  readonly digests?: Digests | undefined;
}

/** Writes a block into the sink; undefined when there is no sample. */
export type Fill = (sink: BlockSink) => Promise<NewBlock | undefined>;

export class BlockStorage {
  readonly shard: number;
  readonly engine: StoreEngine;
  readonly deletions: DeletionsFile;
  readonly #deps: BlockSetDeps;
  /** Snapshots that have yet to link their files. No file is deleted meanwhile. */
  readonly #snapshots = new Set<Promise<void>>();
  #committing: Promise<unknown> = Promise.resolve();

  constructor(shard: number, deps: BlockSetDeps) {
    this.shard = shard;
    this.engine = deps.engine;
    this.deletions = new DeletionsFile(shard, deps.engine);
    this.#deps = deps;
  }

  /** New blocks get sequences above this. */
  get sequenceMin(): number {
    return (this.#deps.splits?.length ?? 0) * sequencesPerSplit;
  }

  shareOf({ sequence }: BlockHeader): Share | undefined {
    return shareOf(this.shard, this.#deps.splits?.slice(Math.floor(sequence / sequencesPerSplit)) ?? []);
  }

  /** Reads nothing. Two instances of one block share no cache entries. */
  open(header: BlockHeader): Block {
    const { shard, engine } = this;
    const { cache } = this.#deps;
    const contents =
      header.file === undefined
        ? engineContents(shard, header, engine)
        : new FileContents(engine.files, blockFileName(shard, header), header, cache);
    return new Block(shard, header, { contents, cache, share: this.shareOf(header) });
  }

  create(id: FileId): BlockSink {
    const { engineLayout } = this.#deps;
    if (engineLayout?.isOn === true) return engineLayout.sink(this.shard, id, this.engine);
    return new FileSink(this.shard, id, this.engine.files, this.#deps.cache);
  }

  /**
   * Creates, fills and commits a block. If `fill` gives none, only `alongside` is written. `onFailure` learns whether
   * the disk is known to be as before.
   */
  async write(
    id: FileId,
    fill: Fill,
    alongside: readonly KeyOperation[],
    onFailure?: (isUndone: boolean) => void,
  ): Promise<BlockHeader | undefined> {
    const sink = this.create(id);
    let isUndone = false;
    try {
      const block = await fill(sink).catch(async (error: unknown) => {
        // At once, because the disk may be full. After a failure the next sweep deletes it.
        isUndone = await sink.abandon().then(
          () => true,
          () => false,
        );
        throw error;
      });
      if (block !== undefined) await this.commit(block, alongside);
      else if (alongside.length > 0) await this.engine.write(alongside, true);
      return block?.header;
    } catch (error) {
      onFailure?.(isUndone);
      throw error;
    }
  }

  /** One synced write with `alongside`. After a rejection, only the catalog tells whether it took effect. */
  commit(block: NewBlock, alongside: readonly KeyOperation[] = []): Promise<void> {
    const committed = this.#commit(block, alongside);
    this.#committing = committed.catch(() => undefined);
    return committed;
  }

  async #commit({ header, digests }: NewBlock, alongside: readonly KeyOperation[]): Promise<void> {
    const { shard, engine } = this;
    if (header.file !== undefined) await this.deletions.save();
    await engine.write([...alongside, headerPut(shard, header, digests)], true);
    if (header.file === undefined) return;
    await engine.files.rename(temporaryFileName(shard, header), blockFileName(shard, header));
    // After this sync, a lost catalog entry can be rebuilt from the file, so its sources may be deleted.
    await engine.files.sync(`${shard}`);
  }

  /** For a shard without blocks. A write that a failing disk completed late may have left tombstones that are not tracked. */
  async clearDeletions(): Promise<void> {
    await this.engine.clear(kindRange(this.shard, KeyKind.Tombstone));
    await this.deletions.remove();
  }

  /** The deletion is already durable, so a failure is only logged. The next flush writes the copy. */
  async copyDeletions(): Promise<void> {
    const { engineLayout, log } = this.#deps;
    if (engineLayout?.isOn === true) return;
    await this.deletions.save().catch((error: unknown) => {
      log.warn(
        { shard: this.shard, err: errorText(error) },
        'Failed to write the second copy of a deletion; retrying at the next flush',
      );
    });
  }

  /** Deletes the contents of a block whose `headerRemoval` is on the disk. */
  remove(header: BlockHeader): Promise<void> {
    if (header.file === undefined) return clearEngineBlock(this.shard, header, this.engine);
    return this.removeFiles({ names: [blockFileName(this.shard, header)], entries: [header] });
  }

  async removeFiles({ names, entries }: Leftovers): Promise<void> {
    if (names.length + entries.length === 0) return;
    const { shard, engine } = this;
    await Promise.all(this.#snapshots);
    for (const name of names) await engine.files.remove(name);
    if (entries.length === 0) return;
    await engine.files.sync(`${shard}`);
    await engine.write(
      entries.map((id) => ({ type: 'del', key: fileEntryKey(shard, id) })),
      false,
    );
  }

  /** All keys of the shard as they are at the first step, and the store's version. The files that they name are linked into the store at `path`. */
  async *snapshot(path: string): AsyncGenerator<Entry> {
    const { promise, resolve } = Promise.withResolvers<void>();
    this.#snapshots.add(promise);
    const entries = entriesOf(this.engine, shardRange(this.shard));
    try {
      // The catalog sorts first, so the files are linked before a slow consumer can delay their deletion.
      const catalog: Entry[] = [];
      let next = await entries.next();
      for (; next.done !== true && (next.value[0][2] ?? 0) <= KeyKind.Catalog; next = await entries.next())
        catalog.push(next.value);
      const live = catalog.filter((entry) => !isObsoleteMark(entry));
      await this.#link(live, path);
      resolve();
      yield* live;
      if (next.done !== true) yield next.value;
      yield* entries;
      const version = await this.engine.get(storeKey('V'));
      if (version !== undefined) yield [storeKey('V'), version];
    } finally {
      resolve();
      this.#snapshots.delete(promise);
      await entries.return(undefined);
    }
  }

  async #link(catalog: readonly Entry[], path: string): Promise<void> {
    const { files } = this.engine;
    const wanted = new Set(catalog.flatMap(([key]) => parseBlockKey(key) ?? []).map(nameOfId));
    await this.#committing;
    const names = (await files.list(`${this.shard}`)).flatMap((entry) => {
      const id = parseFileName(entry);
      return id !== undefined && wanted.has(nameOfId(id)) ? [`${this.shard}/${entry}`] : [];
    });
    if (names.length < wanted.size) throw damaged(`shard ${this.shard}`, 'a block file is missing');
    await files.linkInto(blocksPath(path), names);
  }
}
