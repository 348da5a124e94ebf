/**
 * The cluster in the fixtures since 0.3.0: two nodes and a witness, with long and downsampled blocks, a spread job, a
 * policy, logins, and a deletion that the second node has missed. It runs at a fixed date, because logins expire.
 */
import assert from 'node:assert/strict';
import { hash } from 'node:crypto';
import { query } from '../../harness/api.ts';
import type { TestNode } from '../../harness/node.ts';
import type { TestNodes } from '../../harness/nodes.ts';

export const clusterNames = ['first', 'second', 'witness'] as const;
export const clusterShards = 2;
export const writtenAtMs: number = Date.UTC(2024, 5, 1, 12);
/** The file with the cookies of one valid login and one that has ended. */
export const cookiesFile = 'cookies.json';
export const loginToken = 'the-token-of-the-upgrade-fixture';

const policy = `
tenants: {label: team}
downsampling: [{match: coarse, after: 10d, resolution: 1h}]
grace_period: 0s
`;

/** The `preload` of a node whose clock shows `nowMs` at this moment. */
export function clockAt(nodes: TestNodes, nowMs: number): URL {
  const preload = new URL('../../e2e/limits/fake_clock.ts', import.meta.url);
  preload.searchParams.set(
    'file',
    nodes.file(`clock-${nodes.all.length}.offset`, String(nowMs - Date.now())),
  );
  return preload;
}

/** Only the nodes in `configured` get the policy file and the job's placement labels. */
export async function startFixtureCluster(
  nodes: TestNodes,
  { nowMs, configured, program }: { nowMs: number; configured: readonly string[]; program: string },
): Promise<[TestNode, TestNode, TestNode]> {
  const preload = clockAt(nodes, nowMs);
  const users = [{ name: 'visitor', role: 'viewer', token_sha256: hash('sha256', loginToken) }];
  const common = [
    `--cluster.shards=${clusterShards}`,
    '--storage.tsdb.retention.time=100y',
    '--web.enable-admin-api',
    `--web.access.file=${nodes.file('access.yml', JSON.stringify({ anonymous: 'admin', users }))}`,
  ];
  const files = [
    `--policy.file=${nodes.file('policy.yml', policy)}`,
    `--config.file=${nodes.file('spread.yml', 'scrape_configs: [{job_name: gateway, placement_labels: [path]}]')}`,
  ];
  const members = await nodes.addCluster(clusterNames.length, (index) => {
    const name = clusterNames[index] as string;
    const role = `--cluster.role=${name === 'witness' ? name : 'node'}`;
    return { name, program, preload, flags: [...common, role, ...(configured.includes(name) ? files : [])] };
  });
  return (await Promise.all(members.map((node) => node.restart()))) as [TestNode, TestNode, TestNode];
}

/** They lie within one aligned range of nine days, so each shard compacts them into one block. */
const days = 8;
const startSeconds = 19_710 * 86_400;
const endSeconds = startSeconds + days * 86_400;
const samples = Array.from(
  { length: days * 288 - 1 },
  (_, i) => [startSeconds + (i + 1) * 300, i % 7] as const,
);
/** One for each hour. The first sample of each day stays too. */
const coarsePoints = days * 25;
const paths = ['/a', '/b', '/c', '/d', '/e', '/f'];
const rawSeries = [...paths.map((path) => `spread{job="gateway",instance="one",path="${path}"}`), 'doomed'];
export const compactedSamples: number = rawSeries.length * samples.length + coarsePoints;

/** In the OpenMetrics format. */
export const historyText = (): string =>
  [...rawSeries, 'coarse{team="shop"}']
    .flatMap((series) => samples.map(([seconds, value]) => `${series} ${value} ${seconds}\n`))
    .concat('# EOF\n')
    .join('');

async function read(
  node: TestNode,
  expr: string,
): Promise<readonly { value?: readonly unknown[]; values?: unknown[] }[]> {
  const response = await query(node.url, expr, endSeconds);
  if (response.status !== 'success' || response.warnings !== undefined)
    throw new Error(JSON.stringify(response));
  return response.data.result;
}

/** Waits for results without a warning; the first such result must be right. */
export function assertHistory(node: TestNode): Promise<void> {
  const values = samples.map(([seconds, value]) => [seconds, String(value)]);
  const summaries = {
    count: samples.length,
    sum: samples.reduce((sum, [, value]) => sum + value, 0),
    max: 6,
  };
  return node.waitFor('complete results', async () => {
    // With a job and an instance, a query that ignored the placement labels would read one shard only.
    const spread = await read(node, 'spread{job="gateway",instance="one"}[9d]');
    assert.deepEqual(
      spread.map((series) => series.values),
      paths.map(() => values),
    );
    assert.equal((await read(node, 'coarse[9d]'))[0]?.values?.length, coarsePoints);
    for (const [name, expected] of Object.entries(summaries))
      assert.equal(
        (await read(node, `${name}_over_time(coarse[9d])`))[0]?.value?.[1],
        String(expected),
        name,
      );
    assert.deepEqual(await read(node, 'doomed[9d]'), []);
    return true;
  });
}

export async function userOf({ url }: TestNode, cookie: string): Promise<string | null | undefined> {
  const response = await fetch(`${url}/api/v1/access/session`, { headers: { cookie } });
  return ((await response.json()) as { data?: { user: string | null } }).data?.user;
}
