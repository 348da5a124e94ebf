/** Pushes and deletes through all nodes while nodes are killed, then restarts the whole cluster. */
import assert from 'node:assert/strict';
import { setTimeout as sleep } from 'node:timers/promises';
import { until } from '../../../src/lib/base/testing/until.ts';
import { cluster } from '../../harness/api.ts';
import type { TestNode } from '../../harness/node.ts';
import type { Cleanup } from '../../harness/nodes.ts';
import { startGateways, untilValues } from './client.ts';

class Workload {
  /** The value of each group after its last acknowledged request; undefined if that was a delete. */
  readonly expected = new Map<string, number | undefined>();
  acknowledged = 0;
  isStopped = false;
  #requests = 0;
  #groups = 0;
  readonly #urls: readonly string[];

  constructor(urls: readonly string[]) {
    this.#urls = urls;
  }

  /** Groups are never reused, so a later request cannot hide a loss. */
  async run(): Promise<void> {
    while (!this.isStopped) {
      const id = this.#groups++;
      const job = `job-${id}`;
      if ((await this.#send(job, 1)) && id % 3 > 0) await this.#send(job, id % 3 === 1 ? 2 : undefined);
      await sleep(50);
    }
  }

  async #send(job: string, value: number | undefined): Promise<boolean> {
    const url = `${this.#urls[this.#requests++ % this.#urls.length]}/pushgateway/metrics/job/${job}`;
    const request = value === undefined ? { method: 'DELETE' } : { method: 'PUT', body: `result ${value}\n` };
    const response = await fetch(url, request).catch((error: Error) => error);
    if (response instanceof Error || !response.ok) {
      const wasNotSent =
        response instanceof Error && (response.cause as NodeJS.ErrnoException)?.code === 'ECONNREFUSED';
      if (wasNotSent && !this.isStopped) return this.#send(job, value);
      // Either outcome of an unacknowledged request is correct.
      this.expected.delete(job);
      return false;
    }
    this.expected.set(job, value);
    this.acknowledged++;
    return true;
  }

  async progress(): Promise<void> {
    const target = this.acknowledged + 20;
    await until('requests are acknowledged', async () => this.acknowledged >= target || undefined);
  }
}

async function verify(nodes: readonly TestNode[], { expected }: Workload): Promise<void> {
  for (const { id, url } of nodes) {
    const text = await until(`${id} serves the groups`, async () => {
      // Acknowledged only when this node is in contact with a leader.
      if (!(await fetch(`${url}/pushgateway/metrics/job/none`, { method: 'DELETE' })).ok) return undefined;
      const response = await fetch(`${url}/pushgateway/metrics`);
      return response.ok ? response.text() : undefined;
    });
    const lines = [...text.matchAll(/^result\{instance="",job="(.*)"\} (\d)$/gm)];
    const found = new Map(lines.map(([, job, value]) => [job, Number(value)]));
    for (const [job, value] of expected) assert.equal(found.get(job), value, `${job} at ${id}`);
    const kept = [...expected].findLast(([, value]) => value === 2)?.[0];
    await untilValues(url, `result{job="${kept}"}`, [2]);
  }
}

/** Kills the leader and a follower in turn. */
export async function pushDuringKills(
  context: Cleanup,
  kills: number,
  report: (line: string) => void,
): Promise<void> {
  const { nodes } = await startGateways(context, 3);
  const workload = new Workload(nodes.map(({ url }) => url));
  const clients = Array.from({ length: 4 }, () => workload.run());
  try {
    for (let kill = 1; kill <= kills; kill++) {
      await workload.progress();
      const leader = await until(
        'a leader',
        async () => (await cluster(nodes[0]?.url ?? '')).leader ?? undefined,
      );
      const index = nodes.findIndex(({ id }) => (id === leader) === (kill % 2 === 1));
      const victim = nodes[index] as TestNode;
      await victim.kill();
      await workload.progress();
      nodes[index] = await victim.restart();
      report(`kill ${kill}/${kills}: ${victim.id}, ${workload.acknowledged} requests acknowledged`);
    }
  } finally {
    workload.isStopped = true;
    await Promise.all(clients);
  }
  await verify(nodes, workload);
  await Promise.all(nodes.map((node) => node.kill()));
  await verify(await Promise.all(nodes.map((node) => node.restart())), workload);
  const deleted = [...workload.expected.values()].filter((value) => value === undefined).length;
  assert.ok(deleted > 0);
  report(
    `every node has all ${workload.expected.size - deleted} kept groups and none of the ${deleted} deleted ones`,
  );
}
