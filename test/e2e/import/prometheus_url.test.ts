/** Imports from a real Prometheus over HTTP, by remote read and by queries, compared bit for bit. */
import assert from 'node:assert/strict';
import { request } from 'node:http';
import { test } from 'node:test';
import { copyHistory, readServerSettings, SourceServer } from '../../../src/bulk/migrate/index.ts';
import {
  assertSameSamples,
  filtered,
  type RawSamples,
  sampleCount,
} from '../../../src/bulk/migrate/testing/raw_samples.ts';
import { ApiClient } from '../../../src/cli/client/api_client.ts';
import { decodeReadRequest } from '../../../src/formats/remote/index.ts';
import { systemClock } from '../../../src/lib/base/index.ts';
import { Labels, type SeriesColumns, WriteBatchBuilder } from '../../../src/lib/model/index.ts';
import { ClusterApi } from '../../../src/storage/transfer/index.ts';
import { skipWithoutPeers } from '../../compatibility/peers/programs.ts';
import { testDirectory } from '../../harness/nodes.ts';
import { startAdminCluster } from '../transfer/samples.ts';
import { serve, torchring } from './command.ts';
import { post, readRaw, startPrometheus, writeHistory } from './history.ts';

const hourMs = 3_600_000;
const config = 'global: { external_labels: { site: eu, replica: "0" } }\n';

/** The search for series with an external label of their own covers the whole history. */
const isSearch = ({ matchers }: { matchers: readonly unknown[] }): boolean => matchers.length === 1;

const relabeled = (samples: RawSamples, job: string): RawSamples =>
  Object.fromEntries(
    Object.entries(samples).map(([series, list]) => [series.replace(/job="\w+"/, `job="${job}"`), list]),
  );

test('history moves from the URL of a Prometheus into a cluster', {
  skip: skipWithoutPeers,
}, async (context) => {
  const work = testDirectory(context);
  const hours = 28.5;
  const startMs = Math.floor((Date.now() / hourMs - hours - 0.1) / 2) * 2 * hourMs;
  const endMs = startMs + hours * hourMs;
  const history = { program: 'prometheus', isVersion3: true, startMs, hours, stepMs: 600_000, instances: 3 };
  const written = await writeHistory(context, history);
  const { directory, expected } = written;
  // Remote read returns the first two with equal labels.
  const twins = new WriteBatchBuilder();
  for (const [i, own] of [{}, { site: 'eu' }, { site: 'us' }].entries()) {
    const labels = Labels.fromRecord({ __name__: 'twin', job: 'app', ...own });
    twins.add(labels, endMs - 1000, i + 1);
    expected[String(labels)] = [`${endMs - 1000} ${['3ff0', '4000', '4008'][i]}000000000000`];
  }
  await post(written.prometheus.url, twins.finish());
  await written.prometheus.kill();
  let prometheus = await startPrometheus(context, 'prometheus', directory, [], config);

  const [node] = await startAdminCluster(context, 1, ['--cluster.shards=4']);
  assert.ok(node);
  const run = (source: string, ...words: string[]) =>
    torchring(work, 'import', source, prometheus.url, `--url=${node.url}`, ...words);

  await context.test('remote read brings every sample, without the external labels', async () => {
    const dry = await run('remote-read', '--dry-run');
    assert.match(
      dry.error,
      /Found about [\d,]+ samples .* by remote read.\nRemoving .*: replica="0", site="eu"/,
    );
    assert.deepEqual(await readRaw(node.url, '.+'), {});
    const { code, out, error } = await run('remote-read');
    assert.equal(code, 0, error);
    assert.match(out, new RegExp(`Verified ${sampleCount(expected).toLocaleString('en-US')} samples`));
    assertSameSamples(await readRaw(node.url, 'app|custom'), expected);
    const range = [`--start=${startMs / 1000}`, `--end=${endMs / 1000}`];
    const compared = await torchring(work, 'compare', '--exact', ...range, prometheus.url, node.url);
    assert.equal(compared.code, 0, compared.out + compared.error);
  });

  await context.test('an import that the source stops is resumed', async () => {
    let isRefusing = true;
    const proxy = await serve(context, async (incoming, response) => {
      const { method, headers, url } = incoming;
      const body = Buffer.concat(await incoming.toArray());
      const [query] = url === '/api/v1/read' ? decodeReadRequest(body, {}).queries : [];
      if (
        isRefusing &&
        query !== undefined &&
        query.fromMs <= startMs &&
        query.toMs > startMs + hourMs &&
        !isSearch(query)
      )
        return void response.writeHead(403).end('the token has expired');
      request(`${prometheus.url}${url}`, { method, headers }, (result) =>
        result.pipe(response.writeHead(result.statusCode ?? 500, result.headers)),
      ).end(body);
    });
    const words = [
      proxy,
      `--url=${node.url}`,
      '--match={job="app"}',
      '--label=job=resumed',
      `--end=${endMs / 1000}`,
    ];
    const stopped = await torchring(work, 'import', 'remote-read', ...words);
    assert.equal(stopped.code, 1);
    assert.match(stopped.error, /403 Forbidden: the token has expired. Run the same command again/);
    isRefusing = false;
    const { code, out, error } = await torchring(work, 'import', 'remote-read', ...words);
    assert.equal(code, 0, error);
    assert.match(out, /, 0 already in the cluster.\nAn earlier run had imported/);
    assertSameSamples(
      await readRaw(node.url, 'resumed'),
      relabeled(
        filtered(expected, (series) => series.includes('job="app"')),
        'resumed',
      ),
    );
  });

  await context.test('a selector names stored labels, and external labels can be kept', async () => {
    assert.equal((await run('remote-read', '--match={site="eu"}', '--label=job=own')).code, 0);
    assert.deepEqual(Object.keys(await readRaw(node.url, 'own')), ['twin{job="own", site="eu"}']);
    await run('remote-read', '--match=rare{instance="host-1"}', '--label=job=kept', '--keep-external-labels');
    assert.deepEqual(Object.keys(await readRaw(node.url, 'kept')), [
      'rare{instance="host-1", job="kept", replica="0", site="eu"}',
    ]);
  });

  await context.test('queries bring all but the staleness markers, within the limit of samples', async () => {
    await prometheus.kill();
    prometheus = await startPrometheus(
      context,
      'prometheus',
      directory,
      ['--query.max-samples=3000'],
      config,
    );
    const { code, error } = await run('query', '--match={job="app"}', '--label=job=query');
    assert.equal(code, 0, error);
    assert.match(error, /Warning: Queries return no staleness markers[\s\S]*Warning: .* native histogram/);
    const wanted = Object.entries(filtered(expected, (series) => series.includes('job="app"'))).map(
      ([series, list]) => [series, list.filter((sample) => !sample.endsWith('stale'))],
    );
    // The API shows neither the threshold of an empty zero bucket nor that a histogram is a gauge.
    const shown = (samples: RawSamples): RawSamples =>
      JSON.parse(
        JSON.stringify(samples).replace(/ counter_reset_hint:gauge|(?<!z_bucket:\S+) z_bucket_w:[^ }]+/g, ''),
      );
    assertSameSamples(
      shown(await readRaw(node.url, 'query')),
      shown(relabeled(Object.fromEntries(wanted), 'query')),
    );
  });

  await context.test('a copy that is cancelled resumes from the directory', async () => {
    const client = await ApiClient.open({ url: node.url });
    const api = new ClusterApi(
      [{ send: (request) => client.exchange(request), close: () => client.close() }],
      { clock: systemClock },
    );
    const server = new SourceServer(prometheus.url, readServerSettings(undefined), {
      clock: systemClock,
      version: 'test',
    });
    context.after(() => Promise.all([api.close(), server.close()]));
    async function* filter(all: AsyncIterable<SeriesColumns>): AsyncGenerator<SeriesColumns> {
      for await (const series of all) yield { ...series, labels: series.labels.with('job', 'copy') };
    }
    const options = {
      api,
      selectors: ['{job="app"}'],
      filterOf: async () => filter,
      temporaryDirectory: work,
    };
    const wanted = relabeled(
      filtered(expected, (series) => series.includes('job="app"')),
      'copy',
    );
    const abort = new AbortController();
    let fromMs = Infinity;
    const onProgress = ({ completeFromMs }: { completeFromMs: number }): void => {
      fromMs = completeFromMs;
      if (fromMs < endMs - hourMs) abort.abort(new Error('cancelled'));
    };
    const range = { minMs: -Infinity, maxMs: endMs };
    await assert.rejects(
      copyHistory({ server }, { ...options, range, signal: abort.signal, onProgress }),
      /cancelled/,
    );
    assert.ok(fromMs > startMs);
    assertSameSamples(
      await readRaw(node.url, 'copy'),
      filtered(wanted, (_, timeMs) => timeMs >= fromMs),
    );
    const rest = { ...options, range: { ...range, maxMs: fromMs - 1 }, signal: new AbortController().signal };
    const { counts, damage } = await copyHistory({ directory }, rest);
    assert.deepEqual([counts.present, damage], [0, []]);
    assertSameSamples(await readRaw(node.url, 'copy'), wanted);
  });
});
