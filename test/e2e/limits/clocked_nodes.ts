/** Node processes whose flags can change between starts and whose wall clock can be set, with targets and rules. */

import assert from 'node:assert/strict';
import { once } from 'node:events';
import { renameSync, writeFileSync } from 'node:fs';
import { createServer } from 'node:http';
import { join } from 'node:path';
import type { TestContext } from 'node:test';
import { freePorts } from '../../../src/lib/base/testing/ports.ts';
import { until } from '../../../src/lib/base/testing/until.ts';
import { Labels, type WriteBatch, WriteBatchBuilder } from '../../../src/lib/model/index.ts';
import { query } from '../../harness/api.ts';
import type { NodeSpec, TestNode } from '../../harness/node.ts';
import { TestNodes } from '../../harness/nodes.ts';
import { write } from '../../stress/replication/client.ts';

export const hourMs = 3_600_000;
export const dayMs: number = 24 * hourMs;
const targetCount = 12;
const groupCount = 6;

export class ClockedNode {
  readonly url: string;
  readonly #nodes: TestNodes;
  readonly #spec: NodeSpec;
  /** The latest start. */
  child: TestNode;

  constructor(nodes: TestNodes, node: TestNode) {
    this.#nodes = nodes;
    this.#spec = node.spec;
    this.child = node;
    this.url = node.url;
    this.setClock(0);
  }

  /** A flag for a configuration without targets and rules, whose samples would make older ones out of bounds. */
  get idle(): string {
    return `--config.file=${this.#nodes.directory}/idle.yml`;
  }

  get log(): string {
    return this.child.logLines().join('\n');
  }

  setClock(offsetMs: number): void {
    writeFileSync(`${this.child.data}.next`, String(offsetMs));
    renameSync(`${this.child.data}.next`, `${this.child.data}.offset`);
  }

  /** Stops the node first if it runs. */
  async start(...more: string[]): Promise<void> {
    await this.child.stop();
    const preload = new URL('./fake_clock.ts', import.meta.url);
    preload.searchParams.set('file', `${this.child.data}.offset`);
    const flags = [...(this.#spec.flags ?? []), ...more];
    this.child = this.#nodes.add({ ...this.#spec, preload, flags }, this.child.ports);
    await this.child.restart();
    await this.child.waitFor('all replicas are in sync', async () => {
      const { shards } = await this.child.view();
      return shards.every(({ replicas, inSync }) => replicas.every((id) => inSync.includes(id)));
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
      async () =>
        (await this.value(`${fresh('scraped')} + ${fresh('recorded')}`, offsetMs)) ===
          targetCount + groupCount || undefined,
    );
  }

  /** The cluster's problems with that code, as `node: message`. */
  async problems(code: string): Promise<string[]> {
    const { problems = [] } = await this.child.view();
    return problems.filter((one) => one.code === code).map(({ node, message }) => `${node}: ${message}`);
  }

  async metric(name: string): Promise<number> {
    const value = await this.child.metric(name);
    assert.ok(!Number.isNaN(value), `there is no metric ${name}`);
    return value;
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
export async function createNodes(
  context: TestContext,
  count: number,
): Promise<[ClockedNode, ...ClockedNode[]]> {
  const nodes = new TestNodes(context);
  const [targetPort = 0] = await freePorts(1);
  const target = createServer((_, response) =>
    response.setHeader('content-type', 'text/plain').end('scraped 1\n'),
  );
  await once(target.listen(targetPort, '127.0.0.1'), 'listening');
  context.after(() => target.close());
  writeConfig(nodes.directory, targetPort);
  const flags = ['--cluster.shards=16', '--web.enable-admin-api'];
  const added = await nodes.addCluster(count, (index) => ({ name: `n${index}`, flags }));
  return added.map((node) => new ClockedNode(nodes, node)) as [ClockedNode, ...ClockedNode[]];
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

/** One sample a day for 30 days, the last one now. Each day makes blocks, which together could outlast one request's deadline. */
export async function writeMonth(url: string, series = 1): Promise<void> {
  const nowMs = Date.now();
  for (let days = 29; days >= 0; days--)
    assert.equal(await write(url, samples('daily', [nowMs - days * dayMs], series)), 204);
}

export const countMonth = 'sum(count_over_time(daily[60d]))';
