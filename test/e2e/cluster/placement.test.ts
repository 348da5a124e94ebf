/**
 * A target of some thousand series, whose placement rule comes and goes by reload while it is scraped: its series spread over
 * the nodes, and every node gives the right answer at any moment.
 */
import assert from 'node:assert/strict';
import { once } from 'node:events';
import { createServer } from 'node:http';
import type { AddressInfo } from 'node:net';
import { after, before, test } from 'node:test';
import { until } from '../../../src/lib/base/testing/until.ts';
import type { JobPlacementView } from '../../../src/server/api/index.ts';
import { query, settledTime, targets } from '../../harness/api.ts';
import type { TestNode } from '../../harness/node.ts';
import { TestNodes } from '../../harness/nodes.ts';
import { startSettled, viewOf } from './self_scraping.ts';

const nodeCount = 3;
const seriesCount = 3_000;

const target = createServer((_, response) => {
  response.setHeader('content-type', 'text/plain; version=0.0.4');
  const lines = Array.from({ length: seriesCount }, (_, i) => `work{path="/${i}"} 1\n`);
  response.end(lines.join(''));
});
let instance = '';
const cluster = new TestNodes();
let hasFailed = true;

const configured = (placement: string): string => `
global: {scrape_interval: 2s}
scrape_configs:
  - job_name: big
    static_configs: [{targets: ["${instance}"]}]
    ${placement}
`;

before(async () => {
  target.listen(0, '127.0.0.1');
  await once(target, 'listening');
  instance = `127.0.0.1:${(target.address() as AddressInfo).port}`;
  cluster.file('prometheus.yml', configured(''));
  await startSettled(await cluster.addCluster(nodeCount));
});

after(async () => {
  if (hasFailed) process.stderr.write(`${cluster.logs()}\n`);
  await cluster.close();
  target.close();
  target.closeAllConnections();
});

/** The node's value for an expression, 0 if empty; undefined if it reports an error or an incomplete result. */
async function valueAt({ url }: TestNode, expr: string, atSeconds?: number): Promise<number | undefined> {
  const reply = await query(url, expr, atSeconds);
  if (reply.status !== 'success' || reply.warnings !== undefined) return undefined;
  return Number(reply.data.result[0]?.value[1] ?? 0);
}

/**
 * Every series has the value 1: one that is counted twice, or not at all, shows. Over the last minutes, since on a busy machine
 * a scrape may fail, which ends all series until the next.
 */
const expressions = (): readonly string[] => [
  'sum(max_over_time(work[5m]))',
  'count(last_over_time(work[5m]))',
  `count(last_over_time(work{job="big", instance="${instance}"}[5m]))`,
  'count(max_over_time(work[5m]) * max_over_time(work[5m]))',
  'max_over_time(count(last_over_time(work[5m]))[5s:1s])',
  'count(count by (path) (last_over_time(work[5m])))',
  `${seriesCount} * count(last_over_time(up{job="big"}[5m]))`,
];

/**
 * Asks all nodes side by side, again and again, until `isDone`; every result has to be right. Returns how many there
 * were.
 */
async function rightUntil(what: string, isDone: () => Promise<boolean>): Promise<number> {
  let responses = 0;
  let isOver = false;
  const ask = async (node: TestNode): Promise<void> => {
    for (let i = 0; !isOver; i++) {
      const expr = expressions()[i % expressions().length] as string;
      const value = await valueAt(node, expr);
      if (value === undefined) continue;
      assert.equal(value, seriesCount, `${expr} at ${node.name}, until ${what}`);
      responses++;
    }
  };
  const done = until(what, async () => (await isDone()) || undefined).finally(() => {
    isOver = true;
  });
  await Promise.all([done, ...cluster.all.map(ask)]);
  return responses;
}

const reload = ({ pid }: TestNode): void => {
  process.kill(pid, 'SIGHUP');
};

const isPlaced = async (labels: readonly string[]): Promise<boolean> => {
  const views = await Promise.all(cluster.all.map(viewOf));
  const isRight = (placement: readonly JobPlacementView[] | undefined): boolean =>
    placement?.[0]?.job === 'big' && placement[0].settled && placement[0].labels.join() === labels.join();
  return views.every((view) => isRight(view?.placement));
};

/** Series in memory, by node. */
async function headSeries(): Promise<number[]> {
  return Promise.all(
    cluster.all.map(async ({ url }) => {
      const text = await (await fetch(`${url}/metrics`)).text();
      return Number(/^prometheus_tsdb_head_series (\d+)$/m.exec(text)?.[1]);
    }),
  );
}

test('a target is spread over the nodes and gathered again, and no result is ever wrong', async (context) => {
  await until('the target is scraped', async () => {
    // The subquery is empty until a whole second follows the first scrape.
    const values = await Promise.all(
      cluster.all.flatMap((node) => expressions().map((expr) => valueAt(node, expr))),
    );
    return values.every((value) => value === seriesCount) || undefined;
  });
  const [first, second, third] = cluster.all;
  assert.ok(first && second && third);
  await until(
    'two nodes have it all',
    async () => (await headSeries()).filter((count) => count > seriesCount / 2).length === 2 || undefined,
  );

  cluster.file('prometheus.yml', configured('placement_labels: [path]'));
  reload(first);
  reload(second);
  const startMs = performance.now();
  const before = await rightUntil('the rule is in force', () => isPlaced(['path']));
  const forceMs = Math.round(performance.now() - startMs);
  const isSpread = async (): Promise<boolean> =>
    (await headSeries()).every((count) => count > seriesCount / nodeCount / 2);
  const during = await rightUntil('every node has its share', isSpread);
  context.diagnostic(
    `in force after ${forceMs} ms and ${before} right answers, in effect after ${during} more`,
  );

  cluster.file('prometheus.yml', configured(''));
  for (const node of cluster.all) reload(node);
  await rightUntil('the rule is gone', () => isPlaced([]));
  hasFailed = false;
});

test('a node that was down during a change brings back what it had, and nothing counts twice', async () => {
  hasFailed = true;
  const [first, second] = cluster.all;
  const owner = (await targets(first?.url ?? '')).find(({ labels }) => labels['job'] === 'big')?.node;
  const away = cluster.all.find(({ name }) => name === owner) ?? second;
  assert.ok(first && second && away);
  await away.kill();
  cluster.file('prometheus.yml', configured('placement_labels: [path]'));
  const staying = cluster.all.filter((node) => node !== away);
  for (const node of staying) reload(node);
  await until('the rule is in force, though not at every node', async () => {
    const views = await Promise.all(staying.map(viewOf));
    const isHere = views.every((view) => view?.placement[0]?.labels.join() === 'path');
    return (isHere && views.every((view) => view?.placement[0]?.settled === false)) || undefined;
  });
  away.start();
  const atSeconds = await settledTime(staying[0]?.url ?? '');
  const samples = 'sum(count_over_time(work[1h]))';
  // The killed node may have stored a last scrape that its replica gets only by anti-entropy.
  await until('complete and equal results at every node', async () => {
    if (!(await isPlaced(['path']))) return undefined;
    const counts = await Promise.all(cluster.all.map((node) => valueAt(node, samples, atSeconds)));
    if (counts.includes(undefined) || new Set(counts).size > 1) throw new Error(`samples by node: ${counts}`);
    return true;
  });
  await rightUntil('once more', async () => true);
  hasFailed = false;
});
