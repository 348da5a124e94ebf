import assert from 'node:assert/strict';
import { test } from 'node:test';
import { VirtualCluster } from '../../simulator/cluster.ts';
import { Bulk } from '../../simulator/workload/bulk.ts';
import { Clients } from '../../simulator/workload/clients.ts';
import type { Value } from '../../simulator/workload/facts.ts';
import { configOf, metricName } from '../../simulator/workload/features.ts';
import type { ModelSeries } from '../../simulator/workload/model.ts';
import { remoteWrite, store } from '../../simulator/workload/requests.ts';
import { RulesScene } from '../alerts/rules_scene.ts';

const seed = Number(process.env['TORCHRING_SEED'] ?? 1);

for (const crash of ['the owner', 'all nodes', 'an owner that was cut off'])
  test(`held samples and staleness markers outlast a crash of ${crash}, seed ${seed}`, async () => {
    const cluster = new VirtualCluster({
      ...configOf(['pairs', 'minorityWrites']),
      seed,
      nodes: 3,
      copies: 2,
      shards: 2,
    });
    const { clock } = cluster.world;

    async function run(): Promise<void> {
      await cluster.start();
      await cluster.pause(2_000);
      const clients = new Clients(cluster, ['pairs']);
      const newSeries = () => clients.newSeries('pair', '', {}, { shard: 0 });
      const [continued, ended] = [newSeries(), newSeries()];
      const owner = cluster.node(cluster.table.shards[0]?.owner ?? '');
      const startMs = clock.nowMs() - 45_000;
      const entry = (series: ModelSeries, second: number, value: Value = second) =>
        [series, [startMs + second * 1000, value]] as const;
      const both = (...seconds: number[]) =>
        seconds.flatMap((second) => [entry(continued, second), entry(ended, second)]);
      await store(clients, both(0, 15, 30), 'a');
      await store(clients, both(12, 27), 'b');
      if (crash === 'an owner that was cut off') {
        cluster.network.cut(owner.id);
        await cluster.pause(10_000);
      }
      await owner.receive(remoteWrite([entry(continued, 42), entry(ended, 42, 'stale')], 'b'));

      const victims = crash === 'all nodes' ? cluster.nodes : [owner];
      for (const node of victims) node.kill();
      if (crash !== 'the owner') {
        cluster.network.mend(owner.id);
        await Promise.all(victims.map((node) => node.start()));
      }
      await cluster.pause(70_000);

      const reader = cluster.nodes.find((node) => node !== owner);
      const samples = await reader?.query(`${metricName}[1h]`, clock.nowMs());
      const current = await reader?.query(metricName, clock.nowMs());
      assert.deepEqual(
        samples?.find(({ metric }) => metric['id'] === continued.labels.get('id'))?.values.map(([, v]) => v),
        ['0', '15', '30', '42'],
      );
      assert.deepEqual(
        current?.map(({ metric }) => metric['id']),
        [continued.labels.get('id')],
      );
      assert.deepEqual(cluster.faults, []);
    }

    await cluster.world.runUntil(
      run().finally(() => {
        for (const node of cluster.nodes) node.kill();
      }),
    );
  });

test('a new owner stores a held sample within a minute, although a deletion hides the interval', () =>
  RulesScene.run({ ...configOf(['pairs']), nodes: 3, shards: 2 }, async (scene) => {
    const { cluster } = scene;
    const clients = new Clients(cluster, ['pairs']);
    const series = clients.newSeries('pair', '', {}, { shard: 0 });
    const startMs = scene.nowMs - 15_000;
    const send = (sender: string, ...seconds: number[]) =>
      store(
        clients,
        seconds.map((second) => [series, [startMs + second * 1000, second]] as const),
        sender,
      );
    await send('a', 0, 4);
    await scene.node.use(({ admin }) => admin.deleteSeries([metricName], 0, startMs + 5_000));
    cluster.node(cluster.table.shards[0]?.owner ?? '').kill();
    await send('a', 8);
    await send('b', 12);
    assert.equal((await scene.query(`sum(${metricName})`))?.join(), '8');
    await cluster.pause(45_000);
    assert.equal((await scene.query(`sum(${metricName})`))?.join(), '12');
  }));

for (const failsOver of [false, true])
  test(`a backup has the samples that were held at its start${failsOver ? ', although their owner fails' : ''}`, () =>
    RulesScene.run({ ...configOf(['pairs']), nodes: 3, shards: 2 }, async (scene) => {
      const { cluster } = scene;
      const clients = new Clients(cluster, ['pairs']);
      const series = clients.newSeries('pair', '', {}, { shard: 0 });
      const startMs = scene.nowMs - 45_000;
      const at = (second: number, value: Value = second) =>
        [series, [startMs + second * 1000, value]] as const;
      await store(clients, [at(0), at(15), at(30)], 'a');
      // A new owner stores a good sample at once, and holds a marker again.
      await store(clients, [at(12), at(27), at(42, failsOver ? 'stale' : 42)], 'b');
      const backup = new Bulk(clients).backUp();
      await cluster.pause(10_000);
      if (failsOver) cluster.node(cluster.table.shards[0]?.owner ?? '').kill();
      const { stored } = await backup;
      assert.deepEqual(
        Array.from(stored[0]?.timestamps ?? [], (timeMs) => (timeMs - startMs) / 1000),
        [0, 15, 30, 42],
      );
    }));
