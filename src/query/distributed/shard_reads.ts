/** What a query reads of each shard, for `explain` and `stats`: other queries are not measured so. */
import type { Clock } from '../../lib/base/index.ts';
import { type SeriesColumns, sampleCountOf } from '../../lib/model/index.ts';
import { type SelectRequest, type Storage, wrappedStorage } from '../promql/index.ts';

export interface ShardRead {
  readonly shard: number;
  readonly series: number;
  readonly samples: number;
  /** Until the series were there. */
  readonly ms: number;
}

export class ShardReads {
  readonly #clock: Clock;
  readonly #byShard = new Map<number, ShardRead>();

  constructor(clock: Clock) {
    this.#clock = clock;
  }

  get list(): readonly ShardRead[] {
    return [...this.#byShard.values()];
  }

  /** The same storage, watched. */
  watch(storage: Storage): Storage {
    return wrappedStorage(storage, (inner, request, signal) => inner.select(this.watched(request), signal));
  }

  watched(request: SelectRequest): SelectRequest {
    return { ...request, readShard: (shard, read) => this.#read(shard, read) };
  }

  #read(
    shard: number,
    read: () => SeriesColumns[] | Promise<SeriesColumns[]>,
  ): SeriesColumns[] | Promise<SeriesColumns[]> {
    const startMs = this.#clock.monotonicMs();
    const note = (found: SeriesColumns[]): SeriesColumns[] => {
      const samples = found.reduce((sum, one) => sum + sampleCountOf(one), 0);
      const ms = this.#clock.monotonicMs() - startMs;
      this.#byShard.set(shard, sumOf(this.#byShard.get(shard), { shard, series: found.length, samples, ms }));
      return found;
    };
    const found = read();
    return Array.isArray(found) ? note(found) : found.then(note);
  }
}

function sumOf(a: ShardRead | undefined, b: ShardRead): ShardRead {
  if (a === undefined) return b;
  return { shard: b.shard, series: a.series + b.series, samples: a.samples + b.samples, ms: a.ms + b.ms };
}

const listedMax = 3;

/** A line for each of the shards of which most was read, and one for the others; none where nothing is known. */
export function linesOf(reads: readonly ShardRead[]): string[] {
  const sorted = reads.toSorted((a, b) => b.samples - a.samples || a.shard - b.shard);
  const listed = sorted.length <= listedMax + 1 ? sorted : sorted.slice(0, listedMax);
  const others = sorted.slice(listed.length);
  const lines = listed.map((one) => `  shard ${one.shard}  ${measured(one)}`);
  if (others.length > 0) lines.push(`  ${others.length} others  ${measured(others.reduce(sumOf))}`);
  return lines;
}

const measured = ({ series, samples, ms }: ShardRead): string =>
  `series=${series} samples=${samples} ms=${ms.toFixed(1)}`;
