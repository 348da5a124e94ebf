/** A virtual cluster in which one metric is written, deleted and written again. */
import assert from 'node:assert/strict';
import { encodeRemoteWrite } from '../../../../../src/formats/remote/testing/encode_write.ts';
import { delay, errorText } from '../../../../../src/lib/base/index.ts';
import { Labels, type SeriesColumns, WriteBatchBuilder } from '../../../../../src/lib/model/index.ts';
import {
  ClusterApi,
  type NodeConnection,
  TransferClient,
} from '../../../../../src/storage/transfer/index.ts';
import { hourMs, writeAll } from '../../../../e2e/transfer/samples.ts';
import { type ClusterShape, VirtualCluster } from '../../simulator/cluster.ts';
import type { VirtualNode } from '../../simulator/node.ts';

export const seriesCount = 20;
const labelsOf = (name: string): Labels[] =>
  Array.from({ length: seriesCount }, (_, i) => Labels.fromRecord({ __name__: name, instance: `i${i}` }));

export class DeletionScene {
  readonly cluster: VirtualCluster;
  readonly startMs: number;

  private constructor(shape: Partial<ClusterShape>) {
    const flags = { 'web.enable-admin-api': 'true', 'cluster.minority-writes': 'accept' };
    this.cluster = new VirtualCluster({ seed: 1, nodes: 3, copies: 2, shards: 6, flags, ...shape });
    this.startMs = this.nowMs;
  }

  static run(
    shape: Partial<ClusterShape>,
    script: (scene: DeletionScene, ...nodes: VirtualNode[]) => Promise<void>,
  ): Promise<void> {
    const scene = new DeletionScene(shape);
    const { cluster } = scene;
    const run = async (): Promise<void> => {
      await cluster.start();
      await script(scene, ...cluster.nodes);
      assert.deepEqual(cluster.faults, []);
    };
    const late = cluster.pause(1_800_000).then(() => assert.fail('the scenario hangs'));
    return cluster.world.runUntil(Promise.race([run(), late])).catch((error: unknown) => {
      throw new Error(`${error}\n${cluster.trace.slice(-60).join('\n')}`, { cause: error });
    });
  }

  get nowMs(): number {
    return Math.floor(this.cluster.world.clock.nowMs());
  }

  /** One sample of each series. */
  async write(node: VirtualNode, timeMs: number, name = 'm'): Promise<void> {
    const builder = new WriteBatchBuilder();
    for (const labels of labelsOf(name)) builder.add(labels, timeMs, 1);
    const outcome = await node.ingest(builder.finish());
    assert.equal(outcome.appended + outcome.duplicates, seriesCount, JSON.stringify(outcome));
  }

  /** The same by remote write. */
  async send(node: VirtualNode, timeMs: number): Promise<void> {
    const builder = new WriteBatchBuilder();
    for (const labels of labelsOf('m')) builder.add(labels, timeMs, 1);
    const body = encodeRemoteWrite(builder.finish());
    const response = await node.receive((backend) =>
      backend.write(body, 1, new AbortController().signal, {}),
    );
    assert.equal(response.status, 204, JSON.stringify(response));
  }

  /** The same 30 samples of each series every time, as blocks. */
  async restore(node: VirtualNode, name = 'm'): Promise<void> {
    const timestamps = Float64Array.from(
      { length: 30 },
      (_, i) => this.startMs - 12 * hourMs + (i * hourMs) / 3,
    );
    const series = labelsOf(name).map(
      (labels): SeriesColumns => ({ labels, timestamps, values: timestamps }),
    );
    await writeAll(await connect({ nodes: [node], world: this.cluster.world }), series);
  }

  /** Resolves with how long it took. */
  async delete(node: VirtualNode, name = 'm'): Promise<number> {
    const sinceMs = this.nowMs;
    assert.ok(node.services !== undefined);
    await node.services.admin.deleteSeries([name], -Infinity, Infinity);
    return this.nowMs - sinceMs;
  }

  /** Waits until all nodes have reported their gaps. */
  async acceptLateDeletions(node: VirtualNode): Promise<void> {
    await this.cluster.whole();
    await node.use(({ gaps }) => gaps.change((all) => all.filter(({ cause }) => cause !== 'deleted_late')));
    await this.cluster.pause(1_000);
  }

  /** Samples per series in a query result; undefined if it has a warning. */
  async queried(node: VirtualNode, name = 'm'): Promise<number | undefined> {
    const series = await node.query(`${name}[1d]`, this.nowMs + hourMs);
    return series && series.reduce((sum, { values }) => sum + values.length, 0) / seriesCount;
  }

  /** Once all shards are replicated, each series has that many samples on every replica and in every node's result. */
  async assertSamples(samples: number, name = 'm'): Promise<void> {
    const { cluster } = this;
    await cluster.whole();
    for (let replica = 0; replica < cluster.shape.copies; replica++) {
      const copies = cluster.table.shards.map(({ inSync }, shard) =>
        cluster.node(inSync[replica] ?? '').copyOf(shard, this.nowMs + hourMs),
      );
      const stored = (await Promise.all(copies))
        .flat()
        .filter(({ labels }) => labels.get('__name__') === name);
      const counts = stored.map(({ timestamps }) => timestamps.length);
      assert.deepEqual(
        counts,
        Array(samples === 0 ? 0 : seriesCount).fill(samples),
        `${name}: ${counts}, not ${samples} each`,
      );
    }
    for (const node of cluster.withData) assert.equal(await this.queried(node, name), samples);
  }
}

function connect({
  nodes,
  world: { clock },
}: Pick<VirtualCluster, 'nodes' | 'world'>): Promise<TransferClient> {
  const connections: NodeConnection[] = nodes.map((node) => ({
    send: ({ body = new Uint8Array(), deadlineMs }) =>
      Promise.race([
        node.transfer(body.slice()).then(
          (response) => ({ status: 200, body: response }),
          (error) => ({ status: error.code === 'bad_data' ? 400 : 503, body: Buffer.from(errorText(error)) }),
        ),
        delay(clock, deadlineMs).then(() => Promise.reject(new Error('timed out'))),
      ]),
    close: async () => undefined,
  }));
  return TransferClient.open(new ClusterApi(connections, { clock }));
}
