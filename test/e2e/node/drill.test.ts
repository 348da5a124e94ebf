/** `torchring cluster drill` and `torchring local --drill` with real nodes. */
import assert from 'node:assert/strict';
import { execFile, spawn } from 'node:child_process';
import { once } from 'node:events';
import { createServer } from 'node:http';
import type { AddressInfo } from 'node:net';
import { text } from 'node:stream/consumers';
import { type TestContext, test } from 'node:test';
import { promisify } from 'node:util';
import { freePortRange } from '../../../src/lib/base/testing/ports.ts';
import { until } from '../../../src/lib/base/testing/until.ts';
import { currentProgram } from '../../harness/node.ts';
import { testDirectory } from '../../harness/nodes.ts';
import { ProcessCluster, type ProcessNode } from './process_cluster.ts';

/** Every alert pages at once. */
async function startCluster(context: TestContext, nodes: number, flags: string[] = []) {
  const pages: string[] = [];
  const hook = createServer(async (request, response) => {
    pages.push(await text(request));
    response.end();
  }).listen(0, '127.0.0.1');
  await once(hook, 'listening');
  context.after(() => hook.close().closeAllConnections());
  const address = `127.0.0.1:${(hook.address() as AddressInfo).port}`;
  const files = {
    'prometheus.yml': '',
    'alertmanager.yml': `route: {receiver: all, group_wait: 0s, group_interval: 1s}
receivers: [{name: all, webhook_configs: [{url: "http://${address}"}]}]`,
  };
  const cluster = await ProcessCluster.start(nodes, nodes, {
    files,
    flags: ['--cluster.shards=8', ...flags],
  });
  context.after(() => cluster.close());
  for (const { url } of cluster.nodes)
    await until('in sync', async () => (await fetch(`${url}/-/in-sync`)).ok || undefined);
  return { first: cluster.nodes[0] as ProcessNode, last: cluster.nodes.at(-1) as ProcessNode, pages };
}

function startDrill(context: TestContext, ...words: string[]) {
  const child = spawn(process.execPath, [currentProgram, 'cluster', 'drill', '--json', ...words]);
  context.after(() => child.kill('SIGKILL'));
  const [result, exit] = [text(child.stdout), once(child, 'exit')];
  let progress = '';
  child.stderr.on('data', (chunk) => {
    progress += chunk;
  });
  return {
    shows: (pattern: RegExp) =>
      until(String(pattern), async () => {
        if (!pattern.test(progress)) throw new Error(progress);
        return true;
      }),
    async end() {
      child.kill('SIGINT');
      return { code: (await exit)[0], ...JSON.parse(await result), progress };
    },
  };
}

async function newestCanary({ url }: ProcessNode): Promise<number> {
  const body = await (await fetch(`${url}/api/v1/query?query=min(torchring_drill_canary)`)).json();
  return Number((body as { data: { result: { value: unknown[] }[] } }).data.result[0]?.value[1] ?? 0);
}

test('a drill outlives the node that it was given, and sends no page', async (context) => {
  const { first, last, pages } = await startCluster(context, 3);
  const drill = startDrill(context, `--url=${first.url}`);
  await drill.shows(new RegExp(`through .*${last.url}.*routed to no receiver`, 's'));
  const before = await newestCanary(last);
  await first.kill();
  await drill.shows(/node-1 is down/);
  await until('more writes', async () => (await newestCanary(last)) > before + 8 || undefined);
  const result = await drill.end();
  assert.deepEqual([result.code, result.outcome, result.alertFlaps], [0, 'passed', 0], result.progress);
  assert.ok(result.acknowledged > 8 * 64 && result.queries.complete > 0);
  assert.deepEqual(pages, []);
});

test('a drill pages when asked, and reports the wiped disk of the only replica', async (context) => {
  const { first, pages } = await startCluster(context, 1, ['--cluster.replication-factor=1']);
  const drill = startDrill(context, `--url=${first.url}`, '--settle=0s', '--notify', '--alert.label=team=a');
  await until('the page', async () => pages[0]);
  assert.match(pages[0] ?? '', /"alertname":"TorchringDrill".*"team":"a"/);
  await drill.shows(/Stop, kill/);
  await first.kill();
  first.loseDisk();
  await first.start();
  await drill.shows(/lacks \d+ acknowledged samples/);
  await drill.shows(/The canary alert (is missing|started anew)/);
  const result = await drill.end();
  assert.deepEqual([result.code, result.failed], [3, ['lost', 'silent', 'flaps']], result.progress);
  assert.ok(result.audit.lost >= 64);
});

test('local --drill injects its faults and measures scrapes', async () => {
  const words = ['local', '--nodes=1', `--base-port=${await freePortRange()}`, '--drill=restart'];
  const { stdout } = await promisify(execFile)(process.execPath, [
    currentProgram,
    ...words,
    '--',
    '--workers=1',
  ]);
  assert.match(stdout, /> Restarting the leader.*> All nodes are in sync.*\nPASSED\.\n$/s);
  assert.match(stdout, /Longest scrape gap +[\d.]+ s at an interval of 1\.0 s/);
});

test('local --drill is inconclusive if it is interrupted before its last fault has ended', async (context) => {
  const words = ['local', '--nodes=1', `--base-port=${await freePortRange()}`, '--drill=restart,restart'];
  const data = `--data=${testDirectory(context)}/drill`;
  const child = spawn(process.execPath, [currentProgram, ...words, data, '--', '--workers=1']);
  context.after(() => child.kill());
  let out = '';
  child.stdout.on('data', (chunk) => {
    out += chunk;
    if (out.includes('> All nodes are in sync') && !child.killed) child.kill('SIGINT');
  });
  const [error, [code]] = await Promise.all([text(child.stderr), once(child, 'close')]);
  assert.equal(code, 1, out);
  assert.match(error, /not all faults were injected: interrupted/);
  assert.match(out, /\nINCONCLUSIVE: not all faults were injected\.\n/);
  assert.doesNotMatch(out, /PASSED/);
});
