/**
 * The split cluster in the fixtures since 0.4.0: two nodes with a bucket directory that was in use before the split, block
 * files, WAL segments, a group of the rules API and an acknowledgement.
 */
import assert from 'node:assert/strict';
import { join } from 'node:path';
import { query } from '../../harness/api.ts';
import type { TestNode } from '../../harness/node.ts';
import type { TestNodes } from '../../harness/nodes.ts';
import { clockAt } from './cluster_fixture.ts';

export const splitNames = ['left', 'right'] as const;
export const bucketFolder = 'bucket';
/** The samples of `batchOf` are 152 days old at `writtenAtMs`, and so stay local. */
const bucketAfter = '160d';

export async function startSplitCluster(
  nodes: TestNodes,
  { nowMs, program, flag }: { nowMs: number; program: string; flag: string },
): Promise<[TestNode, TestNode]> {
  const preload = clockAt(nodes, nowMs);
  const flags = [
    flag,
    '--cluster.shards=2',
    '--storage.tsdb.retention.time=100y',
    `--storage.bucket.url=${join(nodes.directory, bucketFolder)}`,
    `--storage.bucket.after=${bucketAfter}`,
    '--web.enable-admin-api',
    '--web.enable-rules-api',
  ];
  const members = await nodes.addCluster(2, (index) => ({
    name: splitNames[index] as string,
    program,
    preload,
    flags,
  }));
  return (await Promise.all(members.map((node) => node.restart()))) as [TestNode, TestNode];
}

const archivedSeconds = Date.UTC(2023, 11, 1) / 1000;
const archived = Array.from({ length: 16 }, (_, instance) => ({
  metric: { __name__: 'archived', instance: `i${instance + 10}` },
  values: Array.from({ length: 23 }, (_, hour) => [
    archivedSeconds + (hour + 1) * 3600,
    `${instance + hour}`,
  ]),
}));

/** In the OpenMetrics format. */
export const archivedText = (): string =>
  archived
    .flatMap(({ metric, values }) =>
      values.map(([seconds, value]) => `archived{instance="${metric.instance}"} ${value} ${seconds}\n`),
    )
    .concat('# EOF\n')
    .join('');

/** Waits for a result without a warning; the first such result must be right. */
export function assertArchived(node: TestNode): Promise<void> {
  return node.waitFor('a complete result', async () => {
    const response = await query(node.url, 'archived[1d]', archivedSeconds + 86_400);
    if (response.status !== 'success' || response.warnings !== undefined)
      throw new Error(JSON.stringify(response));
    const { result } = response.data;
    const instanceOf = ({ metric }: (typeof result)[number]): string => metric['instance'] ?? '';
    assert.deepEqual(
      result.toSorted((a, b) => instanceOf(a).localeCompare(instanceOf(b))),
      archived,
    );
    return true;
  });
}

const rulesPath = '/prometheus/config/v1/rules/shop';
const ruleGroup = { name: 'answers', rules: [{ record: 'answer', expr: 'vector(42)' }] };

export async function createRuleGroup(node: TestNode): Promise<void> {
  assert.equal((await node.post(rulesPath, ruleGroup)).status, 202);
}

export async function assertRuleGroupRuns(node: TestNode): Promise<void> {
  await node.waitFor('the rule is evaluated', async () => {
    const { data } = await query(node.url, 'answer');
    return data.result[0]?.value[1] === '42';
  });
  const response = await fetch(`${node.url}${rulesPath}/answers`, {
    headers: { accept: 'application/json' },
  });
  assert.partialDeepStrictEqual(await response.json(), ruleGroup);
}

interface ListedAlert {
  readonly fingerprint: string;
  readonly startsAt: string;
  readonly status: { readonly acknowledgedBy?: string };
}

const alertsPath = '/alertmanager/api/v2/alerts';
const silencesPath = '/alertmanager/api/v2/silences';
const endsAt = '2099-01-01T00:00:00.000Z';
const incident = { labels: { alertname: 'Known' }, startsAt: '2024-06-01T11:00:00.000Z', endsAt };

/** Posts the alert, as a sender does at every renewal, and returns it as the node lists it. */
export async function postIncident(node: TestNode): Promise<ListedAlert> {
  await node.waitFor('the alert is accepted', async () => (await node.post(alertsPath, [incident])).ok);
  const [alert] = (await (await node.get(alertsPath)).json()) as ListedAlert[];
  return alert ?? assert.fail('the alert is not listed');
}

export async function acknowledge(node: TestNode): Promise<void> {
  const { fingerprint, startsAt } = await postIncident(node);
  const response = await node.post(silencesPath, {
    matchers: [{ name: 'alertname', value: 'Known', isRegex: false, isEqual: true }],
    startsAt,
    endsAt,
    createdBy: 'upgrade test',
    comment: 'Being looked at',
    acknowledges: { fingerprint, startsAt },
  });
  assert.equal(response.status, 200, await response.text());
}

export async function assertAcknowledged(node: TestNode): Promise<void> {
  const { fingerprint, startsAt, status } = await postIncident(node);
  assert.equal(status.acknowledgedBy, 'upgrade test');
  assert.partialDeepStrictEqual(await (await node.get(silencesPath)).json(), [
    { comment: 'Being looked at', acknowledges: { fingerprint, startsAt } },
  ]);
}
