/** Floods of writes into workers whose work takes virtual time. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { encodeWriteRequest } from '../../../../../src/formats/remote/testing/encode_write.ts';
import { delay, snappyCompress } from '../../../../../src/lib/base/index.ts';
import { VirtualCluster } from '../../simulator/cluster.ts';
import { ledgerBatch } from '../../simulator/ledger.ts';
import type { VirtualNode } from '../../simulator/node.ts';

const never = new AbortController().signal;
const samplesPerRequest = 8;
/** An unknown field, which gives a request the size of 2,000 samples without their real CPU time. */
const ballast = Buffer.concat([Uint8Array.of(0x7a, 0x80, 0x80, 0x10), Buffer.alloc(2 ** 18)]);
/** Such a request then takes its worker about 60 ms. */
const msPerByte = 0.005;
const disruption = /Removed a lagging replica|demot|table \d+/i;

class Flood {
  readonly cluster: VirtualCluster;
  readonly pages: number[] = [];
  accepted = 0;

  constructor(seed: number, nodes: number) {
    this.cluster = new VirtualCluster({
      ...{ seed, nodes, copies: 2, shards: 4, targets: 4, pace: { lateMs: 20, diskMs: 5, copyMs: 0 } },
      rules: JSON.stringify({
        groups: [{ name: 'g', rules: [{ alert: 'Incident', expr: 'ledger{instance="incident"}' }] }],
      }),
      alertmanager: JSON.stringify({
        route: { receiver: 'pager', group_wait: '1s' },
        receivers: [{ name: 'pager', webhook_configs: [{ url: 'http://127.0.0.1:1/' }] }],
      }),
      onNotification: () => this.pages.push(this.nowMs),
    });
    this.cluster.targets.expose = () => 'scraped 1\n';
  }

  get nowMs() {
    return this.cluster.world.clock.nowMs();
  }

  async write(client: number, instances: string[], padding = Buffer.alloc(0)) {
    const body = new Uint8Array(
      snappyCompress(Buffer.concat([encodeWriteRequest(ledgerBatch(instances, this.nowMs)), padding])),
    );
    const node = this.cluster.nodes[client % this.cluster.nodes.length] as VirtualNode;
    return (
      await node.receive((remote) =>
        remote.write(body, 1, never, {}, { source: '10.1.1.1', name: '10.1.1.1', waitMaxMs: 8_000 }),
      )
    ).status;
  }

  /** Resolves with the requests that were accepted in each second. */
  async send(clients: number, forMs: number) {
    const endMs = this.nowMs + forMs;
    let inTime = 0;
    const run = async (client: number) => {
      const instances = Array.from({ length: samplesPerRequest }, (_, i) => `flood-${client}-${i}`);
      while (this.nowMs < endMs) {
        const status = await this.write(client, instances, ballast);
        assert.ok(status === 204 || status === 503);
        this.accepted += Number(status === 204);
        inTime += Number(status === 204 && this.nowMs <= endMs);
        await this.cluster.pause(status === 204 ? 1 : 2_000);
      }
    };
    await Promise.all(Array.from({ length: clients }, (_, client) => run(client)));
    return (1000 * inTime) / forMs;
  }

  async value(expr: string) {
    return Number((await this.cluster.node('node-1').query(expr, this.nowMs))?.[0]?.values[0]?.[1]);
  }

  async problems() {
    const { problems = [] } = await this.cluster.node('node-1').use(({ status }) => status.view());
    return problems.filter(({ code }) => code !== 'cluster_unauthenticated').map(({ message }) => message);
  }

  async run(scenario: () => Promise<void>) {
    const { cluster } = this;
    const all = async () => {
      await cluster.start();
      await cluster.pause(12_000);
      for (const { threads } of cluster.nodes) for (const thread of threads) thread.msPerByte = msPerByte;
      const traced = cluster.trace.length;
      await scenario();
      assert.deepEqual(
        cluster.trace.slice(traced).filter((line) => disruption.test(line)),
        [],
      );
      assert.equal(
        await this.value('sum(count_over_time(ledger{instance=~"flood.*"}[1h]))'),
        this.accepted * samplesPerRequest,
      );
      assert.deepEqual(cluster.faults, []);
    };
    await cluster.world.runUntil(all()).finally(() => cluster.nodes.map((node) => node.kill()));
  }
}

for (const nodes of [1, 3])
  test(`${nodes} nodes keep their rate under a flood, serve the others, name the sender and recover`, async () => {
    const flood = new Flood(nodes + 1, nodes);
    const { cluster } = flood;
    await flood.run(async () => {
      const best = await flood.send(8 * nodes, 5_000);
      assert.deepEqual(await flood.problems(), []);
      const rate = flood.send(400 * nodes, 20_000);
      await cluster.pause(2_000);
      const sinceMs = flood.nowMs;
      for (let client = 0; flood.nowMs < sinceMs + 12_000; client++) {
        const beganMs = flood.nowMs;
        assert.equal(await flood.write(client, ['incident']), 204);
        assert.equal(await flood.value('sum(up)'), 4);
        assert.ok(flood.nowMs - beganMs < 5_000, `a write and a query took ${flood.nowMs - beganMs} ms`);
        await cluster.pause(500);
      }
      assert.match(String(await flood.problems()), /overloaded, and writes .* sender 10\.1\.1\.1/);
      assert.ok((await rate) > 0.7 * best, `${await rate} requests a second, after ${best}`);
      assert.deepEqual(
        flood.pages.map((atMs) => atMs - sinceMs < 15_000),
        [true],
      );
      await cluster.pause(12_000);
      assert.deepEqual(await flood.problems(), []);
    });
  });

test('writes that cost ten times what their size suggests still finish in time', async () => {
  const flood = new Flood(3, 1);
  await flood.run(async () => {
    for (const thread of flood.cluster.node('node-1').threads) thread.msPerByte = 10 * msPerByte;
    const best = await flood.send(2, 20_000);
    const rate = flood.send(200, 60_000);
    await flood.cluster.pause(45_000);
    const beganMs = flood.nowMs;
    assert.equal(await flood.write(0, ['small']), 204);
    assert.ok(flood.nowMs - beganMs < 5_000, `a write took ${flood.nowMs - beganMs} ms`);
    assert.ok((await rate) > 0.7 * best, `${await rate} requests a second, after ${best}`);
  });
});

// With two nodes, only the follower's responses show that it works. With three or more, its health reports do too.
for (const [nodes, busyMs] of [
  [2, 800],
  [3, 1_500],
] as const)
  test(`a follower that is busy for ${busyMs} ms at a time slows the writes of ${nodes} nodes, and stays in sync`, async () => {
    const flood = new Flood(5, nodes);
    await flood.run(async () => {
      const [worker] = flood.cluster.node('node-2').threads;
      assert.ok(worker);
      worker.spend(busyMs);
      await flood.cluster.pause(busyMs);
      const rate = flood.send(8, 10 * busyMs);
      for (let turn = 0; turn < 10; turn++) {
        await delay(worker, 5);
        await delay(worker, 10);
        worker.spend(busyMs);
      }
      assert.ok((await rate) > 0.2);
    });
  });
