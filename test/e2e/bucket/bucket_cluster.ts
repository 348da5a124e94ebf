/** Real nodes with weeks of history, and what a user can observe of them. */
import assert from 'node:assert/strict';
import { spawn } from 'node:child_process';
import { hash } from 'node:crypto';
import { once } from 'node:events';
import { globSync, rmSync } from 'node:fs';
import { join } from 'node:path';
import { text } from 'node:stream/consumers';
import { until } from '../../../src/lib/base/testing/until.ts';
import type { BucketReport } from '../../../src/lib/model/index.ts';
import { currentProgram, type TestNode } from '../../harness/node.ts';
import { hourMs, json } from '../transfer/samples.ts';

export const dayMs: number = 24 * hourMs;
const todayMs = Math.floor(Date.now() / dayMs) * dayMs;
/** Older than the default of `--storage.bucket.after`. */
export const old: { fromMs: number; toMs: number } = {
  fromMs: todayMs - 18 * dayMs,
  toMs: todayMs - 12 * dayMs,
};

/** Runs a command against the node, checks its exit code, and returns all of its output. */
export async function torchring(node: TestNode, words: string, expectedCode = 0): Promise<string> {
  const child = spawn(process.execPath, [currentProgram, ...words.split(' '), `--url=${node.url}`]);
  const [[code], out, error] = await Promise.all([
    once(child, 'exit'),
    text(child.stdout),
    text(child.stderr),
  ]);
  if (code !== expectedCode) throw new Error(`${words} exited with ${code}\n${out}${error}`);
  return out + error;
}

export function bucketStatus({ url }: { readonly url: string }): Promise<BucketReport> {
  return until('all nodes report on the bucket', async () => {
    const { data, warnings } = await json<{ data: BucketReport; warnings?: string[] }>(
      `${url}/api/v1/cluster/bucket`,
    );
    return warnings === undefined && data;
  });
}

/** The node must be stopped. */
export function emptyCache(dataDirectory: string): void {
  for (const folder of globSync(join(dataDirectory, 'bucket/cache-*'))) rmSync(folder, { recursive: true });
}

const range = `start=${old.fromMs / 1000}&end=${old.toMs / 1000}`;
const oldReads = [
  `query?query={job="old"}[7d]&time=${old.toMs / 1000}`,
  `query_range?query=rate(m2[1h])&${range}&step=1h`,
  `query_range?query=histogram_quantile(0.9,rate(m0[1h]))&${range}&step=1h`,
  `query_range?query=count by (__name__) ({job="old"})&${range}&step=1h`,
  `series?match[]={job="old"}&${range}`,
  `labels?${range}`,
  `label/instance/values?${range}`,
];

/** For each query and lookup of the old samples, its `incomplete answer:` warnings, or else a hash of its result. */
export function oldResults(node: TestNode): Promise<string[]> {
  return Promise.all(
    oldReads.map(async (path) => {
      const { data, warnings } = await json<{ data: unknown; warnings?: string[] }>(
        `${node.url}/api/v1/${path}&partial_response=true`,
      );
      return warnings?.filter(isIncomplete).join('\n') || hash('sha256', JSON.stringify(data));
    }),
  );
}

const isIncomplete = (result: string): boolean => result.startsWith('incomplete answer:');

/** Waits for complete results. Until then, each must have a warning or be the expected one. */
export function untilResults(node: TestNode, expected?: readonly string[]): Promise<string[]> {
  const look = async (): Promise<string[]> => {
    const results = await oldResults(node);
    for (const [at, result] of results.entries())
      if (expected && !isIncomplete(result)) assert.equal(result, expected[at], oldReads[at]);
    const warning = results.find(isIncomplete);
    if (warning !== undefined) throw new Error(warning);
    return results;
  };
  return until(`complete results from ${node.name}`, look, { intervalMs: 1000 });
}

/** Repeats a command until it has this output and exit code: on a busy machine, a node may report late or fall out of sync. */
export function untilOutput(node: TestNode, words: string, pattern: RegExp, code = 0): Promise<void> {
  return node.waitFor(`${words} prints ${pattern}`, async () =>
    pattern.test(await torchring(node, words, code)),
  );
}
