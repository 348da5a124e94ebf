/** `torchring compare` between the real Prometheus and a node. Both get their samples by remote write, so nothing is waited for. */
import assert from 'node:assert/strict';
import { writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { test } from 'node:test';
import { create, toBinary } from '@bufbuild/protobuf';
import { WriteRequestSchema } from '../../../proto/gen/prometheus/remote_pb.ts';
import { runCli } from '../../../src/cli/cli.ts';
import { snappyCompress } from '../../../src/lib/base/index.ts';
import { freePorts } from '../../../src/lib/base/testing/ports.ts';
import type { Comparison } from '../../../src/tools/compare/index.ts';
import { startCluster, testDirectory } from '../../harness/nodes.ts';
import { skipWithoutPeers, startReal } from './programs.ts';

const nowMs = Math.floor(Date.now() / 1000) * 1000;
const minute = 60_000;
const signals: Record<string, (minutes: number) => number> = {
  up: () => 1,
  requests_total: (minutes) => 1000 * (minutes + 60) + 900 * Math.sin(minutes),
  queue: (minutes) => 10 + 9 * Math.sin(minutes / 3),
};

/** A scrape every minute, between two times that are given in minutes from now. */
async function write(
  url: string,
  job: string,
  [from, to]: readonly [number, number],
  metrics = signals,
): Promise<void> {
  const timeseries = Object.entries(metrics).map(([name, signal]) => ({
    labels: [
      { name: '__name__', value: name },
      { name: 'job', value: job },
    ],
    samples: Array.from({ length: to - from }, (_, index) => ({
      timestamp: BigInt(nowMs + (from + index) * minute),
      value: signal(from + index),
    })),
  }));
  const body = snappyCompress(toBinary(WriteRequestSchema, create(WriteRequestSchema, { timeseries })));
  const response = await fetch(`${url}/api/v1/write`, { method: 'POST', body });
  assert.equal(response.status, 204, await response.text());
}

test('compare tells scrape offsets from differences, and is exact on equal history', {
  skip: skipWithoutPeers,
}, async (context) => {
  const folder = testDirectory(context);
  const file = (name: string, text: string): string => {
    writeFileSync(join(folder, name), text);
    return join(folder, name);
  };
  const config = file('prometheus.yml', 'storage: {tsdb: {out_of_order_time_window: 2h}}');
  const flags = ['--web.enable-remote-write-receiver'];
  const [port = 0] = await freePorts(1);
  const { url: a } = await startReal(context, 'prometheus', port, [
    ...flags,
    `--config.file=${config}`,
    `--storage.tsdb.path=${folder}/data`,
  ]);
  const b = (await startCluster(context, 1, config, flags))[0]?.url ?? '';
  const rules = file('rules.yml', 'groups: [{name: g, rules: [{alert: Long, expr: "queue > 100"}]}]');
  const exprs = ['rate(requests_total{job="$job"}[$__rate_interval])', 'avg_over_time(queue[1h])', 'sum('];
  const templating = { list: [{ name: 'job', type: 'query', query: 'label_values(up, job)' }] };
  const dashboard = file(
    'd.json',
    JSON.stringify({ title: 'D', templating, panels: [{ targets: exprs.map((expr) => ({ expr })) }] }),
  );
  const compare = async (...words: string[]) => {
    let out = '';
    const print = (text: string): void => {
      out += text;
    };
    const code = await runCli(['compare', a, b, rules, dashboard, ...words], {
      out: print,
      error: words.includes('--json') ? () => {} : print,
    });
    return { code, out };
  };
  const outcomes = async (...words: string[]) => {
    const { code, out } = await compare('--json', ...words);
    return [code, ...(JSON.parse(out) as Comparison).queries.map(({ outcome }) => outcome)];
  };
  assert.match((await compare()).out, /Neither server has data/);

  await write(a, 'api', [-55, 0]);
  await write(b, 'api', [-29.5, -0.5]);
  assert.deepEqual(await outcomes(), [0, 'empty', 'close', 'close', 'history', 'failed']);

  await write(b, 'api', [-55, -30]);
  const history = ['--exact', `--start=${nowMs / 1000 - 3600}`, `--end=${nowMs / 1000 - 1800 - 1}`];
  assert.deepEqual(await outcomes(...history), [0, 'empty', 'equal', 'equal', 'equal', 'failed']);
  assert.equal((await compare('--exact', '--end=5m')).code, 3);

  await write(a, 'web', [-55, 0]);
  await write(b, 'web', [-55, 0], {
    up: () => 1,
    queue: (minutes) => 1.5 * (signals['queue']?.(minutes) ?? 0),
  });
  const { code, out } = await compare();
  assert.equal(code, 3);
  assert.match(out, /1 series of job "web" only on A\n +Metrics: requests_total\n/);
  assert.match(
    out,
    /rules.yml: alert Long, operand\n +queue\n +1 of 2 series differ\n +queue\{job="web"\} at /,
  );
  assert.match(
    (await compare(...history)).out,
    /1 series of job "web" with different samples\n +Metrics: queue\n/,
  );
  assert.equal((await compare('--ignore={job="web"}')).code, 0);
});
