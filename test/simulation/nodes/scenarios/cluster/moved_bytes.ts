/** Checks that the bytes moved after an outage depend on the missed writes, not on the size of the shards. */
import { Labels, placementShard, WriteBatchBuilder } from '../../../../../src/lib/model/index.ts';
import type { VirtualCluster } from '../../simulator/cluster.ts';

/** The size of a label value that makes a copy of the head large, without making it slow to check. */
export const ballastBytes = 70_000;
/** A missed record can travel as a handoff and back again, and a sync can be interrupted. */
const movedPerWrittenMax = 2;
const slackBytes = 8_000;

/** Gives each of these shards a large series. */
export async function addBallast(
  cluster: VirtualCluster,
  shards: readonly number[],
  bytes: number = ballastBytes,
): Promise<void> {
  const { world } = cluster;
  const text = Buffer.from(Array.from({ length: bytes * 0.75 }, () => world.random.below(256))).toString(
    'base64',
  );
  const batch = new WriteBatchBuilder();
  const left = new Set(shards);
  for (let i = 0; left.size > 0; i++) {
    const labels = Labels.fromRecord({ __name__: 'ballast', job: 'ballast', instance: `i${i}`, text });
    if (left.delete(placementShard(labels, cluster.shape.shards))) batch.add(labels, world.clock.nowMs(), 1);
  }
  const outcome = await cluster.withData[0]?.ingest(batch.finish());
  if (outcome?.appended !== shards.length)
    cluster.fault(`the ballast was refused: ${JSON.stringify(outcome)}`);
}

/**
 * The returned function compares the bytes that syncs have sent since this call with the bytes that all nodes
 * have written.
 */
export function watchMovedBytes(cluster: VirtualCluster): () => void {
  const { bytes } = cluster.world;
  const [before, { placements }] = [{ ...bytes }, cluster];
  return () => {
    const [moved, written] = [bytes.moved - before.moved, bytes.written - before.written];
    cluster.note(`${moved} bytes moved, ${written} written`);
    if (cluster.placements === placements && moved > written * movedPerWrittenMax + slackBytes)
      cluster.fault(`${moved} bytes were moved, although only ${written} were written meanwhile`);
  };
}
