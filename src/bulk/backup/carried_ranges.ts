/** Reuses an earlier backup's blocks after a split, wherever the halves of a shard together still have the same samples. */

import { hash } from 'node:crypto';
import type { SeriesColumns } from '../../lib/model/index.ts';
import type { StoredRange, TransferClient } from '../../storage/transfer/index.ts';
import { mapAhead } from './concurrency.ts';
import type { RangeEntry } from './manifest.ts';

export type ShardRange = StoredRange & { readonly shard: number };
type EarlierRange = RangeEntry & { readonly shards: number };

interface Carried {
  /** Undefined if the samples have changed. */
  readonly entry: RangeEntry | undefined;
  /** The ranges of the present shards that the entry stands for. */
  readonly halves: readonly ShardRange[];
  readonly wasRead: boolean;
}

/** Yields once for each of `earlier`, which were made with fewer shards. */
export function carriedRanges(
  client: TransferClient,
  earlier: readonly EarlierRange[],
  stored: readonly ShardRange[],
): AsyncIterable<Carried> {
  const byTime = Map.groupBy(stored, ({ fromMs, toMs }) => `${fromMs} ${toMs}`);
  return mapAhead(earlier, async (range): Promise<Carried> => {
    const halves =
      byTime
        .get(`${range.fromMs} ${range.toMs}`)
        ?.filter(({ shard }) => shard % range.shards === range.shard) ?? [];
    if (halves.length === 0 || halves.some(({ fingerprint }) => fingerprint === undefined))
      return { entry: undefined, halves, wasRead: false };
    const fingerprint = hash('sha256', halves.map((half) => half.fingerprint).join(), 'base64url');
    const wasRead = fingerprint !== range.fingerprint;
    const isSame = !wasRead || (await hasSameBlocks(client, range));
    return { entry: isSame ? { ...range, fingerprint } : undefined, halves, wasRead };
  });
}

/** Encodes the halves' series as their parent did, which needs no download. */
async function hasSameBlocks(
  client: TransferClient,
  { shard, shards, fromMs, toMs, blocks }: EarlierRange,
): Promise<boolean> {
  const all = client.read({ shard, shards, fromMs, toMs });
  async function* take(samples: number): AsyncGenerator<SeriesColumns> {
    for (let left = samples; left > 0;) {
      const { done, value } = await all.next();
      if (done === true) return;
      left -= value.timestamps.length;
      yield value;
    }
  }
  for (const { sha256, samples } of blocks) {
    const bytes = await client.encode({ fromMs, toMs }, take(samples));
    if (bytes === undefined || hash('sha256', bytes) !== sha256) return false;
  }
  return (await all.next()).done === true;
}
