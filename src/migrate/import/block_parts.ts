/** The blocks of a Prometheus directory as days. Overlapping blocks are merged, so a day has each sample once. */
import { ByteReader } from '../../base/index.ts';
import type { SeriesColumns } from '../../model/index.ts';
import { type Block, damageText, Samples, type SeriesEntry, type TimeRange } from '../../promdata/index.ts';
import { type Scope, shareOf } from './scope.ts';
import { dayMs, dayName, groupCount, type Part } from './source.ts';
import type { Spill } from './spill.ts';

interface Day {
  /** Positions in the list of blocks. */
  readonly blocks: Set<number>;
  samples: number;
}

/** One block's selected series of one group, ordered by labels. */
interface Run {
  readonly block: Block;
  readonly entries: Iterator<SeriesEntry, undefined>;
  entry: SeriesEntry | undefined;
}

export class BlockParts {
  readonly #blocks: readonly Block[];
  readonly #scope: Scope;
  /** For each block and group, the offset and length of its series' index entries. */
  readonly #lists: Spill;
  readonly #days = new Map<number, Day>();
  readonly #samples = new Samples();
  #cached: readonly Block[] = [];

  /** Scans the indexes. `onProgress` receives the bytes of the blocks scanned so far. */
  constructor(blocks: readonly Block[], scope: Scope, lists: Spill, onProgress: (bytes: number) => void) {
    this.#blocks = blocks;
    this.#scope = scope;
    this.#lists = lists;
    let bytes = 0;
    for (const [position, block] of blocks.entries()) {
      const onDamage = (reason: string): void => scope.findings.onDamage(block.name, `index: ${reason}`);
      for (const entry of block.index.scan(scope.selected, onDamage)) {
        this.#add(position, entry, block.meta.samplesPerChunk);
        onProgress(bytes + block.bytes * block.index.fractionAt(entry));
      }
      block.index.symbols.dropCache();
      bytes += block.bytes;
    }
  }

  get parts(): Part[] {
    const { stored } = this.#scope;
    return [...this.#days]
      .sort(([a], [b]) => b - a)
      .map(([day, { blocks, samples }]) => {
        const positions = [...blocks];
        const range = {
          minMs: Math.max(stored.minMs, day * dayMs),
          maxMs: Math.min(stored.maxMs, (day + 1) * dayMs - 1),
        };
        const key = [day, ...positions.map((position) => this.#blocks[position]?.version)].join();
        return { name: dayName(day), key, samples, read: (group) => this.#read(positions, group, range) };
      });
  }

  #add(position: number, entry: SeriesEntry, samplesPerChunk: number): void {
    const scope = this.#scope;
    const labels = scope.admit(entry.labels);
    if (labels === undefined) return;
    let isWanted = false;
    for (const chunk of entry.chunks) {
      if (!scope.admitChunk(chunk, samplesPerChunk)) continue;
      isWanted = true;
      const minMs = Math.max(chunk.minMs, scope.stored.minMs);
      const maxMs = Math.min(chunk.maxMs, scope.stored.maxMs);
      for (let number = Math.floor(minMs / dayMs); number * dayMs <= maxMs; number++) {
        const day = this.#days.get(number) ?? { blocks: new Set(), samples: 0 };
        this.#days.set(number, day);
        day.blocks.add(position);
        day.samples +=
          samplesPerChunk *
          shareOf(chunk, Math.max(minMs, number * dayMs), Math.min(maxMs, (number + 1) * dayMs - 1));
      }
    }
    if (!isWanted) return;
    const list = this.#lists.writer(position * groupCount + scope.groupOf(labels));
    list.varint(entry.offset);
    list.varint(entry.length);
  }

  *#read(positions: readonly number[], group: number, range: TimeRange): Generator<SeriesColumns> {
    const blocks = positions.map((position) => this.#blocks[position] as Block);
    for (const block of this.#cached) if (!blocks.includes(block)) block.index.symbols.dropCache();
    this.#cached = blocks;
    let runs = positions.map((position): Run => {
      const entries = this.#entries(position, group, range);
      return { block: this.#blocks[position] as Block, entries, entry: entries.next().value };
    });
    // Oldest first, so that the samples of blocks that do not overlap need no sorting.
    runs.sort((a, b) => a.block.meta.minTimeMs - b.block.meta.minTimeMs);
    const samples = this.#samples;
    for (;;) {
      runs = runs.filter(({ entry }) => entry !== undefined);
      if (runs.length === 0) return;
      const labels = runs
        .map(({ entry }) => (entry as SeriesEntry).labels)
        .reduce((a, b) => (b.compare(a) < 0 ? b : a));
      samples.truncate(0);
      for (const run of runs) {
        if (run.entry?.labels.compare(labels) !== 0) continue;
        run.block.read(run.entry, range, samples, this.#scope.findings.onDamage);
        run.entry = run.entries.next().value;
      }
      samples.sort();
      if (samples.length > 0) yield samples.columns(this.#scope.rewrite(labels));
    }
  }

  *#entries(position: number, group: number, range: TimeRange): Generator<SeriesEntry, undefined> {
    const block = this.#blocks[position] as Block;
    for (const piece of this.#lists.pieces(position * groupCount + group)) {
      for (const list = new ByteReader(piece); list.remaining > 0; ) {
        try {
          const entry = block.index.entry(list.varint(), list.varint(), range);
          if (entry.chunks.length > 0) yield entry;
        } catch (error) {
          this.#scope.findings.onDamage(block.name, `index: ${damageText(error)}`);
        }
      }
    }
  }
}
