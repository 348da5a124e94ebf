/** Users' queries must not hold up scrapes or rules, at the node that coordinates them or at the nodes that they read. */
import assert from 'node:assert/strict';
import { once } from 'node:events';
import { writeFileSync } from 'node:fs';
import { createServer } from 'node:http';
import type { AddressInfo } from 'node:net';
import { join } from 'node:path';
import { test } from 'node:test';
import { until } from '../../../src/lib/base/testing/until.ts';
import { query } from '../../harness/api.ts';
import { startCluster, testDirectory } from '../../harness/nodes.ts';

const intervalSeconds = 3;
/** Other programs on a busy machine may cost a slot too, so the test waits for so many in a row. Queueing would cost every one. */
const slotsInARow = 4;
const targets = 8;
const groups = 4;
/** Each reads the one before, so every query and write of a group waits for the previous one. */
const chainLength = 10;

const exposition = Array.from({ length: 50 }, (_, i) => `load{core="${i}"} ${i}\n`).join('');

const ruleGroups = Array.from({ length: groups }, (_, group) => ({
  name: `group-${group}`,
  rules: [
    ...Array.from({ length: chainLength }, (_, i) => ({
      record: `chain_${group}_${i}`,
      expr: i === 0 ? 'count(load)' : `chain_${group}_${i - 1} + 1`,
    })),
    ...Array.from({ length: 20 }, (_, i) => ({
      alert: `Alert${i}`,
      expr: `${i % 2 ? 'load' : 'none'} > 1000`,
    })),
    { alert: 'Firing', expr: `chain_${group}_0 > 0`, labels: { group: `${group}` } },
  ],
}));

/** Minutes of CPU in 30 fragments, which all run at once in every worker. */
function heavyQuery(atSeconds: number): URLSearchParams {
  const part = (_: unknown, i: number): string =>
    `sum(quantile_over_time(0.${i + 10}, (load @ ${atSeconds} * time())[10m:1s]))`;
  const range = { start: `${atSeconds - 100}`, end: `${atSeconds}`, step: '1' };
  return new URLSearchParams({ query: Array.from({ length: 30 }, part).join(' + '), ...range });
}

test('no scrape or rule evaluation is missed while 20 heavy queries run', async (context) => {
  const server = createServer((_, response) =>
    response.setHeader('content-type', 'text/plain').end(exposition),
  );
  context.after(() => server.close().closeAllConnections());
  await once(server.listen(0, '127.0.0.1'), 'listening');
  const address = `127.0.0.1:${(server.address() as AddressInfo).port}`;
  const directory = testDirectory(context);
  const [config, rules] = [join(directory, 'prometheus.yml'), join(directory, 'rules.yml')];
  writeFileSync(rules, JSON.stringify({ groups: ruleGroups }));
  const staticConfigs = Array.from({ length: targets }, (_, i) => ({
    targets: [address],
    labels: { instance: `i${i}` },
  }));
  writeFileSync(
    config,
    JSON.stringify({
      global: { scrape_interval: `${intervalSeconds}s`, evaluation_interval: `${intervalSeconds}s` },
      rule_files: [rules],
      scrape_configs: [{ job_name: 'app', static_configs: staticConfigs }],
    }),
  );
  const flags = ['--workers=2', '--query.timeout=10m', '--query.max-samples=2000000000'];
  const [loaded, other] = await startCluster(context, 2, config, flags);
  assert.ok(loaded !== undefined && other !== undefined);
  // ALERTS is written by the last rule of each group and is never backfilled.
  const isOnSchedule = async (slots: number, sinceMs: number): Promise<true | undefined> => {
    const atMs = Date.now() - intervalSeconds * 1000;
    if (atMs - slots * intervalSeconds * 1000 < sinceMs) return undefined;
    const range = `[${slots * intervalSeconds}s]`;
    const whole = (counted: string): string => `count(${counted} >= ${slots})`;
    const expr = `${whole(`sum_over_time(up${range})`)} + ${whole(`count_over_time(ALERTS${range})`)}`;
    const { data } = await query(other.url, expr, atMs / 1000);
    return data.result[0]?.value[1] === `${targets + groups}` ? true : undefined;
  };
  await until('scrapes and rules run', () => isOnSchedule(1, 0));

  const abort = new AbortController();
  context.after(() => abort.abort());
  const body = heavyQuery(Math.floor(Date.now() / 1000) - intervalSeconds);
  const ended: string[] = [];
  for (let i = 0; i < 20; i++) {
    fetch(`${loaded.url}/api/v1/query_range`, { method: 'POST', body, signal: abort.signal })
      .then(async (response) => ended.push((await response.text()).slice(0, 200)))
      .catch((error) => ended.push(String(error)));
  }
  await until('all heavy queries run', async () => {
    const metrics = await (await fetch(`${loaded.url}/metrics`)).text();
    return Number(/^prometheus_engine_queries (\S+)/m.exec(metrics)?.[1]) >= 20 ? true : undefined;
  });
  const sinceMs = Date.now();
  await until(`${slotsInARow} slots in a row of every target and group`, async () => {
    assert.deepEqual(ended, [], 'the heavy queries still run');
    await new Promise((resolve) => setTimeout(resolve, 500));
    return isOnSchedule(slotsInARow, sinceMs);
  });
});
