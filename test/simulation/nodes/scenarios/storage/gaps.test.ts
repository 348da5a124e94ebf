/** Lost samples are recorded as known gaps, and every read warns of them. Ordinary faults leave no gap. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { encodeReadRequest } from '../../../../../src/formats/remote/index.ts';
import {
  type KnownGap,
  Labels,
  Matcher,
  placementShard,
  WriteBatchBuilder,
  withoutFilled,
} from '../../../../../src/lib/model/index.ts';
import { ClusterApi, TransferClient } from '../../../../../src/storage/transfer/index.ts';
import { type ClusterShape, VirtualCluster } from '../../simulator/cluster.ts';
import type { VirtualNode } from '../../simulator/node.ts';
import { ModelSeries } from '../../simulator/workload/model.ts';
import { otlpDelta } from '../../simulator/workload/requests.ts';

const shards = 4;
const instances = Array.from({ length: 12 }, (_, i) => `i${i}`);
const labelsOf = (instance: string, name = 'stock'): Labels =>
  Labels.fromRecord({ __name__: name, job: 'shop', instance });
const rules = JSON.stringify({
  groups: [
    {
      name: 'g',
      interval: '5s',
      rules: [
        { record: 'targets', expr: 'count(up)' },
        { record: 'nothing', expr: 'count(absent_metric)' },
        { alert: 'Always', expr: 'vector(1)' },
      ],
    },
  ],
});

class Scene {
  readonly cluster: VirtualCluster;

  constructor(cluster: VirtualCluster) {
    this.cluster = cluster;
  }

  static run(shape: Partial<ClusterShape>, script: (scene: Scene, nodes: VirtualNode[]) => Promise<void>) {
    const cluster = new VirtualCluster({ seed: 1, nodes: 3, copies: 1, shards, ...shape });
    const scene = new Scene(cluster);
    const run = async (): Promise<void> => {
      await cluster.start();
      await scene.write(instances);
      await cluster.pause(15_000);
      await script(scene, cluster.nodes);
      assert.deepEqual(cluster.faults, []);
    };
    return cluster.world.runUntil(run()).catch((error: unknown) => {
      throw new Error(`${error}\n${cluster.trace.slice(-40).join('\n')}`, { cause: error });
    });
  }

  get nowMs(): number {
    return Math.floor(this.cluster.world.clock.nowMs());
  }

  get node(): VirtualNode {
    return this.cluster.nodes.find(({ services }) => services !== undefined) as VirtualNode;
  }

  get gaps(): readonly KnownGap[] {
    return this.node.services?.gaps.list ?? [];
  }

  async write(names: readonly string[], timesMs = [this.nowMs]): Promise<void> {
    const builder = new WriteBatchBuilder();
    for (const timeMs of timesMs) for (const name of names) builder.add(labelsOf(name), timeMs, 1);
    assert.equal((await this.node.ingest(builder.finish())).unavailable, 0);
  }

  async warnings(expr: string, node = this.node, atMs = this.nowMs): Promise<string> {
    const { warnings = [] } = await node.answer(expr, {
      startMs: atMs,
      endMs: atMs,
      stepMs: 1,
      instant: true,
    });
    return warnings.join('\n');
  }

  /** Returns an instance whose only replica is on that node, and an instance on another node. */
  instancesOf({ id }: VirtualNode): [own: string, other: string] {
    const isOwn = (one: string): boolean =>
      this.cluster.table.shards[placementShard(labelsOf(one), shards)]?.owner === id;
    return [instances.find(isOwn) as string, instances.find((one) => !isOwn(one)) as string];
  }

  async backUp(): Promise<void> {
    const send = ({ body = new Uint8Array() }: { body?: Uint8Array }) =>
      this.node.transfer(body.slice()).then(
        (response) => ({ status: 200, body: response }),
        (error: unknown) => ({ status: 400, body: Buffer.from(String(error)) }),
      );
    const api = new ClusterApi([{ send, close: async () => undefined }], { clock: this.cluster.world.clock });
    const client = await TransferClient.open(api);
    for (let shard = 0; shard < shards; shard++) await client.ranges(shard);
  }

  async remoteRead(): Promise<string> {
    const matchers = [Matcher.create('=', '__name__', 'stock')];
    const body = encodeReadRequest({ matchers, fromMs: 0, toMs: this.nowMs });
    const response = await this.node.receive((remote) => remote.read(body, new AbortController().signal, {}));
    return response.type === 'refused' ? response.message : '';
  }

  async federate(): Promise<number> {
    const permit = { refusesPartial: true } as const;
    return (
      await this.node.receive((remote) =>
        remote.federate(['stock'], '', permit, new AbortController().signal),
      )
    ).status;
  }
}

test('every read warns of a lost disk, also while its node is down, until a restore fills the gap', () =>
  Scene.run({}, async (scene, [, lost, other]) => {
    assert.ok(lost && other);
    const [own, elsewhere] = scene.instancesOf(lost);
    const read = (instance: string): Promise<string> =>
      scene.warnings(`stock{job="shop",instance="${instance}"}[1h]`);
    assert.deepEqual(
      [await scene.remoteRead(), await scene.federate(), await scene.backUp()],
      ['', 200, undefined],
    );
    const backupMs = scene.nowMs;
    lost.loseDisk();
    await lost.start();
    await scene.cluster.whole();
    assert.match(await read(own), /node node-2 lost samples with the data directory \(before /);
    assert.equal(await read(elsewhere), '');
    await other.cluster?.admin.setMember(lost.id, 'draining');
    await scene.cluster.pause(20_000);
    await lost.stop();
    await scene.cluster.pause(10_000);
    assert.match(await scene.warnings('count(stock)', other), /lost samples/);
    assert.match(await scene.remoteRead(), /lost samples/);
    assert.equal(await scene.federate(), 503);
    await assert.rejects(scene.backUp(), /lost samples.*cluster gaps --accept/);
    const reported = scene.cluster.nodes.flatMap((node) => node.cluster?.problems.list() ?? []);
    assert.equal(reported.filter(({ code }) => code === 'data_lost').length, 1);
    await other.services?.gaps.change((gaps) => withoutFilled(gaps, { fromMs: 0, toMs: backupMs }));
    await scene.cluster.pause(1_000);
    assert.equal(await scene.warnings('stock[1h]', other, backupMs), '');
    assert.match(await scene.warnings('stock[1h]', other), /lost samples/, 'the backup has nothing newer');
  }));

test('a node with the only copy of a shard is not forgotten unasked during its failover', () =>
  Scene.run({}, async (scene, [first, gone]) => {
    assert.ok(first?.cluster && gone);
    const { admin, members, shards: table } = first.cluster;
    gone.kill();
    // Some of these requests are logged right behind the table that takes the node's shards away.
    while (table.table()?.shards.some(({ owner }) => owner === gone.id)) {
      admin.setMember(gone.id, 'forgotten').catch(() => undefined);
      await scene.cluster.pause(10);
    }
    await scene.cluster.pause(2_000);
    assert.deepEqual([members.statusOf(gone.id), scene.gaps], ['active', []]);
  }));

for (const isEmpty of [false, true]) {
  test(`a forgotten node leaves a gap, which ${isEmpty ? 'stays if it returns empty' : 'ends when it hands off'}`, () =>
    Scene.run({}, async (scene, [first, gone]) => {
      assert.ok(first?.cluster && gone);
      const [own] = scene.instancesOf(gone);
      if (isEmpty) gone.loseDisk();
      else gone.kill();
      await scene.cluster.pause(30_000);
      await assert.rejects(
        first.cluster.admin.setMember(gone.id, 'forgotten'),
        /node-2 has the only copy of samples in \d of \d shards \(\d.*--yes/,
      );
      assert.deepEqual([scene.gaps, first.cluster.members.statusOf(gone.id)], [[], 'active']);
      await first.cluster.admin.setMember(gone.id, 'forgotten', true);
      await scene.cluster.pause(10_000);
      assert.match(
        await scene.warnings('stock[1h]'),
        /^incomplete answer: node node-2 left the cluster with samples/,
      );
      await gone.start();
      await scene.cluster.pause(20_000);
      assert.equal(scene.gaps.length, 1);
      await first.cluster.admin.setMember(gone.id, 'active');
      await scene.cluster.pause(30_000);
      assert.deepEqual(
        scene.gaps.map(({ cause }) => cause),
        isEmpty ? ['disk_lost'] : [],
      );
      if (!isEmpty) assert.equal((await first.query(`stock{instance="${own}"}[1h]`, scene.nowMs))?.length, 1);
    }));
}

test('a gap that was found without a quorum survives a crash', () =>
  Scene.run({ nodes: 2 }, async (scene, [first, other]) => {
    assert.ok(first && other);
    const gap = { cause: 'not_scraped', fromMs: scene.nowMs - 1_000, toMs: scene.nowMs } as const;
    other.kill();
    first.services?.gaps.add(gap);
    await scene.cluster.pause(500);
    first.kill();
    await Promise.all([first.start(), other.start()]);
    await scene.cluster.pause(10_000);
    assert.match(await scene.warnings('stock[1h]', other), /targets were not scraped/);
    assert.deepEqual(first.cluster?.pendingGaps.list, []);
  }));

test('restarts, failovers and moves leave no gap', () =>
  Scene.run({ copies: 2, targets: 4, rules }, async (scene, nodes) => {
    const { cluster } = scene;
    for (const [i, node] of nodes.entries()) {
      if (i === 0) await node.stop();
      else node.kill();
      await cluster.pause(45_000);
      await node.start();
      await cluster.whole();
    }
    await cluster.add('node').start();
    await cluster.pause(20_000);
    await Promise.all(nodes.map((node) => node.stop()));
    await cluster.pause(90_000);
    await Promise.all(nodes.map((node) => node.start()));
    await cluster.pause(40_000);
    assert.deepEqual(scene.gaps, []);
  }));

test('a long outage leaves gaps in the scrapes and in the results of rules, and only for its time', () =>
  Scene.run({ nodes: 1, targets: 4, rules }, async (scene, [node]) => {
    assert.ok(node);
    const downMs = scene.nowMs;
    node.kill();
    await scene.cluster.pause(600_000);
    await node.start();
    const upMs = scene.nowMs;
    await scene.cluster.pause(40_000);
    assert.deepEqual(scene.gaps.map(({ cause }) => cause).sort(), ['not_scraped', 'rule_steps']);
    for (const { fromMs, toMs } of scene.gaps)
      assert.ok(fromMs >= downMs - 5_000 && toMs < upMs + 30_000, `${fromMs - downMs} ${toMs - upMs}`);
    assert.deepEqual(
      scene.gaps
        .flatMap(({ series = [] }) => series.map((labels) => labels['__name__'] ?? `job ${labels['job']}`))
        .sort(),
      ['ALERTS', 'ALERTS_FOR_STATE', 'job targets', 'targets'],
    );
    assert.match(await scene.warnings('up[5m]'), /^incomplete answer: targets were not scraped [^\n]*$/);
    assert.match(await scene.warnings('ALERTS[5m]'), /rule results are missing/);
    assert.deepEqual(
      [await scene.warnings('up'), await scene.warnings('up[1m]', node, downMs - 5_000)],
      ['', ''],
    );
    assert.deepEqual(
      [await scene.remoteRead(), await scene.backUp()],
      ['', undefined],
      'nothing stored is gone',
    );
    assert.ok(node.cluster?.problems.list().some(({ code }) => code === 'gap_recorded'));
  }));

test('results warn when a shard goes unscraped because its new owner is cut off from the leader', () =>
  Scene.run({ targets: 12, shards: 8 }, async (scene, nodes) => {
    const { cluster } = scene;
    const leader = nodes.find((node) => node.cluster?.raft.isLeader());
    const [apart, drained] = nodes.filter((node) => node !== leader);
    assert.ok(leader?.cluster && apart && drained);
    cluster.network.cut(apart.id, [drained.id]);
    await leader.cluster.admin.setMember(drained.id, 'draining');
    await cluster.pause(90_000);
    const isScraped = (): boolean => cluster.targets.areScrapedSince(scene.nowMs - 15_000);
    assert.ok(!isScraped());
    assert.match(await scene.warnings('up', drained), /node node-\d is cut off from the leader/);
    cluster.network.mend(apart.id);
    await cluster.pause(40_000);
    assert.ok(isScraped());
    assert.deepEqual([...new Set(scene.gaps.map(({ cause }) => cause))], ['not_scraped']);
  }));

test('a restarted total of deltas is recorded as a gap of that series', () =>
  Scene.run({ flags: { 'enable-feature': 'otlp-deltatocumulative' } }, async (scene, [first, dead]) => {
    assert.ok(first && dead);
    const [own] = scene.instancesOf(dead);
    const series = new ModelSeries(Labels.fromRecord({ job: 'shop', instance: own, id: 'a' }));
    const send = async (): Promise<void> => {
      assert.equal((await first.receive(otlpDelta(series, scene.nowMs, 5))).status, 204);
      await scene.cluster.pause(5_000);
    };
    await send();
    dead.kill();
    await scene.cluster.pause(20_000);
    const restartMs = scene.nowMs;
    await send();
    await send();
    await dead.start();
    await scene.cluster.whole();
    assert.deepEqual(
      scene.gaps.map(({ cause, fromMs, toMs }) => [cause, fromMs, toMs]),
      [['total_restarted', restartMs, restartMs]],
    );
    assert.match(await scene.warnings('increase(ledger_total[5m])'), /may have started again/);
    assert.equal(await scene.warnings('stock[5m]'), '');
  }));

test('a rule step that was filled in before its input backlog arrived is recorded as a gap', () => {
  const group = {
    name: 'g',
    interval: '5s',
    rules: [{ record: 'shops', expr: 'count(stock{instance=~"s."})' }],
  };
  return Scene.run({ nodes: 1, rules: JSON.stringify({ groups: [group] }) }, async (scene, [node]) => {
    assert.ok(node);
    const seconds = (count: number): number[] =>
      Array.from({ length: count }, (_, i) => scene.nowMs + i * 1000);
    await scene.write(['s1'], seconds(120));
    await scene.cluster.pause(10_000);
    const backlog = seconds(30);
    node.pause();
    await scene.cluster.pause(20_000);
    node.resume();
    await scene.cluster.pause(20_000);
    await scene.write(['s2'], backlog);
    assert.deepEqual(scene.gaps, []);
    await scene.cluster.pause(300_000);
    assert.match(await scene.warnings('shops[10m]'), /computed from incomplete inputs/);
  });
});

test('an owner that wakes after its job was spread adds no delta to its outdated totals', () =>
  Scene.run(
    { copies: 2, flags: { 'enable-feature': 'otlp-deltatocumulative' } },
    async (scene, [first, asleep]) => {
      assert.ok(first && asleep);
      const { cluster } = scene;
      const [instance] = scene.instancesOf(asleep);
      const all = [...'abcdefgh'].map(
        (id) => new ModelSeries(Labels.fromRecord({ job: 'shop', instance, id })),
      );
      const send = (node: VirtualNode, timeMs: number): Promise<unknown> =>
        Promise.all(all.map((series) => node.receive(otlpDelta(series, timeMs, 1))));
      await send(first, scene.nowMs);
      cluster.network.cut(asleep.id);
      asleep.pause();
      // This write is the first request that the node handles when it wakes. By then the sender has retried
      // it on another node.
      const lastMs = scene.nowMs + 20_000;
      const abandoned = send(asleep, lastMs);
      await cluster.pause(15_000);
      await send(first, scene.nowMs);
      const sections = { scrape_configs: [{ job_name: 'shop', placement_labels: ['id'] }] };
      await Promise.all(
        cluster.nodes.filter((node) => node !== asleep).map((node) => node.reload({ sections })),
      );
      await cluster.pause(15_000);
      await send(first, lastMs);
      asleep.resume();
      await cluster.pause(300);
      cluster.network.mend(asleep.id);
      await abandoned;
      await cluster.whole();
      await cluster.pause(10_000);
      const replicas = await Promise.all(
        cluster.table.shards.flatMap(({ inSync }, shard) =>
          inSync.map((id) => cluster.node(id).copyOf(shard, scene.nowMs)),
        ),
      );
      const totals = replicas
        .flat()
        .flatMap(({ timestamps, values }) => values[timestamps.indexOf(lastMs)] ?? []);
      assert.deepEqual([...new Set(totals)], [3]);
    },
  ));

for (const isCut of [true, false]) {
  test(`deltas without a quorum leave ${isCut ? 'a gap if the other node was running' : 'no gap if the other node was down'}`, () =>
    Scene.run(
      { nodes: 2, copies: 2, flags: { 'enable-feature': 'otlp-deltatocumulative' } },
      async (scene, [first, other]) => {
        assert.ok(first && other);
        const series = new ModelSeries(Labels.fromRecord({ job: 'shop', instance: 'i0', id: 'a' }));
        await first.receive(otlpDelta(series, scene.nowMs, 1));
        if (isCut) scene.cluster.network.cut(other.id);
        else other.kill();
        await scene.cluster.pause(20_000);
        assert.equal((await first.receive(otlpDelta(series, scene.nowMs, 1))).status, 204);
        await scene.cluster.pause(5_000);
        if (isCut) scene.cluster.network.mend(other.id);
        else await other.start();
        await scene.cluster.whole();
        await scene.cluster.pause(3_000);
        assert.deepEqual(
          scene.gaps.map(({ cause }) => cause),
          isCut ? ['total_restarted'] : [],
        );
      },
    ));
}
