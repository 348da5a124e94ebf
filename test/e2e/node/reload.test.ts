/** What a reload of a real node does to the scraping of real targets, seen by the targets and in the stored samples. */

import assert from 'node:assert/strict';
import { once } from 'node:events';
import { writeFileSync } from 'node:fs';
import { createServer } from 'node:http';
import type { AddressInfo } from 'node:net';
import { join } from 'node:path';
import { type TestContext, test } from 'node:test';
import { until } from '../../../src/lib/base/testing/until.ts';
import type { Child } from '../../harness/child.ts';
import { replaceFile } from '../../harness/files.ts';
import { startNode, testDirectory } from '../../harness/nodes.ts';

const intervalMs = 500;
/** How far apart two scrapes may be on a busy machine and still be neighbours. */
const gapMsMax = intervalMs * 1.8;

/** How long the slow path takes to answer: long enough for a reload to come in between. */
const slowMs = 300;
const slowPath = '/stays';

/** A target that remembers when it was scraped, by path. */
class CountingTarget {
  readonly #times = new Map<string, number[]>();
  /** Scrapes that the node broke off. */
  broken = 0;
  #server = createServer();

  async start(context: TestContext): Promise<string> {
    this.#server = createServer((request, response) => {
      const path = request.url ?? '';
      this.#times.set(path, [...this.times(path), performance.now()]);
      response.on('close', () => {
        if (!response.writableFinished) this.broken++;
      });
      response.setHeader('content-type', 'text/plain; version=0.0.4');
      setTimeout(() => response.end(`value{path="${path}"} 1\n`), path === slowPath ? slowMs : 0);
    }).listen(0, '127.0.0.1');
    await once(this.#server, 'listening');
    context.after(() => {
      this.#server.close();
      this.#server.closeAllConnections();
    });
    return `127.0.0.1:${(this.#server.address() as AddressInfo).port}`;
  }

  times(path: string): number[] {
    return this.#times.get(path) ?? [];
  }

  scraped(path: string, count: number): Promise<unknown> {
    const from = this.times(path).length;
    return until(
      `${count} scrapes of ${path}`,
      async () => this.times(path).length >= from + count || undefined,
    );
  }
}

interface World {
  readonly url: string;
  readonly target: CountingTarget;
  readonly address: string;
  readonly node: Child;
  write(text: string): void;
}

async function start(
  context: TestContext,
  config: (address: string) => string,
  flags: readonly string[] = [],
): Promise<World> {
  const directory = testDirectory(context);
  const target = new CountingTarget();
  const address = await target.start(context);
  const file = join(directory, 'prometheus.yml');
  writeFileSync(file, config(address));
  const node = await startNode(context, [
    `--config.file=${file}`,
    '--web.enable-lifecycle',
    '--workers=1',
    ...flags,
  ]);
  // An automatic reload that saw the file truncated would count as failed.
  const write = (text: string): void => replaceFile(file, text);
  return { url: node.url, target, address, node, write };
}

const reload = (url: string): Promise<Response> => fetch(`${url}/-/reload`, { method: 'POST' });

async function metric(url: string, name: string): Promise<number> {
  const text = await (await fetch(`${url}/metrics`)).text();
  return Number(new RegExp(`^${name} (.*)$`, 'm').exec(text)?.[1]);
}

async function matrix(url: string, expr: string): Promise<Record<string, [number, string][]>> {
  const now = Date.now() / 1000;
  const reply = (await (
    await fetch(`${url}/api/v1/query?query=${encodeURIComponent(expr)}&time=${now}`)
  ).json()) as {
    data: { result: { metric: Record<string, string>; values: [number, string][] }[] };
  };
  return Object.fromEntries(
    reply.data.result.map(({ metric: labels, values }) => [labels['path'] ?? '', values]),
  );
}

const jobs = (address: string, ...all: { path: string; interval?: number; extra?: string }[]): string =>
  `global: {scrape_interval: ${intervalMs}ms}\nscrape_configs:\n${all
    .map(
      ({ path, interval = intervalMs, extra = '' }) =>
        `- {job_name: ${path}, metrics_path: /${path}, scrape_interval: ${interval}ms, scrape_timeout: ${interval}ms, static_configs: [{targets: ["${address}"]}]${extra}}\n`,
    )
    .join('')}`;

function assertNoGap(times: readonly number[], what: string): void {
  const gaps = times.slice(1).map((time, i) => time - (times[i] as number));
  assert.ok(Math.max(...gaps) < gapMsMax, `${what}: ${gaps.map(Math.round).join(' ')}`);
  assert.ok(Math.min(...gaps) > intervalMs * 0.2, `${what}: ${gaps.map(Math.round).join(' ')}`);
}

test('reloads leave unchanged targets alone, end removed ones and take changed intervals', async (context) => {
  const all = [{ path: 'stays' }, { path: 'goes' }, { path: 'changes' }];
  const { url, target, address, write, node } = await start(context, (at) => jobs(at, ...all));
  await target.scraped('/stays', 4);

  // Different each time, so that each of them is one.
  for (let i = 0; i < 5; i++) {
    write(jobs(address, ...all, { path: `new${i}` }));
    // While that is being scraped.
    await target.scraped(slowPath, 1);
    assert.equal((await reload(url)).status, 200);
    await target.scraped(`/new${i}`, 1);
  }
  write(jobs(address, { path: 'stays' }, { path: 'changes', interval: 2000 }));
  process.kill(node.pid ?? 0, 'SIGHUP');
  await until('the changed interval', async () => {
    const reply = (await (await fetch(`${url}/api/v1/targets`)).json()) as {
      data: { activeTargets: { scrapePool: string; scrapeInterval: string }[] };
    };
    const pools = reply.data.activeTargets.map(
      ({ scrapePool, scrapeInterval }) => `${scrapePool} ${scrapeInterval}`,
    );
    return pools.sort().join() === 'changes 2s,stays 500ms' ? true : undefined;
  });
  const removedAt = performance.now();
  await target.scraped('/stays', 6);

  assertNoGap(target.times('/stays'), 'unchanged');
  assert.equal(target.broken, 0, 'no scrape was broken off');
  assert.ok((target.times('/goes').at(-1) ?? 0) < removedAt + intervalMs, 'the removed one is left alone');
  const slow = target.times('/changes').filter((time) => time > removedAt);
  assert.ok(slow.length <= 3, `${slow.length} scrapes at the longer interval`);

  await until('a staleness marker', async () => {
    const current = (await (await fetch(`${url}/api/v1/query?query=value`)).json()) as {
      data: { result: { metric: { path: string } }[] };
    };
    return current.data.result.every(({ metric: { path } }) => path !== '/goes') ? true : undefined;
  });
  const served = target.times('/stays').length;
  // Later scrapes do not count, or they would hide a lost one.
  const servedMs = Date.now();
  const stays = await until('every scrape is stored', async () => {
    // On a busy machine the node may reach the timeout before it reads a response. That scrape stores only `up`.
    const ups = (await matrix(url, 'up{job="stays"}[5m]'))[''] ?? [];
    const values = new Map((await matrix(url, 'value[10m]'))['/stays']);
    const lost = ups.filter(([time, up]) => up === '1' && !values.has(time));
    if (lost.length > 0) throw new Error(`successful scrapes without their sample: ${lost.join(' ')}`);
    const times = ups.map(([time]) => time * 1000);
    return times.filter((time) => time <= servedMs).length >= served ? times : undefined;
  });
  assertNoGap(stays, 'stored samples');
  // At one offset in the interval before and after the reloads. A scrape that starts late has its true time.
  const offsets = stays.map((time) => Math.floor((time % intervalMs) / 50));
  const isUsual = (offset: number): boolean =>
    offsets.filter((other) => other === offset).length > offsets.length / 2;
  assert.ok(offsets.slice(0, 4).some(isUsual) && offsets.slice(-6).some(isUsual), offsets.join());
});

test('a bad file leaves the old configuration in effect, and the reason is reported', async (context) => {
  const flags = ['--config.auto-reload', '--config.auto-reload-interval=1s'];
  const { url, target, address, write } = await start(context, (at) => jobs(at, { path: 'a' }), flags);
  await target.scraped('/a', 1);
  const goodAt = await metric(url, 'prometheus_config_last_reload_success_timestamp_seconds');
  assert.equal(await metric(url, 'prometheus_config_last_reload_successful'), 1);

  write('global: {scrape_interval: 5x}\n');
  const response = await reload(url);
  assert.equal(response.status, 500);
  assert.match(
    await response.text(),
    /^failed to reload config: couldn't load configuration \(--config\.file="\/.*prometheus\.yml"\): parsing YAML file .*: line 1: global\.scrape_interval: unknown unit "x" in duration "5x"\n?$/,
  );
  assert.equal(await metric(url, 'prometheus_config_last_reload_successful'), 0);
  assert.equal(await metric(url, 'prometheus_config_last_reload_success_timestamp_seconds'), goodAt);

  write(jobs(address, { path: 'a', extra: ', tls_config: {ca_file: nowhere.pem}' }));
  assert.match(await (await reload(url)).text(), /applying the new configuration .*nowhere\.pem/);
  await target.scraped('/a', 3);
  assertNoGap(target.times('/a'), 'while files are bad');

  // This one is never requested.
  write(jobs(address, { path: 'a' }, { path: 'b' }));
  await target.scraped('/b', 1);
  assert.equal(await metric(url, 'prometheus_config_last_reload_successful'), 1);
  assertNoGap(target.times('/a'), 'after all');
});
