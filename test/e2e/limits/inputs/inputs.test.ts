/** No single request or reply takes a node of 400 MB over its limit, or keeps it busy. The seed sets the order and the sizes. */
import assert from 'node:assert/strict';
import { readFileSync, writeFileSync } from 'node:fs';
import { type TestContext, test } from 'node:test';
import { seededRandom, shuffle } from '../../../../src/lib/base/index.ts';
import { freePorts } from '../../../../src/lib/base/testing/ports.ts';
import { until, waitMs } from '../../../../src/lib/base/testing/until.ts';
import { skipWithoutPeers as skip, startReal } from '../../../compatibility/peers/programs.ts';
import { query } from '../../../harness/api.ts';
import type { TestNode } from '../../../harness/node.ts';
import { TestNodes, testDirectory } from '../../../harness/nodes.ts';
import { serve } from '../../import/command.ts';
import { listedPods, type Replier, replyCases } from './reply_cases.ts';
import { type Request, requestCases, storedSeries } from './request_cases.ts';

const seed = Number(process.env['TORCHRING_SEED'] ?? 1);
const limitBytes = 400 * 2 ** 20;
const limitFlag = '--memory.limit=400MB';
const apis = ['lifecycle', 'otlp-receiver', 'pushgateway', 'rules-api', 'dashboards-api'];

/** Runs `work`, and checks the node's memory and CPU time meanwhile. It ends a node that is far over either. */
async function watched(
  context: TestContext,
  node: TestNode,
  work: () => Promise<void>,
  cpuSecondsMax = 10,
): Promise<void> {
  const file = (name: string): string => readFileSync(`/proc/${node.pid}/${name}`, 'utf8');
  const cpuSeconds = (): number => {
    const [user, system] = file('stat').replace(/.*\) /, '').split(' ').slice(11);
    return (Number(user) + Number(system)) / 100;
  };
  const before = cpuSeconds();
  const { promise: isOver, resolve } = Promise.withResolvers<void>();
  let [peakBytes, seconds] = [0, 0];
  const measure = (): void => {
    if (node.exit !== null) {
      resolve();
      return;
    }
    peakBytes = Math.max(peakBytes, 1024 * Number(/^RssAnon:\s*(\d+)/m.exec(file('status'))?.[1] ?? 0));
    seconds = cpuSeconds() - before;
    if (peakBytes < 1.25 * limitBytes && seconds <= cpuSecondsMax) return;
    clearInterval(watch);
    void node.kill().then(resolve);
  };
  const watch = setInterval(measure, 10);
  try {
    await Promise.race([work(), isOver]);
  } finally {
    clearInterval(watch);
    const usage = `${peakBytes >> 20} MiB, ${seconds.toFixed(1)} s of CPU time`;
    context.diagnostic(usage);
    assert.ok(peakBytes < limitBytes && seconds <= cpuSecondsMax, `seed ${seed}: ${usage}`);
  }
  assert.equal(node.exit, null);
}

/** Repeats the request while the node asks for that, as a sender does. */
function send(node: TestNode, { path, headers, body }: Request): Promise<string> {
  return until(
    'a final response',
    async () => {
      if (node.exit !== null) return 'the node has ended';
      const signal = AbortSignal.timeout(waitMs);
      const response = await fetch(node.url + path, { method: 'POST', headers, body, signal });
      const text = `${response.status} ${(await response.text()).slice(0, 1000)}`;
      return /try again later|close to its memory limit/.test(text) ? undefined : text;
    },
    { intervalMs: 1000 },
  );
}

async function configure(node: TestNode, file: string, config: object): Promise<void> {
  writeFileSync(file, JSON.stringify(config));
  const response = await node.post('/-/reload');
  assert.equal(response.status, 200, await response.text());
}

async function expectReport(
  context: TestContext,
  node: TestNode,
  file: string,
  replier: Replier,
  expected: RegExp,
): Promise<void> {
  const address = await serve(context, (_, response) =>
    response.writeHead(200, replier.headers).end(replier.body),
  );
  const logged = node.logLines().length;
  await configure(node, file, replier.config(address));
  const report = async (): Promise<string> => {
    const targets = await (await node.get('/api/v1/targets')).text();
    return [targets, JSON.stringify(await query(node.url, 'remote')), ...node.logLines().slice(logged)].join(
      '\n',
    );
  };
  await node.waitFor(
    `reports ${expected}`,
    async () => node.exit !== null || expected.test(await report()),
    waitMs,
    500,
  );
  await configure(node, file, {});
}

test('every reader of a request or a reply keeps its limits', async (context) => {
  const random = seededRandom(seed);
  const about = (size: number): number => Math.floor(size * (0.9 + random.next() / 10));
  const nodes = new TestNodes(context);
  const file = nodes.file('prometheus.yml', '{}');
  const flags = [limitFlag, '--query.lookback-delta=1h', ...apis.map((api) => `--web.enable-${api}`)];
  const routing = nodes.file('alertmanager.yml', 'route: {receiver: a}\nreceivers: [{name: a}]');
  const node = await nodes.start({
    name: 'node',
    flags: [...flags, `--alertmanager.config.file=${routing}`],
  });
  await node.ready();
  assert.match(await send(node, storedSeries()), /^204 /);
  type Prepare = (context: TestContext) => () => Promise<void>;
  const cases = [
    ...requestCases.map(([name, make, expected]): [string, Prepare] => [
      name,
      () => {
        const request = make(about);
        return async () => assert.match(await send(node, request), expected);
      },
    ]),
    ...replyCases.map(([name, make, expected]): [string, Prepare] => [
      name,
      (one) => {
        const replier = make(about);
        return () => expectReport(one, node, file, replier, expected);
      },
    ]),
  ];
  for (const [name, prepare] of shuffle(cases, random)) {
    await context.test(name, async (one) => {
      if (node.exit !== null) {
        writeFileSync(file, '{}');
        await node.restart();
      }
      const run = prepare(one);
      await watched(one, node, async () => {
        await run();
        // A worker that is still busy with the input does not respond.
        assert.equal((await query(node.url, 'count(few)')).data.result[0]?.value[1], '200');
      });
    });
  }
});

test("a takeover reads a source's list of 45,000 pods", { skip }, async (context) => {
  const nodes = new TestNodes(context);
  const config = `--config.file=${nodes.file('prometheus.yml', '{}')}`;
  const [port = 0] = await freePorts(1);
  const prometheus = await startReal(context, 'prometheus', port, [
    config,
    `--storage.tsdb.path=${testDirectory(context)}`,
  ]);
  const pods = listedPods(45_000);
  const address = await serve(context, ({ url = '' }, response) =>
    url.startsWith('/api/v1/targets')
      ? response.writeHead(200, { 'content-type': 'application/json' }).end(pods)
      : response.writeHead(307, { location: prometheus.url + url }).end(),
  );
  const node = await nodes.start({ name: 'node', flags: [limitFlag, `--take-over=http://${address}`] });
  const namesPods = async (): Promise<boolean> =>
    /\bpods\b/.test(JSON.stringify((await node.view()).takeover));
  // The time includes the node's start, and an import.
  await watched(context, node, () => node.waitFor('names the missing job', namesPods, 2 * waitMs, 500), 60);
});
