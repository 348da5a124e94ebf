/**
 * Opens a Prometheus data directory, a snapshot or a single block, read-only and without its lock. All files are opened at
 * once, so what is read later is the state of this moment, whatever a running Prometheus compacts or deletes.
 */
import { existsSync, readdirSync } from 'node:fs';
import { basename, join, relative } from 'node:path';
import { Block } from './block/block.ts';
import { deletionMarksOf, isBlockName } from './block/folders.ts';
import type { BlockMeta } from './block/meta.ts';
import { damageText, type OnDamage } from './errors.ts';
import { SourceFile } from './source_file.ts';

const attemptsMax = 5;

export class DataDirectory {
  /** Without those that a compaction has replaced. They may overlap in time. */
  readonly blocks: readonly Block[];
  /** Blocks that Thanos or Mimir is about to delete, because a compaction or the retention has replaced them. */
  readonly markedForDeletion: string[] = [];
  /** The last checkpoint's segments, then the WAL's. */
  readonly wal: readonly SourceFile[];
  /** The log of out-of-order samples. */
  readonly wbl: readonly SourceFile[];
  readonly headChunks: readonly SourceFile[];
  /** Earlier in-order samples in the WAL are in blocks, where they may have been deleted since. */
  readonly headMinMs: number;
  readonly #path: string;
  readonly #damage: [string, string][] = [];
  readonly #opened: { close(): void }[] = [];

  /** Throws if `path` cannot be listed. Blocks and segments that cannot be opened are reported and left out. */
  static open(path: string, onDamage: OnDamage): DataDirectory {
    for (let attempt = 1; attempt <= attemptsMax; attempt++) {
      const before = listing(path);
      const directory = new DataDirectory(path);
      if (listing(path) === before) {
        for (const [where, reason] of directory.#damage) onDamage(where, reason);
        return directory;
      }
      directory.close();
    }
    throw new Error(
      `its files changed during each of ${attemptsMax} attempts to open them; try again, or import a snapshot`,
    );
  }

  private constructor(path: string) {
    this.#path = path;
    const checkpoints = this.#list('wal').filter((name) => /^checkpoint\.\d+$/.test(name));
    const checkpoint = checkpoints.sort((a, b) => numberIn(a) - numberIn(b)).at(-1);
    this.wal =
      checkpoint === undefined
        ? this.#segments('wal')
        : [...this.#segments(join('wal', checkpoint)), ...this.#segments('wal', numberIn(checkpoint) + 1)];
    this.wbl = this.#segments('wbl');
    this.headChunks = this.#numbered('chunks_head').flatMap((name) => this.#file(join('chunks_head', name)));
    const metas = this.#metas();
    this.headMinMs = [...metas.values()].reduce(
      (ms, meta) => (meta.endsHead ? Math.max(ms, meta.maxTimeMs) : ms),
      -Infinity,
    );
    this.blocks = this.#blocks(metas);
  }

  get isEmpty(): boolean {
    return this.#opened.length + this.#damage.length + this.markedForDeletion.length === 0;
  }

  /** How messages name one of the files. */
  nameOf(file: SourceFile): string {
    return relative(this.#path, file.path);
  }

  close(): void {
    for (const opened of this.#opened.splice(0)) opened.close();
  }

  #metas(): Map<string, BlockMeta> {
    const path = this.#path;
    const directories = existsSync(join(path, 'meta.json'))
      ? [path]
      : readdirSync(path)
          .filter(isBlockName)
          .map((name) => join(path, name));
    const { marked = [], kept = [] } = Object.groupBy(directories, (directory) =>
      deletionMarksOf(basename(directory)).some((mark) => existsSync(join(directory, mark)))
        ? 'marked'
        : 'kept',
    );
    this.markedForDeletion.push(...marked.map(Block.nameOf));
    return new Map(
      kept.flatMap((directory) =>
        this.#unlessDamaged(Block.nameOf(directory), () => [[directory, Block.readMeta(directory)] as const]),
      ),
    );
  }

  #blocks(metas: ReadonlyMap<string, BlockMeta>): Block[] {
    const blocks: Block[] = [];
    const replaced = new Set<string>();
    // ULIDs ascend with time, so a compaction's result comes before its parents. They are used if it is unreadable.
    for (const [directory, meta] of [...metas].sort(([, a], [, b]) => (a.ulid < b.ulid ? 1 : -1))) {
      if (meta.isDeletable || replaced.has(meta.ulid)) continue;
      for (const block of this.#unlessDamaged(Block.nameOf(directory), () => [Block.open(directory, meta)])) {
        this.#opened.push(block);
        blocks.push(block);
        for (const parent of meta.parents) replaced.add(parent);
      }
    }
    return blocks.filter(({ meta }) => !replaced.has(meta.ulid));
  }

  #segments(folder: string, first?: number): SourceFile[] {
    const names = this.#numbered(folder).filter((name) => Number(name) >= (first ?? 0));
    let expected = first ?? Number(names[0]);
    return names.flatMap((name) => {
      if (Number(name) !== expected)
        this.#damage.push([folder, `segment ${String(expected).padStart(8, '0')} is missing`]);
      expected = Number(name) + 1;
      return this.#file(join(folder, name));
    });
  }

  #numbered(folder: string): string[] {
    const names = this.#list(folder).filter((name) => /^\d+$/.test(name));
    return names.sort((a, b) => Number(a) - Number(b));
  }

  #list(folder: string): string[] {
    const path = join(this.#path, folder);
    return existsSync(path) ? this.#unlessDamaged(folder, () => readdirSync(path)) : [];
  }

  #file(name: string): SourceFile[] {
    const files = this.#unlessDamaged(name, () => [new SourceFile(join(this.#path, name))]);
    this.#opened.push(...files);
    return files;
  }

  #unlessDamaged<T>(where: string, read: () => T[]): T[] {
    try {
      return read();
    } catch (error) {
      this.#damage.push([where, damageText(error)]);
      return [];
    }
  }
}

function numberIn(checkpoint: string): number {
  return Number(checkpoint.split('.')[1]);
}

/** Changes when Prometheus adds or removes a block, a checkpoint or a segment. */
function listing(path: string): string {
  const logs = ['wal', 'wbl', 'chunks_head'].map((folder) => {
    try {
      return readdirSync(join(path, folder));
    } catch {
      // Opening the directory reports a folder that exists and is unreadable.
      return [];
    }
  });
  return JSON.stringify([readdirSync(path), logs]);
}
