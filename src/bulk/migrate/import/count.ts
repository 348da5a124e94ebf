import type { TimeRange } from '../../../formats/prometheus_files/index.ts';
import type { TransferClient } from '../../../storage/transfer/index.ts';

const countsInFlight = 4;

/** The cluster's samples in a time range, over all shards. `onProgress` receives the share of shards begun. */
export async function countSamples(
  client: TransferClient,
  { minMs, maxMs }: TimeRange,
  selectors: readonly string[],
  onProgress?: (share: number) => void,
): Promise<number> {
  let next = 0;
  let total = 0;
  const countShards = async (): Promise<void> => {
    while (next < client.info.shards) {
      const { samples } = await client.count({ shard: next++, fromMs: minMs, toMs: maxMs, selectors });
      total += samples;
      onProgress?.(next / client.info.shards);
    }
  };
  await Promise.all(Array.from({ length: countsInFlight }, countShards));
  return total;
}
