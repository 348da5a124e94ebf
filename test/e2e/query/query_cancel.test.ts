/** An abandoned heavy query stops on every node that works on it, not only on the queried one. */
import assert from 'node:assert/strict';
import { writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { test } from 'node:test';
import { until } from '../../../src/lib/base/testing/until.ts';
import { Labels, type SeriesColumns } from '../../../src/lib/model/index.ts';
import { randomData, requestsOf } from '../../compatibility/peers/promql/data.ts';
import type { TestNode } from '../../harness/node.ts';
import { startCluster, testDirectory } from '../../harness/nodes.ts';

const nodeCount = 3;
/** The CPU that the query uses on each node, and the CPU that an idle node may use in the same time. */
const busySeconds = 0.5;
const blockRangeMs = 1000;
const idleSeconds = 0.2;
/** The CPU that a node may use until it stops: each worker finishes its current series, and one or two more. */
const stoppingSeconds = 4;

const startMs = Math.floor(Date.now() / 60_000) * 60_000 - 40 * 60_000;
/** So many that each node owns some. */
const targets = 24;
const manyTimes = (part: (quantile: string) => string): string =>
  Array.from({ length: 30 }, (_, i) => part(`quantile_over_time(0.${i + 10}, (queue * 2)[1h:1s])`)).join(
    ' + ',
  );
/** Sorts windows of 3,600 values at 8,000 steps for each target, many times: tens of seconds at each node. */
const heavy = {
  query: manyTimes((quantile) => `sum(${quantile})`),
  start: String(startMs / 1000 + 400),
  end: String(startMs / 1000 + 1200),
  step: '0.1',
};

/** Estimated as small, with few series and one step, so it goes over worker streams first. */
const deceptive = {
  query: manyTimes((quantile) => `sum(max_over_time(${quantile}[800s:100ms]))`),
  start: heavy.end,
  end: heavy.end,
};

/** One series of each target. */
function queues(): SeriesColumns[] {
  const one = randomData(7, startMs).find(({ labels }) => labels.metricName === 'queue');
  assert.ok(one !== undefined);
  return Array.from({ length: targets }, (_, i) => {
    return { ...one, labels: Labels.fromRecord({ __name__: 'queue', instance: `${i}:1`, job: 'api' }) };
  });
}

async function cpuSeconds({ url }: TestNode): Promise<number> {
  const text = await (await fetch(`${url}/metrics`)).text();
  const found = /^process_cpu_seconds_total (\S+)/m.exec(text)?.[1];
  assert.ok(found !== undefined, 'the node counts its processor time');
  return Number(found);
}

/** So many have used processors since `before`. */
async function atWork(count: number, nodes: readonly TestNode[], before: readonly number[]): Promise<void> {
  await until(`work at ${count} nodes`, async () => {
    const now = await Promise.all(nodes.map(cpuSeconds));
    return now.filter((cpu, i) => cpu - (before[i] as number) > busySeconds).length >= count
      ? true
      : undefined;
  });
}

/** None uses more for a while than a node that has nothing to do. */
async function allRest(nodes: readonly TestNode[]): Promise<void> {
  await until('rest at every node', async () => {
    const before = await Promise.all(nodes.map(cpuSeconds));
    await new Promise((resolve) => setTimeout(resolve, blockRangeMs));
    const after = await Promise.all(nodes.map(cpuSeconds));
    return after.every((cpu, i) => cpu - (before[i] as number) < idleSeconds) ? true : undefined;
  });
}

/** By the processor's time, not the wall's: the machine may be busy, and in the end any query is over. */
async function allStop(nodes: readonly TestNode[]): Promise<void> {
  const before = await Promise.all(nodes.map(cpuSeconds));
  await allRest(nodes);
  const used = (await Promise.all(nodes.map(cpuSeconds))).map((cpu, i) => cpu - (before[i] as number));
  assert.ok(Math.max(...used) < stoppingSeconds, `the nodes went on for ${used.join(', ')} s`);
}

test('a query that its client gives up, or that runs out of time, stops at all nodes', async (context) => {
  const config = join(testDirectory(context), 'prometheus.yml');
  writeFileSync(config, 'global: {}\n');
  const nodes = await startCluster(context, nodeCount, config, [
    '--workers=2',
    '--query.max-samples=1000000000',
  ]);
  const [asked] = nodes;
  assert.ok(asked !== undefined);
  for (const body of requestsOf(queues(), startMs)) {
    const headers = { 'content-encoding': 'snappy', 'content-type': 'application/x-protobuf' };
    const { status } = await fetch(`${asked.url}/api/v1/write`, { method: 'POST', body, headers });
    assert.equal(status, 204);
  }
  const ask = (more: Record<string, string>, signal?: AbortSignal): Promise<Response> =>
    fetch(`${asked.url}/api/v1/query_range`, {
      method: 'POST',
      body: new URLSearchParams({ ...heavy, ...more }),
      ...(signal === undefined ? {} : { signal }),
    });
  const used = (): Promise<number[]> => Promise.all(nodes.map(cpuSeconds));
  await allRest(nodes);
  for (const query of [heavy, deceptive]) {
    const abort = new AbortController();
    const before = await used();
    const given = ask(query, abort.signal).then(
      (response) => response.text(),
      () => 'given up',
    );
    // Not every node gets a part of a small query.
    await atWork(query === heavy ? nodeCount : 2, nodes, before);
    abort.abort();
    assert.equal(await given, 'given up');
    await allStop(nodes);
  }
  const atSecond = await used();
  const late = ask({ timeout: '4s' });
  await atWork(nodeCount, nodes, atSecond);
  assert.equal((await late).status, 503);
  await allStop(nodes);
});
