/** Imports and takeovers from real servers whose lists leave out samples, or whose history changes meanwhile. */
import assert from 'node:assert/strict';
import { writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { type TestContext, test } from 'node:test';
import { decodeReadRequest } from '../../../src/formats/remote/index.ts';
import { until } from '../../../src/lib/base/testing/until.ts';
import { Labels, WriteBatchBuilder } from '../../../src/lib/model/index.ts';
import { realTool, skipWithoutPeers as skip } from '../../compatibility/peers/programs.ts';
import { query } from '../../harness/api.ts';
import type { Server } from '../../harness/child.ts';
import type { TestNode } from '../../harness/node.ts';
import { TestNodes, testDirectory } from '../../harness/nodes.ts';
import { startVictoriaMetrics } from '../remote_storage/receivers.ts';
import { startAdminCluster } from '../transfer/samples.ts';
import { proxyTo, serve, torchring } from './command.ts';
import { post, startPrometheus } from './history.ts';

const [minuteMs, hourMs, dayMs] = [60_000, 3_600_000, 86_400_000];

/** Writes a sample for each minute, up to ten minutes ago. */
function push(
  server: Server,
  name: string,
  minutes: number,
  endMs = Date.now() - 10 * minuteMs,
): Promise<void> {
  const batch = new WriteBatchBuilder();
  const labels = Labels.fromRecord({ __name__: name, job: 'sender' });
  for (let i = minutes - 1; i >= 0; i--) batch.add(labels, endMs - (endMs % minuteMs) - i * minuteMs, i);
  return post(server.url, batch.finish());
}

const stored = async ({ url }: Server, name: string): Promise<number> =>
  Number((await query(url, `sum(count_over_time(${name}[90d]))`)).data.result[0]?.value?.[1] ?? 0);

/** Its head begins now, so the label API lists nothing for the nine hours of `backlog`. */
async function withBacklog(context: TestContext, config = ''): Promise<Server> {
  const prometheus = await startPrometheus(context, 'prometheus', testDirectory(context), [], config);
  await push(prometheus, 'live', 1, Date.now());
  await push(prometheus, 'backlog', 540);
  return prometheus;
}

/** A Prometheus with blocks that have a sample of `old` for every twelve hours. */
async function withDays(context: TestContext, days: number): Promise<Server> {
  const [directory, text] = [testDirectory(context), join(testDirectory(context), 'history.txt')];
  const lines = Array.from({ length: 2 * days }, (_, i) => {
    return `old 1 ${Math.floor((Date.now() - days * dayMs + (i * dayMs) / 2 + hourMs) / 1000)}\n`;
  });
  writeFileSync(text, `${lines.join('')}# EOF\n`);
  const made = await realTool('promtool', [
    'tsdb',
    'create-blocks-from',
    'openmetrics',
    '--max-block-duration=200h',
    text,
    directory,
  ]);
  assert.equal(made.exitCode, 0, made.output);
  return startPrometheus(context, 'prometheus', directory, ['--storage.tsdb.retention.time=1y']);
}

/** The URL of a Prometheus with four days, which an empty one replaces when `old` of three days ago is first read. */
async function emptiedMeanwhile(context: TestContext): Promise<{ url: string; restore(): void }> {
  const [full, empty] = await Promise.all([
    withDays(context, 4),
    startPrometheus(context, 'prometheus', testDirectory(context)),
  ]);
  let [current, isRestored] = [full, false];
  const url = await proxyTo(
    context,
    () => (isRestored ? full : current).url,
    (path, body) => {
      const [read] = path === '/api/v1/read' ? decodeReadRequest(body, {}).queries : [];
      if (read?.matchers.some(({ value }) => value === 'old') && read.fromMs < Date.now() - 3 * dayMs)
        current = empty;
    },
  );
  return {
    url,
    restore() {
      isRestored = true;
    },
  };
}

test('an import succeeds only if the source agrees', { skip }, async (context) => {
  const work = testDirectory(context);
  const [node] = await startAdminCluster(context, 1, ['--cluster.shards=4']);
  assert.ok(node);
  const run = (protocol: string, url: string, label: string, ...words: string[]) =>
    torchring(work, 'import', protocol, url, `--url=${node.url}`, `--label=run=${label}`, ...words);

  await context.test('a backlog that the label API does not list is imported and counted', async (own) => {
    const prometheus = await withBacklog(own);
    for (const protocol of ['remote-read', 'query']) {
      const { code, out, error } = await run(protocol, prometheus.url, protocol);
      assert.equal(code, 0, out + error);
      assert.equal(await stored(node, `backlog{run="${protocol}"}`), 540);
      assert.match(
        out,
        /Verified 541 samples.*\nUp to .*, the source counts 540 samples and the import received 540/,
      );
    }
  });

  await context.test('history beyond the retention is a failure, unless it is excluded', async (own) => {
    const prometheus = await withDays(own, 60);
    const { code, out } = await run('remote-read', prometheus.url, 'expired');
    assert.equal(code, 1);
    assert.match(out, /Verification failed: the samples from about .* retention is 15d.*retention.time=6\dd/);
    assert.doesNotMatch(out, /none is missing/);
    assert.equal(await stored(node, 'old{run="expired"}'), 30);
    assert.equal((await run('remote-read', prometheus.url, 'expired', '--start=15d')).code, 0);
  });

  await context.test('a source that is emptied fails the import, also when it is run again', async (own) => {
    const source = await emptiedMeanwhile(own);
    for (const text of [/failed to read \d{4}-.* has lost history/, /has lost history.*--start/]) {
      const { code, error } = await run('remote-read', source.url, 'emptied');
      assert.equal(code, 1);
      assert.match(error, text);
    }
    source.restore();
    assert.equal((await run('remote-read', source.url, 'emptied')).code, 0);
    assert.equal(await stored(node, 'old{run="emptied"}'), 8);
  });

  await context.test('label values of VictoriaMetrics that are not UTF-8 are reported', async (own) => {
    const victoria = await startVictoriaMetrics(own);
    const lines = ['\xf3shop', '\xf4shop', 'shop'].map(
      (shop, i) => `sales{shop="${shop}"} 1 ${Date.now() - hourMs + i}\n`,
    );
    const body = Buffer.from(lines.join(''), 'latin1');
    assert.ok((await fetch(`${victoria.url}/api/v1/import/prometheus`, { method: 'POST', body })).ok);
    await until('VictoriaMetrics has the samples', async () => {
      await victoria.get('/internal/force_flush');
      return (
        (await (await victoria.get('/api/v1/export?match[]=sales')).text()).trim().split('\n').length === 3
      );
    });
    const { code, out, error } = await run('victoriametrics', victoria.url, 'bytes');
    assert.equal(code, 1);
    assert.match(error, /the label "shop"="\\xf[34]shop" of "sales" is not valid UTF-8/);
    assert.doesNotMatch(out, /none is missing|Verification failed/);
    assert.equal(await stored(node, 'sales'), 1);
  });
});

const takeOver = (context: TestContext, url: string): Promise<TestNode> =>
  new TestNodes(context).start({ name: 'node', flags: [`--take-over=${url}`, '--cluster.shards=4'] });

/** Waits until the status says that all samples up to this time are imported. */
async function untilComplete(node: TestNode, timeMs: number): Promise<void> {
  const isComplete = async (): Promise<boolean> => {
    const [, time = ''] =
      /all its samples up to (\S+) are imported/.exec((await node.view()).takeover?.summary ?? '') ?? [];
    return Date.parse(time) >= timeMs;
  };
  await until('all samples are imported', isComplete, { withinMs: 240_000 });
}

test('a takeover has every backlog when it says so, also from a Prometheus with remote_read', {
  skip,
}, async (context) => {
  const other = await serve(context, (_, response) => response.writeHead(503).end());
  const prometheus = await withBacklog(context, `remote_read: [{url: 'http://${other}/read'}]\n`);
  const node = await takeOver(context, prometheus.url);
  await untilComplete(node, 0);
  assert.equal(await stored(node, 'backlog'), 540);
  await push(prometheus, 'later', 540);
  await untilComplete(node, Date.now());
  assert.equal(await stored(node, 'later'), 540);
});

test('a takeover keeps its gap and waits if Prometheus is emptied during the import', {
  skip,
}, async (context) => {
  const source = await emptiedMeanwhile(context);
  const node = await takeOver(context, source.url);
  await node.waitFor('is blocked', () => node.hasProblem('takeover_blocked'));
  await node.stop();
  await node.restart();
  const attempts = (): number => node.logLines().filter((line) => line.includes('has lost history')).length;
  await node.waitFor('has tried again', () => attempts() > 1);
  await node.waitFor('names the loss', async () =>
    /has lost history.*cluster take-over/.test((await node.view()).takeover?.summary ?? ''),
  );
  assert.match((await query(node.url, 'old[4d]')).warnings?.join() ?? '', /history is not imported/);
  source.restore();
  await untilComplete(node, 0);
  assert.equal(await stored(node, 'old'), 8);
});
