/** The blocks of a Prometheus directory as days. Overlapping blocks are merged, so a day has each sample once. */
import { ByteReader } from '../../../lib/base/index.ts';
import type { SeriesColumns } from '../../../lib/model/index.ts';
import { type Block, damageText, type SeriesEntry, type TimeRange } from '../../prometheus_files/index.ts';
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

export interface BlockPart extends Part {
  /** The blocks that it reads, numbered in the order of their scans. */
  readonly positions: readonly number[];
}

export class BlockParts {
  readonly #blockAt: (position: number) => Block | undefined;
  readonly #scanned: { readonly version: string; readonly ranges: readonly TimeRange[] }[] = [];
  readonly #scope: Scope;
  /** For each block and group, the offset and length of its series' index entries. */
  readonly #lists: Spill;
  readonly #days = new Map<number, Day>();
  readonly #reader: DayReader;
  readonly #marginMs: number;
  #cached: readonly Block[] = [];

  /** `blockAt` returns a scanned block when a part is read, or undefined if it has turned out to be damaged. */
  constructor(blockAt: (position: number) => Block | undefined, scope: Scope, lists: Spill) {
    this.#blockAt = blockAt;
    this.#scope = scope;
    this.#lists = lists;
    this.#reader = new DayReader(scope);
    this.#marginMs = scope.replicaLabels.length > 0 ? replicaMarginMs : 0;
  }

  /** Reads only the index. `ranges` are the times to import. Returns the numbers of the chunk files that have selected samples. */
  scan(block: Block, ranges: readonly TimeRange[], onProgress: (share: number) => void): Set<number> {
    const scope = this.#scope;
    const position = this.#scanned.push({ version: block.version, ranges }) - 1;
    const files = new Set<number>();
    const onDamage = (reason: string): void => scope.findings.onDamage(block.name, `index: ${reason}`);
    for (const entry of block.index.scan(scope.selected, onDamage)) {
      if (this.#add(position, block, entry))
        for (const { ref } of entry.chunks) files.add(Math.floor(ref / 2 ** 32));
      onProgress(block.index.fractionAt(entry));
    }
    block.index.symbols.dropCache();
    return files;
  }

  get parts(): BlockPart[] {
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
        const key = [day, ...positions.map((position) => this.#scanned[position]?.version)].join();
        return {
          name: dayName(day),
          key,
          samples,
          positions,
          read: (group) => this.#read(positions, group, range),
        };
      });
  }

  /** Returns whether the series has samples to import. */
  #add(position: number, block: Block, entry: SeriesEntry): boolean {
    const scope = this.#scope;
    const { samplesPerChunk } = block.meta;
    const given = block.labelsOf(entry);
    if (scope.admit(given) === undefined) return false;
    const single = scope.withoutReplica(given);
    if (single !== given) scope.findings.hasReplicas = true;
    let isWanted = false;
    for (const { chunk, samples } of within(entry.chunks, this.#rangesAt(position), samplesPerChunk)) {
      if (!scope.admitChunk(chunk, samples)) continue;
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
        day.samples += samples * Math.max(0, share);
      }
    }
    if (!isWanted) return false;
    const list = this.#lists.writer(position * groupCount + scope.groupOf(scope.rewrite(single)));
    list.varint(entry.offset);
    list.varint(entry.length);
    return true;
  }

  #rangesAt(position: number): readonly TimeRange[] {
    return this.#scanned[position]?.ranges ?? [];
  }

  *#read(positions: readonly number[], group: number, range: TimeRange): Generator<SeriesColumns> {
    const blocks = positions.flatMap((position) => this.#blockAt(position) ?? []);
    for (const block of this.#cached) if (!blocks.includes(block)) block.index.symbols.dropCache();
    this.#cached = blocks;
    const marginMs = this.#marginMs;
    const margined =
      marginMs === 0 ? range : { minMs: range.minMs - marginMs, maxMs: range.maxMs + marginMs };
    const runs = positions.flatMap((position) => {
      const block = this.#blockAt(position);
      if (block === undefined) return [];
      return {
        block,
        ranges: this.#rangesAt(position),
        entries: this.#entries(block, position, group, margined),
      };
    });
    yield* this.#reader.read(runs, range, margined);
  }

  *#entries(
    block: Block,
    position: number,
    group: number,
    range: TimeRange,
  ): Generator<SeriesEntry, undefined> {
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

/** The parts of the chunks that lie in the ranges, each with its share of a chunk's samples. */
function within(
  chunks: readonly TimeRange[],
  ranges: readonly TimeRange[],
  samplesPerChunk: number,
): { chunk: TimeRange; samples: number }[] {
  const parts = [];
  for (const whole of chunks) {
    for (const range of ranges) {
      const [minMs, maxMs] = [Math.max(whole.minMs, range.minMs), Math.min(whole.maxMs, range.maxMs)];
      if (minMs <= maxMs)
        parts.push({ chunk: { minMs, maxMs }, samples: samplesPerChunk * shareOf(whole, minMs, maxMs) });
    }
  }
  return parts;
}
