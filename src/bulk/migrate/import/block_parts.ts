/** The blocks of a Prometheus directory as parts. Overlapping blocks are merged, so a part has each sample once. */

import {
  type Block,
  damageText,
  type SeriesEntry,
  type TimeRange,
} from '../../../formats/prometheus_files/index.ts';
import { ByteReader } from '../../../lib/base/index.ts';
import type { SeriesColumns } from '../../../lib/model/index.ts';
import { DayReader } from './day_reader.ts';
import { periodsOf, type SourceDay } from './periods.ts';
import { type Scope, shareOf } from './scope.ts';
import { dayMs, groupCount, type Part } from './source.ts';
import type { Spill } from './spill.ts';

interface Day extends SourceDay {
  /** Positions in the list of blocks. */
  readonly blocks: Set<number>;
}

/** A part of several days reads at most this many blocks, since each has its symbols in memory. */
const joinedBlocksMax = 48;

/** How much of the adjacent days is read to merge replicas. */
const replicaMarginMs = 3_600_000;

export interface BlockPart extends Part {
  /** The blocks that it reads, numbered in the order of their scans. */
  readonly positions: readonly number[];
}

export class BlockParts {
  readonly #blockAt: (position: number) => Block | undefined;
  readonly #scanned: {
    readonly version: string;
    readonly isDownsampled: boolean;
    readonly ranges: readonly TimeRange[];
  }[] = [];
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
    const position =
      this.#scanned.push({ version: block.version, isDownsampled: block.meta.resolutionMs > 0, ranges }) - 1;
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

  /** `fitTogether` says whether blocks that no single day needs together may be in one part. */
  parts(fitTogether: (positions: readonly number[]) => boolean = () => true): BlockPart[] {
    const mayJoin = (days: readonly Day[]): boolean => {
      const positions = positionsOf(days);
      if (days.some(({ blocks }) => blocks.size === positions.length)) return true;
      return positions.length <= joinedBlocksMax && fitTogether(positions);
    };
    return periodsOf([...this.#days.values()], this.#scope.cluster, mayJoin).map(({ days, ...period }) => {
      const positions = positionsOf(days);
      const versions = positions.map((position) => this.#scanned[position]?.version);
      const key = [...days.map(({ number }) => number), ...versions].join();
      return { ...period, key, positions, read: (group) => this.#readPart(days, group) };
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
    const group = scope.groupOf(scope.rewrite(single));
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
        const day = this.#days.get(number) ?? {
          number,
          blocks: new Set(),
          samples: new Float64Array(groupCount),
        };
        this.#days.set(number, day);
        day.blocks.add(position);
        const share = shareOf(
          chunk,
          Math.max(minMs, number * dayMs),
          Math.min(maxMs, (number + 1) * dayMs - 1),
        );
        day.samples[group] = (day.samples[group] as number) + samples * Math.max(0, share);
      }
    }
    if (!isWanted) return false;
    const list = this.#lists.writer(position * groupCount + group);
    list.varint(entry.offset);
    list.varint(entry.length);
    return true;
  }

  #rangesAt(position: number): readonly TimeRange[] {
    return this.#scanned[position]?.ranges ?? [];
  }

  *#readPart(days: readonly Day[], group: number): Generator<SeriesColumns> {
    const positions = positionsOf(days);
    const blocks = positions.flatMap((position) => this.#blockAt(position) ?? []);
    for (const block of this.#cached) if (!blocks.includes(block)) block.index.symbols.dropCache();
    this.#cached = blocks;
    // The choice among replicas and resolutions is made per day, so that a repeated import chooses the same samples.
    const isByDay =
      this.#marginMs > 0 || positions.some((position) => this.#scanned[position]?.isDownsampled);
    for (const some of isByDay ? days.map((day) => [day]) : [days]) yield* this.#read(some, group);
  }

  *#read(days: readonly Day[], group: number): Generator<SeriesColumns> {
    const { stored } = this.#scope;
    const range = {
      minMs: Math.max(stored.minMs, (days[0] as Day).number * dayMs),
      maxMs: Math.min(stored.maxMs, ((days.at(-1) as Day).number + 1) * dayMs - 1),
    };
    const marginMs = this.#marginMs;
    const margined =
      marginMs === 0 ? range : { minMs: range.minMs - marginMs, maxMs: range.maxMs + marginMs };
    const runs = positionsOf(days).flatMap((position) => {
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
      for (const list = new ByteReader(piece); list.remaining > 0;) {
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

function positionsOf(days: readonly Day[]): number[] {
  return [...new Set(days.flatMap(({ blocks }) => [...blocks]))].sort((a, b) => a - b);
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
