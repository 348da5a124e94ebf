/** Joins the responses of a split shard's halves, for a client that goes on by the number of shards that it began with. */

import { hash } from 'node:crypto';
import type { SeriesColumns } from '../../lib/model/index.ts';
import { compareMetricFirst } from '../tsdb/index.ts';
import type { EntryUsage, Responses, StoredRange } from './protocol.ts';

/** A shard among `shards`. */
export interface ShardAt {
  readonly shard: number;
  readonly shards: number;
}

export const halvesOf = ({ shard, shards }: ShardAt): [ShardAt, ShardAt] => [
  { shard, shards: 2 * shards },
  { shard: shard + shards, shards: 2 * shards },
];

/** Overlapping ranges become one. */
export function joinRanges(all: readonly StoredRange[]): StoredRange[] {
  const joined: StoredRange[] = [];
  for (const range of all.toSorted((a, b) => a.fromMs - b.fromMs)) {
    const last = joined.at(-1);
    if (last === undefined || last.toMs < range.fromMs) joined.push(range);
    else {
      const fingerprint =
        last.fingerprint &&
        range.fingerprint &&
        hash('sha256', last.fingerprint + range.fingerprint, 'base64url');
      joined[joined.length - 1] = { ...last, toMs: Math.max(last.toMs, range.toMs), fingerprint };
    }
  }
  return joined;
}

export function joinUsage(a: Responses['usage'], b: Responses['usage']): Responses['usage'] {
  const join = (kind: keyof typeof a): EntryUsage[] =>
    a[kind].map((one, i) => {
      const { series, bytes, matches, applies } = b[kind][i] as EntryUsage;
      return {
        series: one.series + series,
        bytes: one.bytes + bytes,
        matches: one.matches || matches,
        applies: one.applies || applies,
      };
    });
  return { retention: join('retention'), downsampling: join('downsampling') };
}

/** Keeps the order of `compareMetricFirst`. */
export async function* joinSeries(
  a: AsyncGenerator<SeriesColumns>,
  b: AsyncGenerator<SeriesColumns>,
): AsyncGenerator<SeriesColumns> {
  let other = await b.next();
  for await (const series of a) {
    for (
      ;
      other.done !== true && compareMetricFirst(other.value.labels, series.labels) < 0;
      other = await b.next()
    )
      yield other.value;
    yield series;
  }
  for (; other.done !== true; other = await b.next()) yield other.value;
}
