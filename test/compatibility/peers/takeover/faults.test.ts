/** Takeovers from a pair, and those in which a node or Prometheus fails. */
import assert from 'node:assert/strict';
import { readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { test } from 'node:test';
import { query } from '../../../harness/api.ts';
import type { Server } from '../../../harness/child.ts';
import type { TestNode } from '../../../harness/node.ts';
import { skipWithoutPeers as skip } from '../programs.ts';
import { alertsOf, isInSync, Switch } from './switch.ts';

/** The node that reports the takeover as its problem. */
async function importerOf({ node, nodes }: Switch, except?: TestNode): Promise<TestNode> {
  const asked = nodes.find((one) => one !== except) ?? node;
  let importer: TestNode | undefined;
  await asked.waitFor('one node imports', async () => {
    const { problems = [], takeover } = await asked.view();
    const [first, ...others] = problems.filter(({ code }) => code === 'takeover_running');
    importer = nodes.find((one) => one.id === first?.node && one !== except);
    return takeover?.phase === 'importing' && others.length === 0 && importer !== undefined;
  });
  return importer as TestNode;
}

async function hasCopiedAlerts({ node }: Switch): Promise<void> {
  await node.waitFor('has copied the alerts', () =>
    node.logLines().some((line) => line.includes('Copied the alerts')),
  );
}

test('from a pair that shares the pushed samples, with a node killed during the import', {
  skip,
}, async (context) => {
  const change = await Switch.prepare(context, { replicas: 2, laterSeconds: 60 });
  const { world } = change;
  world.route = (count) => (world.replicas[(count >> 3) % 2] as Server).url;
  await change.startNodes(3);
  const killed = await importerOf(change);
  const killedMs = Date.now();
  await killed.kill();
  await importerOf(change, killed);
  world.isReadable = true;
  await killed.restart();
  const down = { fromMs: killedMs, toMs: Date.now() };
  await change.inSync();
  await change.hasSameAlerts();
  await change.checkHistory();

  // The load balancer now has a node and the first Prometheus.
  world.route = (count) => ((count >> 1) % 2 === 0 ? world.prometheus : change.node).url;
  await change.replace(1);
  await change.checkPushes();
  const stoppedMs = Date.now();
  world.route = () => change.node.url;
  await change.replace(0);
  await change.checkPages();
  await change.checkPushes();
  await change.checkSeam(stoppedMs, down);
  await change.checkStatus();
});

test('Prometheus restarts during the import, and keeps its rule file at another path', {
  skip,
}, async (context) => {
  const change = await Switch.prepare(context);
  const { world } = change;
  const [rules, config] = [join(world.directory, 'own_rules.yml'), join(world.directory, 'own.yml')];
  writeFileSync(rules, readFileSync(join(world.directory, 'rules.yml')));
  writeFileSync(config, readFileSync(world.configFile, 'utf8').replace('/rules.yml', '/own_rules.yml'));
  await change.startNodes(1, [`--config.file=${config}`]);
  await hasCopiedAlerts(change);
  const before = await alertsOf(world.prometheus);
  await Promise.all(
    [world.prometheus, world.reference as Server].map((one) => one.kill().then(() => one.restart())),
  );
  assert.equal(await isInSync(change.node), false);
  world.isReadable = true;
  await change.inSync();
  await change.node.waitFor(
    'has the alerts',
    async () => (await alertsOf(change.node))['Pending'] !== undefined,
  );
  const after = await alertsOf(change.node);
  assert.equal(after['Firing'], before['Firing']);
  assert.equal(after['Pending']?.split(' ')[1], before['Pending']?.split(' ')[1]);

  await change.checkHistory();
  world.route = () => change.node.url;
  await change.checkPushes();
  await world.prometheus.stop();
  // The reference's restart has reset its own timers.
  await change.checkPages([]);
  await change.checkStatus();
});

test('Prometheus dies for good during the import', { skip }, async (context) => {
  const change = await Switch.prepare(context, { resendDelay: '1m', laterSeconds: 300 });
  const { world } = change;
  await change.startNodes(1);
  const { node } = change;
  await hasCopiedAlerts(change);
  const before = await alertsOf(world.prometheus);
  await world.prometheus.kill();
  world.route = () => node.url;
  await node.waitFor('counts down', async () =>
    /Unless it returns/.test((await node.view()).takeover?.summary ?? ''),
  );
  assert.equal(await isInSync(node), false);

  await change.inSync();
  world.levels['incident'] = 1;
  await change.paged('Incident', 'firing');
  // Without the history, the rule `Busy` finds nothing.
  assert.deepEqual((await query(node.url, 'job:jobs:increase1h > 1000')).data.result, []);
  const after = await alertsOf(node);
  for (const name of ['Firing', 'Busy', 'Pending', 'Kept']) assert.equal(after[name], before[name], name);
  assert.match((await node.view()).takeover?.summary ?? '', /The history of .* before .* is missing/);
  assert.ok(await node.hasProblem('takeover_incomplete'));
  assert.match((await query(node.url, 'jobs_total[1h]')).warnings?.join() ?? '', /history is not imported/);

  await change.replace(0);
  await change.checkStatus();
  // The workers learn a moment after the status that the gap has ended.
  await node.waitFor('stops warning', async () => !(await query(node.url, 'jobs_total[1h]')).warnings);
  await change.checkPushes();
  const { data, warnings } = await query(node.url, 'count_over_time(backup_done[4h])');
  assert.deepEqual([data.result[0]?.value[1], warnings], ['360', undefined]);
  const old = world.pages.team.filter(({ alertname }) => alertname in before);
  assert.deepEqual(
    old.map(({ status }) => status),
    ['firing', 'firing', 'firing'],
  );
});

test('going back to Prometheus and forward again imports the time between', { skip }, async (context) => {
  const change = await Switch.prepare(context, { laterSeconds: 45 });
  const { world } = change;
  world.isReadable = true;
  await change.startNodes(1);
  const { node } = change;
  await change.inSync();
  await change.hasSameAlerts();
  await node.stop();
  const stoppedMs = Date.now();
  await change.paged('Pending', 'firing');
  await change.paged('Kept', 'resolved');
  await world.prometheus.waitFor('runs alone for a minute', () => Date.now() > stoppedMs + 61_000);

  world.isReadable = false;
  await node.restart();
  await node.waitFor('imports again', async () => (await node.view()).takeover?.phase === 'importing');
  assert.equal(await isInSync(node), false);
  assert.deepEqual(await alertsOf(node), {});
  world.isReadable = true;
  await change.inSync();
  await change.hasSameAlerts();
  await change.checkSeam(Date.now() - 2_000);
  world.route = () => node.url;
  await change.checkPushes();
  await world.prometheus.stop();
  const endedMs = Date.now();
  await node.waitFor('runs alone for a minute', () => Date.now() > endedMs + 61_000);

  // The flag stays set, and the URL is unreachable.
  await node.stop();
  await node.restart();
  await change.inSync();
  await change.checkPages();
  await change.checkStatus();

  // The way back, just after that restart: the rules keep running, with the samples that senders write to Prometheus.
  const { takenOverAt } = (await node.view()).takeover ?? {};
  await world.prometheus.restart();
  world.route = () => world.prometheus.url;
  const count = world.acknowledged.length;
  await node.waitFor('the sender goes on', () => world.acknowledged.length > count + 8);
  await change.checkPushes();
  assert.equal((await node.view()).takeover?.takenOverAt, takenOverAt);
});

test('a cluster that was down keeps paging if Prometheus has no Alertmanager', { skip }, async (context) => {
  const change = await Switch.prepare(context, {});
  const { world } = change;
  world.isReadable = true;
  await change.startNodes(1);
  const { node } = change;
  await change.inSync();
  await node.stop();
  const stoppedMs = Date.now();
  // Prometheus keeps this file in memory, and the node reads the original.
  const config = readFileSync(world.configFile, 'utf8');
  writeFileSync(world.configFile, config.replace(/^alerting:.*$/m, ''));
  await world.prometheus.stop();
  await world.prometheus.restart();
  writeFileSync(world.configFile, config);
  await world.prometheus.waitFor('runs alone for a minute', () => Date.now() > stoppedMs + 61_000);

  // A new takeover could never end.
  world.isReadable = false;
  await node.restart();
  await node.waitFor('has asked Prometheus', async () => {
    return (await node.view()).takeover?.sources[0]?.state === 'answering';
  });
  world.levels['incident'] = 1;
  await change.paged('Incident', 'firing');
  assert.notEqual((await node.view()).takeover?.takenOverAt, null);
});
