/** The blocks of a Prometheus directory as days. Overlapping blocks are merged, so a day has each sample once. */
import { ByteReader } from '../../base/index.ts';
import type { SeriesColumns } from '../../model/index.ts';
import { type Block, damageText, type SeriesEntry, type TimeRange } from '../../promdata/index.ts';
import { DayReader } from './day_reader.ts';
import { type Scope, shareOf } from './scope.ts';
import { dayMs, dayName, groupCount, type Part } from './source.ts';
import type { Spill } from './spill.ts';

interface Day {
  /** Positions in the list of blocks. */
  readonly blocks: Set<number>;
  samples: number;
}

/** How much of the adjacent days is read to merge replicas. */
const replicaMarginMs = 3_600_000;

export class BlockParts {
  readonly #blocks: readonly Block[];
  readonly #scope: Scope;
  /** For each block and group, the offset and length of its series' index entries. */
  readonly #lists: Spill;
  readonly #days = new Map<number, Day>();
  readonly #reader: DayReader;
  readonly #marginMs: number;
  #cached: readonly Block[] = [];

  /** Scans the indexes. `onProgress` receives the bytes of the blocks scanned so far. */
  constructor(blocks: readonly Block[], scope: Scope, lists: Spill, onProgress: (bytes: number) => void) {
    this.#blocks = blocks;
    this.#scope = scope;
    this.#lists = lists;
    this.#reader = new DayReader(scope);
    this.#marginMs = scope.replicaLabels.length > 0 ? replicaMarginMs : 0;
    let bytes = 0;
    for (const [position, block] of blocks.entries()) {
      const onDamage = (reason: string): void => scope.findings.onDamage(block.name, `index: ${reason}`);
      for (const entry of block.index.scan(scope.selected, onDamage)) {
        this.#add(position, block, entry);
        onProgress(bytes + block.bytes * block.index.fractionAt(entry));
      }
      block.index.symbols.dropCache();
      bytes += block.bytes;
    }
  }

  get parts(): Part[] {
    const { stored } = this.#scope;
    return [...this.#days]
      .filter(([, { samples }]) => samples > 0)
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

  #add(position: number, block: Block, entry: SeriesEntry): void {
    const scope = this.#scope;
    const { samplesPerChunk } = block.meta;
    const given = block.labelsOf(entry);
    if (scope.admit(given) === undefined) return;
    const single = scope.withoutReplica(given);
    if (single !== given) scope.findings.hasReplicas = true;
    let isWanted = false;
    for (const chunk of entry.chunks) {
      if (!scope.admitChunk(chunk, samplesPerChunk)) continue;
      isWanted = true;
      const minMs = Math.max(chunk.minMs, scope.stored.minMs);
      const maxMs = Math.min(chunk.maxMs, scope.stored.maxMs);
      const marginMs = this.#marginMs;
      for (
        let number = Math.floor((minMs - marginMs) / dayMs);
        number * dayMs <= maxMs + marginMs;
        number++
      ) {
        const day = this.#days.get(number) ?? { blocks: new Set(), samples: 0 };
        this.#days.set(number, day);
        day.blocks.add(position);
        const share = shareOf(
          chunk,
          Math.max(minMs, number * dayMs),
          Math.min(maxMs, (number + 1) * dayMs - 1),
        );
        day.samples += samplesPerChunk * Math.max(0, share);
      }
    }
    if (!isWanted) return;
    const list = this.#lists.writer(position * groupCount + scope.groupOf(scope.rewrite(single)));
    list.varint(entry.offset);
    list.varint(entry.length);
  }

  *#read(positions: readonly number[], group: number, range: TimeRange): Generator<SeriesColumns> {
    const blocks = positions.map((position) => this.#blocks[position] as Block);
    for (const block of this.#cached) if (!blocks.includes(block)) block.index.symbols.dropCache();
    this.#cached = blocks;
    const marginMs = this.#marginMs;
    const margined =
      marginMs === 0 ? range : { minMs: range.minMs - marginMs, maxMs: range.maxMs + marginMs };
    const runs = positions.map((position) => ({
      block: this.#blocks[position] as Block,
      entries: this.#entries(position, group, margined),
    }));
    yield* this.#reader.read(runs, range, margined);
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
