/** What a takeover waits for, and what its flags do in unusual combinations. */
import assert from 'node:assert/strict';
import { execFileSync } from 'node:child_process';
import { readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { test } from 'node:test';
import { hashSync } from 'bcryptjs';
import { peerPath } from '../../../../src/lib/base/testing/peer.ts';
import { freePorts } from '../../../../src/lib/base/testing/ports.ts';
import { torchring } from '../../../e2e/import/command.ts';
import { query } from '../../../harness/api.ts';
import { Server } from '../../../harness/child.ts';
import type { TestNode } from '../../../harness/node.ts';
import { startNode, TestNodes, testDirectory } from '../../../harness/nodes.ts';
import { skipWithoutPeers as skip, startReal } from '../programs.ts';
import { alertsOf, isInSync, Switch } from './switch.ts';

async function waitsFor(node: TestNode, ...causes: RegExp[]): Promise<void> {
  await node.waitFor(`waits for ${causes}`, async () => {
    const { reason = '' } =
      (await node.view()).verdict.problems.find(({ code }) => code === 'takeover_blocked') ?? {};
    return causes.every((cause) => cause.test(reason));
  });
  assert.equal(await isInSync(node), false);
}

test('a URL that has never responded blocks until an operator goes ahead, and one of Torchring does not', async (context) => {
  const [port] = await freePorts(1);
  const node = await startNode(context, [`--take-over=http://127.0.0.1:${port}`, '--workers=1']);
  await waitsFor(node, /has never responded: .*connection refused/);
  const command = (name: string) => torchring(node.data, 'cluster', name, `--url=${node.url}`);
  assert.match((await command('status')).out, /error.*The takeover waits.*takeover_blocked/);
  assert.match((await command('take-over')).out, /^The cluster took over at/);
  await node.waitFor('in sync', () => isInSync(node));
  await node.stop();
  await node.restart();
  await node.waitFor('in sync again', () => isInSync(node));
  assert.equal(node.logLines().filter((line) => line.includes('has taken over')).length, 1);

  const second = await startNode(context, [`--take-over=${node.url}`, '--workers=1']);
  await second.waitFor('in sync', () => isInSync(second));
  const { takeover, verdict } = await second.view();
  assert.deepEqual([takeover?.phase, verdict.problems], ['done', []]);
});

test('the takeover waits for room, a job, rules and an Alertmanager, and with --shadow it sends nothing', {
  skip,
}, async (context) => {
  const change = await Switch.prepare(context);
  const { world } = change;
  const [config, whole] = [join(world.directory, 'own.yml'), readFileSync(world.configFile, 'utf8')];
  writeFileSync(config, whole.replace(/^rule_files.*|^alerting.*|^- \{job_name: federation.*/gm, ''));
  world.isReadable = true;
  world.blockBytes = 1e15;
  await change.startNodes(1, [`--config.file=${config}`, '--shadow', '--web.enable-lifecycle']);
  const { node } = change;
  await waitsFor(
    node,
    /The history needs about .* GB/,
    /rules that the cluster lacks: Busy \(alerting\)/,
    /these nodes reach none: node-1/,
  );
  assert.deepEqual((await query(node.url, 'backup_done[4h]')).data.result, []);
  world.blockBytes = undefined;
  await waitsFor(node, /jobs that have no target here: federation/);

  writeFileSync(config, whole);
  assert.equal((await node.post('/-/reload')).status, 200);
  await change.hasSameAlerts();
  assert.match((await node.view()).takeover?.summary ?? '', /sends nothing because of --shadow/);
  assert.match(await (await node.get('/-/in-sync')).text(), /--shadow/);
  assert.deepEqual([...world.writers], ['Prometheus']);
});

test('the takeover waits for a retention if the default would drop history, and then imports all of it', {
  skip,
}, async (context) => {
  const nodes = new TestNodes(context);
  const seconds = (daysAgo: number): number => Math.floor(Date.now() / 1000) - daysAgo * 86_400;
  const samples = nodes.file('history.txt', `old 1 ${seconds(40)}\nold 2 ${seconds(1)}\n# EOF\n`);
  const blocks = join(nodes.directory, 'prometheus');
  execFileSync(peerPath('promtool'), ['tsdb', 'create-blocks-from', 'openmetrics', samples, blocks]);
  const [port = 0] = await freePorts(1);
  const retention = '--storage.tsdb.retention.time=90d';
  const server = await startReal(context, 'prometheus', port, [
    `--config.file=${nodes.file('prometheus.yml', '{}')}`,
    `--storage.tsdb.path=${blocks}`,
    retention,
  ]);

  const takeOver = `--take-over=${server.url}`;
  const forgetful = await nodes.start({ name: 'node', flags: [takeOver] });
  await waitsFor(forgetful, /Prometheus has 40 days of history.*--storage.tsdb.retention.time/);
  await forgetful.stop();
  const node = await nodes.add({ name: 'node', flags: [takeOver, retention] }, forgetful.ports).restart();
  await node.waitFor('in sync', () => isInSync(node));
  assert.equal((await query(node.url, 'count_over_time(old[50d])')).data.result[0]?.value?.[1], '2');
});

test('two shards behind passwords are both imported', { skip }, async (context) => {
  const directory = testDirectory(context);
  const file = (name: string, text: string): string => {
    writeFileSync(join(directory, name), text);
    return join(directory, name);
  };
  const web = file('web.yml', `basic_auth_users: {team: '${hashSync('made-up', 4)}'}\n`);
  const headers = { authorization: `Basic ${btoa('team:made-up')}` };
  const flags: string[] = [];
  for (const [shard, port] of (await freePorts(2)).entries()) {
    const config = file(
      `${shard}.yml`,
      `global: {evaluation_interval: 1s, external_labels: {shard: '${shard}'}}\nrule_files: [rules_${shard}.yml]\n`,
    );
    file(
      `rules_${shard}.yml`,
      `groups: [{name: g, rules: [{record: of_shard_${shard}, expr: vector(1)}]}]\n`,
    );
    const words = [
      `--config.file=${config}`,
      `--storage.tsdb.path=${directory}/${shard}`,
      `--web.config.file=${web}`,
    ];
    const server = new Server(
      'prometheus',
      [`--web.listen-address=127.0.0.1:${port}`, ...words],
      `${config}.log`,
      `127.0.0.1:${port}`,
      { executable: peerPath('prometheus'), headers },
    );
    context.after(() => server.kill());
    await server.restart();
    await server.waitFor('records', async () =>
      (await (await server.get(`/api/v1/query?query=of_shard_${shard}`)).text()).includes('"1"'),
    );
    flags.push(`--take-over=${server.url}`);
  }
  const own = `rule_files: [${file('own.yml', 'groups: [{name: g, rules: [{record: of_shard_0, expr: none}, {record: of_shard_1, expr: none}]}]\n')}]\n`;
  const refused = await startNode(context, [...flags, '--workers=1'], own);
  await waitsFor(refused, /has never responded: .*401/);
  await refused.kill();

  const settings = file('source.yml', 'basic_auth: {username: team, password: made-up}\n');
  const node = await startNode(
    context,
    [...flags, `--take-over.config.file=${settings}`, '--workers=1'],
    own,
  );
  await node.waitFor('in sync', () => isInSync(node));
  const { data, warnings } = await query(node.url, '{__name__=~"of_shard_."}[5m]');
  assert.equal(warnings, undefined);
  assert.deepEqual(data.result.map(({ metric }) => metric['__name__']).sort(), ['of_shard_0', 'of_shard_1']);
});

test('a wrong URL stops the rules of a new cluster, but not those of one that ran before', async (context) => {
  const nodes = new TestNodes(context);
  nodes.file('prometheus.yml', 'rule_files: [rules.yml]');
  nodes.file('rules.yml', 'groups: [{name: g, interval: 1s, rules: [{alert: A, expr: vector(1)}]}]');
  const flags = [`--take-over=http://127.0.0.1:${(await freePorts(1))[0]}`];
  const [before, fresh] = await Promise.all([
    nodes.start({ name: 'old' }),
    nodes.start({ name: 'new', flags }),
  ]);
  await before.waitFor('fires', async () => 'A' in (await alertsOf(before)));
  await waitsFor(fresh, /has never responded/);
  await Promise.all([before.stop(), fresh.stop()]);
  const [old] = await Promise.all([
    nodes.add({ name: 'old', flags }, before.ports).restart(),
    fresh.restart(),
  ]);
  for (const node of [old, fresh]) await waitsFor(node, /has never responded/);
  const evaluated = `timestamp(ALERTS) > ${Date.now() / 1000}`;
  await old.waitFor('evaluates', async () => (await query(old.url, evaluated)).data.result.length > 0);
  assert.deepEqual(await alertsOf(fresh), {});
});

test("a proxy that hides Prometheus' start time does not delay the takeover", { skip }, async (context) => {
  const change = await Switch.prepare(context, { laterSeconds: 3_600 });
  change.world.hiddenPath = '/api/v1/status/runtimeinfo';
  await change.startNodes(1);
  const { node } = change;
  const source = async () => (await node.view()).takeover?.sources[0];
  await node.waitFor('has asked Prometheus', async () => {
    const { state, error } = (await source()) ?? {};
    return state === 'answering' || Boolean(error);
  });
  assert.equal((await source())?.state, 'answering');
  change.world.isReadable = true;
  await change.inSync();
  await change.hasSameAlerts();
});
