/** Takeovers from a Prometheus that has history older than the cluster's retention. */
import assert from 'node:assert/strict';
import { execFileSync } from 'node:child_process';
import { cpSync } from 'node:fs';
import { request } from 'node:http';
import { join } from 'node:path';
import { type TestContext, test } from 'node:test';
import { peerPath } from '../../../../src/lib/base/testing/peer.ts';
import { freePorts } from '../../../../src/lib/base/testing/ports.ts';
import { serve, torchring } from '../../../e2e/import/command.ts';
import { query } from '../../../harness/api.ts';
import { portsPerNode, type TestNode } from '../../../harness/node.ts';
import { TestNodes } from '../../../harness/nodes.ts';
import { skipWithoutPeers as skip, startReal } from '../programs.ts';
import { isInSync } from './switch.ts';

const testsBeganMs = Date.now();
const retention = '--storage.tsdb.retention.time=90d';
const skipped =
  /skipped Prometheus' samples from .* retention of 15d.*--storage.tsdb.retention.time=4\dd.*torchring import/;

/** Starts a Prometheus with two samples of `old`: one of this age, and one from yesterday. */
async function prepare(context: TestContext, days: number) {
  const nodes = new TestNodes(context);
  const seconds = (daysAgo: number): number => Math.floor(Date.now() / 1000 - daysAgo * 86_400);
  const samples = nodes.file('history.txt', `old 1 ${seconds(days)}\nold 2 ${seconds(1)}\n# EOF\n`);
  const directory = join(nodes.directory, 'prometheus');
  execFileSync(peerPath('promtool'), ['tsdb', 'create-blocks-from', 'openmetrics', samples, directory]);
  const [port = 0] = await freePorts(1);
  const server = await startReal(context, 'prometheus', port, [
    `--config.file=${nodes.file('prometheus.yml', '{}')}`,
    `--storage.tsdb.path=${directory}`,
    retention,
  ]);
  return { nodes, server, directory };
}

const cluster = async (node: TestNode, command: string): Promise<string> =>
  (await torchring(node.data, 'cluster', command, `--url=${node.url}`)).out;

const reaches = (node: TestNode, phase: string) =>
  node.waitFor(phase, async () => (await node.view()).takeover?.phase === phase);

const oldSamples = async ({ url }: TestNode) =>
  (await query(url, 'count_over_time(old[50d])')).data.result[0]?.value?.[1];

const logged = (node: TestNode): string[] =>
  node.logLines().filter((line) => line.includes('takeover skipped'));

async function checkTold(node: TestNode): Promise<void> {
  assert.equal(await oldSamples(node), '1');
  assert.match(await cluster(node, 'status'), skipped);
  assert.equal(logged(node).length, 1);
  assert.match(logged(node).join(), /warn/i);
}

/** Follows the guide: restarts the node with a longer retention, and imports from `source`. */
async function checkImport(
  nodes: TestNodes,
  old: TestNode,
  takeOver: string,
  source: string[],
): Promise<void> {
  await old.stop();
  const flags = [takeOver, retention, '--web.enable-admin-api'];
  const node = await nodes.add({ name: 'node', flags }, old.ports).restart();
  await node.waitFor('in sync', () => isInSync(node));
  const status = await cluster(node, 'status');
  assert.match(status, skipped, 'a longer retention imports nothing by itself');
  const [end, time] = /--end=(\S+Z)/.exec(status) ?? assert.fail(status);
  assert.ok(Date.parse(time ?? '') < testsBeganMs, 'before the first scrape');
  const imported = await torchring(nodes.directory, 'import', ...source, end, `--url=${node.url}`);
  assert.equal(imported.code, 0, imported.error);
  assert.equal(await oldSamples(node), '2');
}

test('a forced takeover names the history that it skips, and an import adds it later', {
  skip,
}, async (context) => {
  const { nodes, server } = await prepare(context, 40);
  const takeOver = `--take-over=${server.url}`;
  const forced = await nodes.start({ name: 'node', flags: [takeOver] });
  await forced.waitFor('is blocked', () => forced.hasProblem('takeover_blocked'));
  await cluster(forced, 'take-over');
  await reaches(forced, 'following');
  await checkTold(forced);

  await checkImport(nodes, forced, takeOver, ['remote-read', server.url]);
});

test('the default retention blocks also if a proxy hides /metrics, and a chosen one raises no alert', {
  skip,
}, async (context) => {
  const { nodes, server } = await prepare(context, 40);
  const proxy = await serve(context, (incoming, response) => {
    const { url, method, headers } = incoming;
    if (url === '/metrics') return void response.writeHead(404).end();
    const forwarded = request(server.url + url, { method, headers }, (reply) =>
      reply.pipe(response.writeHead(reply.statusCode ?? 502, reply.headers)),
    );
    incoming.pipe(forwarded.on('error', () => response.destroy()));
  });
  const takeOver = `--take-over=http://${proxy}`;
  const forgetful = await nodes.start({ name: 'node', flags: [takeOver] });
  await forgetful.waitFor('is blocked', () => forgetful.hasProblem('takeover_blocked'));
  await forgetful.stop();
  const flags = [takeOver, '--storage.tsdb.retention.time=15d'];
  const node = await nodes.add({ name: 'node', flags }, forgetful.ports).restart();
  await reaches(node, 'following');
  await checkTold(node);
  await node.waitFor('has no problem', async () => (await node.view()).verdict.problems.length === 0);
});

test('skipped history is named if it is in the directory of a dead Prometheus', { skip }, async (context) => {
  const { nodes, server, directory } = await prepare(context, 40);
  await server.stop();
  const takeOver = `--take-over=${server.url}`;
  const node = nodes.add({ name: 'node', flags: [takeOver] }, await freePorts(portsPerNode));
  cpSync(directory, node.data, { recursive: true });
  await node.restart();
  await node.waitFor('is blocked', () => node.hasProblem('takeover_blocked'));
  await cluster(node, 'take-over');
  await node.waitFor('has the history', async () => (await node.view()).takeover?.percent === 100);
  await checkTold(node);
  await checkImport(nodes, node, takeOver, ['prometheus', node.data]);
});

test('a block that has just passed the retention is not mentioned', { skip }, async (context) => {
  const { nodes, server } = await prepare(context, 16.6);
  const node = await nodes.start({ name: 'node', flags: [`--take-over=${server.url}`] });
  await reaches(node, 'following');
  assert.equal(await oldSamples(node), '1');
  assert.doesNotMatch(await cluster(node, 'status'), /retention/);
  assert.deepEqual(logged(node), []);
});
