/** Node processes whose flags can change between starts and whose wall clock can be set, with targets and rules. */
import assert from 'node:assert/strict';
import { once } from 'node:events';
import { mkdtempSync, readFileSync, renameSync, rmSync, writeFileSync } from 'node:fs';
import { createServer } from 'node:http';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import type { TestContext } from 'node:test';
import { fileURLToPath } from 'node:url';
import { freePorts } from '../../src/base/testing/ports.ts';
import { Labels, type WriteBatch, WriteBatchBuilder } from '../../src/model/index.ts';
import { cluster, query, until } from '../scenario/api.ts';
import { Child } from '../scenario/child.ts';

const program = fileURLToPath(new URL('../../bin/torchring', import.meta.url));
export const deadlineMs = 90_000;
export const hourMs = 3_600_000;
export const dayMs: number = 24 * hourMs;
const targetCount = 12;
const groupCount = 6;

export class TestNode {
  readonly url: string;
  readonly #path: string;
  readonly #flags: readonly string[];
  child: Child | undefined;

  constructor(path: string, url: string, flags: readonly string[]) {
    this.#path = path;
    this.url = url;
    this.#flags = flags;
    this.setClock(0);
  }

  /** A flag for a configuration without targets and rules, whose samples would make older ones out of bounds. */
  get idle(): string {
    return `--config.file=${join(this.#path, '../idle.yml')}`;
  }

  get log(): string {
    return readFileSync(`${this.#path}.log`, 'utf8');
  }

  setClock(offsetMs: number): void {
    writeFileSync(`${this.#path}.next`, String(offsetMs));
    renameSync(`${this.#path}.next`, `${this.#path}.offset`);
  }

  /** Stops the node first if it runs. */
  async start(...flags: string[]): Promise<void> {
    await this.child?.stop();
    const preload = new URL('./fake_clock.ts', import.meta.url);
    preload.searchParams.set('file', `${this.#path}.offset`);
    this.child = new Child(
      'node',
      [`--import=${preload}`, program, 'node', ...this.#flags, ...flags],
      `${this.#path}.log`,
    );
    this.child.start();
    await until('the node is ready and all replicas are in sync', deadlineMs, async () => {
      const { shards } = await cluster(this.url);
      const isInSync = shards.every(({ replicas, inSync }) => replicas.every((id) => inSync.includes(id)));
      return (isInSync && (await fetch(`${this.url}/-/ready`)).ok) || undefined;
    });
  }

  /** The first value of an instant query at the true time plus `offsetMs`; 0 if there is none. */
  async value(expr: string, offsetMs = 0): Promise<number> {
    const { data, error } = await query(this.url, expr, (Date.now() + offsetMs) / 1000);
    if (error !== undefined) throw new Error(error);
    return Number(data.result[0]?.value[1] ?? 0);
  }

  /** Waits until every target and every rule has stored a new sample, by the true time plus `offsetMs`. */
  async untilRecording(offsetMs = 0): Promise<void> {
    const sinceSeconds = (Date.now() + offsetMs) / 1000;
    const fresh = (name: string): string => `count(timestamp(${name}) > ${sinceSeconds})`;
    await until(
      'all targets and rules store samples',
      deadlineMs,
      async () =>
        (await this.value(`${fresh('scraped')} + ${fresh('recorded')}`, offsetMs)) ===
          targetCount + groupCount || undefined,
    );
  }

  /** The cluster's problems with that code, as `node: message`. */
  async problems(code: string): Promise<string[]> {
    const { data } = (await (await fetch(`${this.url}/api/v1/cluster`)).json()) as {
      data: { problems: { node: string; code: string; message: string }[] };
    };
    return data.problems.filter((one) => one.code === code).map(({ node, message }) => `${node}: ${message}`);
  }

  async metric(name: string): Promise<number> {
    const text = await (await fetch(`${this.url}/metrics`)).text();
    const value = new RegExp(`^${name} (.+)$`, 'm').exec(text)?.[1];
    assert.ok(value !== undefined, `there is no metric ${name}`);
    return Number(value);
  }
}

function writeConfig(directory: string, targetPort: number): void {
  const targets = Array.from(
    { length: targetCount },
    (_, i) => `{targets: ['127.0.0.1:${targetPort}'], labels: {instance: t${i}}}`,
  );
  writeFileSync(
    join(directory, 'prometheus.yml'),
    `global: {scrape_interval: 1s, evaluation_interval: 1s}
rule_files: [rules.yml]
scrape_configs: [{job_name: targets, static_configs: [${targets.join()}]}]`,
  );
  const groups = Array.from(
    { length: groupCount },
    (_, i) => `{name: g${i}, rules: [{record: recorded, expr: sum(up), labels: {group: g${i}}}]}`,
  );
  writeFileSync(join(directory, 'idle.yml'), '');
  writeFileSync(join(directory, 'rules.yml'), `groups: [${groups.join()}]`);
}

/** The nodes are not started yet. They end with the test. */
export async function createNodes(context: TestContext, count: number): Promise<[TestNode, ...TestNode[]]> {
  const directory = mkdtempSync(join(tmpdir(), 'torchring-limits-'));
  const [targetPort = 0, ...ports] = await freePorts(1 + count * 3);
  const target = createServer((_, response) =>
    response.setHeader('content-type', 'text/plain').end('scraped 1\n'),
  );
  await once(target.listen(targetPort, '127.0.0.1'), 'listening');
  writeConfig(directory, targetPort);
  const indexes = Array.from({ length: count }, (_, i) => i);
  const address = (index: number, which: number): string => `127.0.0.1:${ports[index * 3 + which]}`;
  const nodes = indexes.map((i) => {
    const path = join(directory, `n${i}`);
    return new TestNode(path, `http://${address(i, 0)}`, [
      `--node.id=n${i}`,
      `--config.file=${directory}/prometheus.yml`,
      `--storage.tsdb.path=${path}`,
      `--web.listen-address=${address(i, 0)}`,
      `--alertmanager.listen-address=${address(i, 1)}`,
      `--cluster.listen-address=${address(i, 2)}`,
      `--cluster.expect=${count}`,
      ...indexes.filter((other) => other !== i).map((other) => `--cluster.join=${address(other, 2)}`),
      '--cluster.shards=16',
      '--workers=1',
      '--web.enable-remote-write-receiver',
      '--web.enable-admin-api',
    ]);
  });
  context.after(async () => {
    await Promise.all(nodes.map(({ child }) => child?.kill()));
    target.close();
    rmSync(directory, { recursive: true });
  });
  return nodes as [TestNode, ...TestNode[]];
}

/** Samples of `series` series, each with a value of its own. */
export function samples(name: string, timesMs: readonly number[], series = 1): WriteBatch {
  const builder = new WriteBatchBuilder();
  for (let i = 0; i < series; i++) {
    const labels = Labels.fromRecord({ __name__: name, i: String(i) });
    for (const timeMs of timesMs) builder.add(labels, timeMs, i);
  }
  return builder.finish();
}

/** One sample a day for 30 days, the last one now. */
export const month = (series = 1): WriteBatch =>
  samples(
    'daily',
    Array.from({ length: 30 }, (_, i) => Date.now() - (29 - i) * dayMs),
    series,
  );
export const countMonth = 'sum(count_over_time(daily[60d]))';
