/** A cluster whose files a test can damage, and a known set of samples to check them with. */

import assert from 'node:assert/strict';
import { execFile } from 'node:child_process';
import { seededRandom } from '../../../src/lib/base/index.ts';
import { until } from '../../../src/lib/base/testing/until.ts';
import { Labels, WriteBatchBuilder } from '../../../src/lib/model/index.ts';
import type { ClusterOverview } from '../../../src/server/api/index.ts';
import { query } from '../../harness/api.ts';
import { currentProgram, type TestNode } from '../../harness/node.ts';
import { TestNodes } from '../../harness/nodes.ts';
import { write } from '../../stress/replication/client.ts';

export const seriesCount = 500;

export class ProbeCluster {
  readonly #processes = new TestNodes();
  readonly nodes: readonly TestNode[] = this.#processes.all;
  /** Acknowledged samples. */
  written = 0;

  async start(
    count: number,
    { flags = [], config = '' }: { flags?: readonly string[]; config?: string } = {},
  ): Promise<void> {
    this.#processes.file('prometheus.yml', config);
    const common = ['--cluster.shards=16', '--web.enable-admin-api', ...flags];
    await this.#processes.addCluster(count, (index) => ({
      name: `n${index}`,
      flags: [`--workers=${index === 0 ? 2 : 1}`, ...common],
    }));
    for (const node of this.nodes) node.start();
    await this.untilInSync();
  }

  node(index: number): TestNode {
    return this.nodes[index] ?? assert.fail(`there is no node ${index}`);
  }

  /** Writes one sample of every series; resolves with the HTTP status. The values do not compress. */
  async write(timeMs: number, { url }: TestNode = this.node(0), name = 'probe'): Promise<number | undefined> {
    const random = seededRandom(timeMs);
    const batch = new WriteBatchBuilder();
    for (let i = 0; i < seriesCount; i++)
      batch.add(Labels.fromRecord({ __name__: name, job: 'test', instance: `i${i}` }), timeMs, random.next());
    const status = await write(url, batch.finish());
    if (status === 204 && name === 'probe') this.written += seriesCount;
    return status;
  }

  /** Retries, as a remote write sender does. */
  async fill(fromMs: number, steps: number, stepMs: number): Promise<void> {
    for (let step = 0; step < steps; step++)
      await until(
        'the write is acknowledged',
        async () => (await this.write(fromMs + step * stepMs)) === 204 || undefined,
      );
  }

  /** Runs the pending flushes and compactions, so that they do not replace a file that a test is about to damage. */
  async finishMaintenance(): Promise<void> {
    const url = `${this.node(0).url}/api/v1/admin/tsdb/clean_tombstones`;
    await until('maintenance is done', async () => (await fetch(url, { method: 'POST' })).ok || undefined);
  }

  /** A result without a warning must have every sample; resolves when every node has given one. */
  async assertComplete(nodes: readonly TestNode[] = this.nodes): Promise<void> {
    const check = (node: TestNode): Promise<boolean> =>
      until(`a complete result from ${node.id}`, async () => {
        const { samples, warnings } = await count(node);
        if (warnings !== '') throw new Error(warnings);
        assert.equal(samples, this.written, `samples counted by ${node.id}`);
        return true;
      });
    await Promise.all(nodes.map(check));
  }

  async untilInSync(): Promise<void> {
    const copies = Math.min(2, this.nodes.length);
    await until('all replicas are in sync', async () => {
      const views = await Promise.all(this.nodes.map((node) => node.view()));
      const isWhole = ({ shards, version, members }: ClusterOverview): boolean =>
        version === views[0]?.version &&
        members.every((member) => member.shards > 0) &&
        shards.every(({ inSync, holders }) => inSync.length === copies && holders.length === 1);
      return views.every(isWhole) || undefined;
    });
  }

  /** Runs a test, and shows the logs if it fails. */
  logged(run: () => Promise<void>): () => Promise<void> {
    return () =>
      run().catch((error: unknown) => {
        process.stderr.write(`${this.#processes.logs()}\n`);
        throw error;
      });
  }

  close(): Promise<void> {
    return this.#processes.close();
  }
}

export async function count(
  { url }: TestNode,
  name = 'probe',
): Promise<{ samples: number; warnings: string }> {
  const {
    data,
    warnings = [],
    error,
  } = await query(url, `sum(count_over_time(${name}[10d]))`, Date.now() / 1000 + 60);
  if (error !== undefined) throw new Error(error);
  return { samples: Number(data.result[0]?.value[1] ?? 0), warnings: warnings.join('; ') };
}

/** Resolves with the problem's message. */
export function untilProblem(node: TestNode, code: string): Promise<string> {
  return until(`${node.id} reports ${code}`, async () => {
    const { problems = [] } = await node.view();
    return problems.find((problem) => problem.node === node.id && problem.code === code)?.message;
  });
}

export function verify({ url }: TestNode): Promise<{ code: number; out: string; progress: string }> {
  return new Promise((resolve) => {
    execFile(process.execPath, [currentProgram, 'cluster', 'verify', '--url', url], (error, out, progress) =>
      resolve({ code: Number(error?.code ?? 0), out, progress }),
    );
  });
}
