/** `torchring import` and `torchring export` between a real Prometheus and three nodes, compared bit for bit. */
import assert from 'node:assert/strict';
import { cpSync, readdirSync, readFileSync, truncateSync, writeFileSync } from 'node:fs';
import { request } from 'node:http';
import { join } from 'node:path';
import { test } from 'node:test';
import { read } from '../../../src/bulk/migrate/testing/directories.ts';
import {
  assertSameSamples,
  filtered,
  type RawSamples,
  sampleCount,
} from '../../../src/bulk/migrate/testing/raw_samples.ts';
import { until } from '../../../src/lib/base/testing/until.ts';
import { api } from '../../compatibility/peers/compare.ts';
import { realTool, skipWithoutPeers } from '../../compatibility/peers/programs.ts';
import { startCluster, testDirectory } from '../../harness/nodes.ts';
import { serve, torchring } from './command.ts';
import { readRaw, startPrometheus, writeHistory } from './history.ts';

const hourMs = 3_600_000;

const grouped = (count: number) => count.toLocaleString('en-US');

test('history moves from Prometheus into a cluster and out again', {
  skip: skipWithoutPeers,
}, async (context) => {
  const work = testDirectory(context);
  const cli = (...words: string[]) => torchring(work, ...words);
  const hours = 30.5;
  const startMs = Math.floor((Date.now() / hourMs - hours - 0.1) / 2) * 2 * hourMs;
  const history = { program: 'prometheus', isVersion3: true, startMs, hours, stepMs: 600_000, instances: 6 };
  const { prometheus, directory, expected } = await writeHistory(context, history);
  const total = grouped(sampleCount(expected));

  const target = await serve(context, (_, response) =>
    response.setHeader('content-type', 'text/plain').end('requests_total 5\n'),
  );
  const config = join(work, 'prometheus.yml');
  const job = {
    job_name: 'app',
    scrape_interval: '1s',
    static_configs: [{ targets: [target], labels: { instance: 'host-0' } }],
  };
  writeFileSync(config, JSON.stringify({ scrape_configs: [job] }));
  const beganMs = Date.now();
  const nodes = await startCluster(context, 3, config, ['--web.enable-admin-api', '--cluster.shards=16']);
  const [first, second, third] = nodes;
  assert.ok(first && second && third);
  const url = `--url=${second.url}`;
  const imported = async (from: string, jobs = 'app|custom') =>
    filtered(await readRaw(from, jobs), (_, timeMs) => timeMs < beganMs);
  const isScrapedAfter = (timeMs: number) =>
    until('a scrape', async () => {
      const { data } = await api(second.url, 'query', {
        query: `timestamp(requests_total == 5) and timestamp(requests_total) > ${timeMs / 1000}`,
      });
      return (data as { result: unknown[] }).result.length > 0 || undefined;
    });
  await isScrapedAfter(beganMs);

  await context.test(
    'a running Prometheus is imported while a node is killed and the same series is scraped',
    async () => {
      let writes = 0;
      const proxy = await serve(context, async (incoming, response) => {
        const body = Buffer.concat(await incoming.toArray());
        if (body.includes('"type":"write"') && ++writes === 10) await first.kill();
        const { method, headers } = incoming;
        request(`${first.url}${incoming.url}`, { method, headers }, (result) =>
          result
            .on('error', () => response.destroy())
            .pipe(response.writeHead(result.statusCode ?? 500, result.headers)),
        )
          .on('error', () => response.destroy())
          .end(body);
      });
      const { code, out, error } = await cli(
        'import',
        'prometheus',
        directory,
        `--url=${proxy},${second.url}`,
      );
      assert.equal(code, 0, error);
      assert.ok(writes >= 10, `the node was not killed: ${writes} writes`);
      assert.match(out, new RegExp(`^Imported ${total} samples .*\\nVerified ${total} samples`));
      assertSameSamples(await imported(second.url), expected);
      await isScrapedAfter(Date.now());
    },
  );
  await prometheus.kill();

  await context.test('a second run adds nothing', async () => {
    const { code, out, error } = await cli('import', 'prometheus', directory, url);
    assert.equal(code, 0, error);
    assert.match(out, new RegExp(`: 0 new, ${total} already in the cluster`));
  });

  await context.test('a real Prometheus opens the exported blocks and returns the same samples', async () => {
    const blocks = join(work, 'blocks');
    const { code, error } = await cli(
      'export',
      url,
      '--format=blocks',
      `--output=${blocks}`,
      `--end=${beganMs / 1000}`,
    );
    assert.equal(code, 0, error);
    assertSameSamples(read(blocks).samples, expected);
    const again = await startPrometheus(context, 'prometheus', blocks);
    const refused = await cli('export', url, '--format=blocks', `--output=${blocks}`);
    assert.equal(refused.code, 1);
    assert.match(refused.error, /it has a WAL/);
    const exact = (samples: RawSamples) => filtered(samples, (series) => !/^(odd|custom)/.test(series));
    assertSameSamples(exact(await imported(again.url, 'app')), exact(expected));
    await again.kill();
  });

  const text = join(work, 'export.txt');
  const floats = Object.entries(filtered(expected, (series) => !/^(latency|queue|custom)/.test(series)));
  const inText = Object.fromEntries(
    floats.map(([series, list]) => [series, list.filter((sample) => !sample.endsWith('stale'))]),
  );
  await context.test('promtool turns the exported text into blocks with the same floats', async () => {
    const { code, error } = await cli('export', url, `--output=${text}`, `--end=${beganMs / 1000}`);
    assert.equal(code, 0, error);
    assert.match(error, /Warning: Skipped [\d,]+ native histogram samples/);
    const blocks = join(work, 'from-text');
    const made = await realTool('promtool', [
      'tsdb',
      'create-blocks-from',
      'openmetrics',
      '--max-block-duration=60h',
      text,
      blocks,
    ]);
    assert.equal(made.exitCode, 0, made.output);
    assertSameSamples(read(blocks).samples, inText);
  });

  const relabeled = (samples: RawSamples, to: string) =>
    Object.fromEntries(
      Object.entries(samples).map(([series, list]) => [series.replace(/job="\w+"/, `job="${to}"`), list]),
    );
  await context.test('the text is imported, after a report of what is older than the retention', async () => {
    writeFileSync(
      text,
      `old{job="app"} 1 ${Math.floor(beganMs / 1000) - 20 * 86_400}\n${readFileSync(text, 'utf8')}`,
    );
    const words = ['import', 'openmetrics', text, url, '--label=job=text'];
    const { code, out, error } = await cli(...words);
    assert.equal(code, 1, error);
    assert.match(out, /Verification failed: the samples from about .* exclude them with --start=15d/);
    assert.equal((await cli(...words, '--start=15d')).code, 0);
    assert.match(error, /Warning: Skipping about 1 sample .* retention of 15d.*retention\.time=22d/);
    assertSameSamples(await imported(third.url, 'text'), relabeled(inText, 'text'));
  });

  await context.test('a damaged block is named, the rest is imported, and the exit code is 1', async () => {
    const copy = join(work, 'damaged');
    cpSync(directory, copy, { recursive: true });
    const block = readdirSync(copy).find((name) => name.length === 26) ?? '';
    truncateSync(join(copy, block, 'index'), 100);
    const { code, out, error } = await cli(
      'import',
      'prometheus',
      copy,
      url,
      '--label=job=damaged',
      '--match=rare',
    );
    assert.equal(code, 1);
    assert.match(error, new RegExp(`Error: block ${block} is damaged: index: `));
    assert.match(out, new RegExp(`Verified .*\\nSkipped damaged data in: block ${block}`));
    const rest = filtered(read(copy).samples, (series) => series.startsWith('rare'));
    assertSameSamples(await imported(third.url, 'damaged'), relabeled(rest, 'damaged'));
  });
});
