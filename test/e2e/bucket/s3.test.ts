/** The life of a bucket on a real S3 server, through the commands that an operator runs. The steps build on each other. */
import assert from 'node:assert/strict';
import { existsSync, mkdirSync } from 'node:fs';
import { join } from 'node:path';
import { type TestContext, test } from 'node:test';
import { systemClock } from '../../../src/lib/base/index.ts';
import { Labels } from '../../../src/lib/model/index.ts';
import { openBucket } from '../../../src/storage/objects/index.ts';
import { skipWithoutServices } from '../../compatibility/peers/services.ts';
import { query } from '../../harness/api.ts';
import type { TestNode } from '../../harness/node.ts';
import { TestNodes } from '../../harness/nodes.ts';
import { bitsOf, connect, differing, json, readAll, someSeries, writeAll } from '../transfer/samples.ts';
import { accessibilityFindings, launchBrowser, openPage, withoutBrowser } from '../ui/browser.ts';
import {
  bucketStatus,
  dayMs,
  emptyCache,
  old,
  oldResults,
  torchring,
  untilOutput,
  untilResults,
} from './bucket_cluster.ts';
import { FaultyS3 } from './faulty_s3.ts';

const location = 's3://torchring/prod';
const bucketFlag = `--storage.bucket.url=${location}`;
const flags = [
  '--cluster.shards=4',
  '--web.enable-admin-api',
  '--query.cache-size=0',
  '--storage.tsdb.retention.time=40d',
  '--storage.bucket.delete-delay=2s',
  bucketFlag,
];
const history = [...someSeries({ targets: 12, metrics: 4, ...old, stepMs: 900_000 })];

interface World {
  readonly s3: FaultyS3;
  /** The bucket, without the proxy. */
  readonly objects: NonNullable<Awaited<ReturnType<typeof openBucket>>>;
  readonly group: TestNodes;
  nodes: [TestNode, ...TestNode[]];
  /** The results of `oldResults`, first taken while all blocks are local. */
  expected: string[];
}

async function blockObjects({ objects }: World) {
  const all = [];
  for await (const object of objects.list('blocks')) all.push(object);
  return all;
}

const untilProblem = (node: TestNode, code: string, isShown = true) =>
  node.waitFor(
    `${code} is ${isShown ? 'shown' : 'gone'}`,
    async () => (await node.hasProblem(code)) === isShown,
    undefined,
    500,
  );

async function post(node: TestNode, action: string): Promise<void> {
  const response = await node.post(`/api/v1/admin/tsdb/${action}`);
  assert.equal(response.status, 204, await response.text());
}

/** `clean_tombstones` compacts at once, which the nodes would otherwise do within minutes. */
async function untilMoved({ nodes: [node] }: World): Promise<void> {
  await post(node, 'clean_tombstones');
  const isMoved = async () => {
    const { bucketBlocks, pendingBytes } = await bucketStatus(node);
    return bucketBlocks > 0 && pendingBytes === 0;
  };
  await node.waitFor('all old blocks are in the bucket', isMoved, undefined, 500);
}

async function untilSwept(world: World): Promise<void> {
  const [node] = world.nodes;
  const isSwept = async () => (await blockObjects(world)).length === (await bucketStatus(node)).bucketBlocks;
  await node.waitFor('the bucket has no unused block', isSwept, undefined, 500);
}

async function restartCold({ nodes }: World): Promise<void> {
  await Promise.all(nodes.map((node) => node.kill()));
  for (const node of nodes) emptyCache(node.data);
  await Promise.all(nodes.map((node) => node.restart()));
  if (nodes.length > 1) await nodes[0].replicated(nodes.length);
}

async function startDuringOutage(world: World, context: TestContext): Promise<void> {
  const { s3, group, nodes } = world;
  const [node] = nodes;
  const rules = [{ alert: 'HasHistory', expr: 'count(count_over_time(m1[30d]))' }];
  group.file('rules.yml', JSON.stringify({ groups: [{ name: 'history', rules }] }));
  const config = {
    global: { scrape_interval: '2s', evaluation_interval: '3s' },
    rule_files: ['rules.yml'],
    // Any response gives a sample of `up`.
    scrape_configs: [
      { job_name: 'live', metrics_path: '/-/ready', static_configs: [{ targets: [node.address] }] },
    ],
  };
  group.file('prometheus.yml', JSON.stringify(config));
  s3.fault = () => 'slowDown';
  await Promise.all(nodes.map((one) => one.restart()));
  await node.replicated(3);
  await writeAll(await connect(context, nodes), history);
  await untilProblem(node, 'bucket_unavailable');
  world.expected = await untilResults(node);
  await untilOutput(node, 'cluster bucket status', /0 B in 0 blocks.*SlowDown/s, 3);
}

async function upload(world: World, context: TestContext): Promise<void> {
  const { s3, nodes, group } = world;
  const faults = ['slowDown', 'reset', 'cut'] as const;
  s3.delayMs = 30;
  s3.injected.clear();
  s3.fault = () => (s3.requests.length % 5 === 0 ? faults[s3.requests.length % 3] : undefined);
  await untilMoved(world);
  assert.equal(s3.injected.size, faults.length);
  for (const node of nodes) await untilResults(node, world.expected);
  assert.deepEqual(
    differing(await bitsOf(readAll(await connect(context, nodes))), await bitsOf(history)),
    [],
  );
  await torchring(nodes[0], `backup ${join(group.directory, 'backup')}`);
  s3.fault = () => undefined;
  await untilSwept(world);
  const stored = (await blockObjects(world)).reduce((sum, { bytes }) => sum + bytes, 0);
  await untilOutput(nodes[0], 'cluster bucket status --json', new RegExp(`"bucketBytes": ${stored},`));
  // Until a restart, decoded pages serve a repeated query without a read of the bucket cache.
  await Promise.all(nodes.map((node) => node.kill().then(() => node.restart())));
  await nodes[0].replicated(nodes.length);
  await untilResults(nodes[0], world.expected);
  await untilOutput(nodes[0], 'cluster bucket status', /prod\nState: +active.*[1-9]\d*% hit rate/s);
}

async function clusterPage({ nodes: [node] }: World, context: TestContext): Promise<void> {
  if (withoutBrowser) return context.skip(withoutBrowser);
  const browser = await launchBrowser();
  context.after(() => browser.close());
  const { page, errors } = await openPage(browser);
  await page.goto(`${node.url}/cluster`);
  const card = page.locator('section', { hasText: `${location} · Active` });
  assert.match(
    (await card.textContent()) ?? '',
    /In the bucket[\d.]+ KiB.*hit rate\d+%Requests in 24 hours[1-9]/s,
  );
  assert.deepEqual([...errors, ...(await accessibilityFindings(page))], []);
}

async function outage(world: World): Promise<void> {
  const { s3, nodes } = world;
  const [node] = nodes;
  const rule = async () => {
    type Rules = { data: { groups: { rules: { state: string; lastError?: string }[] }[] } };
    return (await json<Rules>(`${node.url}/api/v1/rules`)).data.groups[0]?.rules[0];
  };
  await node.waitFor('the alert fires', async () => (await rule())?.state === 'firing');
  s3.fault = () => 'hang';
  await restartCold(world);
  for (const fault of ['hang', 'wrongServer'] as const) {
    s3.fault = () => fault;
    await node.waitFor(`a request meets the fault ${fault}`, () => s3.injected.has(fault));
    const sinceSeconds = Date.now() / 1000;
    const results = await oldResults(node);
    for (const result of results) assert.match(result, /^incomplete answer:/);
    assert.match(results.join(), /cannot read the bucket/);
    await node.waitFor('a new scrape is queried without a warning', async () => {
      const { data, warnings } = await query(node.url, `timestamp(up) > ${sinceSeconds}`);
      return warnings === undefined && data.result.length === 1;
    });
  }
  await node.waitFor('the rule lacks data', async () => /bucket/.test((await rule())?.lastError ?? ''));
  assert.equal((await rule())?.state, 'firing');
  await untilProblem(node, 'bucket_unavailable');
  assert.match(await torchring(node, 'cluster verify', 3), /bucket/);
  const codes = (await node.view()).verdict.problems.map(({ code }) => code);
  assert.doesNotMatch(codes.join(), /damaged|quarantined|lost|refused/);
  s3.fault = () => undefined;
  await untilResults(node, world.expected);
  await untilProblem(node, 'bucket_unavailable', false);
}

async function damage(world: World): Promise<void> {
  const { objects, nodes, group } = world;
  const [node] = nodes;
  await untilOutput(node, 'cluster verify', /[1-9]\d* blocks? verified in the bucket.*No damage found/s);
  const [missing = '', flipped = ''] = (await blockObjects(world)).map(({ key }) => key);
  const intact = (await objects.get(flipped)) ?? assert.fail(flipped);
  await torchring(node, `cluster bucket discard ${missing}`, 2);
  await torchring(node, `cluster bucket discard ${missing} --yes`, 1);
  await objects.delete(missing);
  await objects.put(flipped, intact.with(100, (intact[100] ?? 0) ^ 1));
  const findings = await torchring(node, 'cluster verify', 3);
  for (const key of [missing, flipped]) assert.ok(findings.includes(key), `${key}: ${findings}`);
  await untilProblem(node, 'bucket_object_damaged');
  await objects.put(flipped, intact);
  assert.match(await torchring(node, `cluster bucket discard ${missing} --yes`), /^Discarded 1 block/);
  const restored = await torchring(node, `restore ${join(group.directory, 'backup')} --match={job="old"}`);
  assert.match(restored, /Restored [1-9][\d,]* samples/);
  // A restore of some series leaves the gap.
  const [gap] = (await torchring(node, 'cluster gaps', 3)).split(' ');
  await torchring(node, `cluster gaps --accept ${gap}`);
  await untilMoved(world);
  await untilResults(node, world.expected);
  await untilOutput(node, 'cluster verify', /No damage found/);
  await untilProblem(node, 'bucket_object_damaged', false);
}

async function change(world: World, context: TestContext): Promise<void> {
  const [node] = world.nodes;
  const { bucketBytes } = await bucketStatus(node);
  const late = {
    labels: Labels.fromRecord({ __name__: 'late', job: 'old', instance: 't0' }),
    timestamps: Float64Array.of(old.fromMs + dayMs),
    values: Float64Array.of(1),
  };
  const client = await connect(context, world.nodes);
  await post(node, 'delete_series?match[]=m3');
  await writeAll(client, [late]);
  const remaining = [...history.filter(({ labels }) => labels.metricName !== 'm3'), late];
  assert.deepEqual(differing(await bitsOf(readAll(client)), await bitsOf(remaining)), []);
  world.expected = await untilResults(node);
  await untilMoved(world);
  await node.waitFor(
    'the bucket shrinks',
    async () => (await bucketStatus(node)).bucketBytes < 0.95 * bucketBytes,
  );
  await untilSwept(world);
  await untilResults(node, world.expected);
}

async function adopt(world: World): Promise<void> {
  const { s3, objects, group } = world;
  await Promise.all(world.nodes.map((node) => node.kill()));
  group.file('prometheus.yml', 'global: {}\n');
  s3.requests.length = 0;
  const node = await group.start({ name: 'successor', flags: [...flags, '--workers=2'] });
  world.nodes = [node];
  await node.ready();
  await untilProblem(node, 'bucket_refused');
  const [{ key } = assert.fail('no block')] = await blockObjects(world);
  const intact = (await objects.get(key)) ?? assert.fail(key);
  await objects.put(key, intact.subarray(0, 100));
  assert.match(await torchring(node, 'cluster bucket adopt'), /^Would adopt [1-9]\d* blocks/);
  assert.deepEqual(
    s3.requests.filter((request) => !request.startsWith('GET')),
    [],
  );
  assert.match(await torchring(node, 'cluster bucket adopt --yes'), /^Adopted [1-9]\d* blocks/);
  // The new node's cache is empty, so it reads the truncated object. That must not fail reads of the others.
  await node.waitFor(
    'a warning names the truncated object',
    async () => (await oldResults(node)).join().includes(key),
    undefined,
    1000,
  );
  assert.doesNotMatch(node.logLines().join(), /The bucket is unavailable/);
  await objects.put(key, intact);
  await untilOutput(node, 'cluster verify', /No damage found/);
  await untilResults(node, world.expected);
  await untilProblem(node, 'bucket_refused', false);
}

async function recall(world: World): Promise<void> {
  const [node] = world.nodes;
  const otherFlags = (node.spec.flags ?? []).filter((flag) => flag !== bucketFlag);
  const withoutFlag = world.group.add({ ...node.spec, flags: otherFlags }, node.ports);
  await node.stop();
  await withoutFlag.restart();
  for (const result of await oldResults(withoutFlag)) assert.match(result, /^incomplete answer:/);
  await untilProblem(withoutFlag, 'bucket_not_configured');
  await withoutFlag.stop();

  await node.restart();
  await untilResults(node, world.expected);
  assert.match(await torchring(node, 'cluster bucket recall'), /All blocks are on local disks/);
  await node.kill();
  await withoutFlag.restart();
  await untilResults(withoutFlag, world.expected);
  assert.equal(await withoutFlag.hasProblem('bucket_not_configured'), false);
  await withoutFlag.stop();

  await node.restart();
  await untilResults(node, world.expected);
  await torchring(node, 'cluster bucket resume');
  await untilMoved(world);
  await untilSwept(world);
  await untilResults(node, world.expected);
}

const steps: Record<string, (world: World, context: TestContext) => Promise<void>> = {
  'a cluster starts while the bucket is down, and its blocks wait locally': startDuringOutage,
  'blocks move once despite 503s and resets, and every read gives the same result': upload,
  'the cluster page shows the bytes, the hit rate and the requests': clusterPage,
  'in an outage, nodes restart and scrape, old reads warn, and an alert keeps firing': outage,
  'verify finds missing and damaged objects, and a backup replaces a discarded one': damage,
  'a deletion and an out-of-order sample reach the bucket': change,
  'another cluster is refused until it adopts the bucket': adopt,
  'a node without the flag warns until the blocks are recalled': recall,
};

test('a missing shared directory is reported, and claimed once it exists', async (context) => {
  const group = new TestNodes(context);
  const directory = join(group.directory, 'volume');
  group.file('prometheus.yml', 'global: {}\n');
  const node = await group.start({
    name: 'a',
    flags: ['--cluster.shards=4', `--storage.bucket.url=${directory}`],
  });
  await node.ready();
  await node.waitFor(
    'the node has tried the directory',
    async () => existsSync(directory) || node.hasProblem('bucket_unavailable'),
  );
  assert.equal(existsSync(directory), false);
  await untilOutput(node, 'cluster bucket status', /volume does not exist; mount or create it/, 3);
  mkdirSync(directory);
  await node.waitFor('the bucket is claimed', async () => (await bucketStatus(node)).state === 'active');
});

test('old blocks in an S3 bucket', { skip: skipWithoutServices }, async (context) => {
  const group = new TestNodes(context);
  const s3 = await FaultyS3.start(context);
  const objects = await openBucket(location, { endpoint: s3.directUrl }, systemClock);
  assert.ok(objects);
  context.after(() => objects.close());
  const nodes = await group.addCluster(3, () => ({
    flags: [...flags, `--storage.bucket.s3.endpoint=${s3.url}`],
  }));
  const world: World = { s3, objects, group, nodes: nodes as World['nodes'], expected: [] };
  for (const [name, step] of Object.entries(steps)) {
    let hasPassed = false;
    await context.test(name, async (inner) => {
      await step(world, inner);
      hasPassed = true;
    });
    if (!hasPassed) break;
  }
});
