/** The contents of the data directories in `fixtures/`: what is written to a release, and what must be read back. */
import assert from 'node:assert/strict';
import { execFile, execFileSync } from 'node:child_process';
import { cpSync, globSync, readdirSync, rmSync } from 'node:fs';
import { dirname, join } from 'node:path';
import type { TestContext } from 'node:test';
import { promisify } from 'node:util';
import { ClassicLevel } from 'classic-level';
import { waitMs } from '../../../src/lib/base/testing/until.ts';
import { FloatHistogram, Labels, type WriteBatch, WriteBatchBuilder } from '../../../src/lib/model/index.ts';
import type { GapView } from '../../../src/server/api/index.ts';
import { snapshotKey } from '../../../src/storage/tsdb/wal/keys.ts';
import { query } from '../../harness/api.ts';
import type { TestNode } from '../../harness/node.ts';
import { TestNodes } from '../../harness/nodes.ts';

export const fixturesDirectory: string = join(import.meta.dirname, 'fixtures');
export const fixtureNode = 'released';
export const fixtureFlags: readonly string[] = [
  '--cluster.listen-address=127.0.0.1:0',
  '--cluster.shards=2',
  '--storage.tsdb.retention.time=100y',
  '--web.enable-admin-api',
  '--web.enable-pushgateway',
];
/**
 * Since 0.2.0: a node with a pushed group. It is a separate node, because a push stores samples at the
 * current time.
 */
export const fixturePushNode = 'pushed';
/** Since 0.4.0: a node with the same samples that ran with `--cluster.hold-version`, and so has the formats of the release before. */
export const fixtureHeldNode = 'held';
/** Since 0.5.0: a node that has lost a block, and the file with the gaps that it listed. */
export const fixtureGapNode = 'gap';
export const gapsFile = 'gaps.json';
/** Since 0.2.0: a backup of each node, in a directory with this suffix. */
export const backupOf = (node: string): string => `${node}-backup`;

/** With TORCHRING_FEW_RELEASES, which .ci/run sets, only the oldest and the newest release count. */
export function archivesSince(version: string): string[] {
  const { compare } = new Intl.Collator('en', { numeric: true });
  const archives = readdirSync(fixturesDirectory).sort(compare);
  if (process.env['TORCHRING_FEW_RELEASES']) archives.splice(1, archives.length - 2);
  return archives.filter((name) => compare(name, version) >= 0);
}

export function unpack(context: TestContext, archive: string): TestNodes {
  const nodes = new TestNodes(context);
  execFileSync('tar', ['-xzf', join(fixturesDirectory, archive), '-C', nodes.directory]);
  // A killed node leaves the boot ID of the machine that wrote the fixture, which any other takes for a power failure.
  for (const mark of globSync(join(nodes.directory, '*/unsynced'))) rmSync(mark);
  return nodes;
}

export function untilBlocksAreFiles(node: TestNode): Promise<void> {
  return node.waitFor('the blocks are files', async () => {
    // This runs a round of maintenance, which otherwise comes once a minute.
    await node.post('/api/v1/admin/tsdb/clean_tombstones');
    return (
      globSync('store-*/blocks/*/*.block', { cwd: node.data }).length > 0 &&
      !(await node.hasProblem('storage_migrating'))
    );
  });
}

/** Six hours at 10 s, so that the older samples are in blocks and the newer ones in the head. */
export const steps = 2_160;
const instances = 24;
const secondsAt = (step: number): number => Date.UTC(2024, 0, 1) / 1000 + step * 10;
const valueAt = (instance: number, step: number): number => instance * 1000 + step / 4;
const range = (from: number, to: number): number[] => Array.from({ length: to - from }, (_, at) => from + at);

/** Covers samples of instance 0 in blocks and in the head. */
const deleted = { from: 1_000, to: 2_000 };
export const deletion: URLSearchParams = new URLSearchParams({
  'match[]': 'temperature{instance="0"}',
  start: String(secondsAt(deleted.from)),
  end: String(secondsAt(deleted.to)),
});

export function batchOf(fromStep: number, toStep: number): WriteBatch {
  const builder = new WriteBatchBuilder();
  for (const instance of range(0, instances)) {
    const labels = Labels.fromRecord({ __name__: 'temperature', city: 'Zürich', instance: String(instance) });
    for (const step of range(fromStep, toStep))
      builder.add(labels, secondsAt(step) * 1000, valueAt(instance, step));
  }
  const latency = Labels.fromRecord({ __name__: 'latency' });
  for (const step of range(fromStep, toStep)) {
    const buckets = {
      positiveSpans: [{ offset: 1, length: 2 }],
      positiveBuckets: Float64Array.of(step + 1, 2),
    };
    const histogram = new FloatHistogram({ count: step + 3, sum: step * 1.5, ...buckets });
    builder.addHistogram(latency, secondsAt(step) * 1000, histogram);
  }
  return builder.finish();
}

/** Compares every sample of the first `count` steps. */
export async function assertSamples(node: TestNode, count: number): Promise<void> {
  const read = async (selector: string): Promise<unknown> => {
    const response = await query(node.url, `${selector}[1d]`, secondsAt(count));
    assert.deepEqual([response.error, response.warnings], [undefined, undefined]);
    return response.data.result;
  };
  for (const instance of range(0, instances)) {
    const kept = range(0, count).filter((step) => instance > 0 || step < deleted.from || step > deleted.to);
    const metric = { __name__: 'temperature', city: 'Zürich', instance: String(instance) };
    const values = kept.map((step) => [secondsAt(step), String(valueAt(instance, step))]);
    assert.deepEqual(await read(`temperature{instance="${instance}"}`), [{ metric, values }]);
  }
  const histograms = range(0, count).map((step) => {
    const buckets = [
      [0, '1', '2', String(step + 1)],
      [0, '2', '4', '2'],
    ];
    return [secondsAt(step), { count: String(step + 3), sum: String(step * 1.5), buckets }];
  });
  assert.deepEqual(await read('latency'), [{ metric: { __name__: 'latency' }, histograms }]);
}

export async function pushGroup(node: TestNode): Promise<void> {
  const request = { method: 'PUT', body: 'backup_bytes 1024\n' };
  const push = (): Promise<Response> => fetch(`${node.url}/pushgateway/metrics/job/nightly`, request);
  await node.waitFor('the push is accepted', async () => (await push()).ok);
}

export function assertGroupExists(node: TestNode): Promise<void> {
  return node.waitFor('the pushed group', async () =>
    /^backup_bytes\{.*job="nightly".*\} 1024$/m.test(await (await node.get('/pushgateway/metrics')).text()),
  );
}

/** Shows the policy in force: the header has an effect only under a policy with a tenant label. */
export async function metricsOfTenant({ url }: TestNode, tenant: string): Promise<string> {
  const response = await fetch(`${url}/api/v1/label/__name__/values`, {
    headers: { 'x-scope-orgid': tenant },
  });
  return ((await response.json()) as { data: string[] }).data.join();
}

/** Runs a command of `program` against the node, and resolves with its output. */
export async function runCommand(program: string, { url }: TestNode, ...words: string[]): Promise<string> {
  return (
    await promisify(execFile)(process.execPath, [program, ...words, `--url=${url}`], { timeout: waitMs })
  ).stdout;
}

export async function gapsOf(node: TestNode): Promise<GapView[]> {
  return ((await (await node.get('/api/v1/cluster/gaps')).json()) as { data: GapView[] }).data;
}

/** Checks shard 0 of a stopped node. It reads a copy, because opening a store changes its files. */
export async function hasHeadSnapshot({ data }: TestNode): Promise<boolean> {
  const copy = `${data}-inspected`;
  cpSync(join(data, 'store-0'), copy, { recursive: true });
  for (const marker of globSync(join(copy, '**/CURRENT'))) {
    const database = new ClassicLevel<Uint8Array>(dirname(marker), { keyEncoding: 'view' });
    if (await database.has(snapshotKey(0)).finally(() => database.close())) return true;
  }
  return false;
}
