/** Node processes whose files a test can damage, and a known set of samples to check them with. */
import assert from 'node:assert/strict';
import { execFile } from 'node:child_process';
import { mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { fileURLToPath } from 'node:url';
import type { ClusterView } from '../../src/api/index.ts';
import { seededRandom } from '../../src/base/index.ts';
import { freePorts } from '../../src/base/testing/ports.ts';
import { Labels, WriteBatchBuilder } from '../../src/model/index.ts';
import { write } from '../replication/client.ts';
import { query, until } from '../scenario/api.ts';
import { Child } from '../scenario/child.ts';

const program = fileURLToPath(new URL('../../bin/torchring', import.meta.url));
/** Generous: the machine may be busy. */
export const deadlineMs = 90_000;
export const seriesCount = 500;

export interface TestNode {
  readonly id: string;
  readonly url: string;
  readonly data: string;
  readonly child: Child;
}

export class TestCluster {
  readonly nodes: TestNode[] = [];
  /** Acknowledged samples. */
  written = 0;
  readonly #path = mkdtempSync(join(tmpdir(), 'torchring-repair-'));

  async start(
    count: number,
    { flags = [], config = '' }: { flags?: readonly string[]; config?: string } = {},
  ): Promise<void> {
    const ports = await freePorts(count * 3);
    writeFileSync(join(this.#path, 'prometheus.yml'), config);
    for (let i = 0; i < count; i++) {
      const id = `n${i}`;
      const [web, alertmanager, peers] = ports.slice(i * 3).map((port) => `127.0.0.1:${port}`);
      const seeds = ports.filter((_, at) => at % 3 === 2 && at !== i * 3 + 2);
      const data = join(this.#path, id);
      const words = [
        ...[
          program,
          'node',
          `--node.id=${id}`,
          `--storage.tsdb.path=${data}`,
          `--workers=${i === 0 ? 2 : 1}`,
        ],
        ...[`--config.file=${this.#path}/prometheus.yml`, `--web.listen-address=${web}`],
        ...[`--alertmanager.listen-address=${alertmanager}`, `--cluster.listen-address=${peers}`],
        ...[`--cluster.expect=${count}`, ...seeds.map((port) => `--cluster.join=127.0.0.1:${port}`)],
        ...['--cluster.shards=16', '--web.enable-remote-write-receiver', '--web.enable-admin-api', ...flags],
      ];
      const child = new Child(id, words, join(this.#path, `${id}.log`));
      this.nodes.push({ id, url: `http://${web}`, data, child });
      child.start();
    }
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
        deadlineMs,
        async () => (await this.write(fromMs + step * stepMs)) === 204 || undefined,
      );
  }

  /** Runs the pending flushes and compactions, so that they do not replace a file that a test is about to damage. */
  async finishMaintenance(): Promise<void> {
    const url = `${this.node(0).url}/api/v1/admin/tsdb/clean_tombstones`;
    await until(
      'maintenance is done',
      deadlineMs,
      async () => (await fetch(url, { method: 'POST' })).ok || undefined,
    );
  }

  /** A result without a warning must have every sample; resolves when every node has given one. */
  async assertComplete(nodes: readonly TestNode[] = this.nodes): Promise<void> {
    const check = (node: TestNode): Promise<boolean> =>
      until(`a complete result from ${node.id}`, deadlineMs, async () => {
        const { samples, warnings } = await count(node);
        if (warnings !== '') throw new Error(warnings);
        assert.equal(samples, this.written, `samples counted by ${node.id}`);
        return true;
      });
    await Promise.all(nodes.map(check));
  }

  async untilInSync(): Promise<void> {
    const copies = Math.min(2, this.nodes.length);
    await until('all replicas are in sync', deadlineMs, async () => {
      const views = await Promise.all(this.nodes.map(viewOf));
      const isWhole = ({ shards, version, members }: ClusterView): boolean =>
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
        process.stderr.write(`${this.nodes.map(({ child }) => child.logTail()).join('\n')}\n`);
        throw error;
      });
  }

  async close(): Promise<void> {
    await Promise.all(this.nodes.map(({ child }) => child.kill()));
    rmSync(this.#path, { recursive: true });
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

export async function viewOf({ url }: TestNode): Promise<ClusterView> {
  const response = await fetch(`${url}/api/v1/cluster`, { signal: AbortSignal.timeout(deadlineMs) });
  return ((await response.json()) as { data: ClusterView }).data;
}

/** Resolves with the problem's message. */
export function untilProblem(node: TestNode, code: string): Promise<string> {
  return until(`${node.id} reports ${code}`, deadlineMs, async () => {
    const { problems = [] } = await viewOf(node);
    return problems.find((problem) => problem.node === node.id && problem.code === code)?.message;
  });
}

export async function metric({ url }: TestNode, name: string): Promise<number> {
  const lines = (await (await fetch(`${url}/metrics`)).text()).split('\n');
  return Number(lines.find((line) => line.startsWith(`${name} `))?.split(' ')[1]);
}

export function verify({ url }: TestNode): Promise<{ code: number; out: string; progress: string }> {
  return new Promise((resolve) => {
    execFile(process.execPath, [program, 'cluster', 'verify', '--url', url], (error, out, progress) =>
      resolve({ code: Number(error?.code ?? 0), out, progress }),
    );
  });
}
