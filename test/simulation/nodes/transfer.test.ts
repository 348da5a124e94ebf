/** Bulk writes and reads under faults. TORCHRING_TRANSFER_SEEDS=100 runs more seeds. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { ClusterApi, type NodeConnection, TransferClient } from '../../../src/bulk/transfer/index.ts';
import { delay, errorText } from '../../../src/lib/base/index.ts';
import type { SeriesColumns } from '../../../src/lib/model/index.ts';
import { bitsOf, differing, hourMs, readAll, someSeries, writeAll } from '../../transfer/samples.ts';
import { VirtualCluster } from './cluster.ts';
import { hurt, losses, moves, passingInjuries } from './injuries.ts';

const seeds = Number(process.env['TORCHRING_TRANSFER_SEEDS'] ?? 2);

function connect({ nodes, world: { clock } }: VirtualCluster): Promise<TransferClient> {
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

async function writeAndRead(cluster: VirtualCluster): Promise<void> {
  const { world } = cluster;
  await cluster.start();
  const client = await connect(cluster);
  const written: SeriesColumns[] = [];
  let isHurting = true;
  const injure = async () => {
    for (let round = 0; round < 3; round++) {
      await cluster.pause(world.between(0, 3_000));
      await hurt(cluster, world.oneOf(cluster.nodes), world.oneOf([...passingInjuries, ...losses, ...moves]));
      await cluster.whole();
    }
    isHurting = false;
  };
  const write = async () => {
    for (let fromMs = client.info.nowMs - 70 * hourMs; isHurting; fromMs += 60_000) {
      const series = [...someSeries({ targets: 5, metrics: 1, fromMs, toMs: fromMs + 5_000, stepMs: 1_000 })];
      await writeAll(client, series);
      written.push(...series);
      await cluster.pause(world.between(0, 2_000));
    }
  };
  const read = async () => {
    while (isHurting) {
      const acknowledged = await bitsOf([...written]);
      const found = await bitsOf(readAll(client));
      for (const [labels, bits] of acknowledged) assert.ok(found.get(labels)?.startsWith(bits), labels);
      await cluster.pause(world.between(0, 6_000));
    }
  };
  await Promise.all([injure(), write(), read()]);
  await cluster.whole();
  const expected = await bitsOf(written);
  for (let replica = 0; replica < cluster.shape.copies; replica++) {
    const copies = await Promise.all(
      cluster.table.shards.map(({ inSync }, shard) =>
        cluster.node(inSync[replica] ?? '').copyOf(shard, client.info.nowMs),
      ),
    );
    const imported = copies.flat().filter(({ labels }) => labels.get('job') === 'old');
    assert.deepEqual(differing(await bitsOf(imported), expected), []);
  }
}

for (let seed = 1; seed <= seeds; seed++) {
  test(`acknowledged blocks are in every read and on every replica, seed ${seed}`, async () => {
    const copies = 2 + (seed % 2);
    const cluster = new VirtualCluster({
      seed,
      nodes: copies + 1,
      copies,
      shards: 4,
      flags: { 'web.enable-admin-api': 'true' },
    });
    await cluster.world.runUntil(writeAndRead(cluster)).catch((error) => {
      throw new Error([errorText(error), ...cluster.trace.slice(-60)].join('\n'), { cause: error });
    });
  });
}
