/** The backup and restore commands on real nodes, with a directory and with a real S3 server. */
import assert from 'node:assert/strict';
import { spawn } from 'node:child_process';
import { hash } from 'node:crypto';
import { once } from 'node:events';
import { readdirSync, readFileSync, rmSync, watch, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { text } from 'node:stream/consumers';
import { test } from 'node:test';
import { fileURLToPath } from 'node:url';
import { until } from '../../../src/lib/base/testing/until.ts';
import { skipWithoutServices, startService } from '../../compatibility/peers/services.ts';
import { query } from '../../harness/api.ts';
import type { TestNode } from '../../harness/node.ts';
import { testDirectory } from '../../harness/nodes.ts';
import { nativeHistogramBody, protobufType, untilValues } from '../pushgateway/client.ts';
import {
  bitsOf,
  connect,
  differing,
  hourMs,
  json,
  readAll,
  someSeries,
  startAdminCluster,
  untilInSync,
  writeAll,
} from './samples.ts';

const program = fileURLToPath(new URL('../../../bin/torchring', import.meta.url));
const nowMs = Date.now();
const history = [
  ...someSeries({
    targets: 12,
    metrics: 4,
    fromMs: nowMs - 72 * hourMs,
    toMs: nowMs - 4 * hourMs,
    stepMs: 300_000,
  }),
];

function start(words: string[], env = {}) {
  const child = spawn(process.execPath, [program, ...words], { env: { ...process.env, ...env } });
  const ended = Promise.all([once(child, 'exit'), text(child.stdout), text(child.stderr)]);
  return { child, ended: ended.then(([[code], out, error]) => ({ code, out, error })) };
}

async function run(words: string[], { code = 0, env = {} } = {}) {
  const result = await start(words, env).ended;
  assert.equal(result.code, code, `${words.join(' ')}\n${result.out}${result.error}`);
  return result.out + result.error;
}

const silences = async (url: string) =>
  (await json<{ id: string; status: { state: string } }[]>(`${url}/alertmanager/api/v2/silences`)).sort(
    (a, b) => a.id.localeCompare(b.id),
  );

async function addState(url: string) {
  for (const value of ['a.*', 'b']) {
    const silence = {
      matchers: [{ name: 'alertname', value, isRegex: true }],
      createdBy: 'test',
      comment: value,
      startsAt: new Date(),
      endsAt: new Date(nowMs + 24 * hourMs),
    };
    const headers = { 'content-type': 'application/json' };
    await json(`${url}/alertmanager/api/v2/silences`, {
      method: 'POST',
      headers,
      body: JSON.stringify(silence),
    });
  }
  const push = { method: 'PUT', body: nativeHistogramBody, headers: { 'content-type': protobufType } };
  assert.equal((await fetch(`${url}/pushgateway/metrics/job/nightly`, push)).status, 200);
  await untilValues(url, 'count_over_time(native[1h]) > bool 1', [1]);
}

/** Raw samples, and results that depend on their order and on histograms' resets. */
async function responses(url: string, timeMs: number) {
  const range = `start=${(nowMs - 72 * hourMs) / 1000}&end=${nowMs / 1000}&step=1800`;
  const ranged = [
    'rate(m2[1h])',
    'histogram_quantile(0.9, rate(m0[1h]))',
    'count by (__name__) ({job="old"})',
  ];
  const results = await Promise.all([
    ...ranged.map((expr) => json(`${url}/api/v1/query_range?query=${encodeURIComponent(expr)}&${range}`)),
    json(`${url}/api/v1/query?query=${encodeURIComponent('{job=~".+"}[4d]')}&time=${timeMs / 1000}`),
  ]);
  // A diff of the results themselves would take minutes.
  return results.map((result) => hash('sha256', JSON.stringify(result)));
}

const filesIn = (directory: string) =>
  readdirSync(directory, { recursive: true, withFileTypes: true })
    .filter((entry) => entry.isFile())
    .map(({ parentPath, name }) => join(parentPath, name));

test('backup and restore', async (context) => {
  const flags = ['--web.enable-pushgateway', '--cluster.shards=4'];
  const three = (await startAdminCluster(context, 3, flags)) as [TestNode, TestNode, TestNode];
  const from = `--url=${three[0].url}`;
  const source = await connect(context, three);
  await writeAll(source, history);
  await addState(three[0].url);
  // The Pushgateway keeps writing, but nothing older than its newest sample.
  const newest = await query(three[0].url, 'timestamp(push_time_seconds)');
  const beforeMs = Math.round(Number(newest.data.result[0]?.value[1]) * 1000);
  // This node may read another replica, which gets that sample later.
  await untilValues(three[1].url, `timestamp(push_time_seconds) > bool ${beforeMs / 1000}`, [1]);
  const expected = await responses(three[1].url, beforeMs);
  const directory = join(testDirectory(context), 'backups');
  const two = (await startAdminCluster(context, 2, flags)) as [TestNode, TestNode];
  const to = `--url=${two[0].url}`;
  const deleteSeries = async (url: string, selector: string) => {
    const response = await fetch(`${url}/api/v1/admin/tsdb/delete_series?match[]=${selector}`, {
      method: 'POST',
    });
    assert.equal(response.status, 204);
  };

  await context.test('three nodes are restored into two, once', async () => {
    assert.match(await run(['backup', directory, from]), /^Created backup .* 2 silences, 1 pushed group\n/);
    assert.match(await run(['restore', directory, to]), /Restored 2 silences\nRestored 1 pushed group\n/);
    assert.deepEqual(await responses(two[1].url, beforeMs), expected);
    assert.deepEqual(
      differing(await bitsOf(readAll(await connect(context, two))), await bitsOf(history)),
      [],
    );
    assert.deepEqual(await silences(two[0].url), await silences(three[0].url));
    const groups = ({ url }: TestNode) => json(`${url}/pushgateway/api/v1/metrics`);
    assert.deepEqual(await groups(two[1]), await groups(three[1]));

    const id = (await silences(two[0].url))[0]?.id;
    await fetch(`${two[0].url}/alertmanager/api/v2/silence/${id}`, { method: 'DELETE' });
    assert.match(
      await run(['restore', directory, to]),
      /0 silences; 2 already present\n.*\nRestored 0 samples; /,
    );
    assert.equal((await silences(two[0].url))[0]?.status.state, 'expired');
  });

  await context.test(
    'a real S3 server gives the same answers',
    { skip: skipWithoutServices },
    async (inner) => {
      const server = await startService(inner, 's3');
      const lines = readFileSync(join(server.directory, 'env'), 'utf8').trim().split('\n');
      const env = Object.fromEntries(lines.map((line) => line.split('=')));
      const words = ["s3://torchring/a b+ü's (1)/prod", `--s3.endpoint=${server.url}`];
      await run(['backup', ...words, from], { env });
      assert.match(await run(['backup', ...words, from, '--keep=1'], { env }), /Deleted 1 older backup /);
      await deleteSeries(two[0].url, '{job=~".%2B"}');
      assert.notDeepEqual(await responses(two[1].url, beforeMs), expected);
      await run(['restore', ...words, to], { env });
      assert.deepEqual(await responses(two[1].url, beforeMs), expected);
      const wrong = { code: 1, env: { ...env, AWS_SECRET_ACCESS_KEY: 'wrong' } };
      assert.match(await run(['backup', 'list', ...words], wrong), /HTTP 403 SignatureDoesNotMatch/);
    },
  );

  await context.test(
    'a later backup uploads only what changed, and an earlier one undoes a deletion',
    async () => {
      const [, read, all, blocks] =
        /Read (\d+) of (\d+) time ranges and uploaded (\d+)/.exec(await run(['backup', directory, from])) ??
        [];
      assert.ok(Number(read) < Number(all) / 2 && Number(blocks) <= 2, `${read} ${all} ${blocks}`);
      await deleteSeries(three[0].url, 'm2');
      await run(['backup', directory, from]);
      const { backups } = JSON.parse(await run(['backup', 'list', directory, '--json']));
      assert.ok(backups[2].samples < backups[1].samples - 9_000);
      const restored = await run(['restore', directory, from, `--backup=${backups[0].name}`, '--match=m2']);
      assert.match(restored, /Restored 9,792 samples\n$/);
      assert.deepEqual(await responses(three[1].url, beforeMs), expected);
    },
  );

  await context.test('a backup that is killed leaves the earlier ones intact', async () => {
    const before = await run(['backup', 'list', directory]);
    // A replica may have left the in-sync set during the restore.
    await untilInSync(three[0].url, 2);
    await three[2].kill();
    // Polling could miss the lock of a backup that is soon done.
    let hasLocked = false;
    const watcher = watch(join(directory, 'locks'), () => {
      hasLocked = true;
    });
    context.after(() => watcher.close());
    const { child, ended } = start(['backup', directory, from, '--full']);
    await until('the backup runs', async () => hasLocked || undefined);
    child.kill('SIGKILL');
    await ended;
    assert.ok((await run(['backup', 'list', directory])).startsWith(before));
    assert.match(await run(['backup', 'verify', directory]), /is intact/);
    rmSync(join(directory, 'locks'), { recursive: true });
  });

  await context.test(
    'with a node down, a backup is complete; damage is named and can be replaced',
    async () => {
      assert.match(await run(['backup', directory, from, '--keep=1']), /Deleted \d older backups/);
      const [file = ''] = filesIn(join(directory, 'blocks')).sort(
        (a, b) => readFileSync(b).length - readFileSync(a).length,
      );
      writeFileSync(file, readFileSync(file).fill(0, 100, 108));
      const [one] = await startAdminCluster(context, 1, [
        '--cluster.shards=3',
        '--storage.tsdb.retention.time=5d',
      ]);
      assert.ok(one);
      const damaged = await run(['restore', directory, `--url=${one.url}`], { code: 1 });
      assert.match(damaged, new RegExp(`Restored [\\d,]{6} samples.*${file.slice(-64)} does not match`, 's'));
      assert.match(await run(['backup', directory, from, '--full', '--keep=1']), /Deleted 1 older backup /);
      await run(['restore', directory, `--url=${one.url}`]);
      assert.deepEqual(await responses(one.url, beforeMs), expected);
    },
  );
});
