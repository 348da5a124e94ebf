/** What must not grow with the load or the cluster: messages, caches, and the waits of those who need not wait. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { pushedBody, pushedProtocols } from '../../../../../src/formats/remote/testing/pushed_bodies.ts';
import { Labels, placementShard } from '../../../../../src/lib/model/index.ts';
import { type ClusterShape, VirtualCluster } from '../../simulator/cluster.ts';
import type { VirtualNode } from '../../simulator/node.ts';
import { Traffic } from '../../simulator/traffic.ts';

const never = new AbortController().signal;
const shards = 8;

function run<T>(shape: Partial<ClusterShape>, script: (cluster: VirtualCluster) => Promise<T>): Promise<T> {
  const pace = { lateMs: 5, diskMs: 1, copyMs: 0 };
  const cluster = new VirtualCluster({ seed: 1, nodes: 4, copies: 2, shards, pace, ...shape });
  const all = async () => {
    await cluster.start();
    await cluster.pause(5_000);
    const result = await script(cluster);
    assert.deepEqual(cluster.faults, []);
    return result;
  };
  return cluster.world.runUntil(all());
}

const nowMs = ({ world }: VirtualCluster) => Math.floor(world.clock.nowMs());

const seriesOf = (instances: readonly unknown[], labels = {}) =>
  instances.map((instance) => ({ __name__: 'm', job: 'j', instance: `${instance}`, ...labels }));

const range = (length: number) => Array.from({ length }, (_, i) => i);

function write(
  node: VirtualNode,
  series: readonly Record<string, string>[],
  timeMs: number,
  protocol: (typeof pushedProtocols)[number] = 1,
) {
  const bytes = pushedBody(protocol, series, timeMs);
  return node.receive((remote) =>
    protocol === 'otlp'
      ? remote.otlp({ bytes, isGzip: false, isJson: true }, never, {})
      : remote.write(bytes, protocol, never, {}),
  );
}

async function queried(cluster: VirtualCluster, expr: string) {
  return Number((await cluster.node('node-1').query(expr, nowMs(cluster)))?.[0]?.values[0]?.[1]);
}

/** Only the packets of worker streams count, because gossip and Raft would flatter the ratio. */
async function packetsIn(cluster: VirtualCluster, durationMs: number) {
  const traffic = new Traffic();
  cluster.network.traffic = traffic;
  await cluster.pause(durationMs);
  return cluster.nodes.reduce(
    (sum, { id }) => sum + (traffic.sentBy(id).get('worker stream')?.messages ?? 0),
    0,
  );
}

test('ten times as many rule evaluations take at most three times the messages', async (t) => {
  const packetsAt = (perSecond: number) =>
    run({ alertmanager: '{ route: { receiver: none }, receivers: [{ name: none }] }' }, async (cluster) => {
      await write(cluster.node('node-1'), seriesOf(range(16)), nowMs(cluster));
      const groups = range(4 * perSecond).map((i) => ({
        name: `g${i}`,
        interval: '1s',
        rules: [{ record: 'r', expr: 'count(m)', labels: { group: `${i}` } }],
      }));
      await cluster.reload({ rules: JSON.stringify({ groups }) });
      await cluster.pause(6_000);
      const packets = await packetsIn(cluster, 2_000);
      assert.equal(await queried(cluster, 'sum(sum_over_time(r[2s] offset 1s))'), 2 * 16 * groups.length);
      return packets;
    });
  const few = await packetsAt(10);
  const many = await packetsAt(100);
  t.diagnostic(`${few} and ${many} packets`);
  assert.ok(few > 0 && many <= 3 * few, `${few} and ${many} packets`);
});

test("a node's caches follow its own share of the series, wherever they enter", async () => {
  const series = seriesOf(range(2_000));
  const bytesOn = (nodes: number) =>
    run({ nodes }, async (cluster) => {
      const read = () =>
        Promise.all(cluster.nodes.map((node) => node.counted('torchring_series_cache_bytes')));
      const growth = [];
      for (const protocol of pushedProtocols) {
        const before = await read();
        for (const node of cluster.nodes)
          assert.equal((await write(node, series, nowMs(cluster), protocol)).samplesWritten, series.length);
        growth.push(Math.max(...(await read()).map((bytes, at) => bytes - (before[at] as number))));
      }
      return growth;
    });
  const alone = await bytesOn(1);
  for (const [at, bytes] of (await bytesOn(4)).entries())
    assert.ok(
      bytes > 0 && bytes < 0.4 * (alone[at] as number),
      `${pushedProtocols[at]}: ${bytes} of ${alone[at]} bytes`,
    );
});

test('concurrent requests keep their own status, counts and error', () =>
  run({ workers: 2 }, async (cluster) => {
    const node = cluster.node('node-1');
    for (const protocol of pushedProtocols) {
      const of = (count: number, name: string) => seriesOf(range(count), { name, protocol: `${protocol}` });
      const timeMs = nowMs(cluster);
      await write(node, of(12, 'late'), timeMs, protocol);
      const [good, late] = await Promise.all([
        write(node, of(30, 'good'), timeMs, protocol),
        write(node, of(20, 'late'), timeMs - 1_000, protocol),
      ]);
      assert.deepEqual([good.status, good.samplesWritten], [204, 30]);
      assert.deepEqual([late.status, late.samplesWritten], [400, 8]);
      assert.match(late.message ?? '', /^out of order sample.*\(12 of 20 samples were refused\)$/);
    }
    assert.equal(await queried(cluster, 'count(m)'), 150);
  }));

test('a lone sender does not wait, and a hung owner holds up only the requests that need it', () =>
  run({}, async (cluster) => {
    const entryOf = (labels: Record<string, string>) =>
      cluster.table.shards[placementShard(Labels.fromRecord(labels), shards)];
    const all = seriesOf(range(50));
    const elsewhere = all.filter((labels) => !entryOf(labels)?.inSync.includes('node-4'));
    const timed = async (series: typeof all) => {
      const startMs = nowMs(cluster);
      assert.equal((await write(cluster.node('node-1'), series, startMs)).status, 204);
      return nowMs(cluster) - startMs;
    };
    // A few simulated round trips, and far below the second or more that a write waits for a hung replica.
    const promptMs = 50;
    for (let i = 0; i < 20; i++) assert.ok((await timed(all)) < promptMs);
    cluster.node('node-4').pause();
    const needsIt = timed(seriesOf(range(50), { __name__: 'held' }));
    const waits = [];
    for (let i = 0; i < 10; i++) waits.push(await timed(elsewhere));
    assert.ok(Math.max(...waits) < promptMs, `${waits}`);
    assert.ok((await needsIt) > 1_000);
    assert.equal(await queried(cluster, 'count(held)'), 50);
    assert.equal(await cluster.node('node-1').counted('torchring_remote_write_failed_forwards_total'), 1);
  }));

test('a sender that sends one request after another does not wait for the requests of others', () =>
  run({}, async (cluster) => {
    const endMs = nowMs(cluster) + 4_000;
    const others = async () => {
      for (let i = 0; nowMs(cluster) < endMs; await cluster.pause(cluster.world.between(0, 60)))
        void write(cluster.node('node-2'), seriesOf(range(10), { sender: `${i++}` }), nowMs(cluster));
    };
    void others();
    let requests = 0;
    for (; nowMs(cluster) < endMs && requests < 100; requests++)
      await write(cluster.node('node-1'), seriesOf(range(10)), nowMs(cluster));
    assert.equal(requests, 100);
  }));

test('requests that do not wait for each other keep their order, with new series, long ones and several workers', () =>
  run({ workers: 2, nodes: 3 }, async (cluster) => {
    const node = cluster.node('node-1');
    const writes = [];
    for (let i = 0; i < 60; i++, await cluster.pause(i % 10 === 0 ? 300 : 1)) {
      const added = seriesOf(range(1 + (i >> 3)), { __name__: 'added' });
      const long = i === 30 ? range(5_000).map((id) => ({ ...seriesOf([0])[0], id: `${id}` })) : [];
      writes.push(write(node, [...long, ...seriesOf(range(16)), ...added], nowMs(cluster)));
    }
    assert.deepEqual(
      new Set((await Promise.all(writes)).map(({ message }) => message)),
      new Set([undefined]),
    );
    assert.ok((await node.counted('torchring_remote_write_resent_parts_total')) > 0);
  }));

test("they also keep it when more of them are inside than one worker's turn takes", () =>
  run({ workers: 4, nodes: 2 }, async (cluster) => {
    const node = cluster.node('node-1');
    // A turn takes 4 MiB, which is four of these requests.
    const series = seriesOf(range(256), { padding: 'x'.repeat(4_096) });
    const startMs = nowMs(cluster);
    const responses = await Promise.all(range(60).map((i) => write(node, series, startMs - 60 + i)));
    assert.deepEqual(new Set(responses.map(({ status }) => status)), new Set([204]));
    assert.equal(await queried(cluster, 'sum(count_over_time(m[5m]))'), 60 * series.length);
  }));

test('when nodes join under writes, no part fails and the old nodes keep their caches', () =>
  run({ nodes: 2, copies: 1 }, async (cluster) => {
    const [entry, old] = [cluster.node('node-1'), cluster.node('node-2')];
    const owned = () => cluster.table.shards.filter(({ owner }) => owner === old.id).length;
    const series = seriesOf(range(40));
    const ownedSeries = () =>
      series.filter(
        (one) => cluster.table.shards[placementShard(Labels.fromRecord(one), shards)]?.owner === old.id,
      ).length;
    await write(entry, series, nowMs(cluster));
    const seriesBefore = ownedSeries();
    const [before, cachedBytes] = [owned(), await old.counted('torchring_series_cache_bytes')];
    const added = Promise.all([cluster.add('node').start(), cluster.add('node').start()]);
    let requests = 1;
    for (const endMs = nowMs(cluster) + 20_000; owned() > before / 2 && nowMs(cluster) < endMs; requests++) {
      await cluster.pause(1);
      assert.equal((await write(entry, series, nowMs(cluster))).status, 204);
    }
    await added;
    assert.ok(owned() <= before / 2, 'twice the nodes own half as many shards each');
    // The remembered request no longer has the series that moved, at 28 bytes each. A cache that began anew would lose more.
    const moved = seriesBefore - ownedSeries();
    assert.ok((await old.counted('torchring_series_cache_bytes')) >= cachedBytes - 28 * moved);
    assert.equal(await queried(cluster, 'sum(count_over_time(m[5m]))'), requests * series.length);
    assert.equal(await entry.counted('torchring_remote_write_failed_forwards_total'), 0);
  }));
