/** Groups of the rules API, and confined groups, in a simulated cluster. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { MatchType, type RuleAuthor } from '../../../../../src/lib/model/index.ts';
import { RulesScene } from './rules_scene.ts';

const always = { alert: 'Always', expr: 'vector(1)', for: '10s' };
const group = (...rules: object[]): object => ({ name: 'a/b c', interval: '5s', rules });
const shop: RuleAuthor = {
  owners: [
    { kind: 'user', name: 'shop', selectors: [[{ type: MatchType.Equal, name: 'team', value: 'shop' }]] },
  ],
};

/** Without repeats. */
const pages = ({ sent }: RulesScene): string[] =>
  sent
    .filter(({ intent }) => intent.reason !== 'repeat interval elapsed')
    .map(({ intent }) => `${intent.groupLabels['tenant']} ${intent.reason}`)
    .sort();

test('equal groups of two tenants page once each through an edit, a reload, failovers, a restart and a recovery', () =>
  RulesScene.run({ nodes: 3 }, async (scene) => {
    const { cluster } = scene;
    for (const tenant of ['eu', 'us']) await scene.save(group(always), { tenant });
    await cluster.pause(30_000);
    const activeSince = await scene.query('ALERTS_FOR_STATE');
    const assertUndisturbed = async (): Promise<void> => {
      await cluster.pause(45_000);
      assert.deepEqual(await scene.query('last_over_time(ALERTS_FOR_STATE[10s])'), activeSince);
      assert.deepEqual(pages(scene), ['eu first notification', 'us first notification']);
    };
    await scene.save(group({ record: 'added', expr: '1' }, always), { tenant: 'eu' });
    await cluster.reload({ rules: JSON.stringify({ groups: [group({ record: 'of_file', expr: '2' })] }) });
    await assertUndisturbed();
    assert.deepEqual(await scene.query('{__name__=~"added|of_file"}'), ['added eu 1', 'of_file 2']);
    const leader = cluster.node(scene.node.cluster?.raft.leader() ?? '');
    leader.kill();
    await assertUndisturbed();
    await leader.start();
    await cluster.whole();
    for (const node of cluster.nodes) node.kill();
    await Promise.all(cluster.nodes.map((node) => node.start()));
    await assertUndisturbed();
    for (const node of cluster.nodes.slice(1)) node.kill();
    await cluster.pause(20_000);
    await assert.rejects(scene.save(group(always)), /no quorum/);
    await scene.node.use(({ recovery }) => recovery.run(['node-2', 'node-3'], true));
    // Accepts the loss of the shards that only those two had.
    await scene.node.use(({ gaps }) => gaps.change(() => []));
    await assertUndisturbed();
    assert.equal(
      (await scene.node.use(({ ruleEditor }) => ruleEditor.delete({ tenant: 'eu' }, {}))).length,
      2,
    );
    await cluster.pause(120_000);
    assert.deepEqual(await scene.query('ALERTS or added'), ['ALERTS Always firing us 1']);
  }));

test('a confined group reads, records and alerts within its selectors and series limits', () => {
  const total = { record: 'total', expr: 'sum(orders)' };
  const policy = `{tenants: {label: tenant}, series_limits: [{match: '{__name__="copy"}', max_series: 2}]}`;
  const groups = [
    { ...group(total), tenant: 'eu', partial_response_strategy: 'abort' },
    {
      ...group(total),
      name: 'federated',
      tenant: 'hq',
      source_tenants: ['eu', 'us'],
      evaluation_delay: '1s',
    },
  ];
  return RulesScene.run({ policy, rules: JSON.stringify({ namespace: 'n', groups }) }, async (scene) => {
    for (const instance of 'abcde') await scene.write({ __name__: 'orders', team: 'shop', instance }, 1);
    await scene.write({ __name__: 'orders', team: 'bank', tenant: 'eu' }, 100);
    await scene.write({ __name__: 'orders', team: 'bank', tenant: 'us' }, 1_000);
    const confined = group(
      total,
      { record: 'copy', expr: 'orders' },
      { record: 'foreign', expr: 'label_replace(orders, "team", "bank", "", "")' },
      { alert: 'Foreign', expr: 'vector(1)', labels: { team: '{{ "bank" }}' } },
      { ...always, annotations: { sum: '{{ query "sum(orders)" | first | value }}' } },
    );
    await scene.save(confined, shop);
    await scene.cluster.pause(40_000);
    assert.deepEqual(await scene.query('total or foreign'), [
      'total eu 100',
      'total hq 1100',
      'total shop 5',
    ]);
    assert.deepEqual(await scene.query('count(copy)'), ['2']);
    const sent = scene.sent.flatMap(({ alerts }) =>
      alerts.map(({ labels, annotations }) => ({ ...labels, ...annotations })),
    );
    assert.deepEqual(sent, [{ alertname: 'Always', team: 'shop', sum: '5' }]);
    // An admin's preview of the group has its restrictions too.
    for (const author of [shop, {}]) {
      const [foreign, own] = (await scene.preview([confined], { author, startMs: scene.nowMs - 30_000 }))
        .rules;
      assert.match(foreign?.error ?? '', /outside the group's selectors/);
      assert.deepEqual(
        own?.alerts.map(({ labels, periods }) => ({ ...labels, ...periods[0]?.annotations })),
        sent,
      );
    }
    await assert.rejects(scene.cluster.reload({ policy: '{}' }), /rules.yml: line 1: .*tenants section/);
  });
});

test("deleting a group marks no other tenant's series stale, even at the group's own timestamps", () =>
  RulesScene.run({}, async (scene) => {
    await scene.write({ __name__: 'orders', team: 'bank' }, 7, scene.nowMs - (scene.nowMs % 5_000));
    await scene.save(
      { ...group({ record: 'orders', expr: '1' }), align_evaluation_time_on_interval: true },
      shop,
    );
    await scene.cluster.pause(20_000);
    await scene.node.use(({ ruleEditor }) => ruleEditor.delete(shop, {}));
    await scene.cluster.pause(30_000);
    assert.deepEqual(await scene.query('orders'), ['orders bank 7']);
  }));

test("a tenant's alert inhibits only that tenant's, and a longer interval resolves nothing", () =>
  RulesScene.run({}, async (scene) => {
    await scene.save(group({ alert: 'Outage', expr: '1' }, always), { tenant: 'eu' });
    await scene.save(group(always), { tenant: 'us' });
    await scene.cluster.pause(30_000);
    await scene.save({ ...group(always), interval: '1d' }, { tenant: 'us' });
    await scene.cluster.pause(300_000);
    assert.deepEqual(pages(scene), ['eu first notification', 'us first notification']);
  }));

test("aligned groups that record one name leave each other's series alone", () =>
  RulesScene.run({}, async (scene) => {
    for (const interval of ['1m', '5s']) {
      const rules = [{ record: 'same', expr: `absent(x{of="${interval}"})` }];
      await scene.save({ name: interval, interval, align_evaluation_time_on_interval: true, rules });
      await scene.cluster.pause(interval === '1m' ? 70_000 - (scene.nowMs % 60_000) : 20_000);
    }
    assert.deepEqual(await scene.query('same'), ['same 1m 1', 'same 5s 1']);
  }));

test('a preview bounds the text of templates', () =>
  RulesScene.run({}, async (scene) => {
    const text = '{{ printf "%10000d" 1 }}'.repeat(60);
    const large = { a: text, b: text, c: text };
    const { rules } = await scene.preview(
      [group({ ...always, labels: large }, { ...always, annotations: large })],
      {},
    );
    assert.match(rules[0]?.error ?? '', /labels .* exceed/);
    assert.match(rules[1]?.alerts[0]?.periods[0]?.annotations['c'] ?? '', /too large/);
  }));

test('a stored group pages after a restart without a quorum', () =>
  RulesScene.run({ nodes: 3 }, async (scene) => {
    const { cluster, node } = scene;
    await scene.save(group(always), { tenant: 'eu' });
    for (const one of cluster.nodes) one.kill();
    await node.start();
    await cluster.pause(180_000);
    assert.deepEqual(pages(scene), ['eu first notification']);
  }));

test('a stored group pages if the quorum is lost before a follower learns of its commit', () =>
  RulesScene.run({ nodes: 3 }, async (scene) => {
    const { cluster } = scene;
    const leader = cluster.node(scene.node.cluster?.raft.leader() ?? '');
    const [down, survivor] = cluster.nodes.filter((node) => node !== leader);
    down?.kill();
    await leader.use(({ ruleEditor }) =>
      ruleEditor.save({ tenant: 'eu' }, 'rules', JSON.stringify(group(always))),
    );
    cluster.network.cut(leader.id);
    leader.kill();
    await cluster.pause(500);
    assert.deepEqual([...(survivor?.cluster?.raft.keyed('ruleGroup').entries() ?? [])], []);
    await cluster.pause(60_000);
    assert.deepEqual(pages(scene), ['eu first notification']);
  }));
