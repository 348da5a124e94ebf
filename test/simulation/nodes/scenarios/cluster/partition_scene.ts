/** The sides of a partition write conflicting samples, and are then rejoined. */
import assert from 'node:assert/strict';
import { sampleEpoch } from '../../../../../src/cluster/index.ts';
import {
  type Labels,
  LabelsBuilder,
  placementShard,
  WriteBatchBuilder,
} from '../../../../../src/lib/model/index.ts';
import { VirtualCluster } from '../../simulator/cluster.ts';
import type { VirtualNode } from '../../simulator/node.ts';

const shards = 16;
export const instances: string[] = Array.from({ length: 40 }, (_, i) => `instance-${i}`);
const labelsOf = (instance: string): Labels =>
  new LabelsBuilder().set('__name__', 'split').set('job', 'j').set('instance', instance).labels();
const shardOf = (instance: string): number => placementShard(labelsOf(instance), shards);

/** Five nodes in three partitions, none of which has a quorum. */
const sides = [['node-1', 'node-2'], ['node-3', 'node-4'], ['node-5']];

/** The time between samples in a long partition. */
const stepMs = 30 * 60_000;

/** At some times one of the sides has written nothing. */
const hasWritten = (side: number, at: number): boolean => at % 4 !== side + 1;

function epochsOf(node: VirtualNode): ReadonlyMap<string, number> {
  const epochOf = (instance: string): number => {
    const entry = node.cluster?.shards.table()?.shards[shardOf(instance)];
    assert.ok(entry !== undefined);
    return sampleEpoch(entry);
  };
  return new Map(instances.map((instance) => [instance, epochOf(instance)]));
}

const isOnItsOwn = ({ id, cluster }: VirtualNode): boolean =>
  cluster?.shards.isProvisional === true &&
  cluster.members
    .all()
    .every(
      ({ meta, state }) =>
        state === 'dead' || sides.some((side) => side.includes(id) && side.includes(meta.id)),
    );

export class Split {
  readonly #cluster: VirtualCluster;
  /** For each side, the epoch under which it stored each instance. */
  readonly #epochs: ReadonlyMap<string, number>[] = [];
  readonly #lastedMs: number;

  /** `lastedMs`: how far back the samples reach that are written without a quorum. */
  constructor(seed: number, lastedMs = 0) {
    this.#lastedMs = lastedMs;
    this.#cluster = new VirtualCluster({ seed, nodes: 5, copies: 3, shards });
  }

  /**
   * Each side writes its own values for the same series and timestamps. Then the sides are rejoined in this
   * order.
   */
  run(order: readonly (readonly number[])[]): Promise<void> {
    return this.#cluster.world.runUntil(this.#run(order));
  }

  async #run(order: readonly (readonly number[])[]): Promise<void> {
    const cluster = this.#cluster;
    await cluster.start();
    const beginMs = cluster.world.clock.nowMs() - this.#lastedMs;
    await this.#write(this.#nodeOf(0), beginMs - 1, 0);
    for (const side of sides) for (const node of side) cluster.network.cut(node, side);
    await cluster.until('each side goes on alone', () => cluster.nodes.every(isOnItsOwn));
    const timesMs: number[] = [];
    for (let timeMs = beginMs; timeMs <= beginMs + this.#lastedMs; timeMs += stepMs) timesMs.push(timeMs);
    for (const side of sides.keys()) {
      for (const [at, timeMs] of timesMs.entries())
        if (hasWritten(side, at)) await this.#write(this.#nodeOf(side), timeMs, side);
      this.#epochs.push(epochsOf(this.#nodeOf(side)));
    }
    for (const instance of instances)
      assert.equal(new Set(this.#epochs.map((of) => of.get(instance))).size, sides.length);
    // Old samples are flushed to blocks, and the blocks of a day are compacted.
    if (this.#lastedMs > 0) await cluster.pause(10 * 60_000);
    for (const joined of order) {
      for (const node of joined.flatMap((side) => sides[side] ?? [])) cluster.network.mend(node);
      // Long enough for the handed-off blocks to be compacted with the existing ones.
      await cluster.pause(this.#lastedMs > 0 ? 180_000 : 60_000);
    }
    await cluster.whole();
    for (const node of cluster.nodes) await this.#check(node, timesMs);
    assert.equal(await cluster.differingShard(cluster.world.clock.nowMs()), undefined);
  }

  #nodeOf(side: number): VirtualNode {
    return this.#cluster.node(sides[side]?.[0] ?? '');
  }

  #write(node: VirtualNode, timeMs: number, value: number): Promise<void> {
    const builder = new WriteBatchBuilder();
    for (const instance of instances) builder.add(labelsOf(instance), timeMs, value);
    const batch = builder.finish();
    return this.#cluster.until('the samples are stored', async () => {
      const { unavailable, firstError } = await node.ingest(batch);
      assert.equal(firstError, undefined);
      return unavailable === 0;
    });
  }

  /** The winning side: of those that wrote at that time, the one with the highest epoch. */
  #winner(instance: string, at: number): number {
    const epochOf = (side: number): number => this.#epochs[side]?.get(instance) ?? 0;
    const written = [...sides.keys()].filter((side) => hasWritten(side, at));
    return written.reduce((best, side) => (epochOf(side) > epochOf(best) ? side : best));
  }

  async #check(node: VirtualNode, timesMs: readonly number[]): Promise<void> {
    let series: Awaited<ReturnType<VirtualNode['query']>>;
    await this.#cluster.until(`a complete answer at ${node.id}`, async () => {
      series = await node.query(`split[${this.#lastedMs + 1}ms]`, timesMs.at(-1) ?? 0);
      return series !== undefined;
    });
    const found = new Map(
      series?.map(({ metric, values }) => [metric['instance'], values.map(([, value]) => Number(value))]),
    );
    const wanted = new Map(
      instances.map((instance) => [instance, timesMs.map((_, at) => this.#winner(instance, at))]),
    );
    assert.deepEqual(found, wanted, `at ${node.id}`);
  }
}

export const orders: Readonly<Record<string, number[][]>> = {
  'all at once': [[0, 1, 2]],
  'the first two before': [[0, 2], [1]],
  'the last two before': [[1, 2], [0]],
};
