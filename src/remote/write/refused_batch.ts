/** Orders the entries of a batch that a receiver has rolled back, so that it can be sent again in parts. */
import type { Labels } from '../../lib/model/index.ts';
import type { Chunk, Segment } from './chunk.ts';
import type { Keep } from './request_encoder.ts';

/** For each target that this worker scrapes, a series that has a sample at the timestamp of every scrape. */
export type ListHeartbeats = () => readonly Labels[];

/** The entries of one chunk with the same target and timestamp. */
interface Group {
  readonly chunk: Chunk;
  readonly timeMs: number;
  readonly entries: number[];
  isScrape: boolean;
  /** The number of its first entry. */
  first: number;
}

const keyOf = (...parts: readonly (string | number)[]): string => JSON.stringify(parts);

/** Entries are numbered by time, and those of a group are adjacent. */
export class RefusedBatch {
  /** By entry number. */
  readonly #groups: Group[] = [];
  readonly #numbers = new Map<Chunk, Map<number, number>>();

  constructor(segments: readonly Segment[], heartbeats: readonly Labels[]) {
    const names = new Set(heartbeats.map(({ metricName }) => metricName));
    const keys = new Set(heartbeats.map((one) => keyOf(one.metricName, one.get('job'), one.get('instance'))));
    const groups = segments.flatMap((segment) => groupsOf(segment, names, keys));
    for (const group of groups.sort((a, b) => a.timeMs - b.timeMs)) {
      const numbers = this.#numbers.get(group.chunk) ?? new Map<number, number>();
      this.#numbers.set(group.chunk, numbers);
      group.first = this.#groups.length;
      for (const at of group.entries) numbers.set(at, this.#groups.push(group) - 1);
    }
  }

  get count(): number {
    return this.#groups.length;
  }

  keep(from: number, to: number): Keep {
    return (chunk, at) => {
      const number = this.#numbers.get(chunk)?.get(at) ?? -1;
      return number >= from && number < to;
    };
  }

  /** The start of a group near the middle. Undefined if the entries are all in one group. */
  boundary(from: number, to: number): number | undefined {
    const { first, entries } = this.#groups[(from + to) >> 1] as Group;
    return [first, first + entries.length].find((edge) => edge > from && edge < to);
  }

  /** A scrape is sent before the next one, so a receiver that calls one of its samples out of order has all of them. */
  isScraped(number: number): boolean {
    return this.#groups[number]?.isScrape === true;
  }
}

function groupsOf(
  { chunk, from, to }: Segment,
  heartbeatNames: ReadonlySet<string>,
  heartbeatKeys: ReadonlySet<string>,
): Group[] {
  const labelAt = (at: number, name?: string): string => chunk.table.label(chunk.series[at] as number, name);
  const targetAt = (at: number): string[] => [labelAt(at, 'job'), labelAt(at, 'instance')];
  const groups = new Map<string, Group>();
  for (let at = from; at < to; at++) {
    const timeMs = chunk.times[at] as number;
    const key = keyOf(timeMs, ...targetAt(at));
    const group = groups.get(key) ?? { chunk, timeMs, entries: [], isScrape: false, first: 0 };
    groups.set(key, group);
    group.entries.push(at);
  }
  // The heartbeat of a large scrape may be in another batch.
  const times = new Set(Array.from(groups.values(), ({ timeMs }) => timeMs));
  for (let at = 0; at < chunk.count; at++) {
    const timeMs = chunk.times[at] as number;
    if (!times.has(timeMs) || !heartbeatNames.has(labelAt(at))) continue;
    const group = groups.get(keyOf(timeMs, ...targetAt(at)));
    if (group !== undefined && heartbeatKeys.has(keyOf(labelAt(at), ...targetAt(at)))) group.isScrape = true;
  }
  return [...groups.values()];
}
