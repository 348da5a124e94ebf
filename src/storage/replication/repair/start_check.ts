/** A worker's part in the verification after a start: compares its stamps with those of another node. */
import type { Comparison } from '../../../cluster/index.ts';
import type { HostedShards, PeerChannel } from '../../shards/index.ts';
import { noStamps } from '../../tsdb/index.ts';
import { comparisonOf, type Probe, sendProbes } from '../sync/probe.ts';

export interface StampsRequest {
  readonly node: string;
  readonly shards: readonly number[];
  readonly splits: number;
}

/** Resolves with the shards by result. It leaves out those about which nothing is proven. */
export async function compareStamps(
  { node, shards, splits }: StampsRequest,
  hosted: HostedShards,
  peers: Pick<PeerChannel, 'replicate'>,
): Promise<[Comparison, number[]][]> {
  if (hosted.isDividing || hosted.splits.length !== splits) return [];
  const stampsOf = (shard: number) => hosted.store(shard)?.syncSource.stamps ?? noStamps;
  const probes = hosted
    .ownOf(shards)
    .map((shard): Probe => ({ shard, purpose: 'compare', stamps: stampsOf(shard) }));
  const results = await sendProbes(probes, { peers, node, splits });
  // A half's stamps say nothing about the other half.
  if (hosted.splits.length !== splits) return [];
  const groups = Map.groupBy(results, ([shard, result]) => comparisonOf(result, stampsOf(shard)));
  return [...groups].flatMap(([result, same]) =>
    result === undefined ? [] : [[result, same.map(([shard]) => shard)]],
  );
}
