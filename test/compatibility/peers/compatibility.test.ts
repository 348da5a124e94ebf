/** A real Prometheus and a node, given the same unusual servers, expositions and requests. */
import assert from 'node:assert/strict';
import { writeFileSync } from 'node:fs';
import { createServer } from 'node:http';
import { join } from 'node:path';
import { type TestContext, test } from 'node:test';
import { freePorts } from '../../../src/lib/base/testing/ports.ts';
import { until } from '../../../src/lib/base/testing/until.ts';
import { startCluster, testDirectory } from '../../harness/nodes.ts';
import { api, type LabelRecord, labelText } from './compare.ts';
import { skipWithoutPeers, startReal } from './programs.ts';
import {
  at,
  httpJobs,
  type Jobs,
  listen,
  oauth2Jobs,
  tlsJobs,
  writeCertificates,
} from './unusual_servers.ts';

const scrapesCompared = 3;
const probeCount = 30;
/** OpenMetrics bodies by job: one for each scrape, and the last one from then on. */
const expositions: Readonly<Record<string, readonly string[]>> = {
  exemplar: ['g 1 # {a="b"} 1', 'g 1 # {a="b"} 1', 'g 1 # {a="c"} 1'],
  help: ['# HELP h \\" \\\\" \\n \\t\nh 1'],
  // Prometheus takes any time as the first of an empty database, hence the plain first scrapes.
  oldThenCurrent: ['e 1', 'a 0 0\na 0'],
  old: ['f 1', 'e 5\nb 2 0', 'e 5\nb 2'],
  future: ['a 1 99999999999\na 2\nb 1 99999999999', 'a 2\nb 1'],
  trailingBlank: ['a 1 ', 'a 1\nb 1  2', 'a 1\nb 1\nc 1 2 '],
  comment: ['a 1 # text', 'a 1\nb 1 #text', 'a 1\nb 1 # '],
  badLines: ['a 1\nb x', 'a 1\nb 1\nc 1 #', 'c 1\nd 1 # {a="b"} 1 '],
  overLimit: ['a 1\nb 1\nc 1\nd 1\ne 1\nf 1', 'a 1\nf 1'],
};

async function expositionJobs(context: TestContext): Promise<Jobs> {
  const jobs: Jobs = {};
  for (const [name, bodies] of Object.entries(expositions)) {
    let count = 0;
    const server = createServer((_, response) => {
      response.setHeader('content-type', 'application/openmetrics-text; version=1.0.0');
      response.end(`${bodies[count++] ?? bodies.at(-1)}\n# EOF\n`);
    });
    jobs[name] = { ...at(await listen(context, server)), sample_limit: 4 };
  }
  return jobs;
}

/** Probes of half a second each through one real blackbox exporter: two at a time could not keep up. */
async function probeJob(context: TestContext, directory: string): Promise<object> {
  const slow = await listen(
    context,
    createServer((_, response) => setTimeout(() => response.end(), 500)),
  );
  const file = join(directory, 'blackbox.yml');
  writeFileSync(file, 'modules: {http_2xx: {prober: http}}');
  const [port = 0] = await freePorts(1);
  const { address } = await startReal(context, 'blackbox_exporter', port, [`--config.file=${file}`], '/');
  return {
    metrics_path: '/probe',
    params: { target: [slow] },
    static_configs: Array.from({ length: probeCount }, (_, n) => ({ targets: [address], labels: { n } })),
  };
}

/** Each scraper gets servers of its own. Resolves with the names of the jobs that are about connections. */
async function writeConfig(
  context: TestContext,
  directory: string,
  name: string,
  probes: object,
): Promise<string[]> {
  const servers = {
    ...(await httpJobs(context)),
    ...(await oauth2Jobs(context)),
    ...(await tlsJobs(context, directory)),
  };
  const dropped = {
    static_configs: [{ targets: [1, 2, 3, 4].map((port) => `127.0.0.1:${port}`) }],
    relabel_configs: [{ action: 'drop' }],
    keep_dropped_targets: 2,
  };
  const jobs = Object.entries({ ...servers, ...(await expositionJobs(context)), probes, dropped });
  const config = {
    global: { scrape_interval: '4s' },
    scrape_configs: jobs.map(([job, fields]) => ({
      job_name: job,
      fallback_scrape_protocol: 'PrometheusText0.0.4',
      ...fields,
    })),
  };
  writeFileSync(join(directory, name), `\uFEFF${JSON.stringify(config)}`, 'utf16le');
  return Object.keys(servers);
}

/** The first values of each series. */
async function history(url: string, selector: string): Promise<Record<string, string>> {
  const { data } = await api(url, 'query', { query: `${selector}[10m]` });
  const { result } = data as { result: { metric: LabelRecord; values: [number, string][] }[] };
  return Object.fromEntries(
    result.map(({ metric: { instance: _, ...labels }, values }) => [
      labelText(labels),
      values
        .slice(0, scrapesCompared)
        .map(([, value]) => value)
        .join(),
    ]),
  );
}

/** What both must agree on, given the URL of one. */
const observations: Readonly<Record<string, (url: string) => Promise<unknown>>> = {
  'report series': (url) => history(url, '{__name__=~"up|scrape_s.*",job!="probes"}'),
  'samples after a rejected one': async (url) =>
    (await api(url, 'label/job/values', { 'match[]': 'a{job=~"oldThenCurrent|future"}' })).data,
  'help texts': async (url) => (await api(url, 'metadata', { metric: 'h' })).data,
  'exemplars without a timestamp': async (url) => {
    const { data } = await api(url, 'query_exemplars', { query: 'limitk(1, g)' });
    return (data as { exemplars: { labels: object }[] }[])[0]?.exemplars.map(({ labels }) => labels);
  },
  'dropped targets': async (url) => {
    const { data } = await api(url, 'targets', { state: 'dropped' });
    const { droppedTargets, droppedTargetCounts } = data as Record<string, object[]>;
    return [droppedTargets?.length, droppedTargetCounts];
  },
  'formatting experimental functions': async (url) =>
    (await api(url, 'format_query', { query: 'limitk(3,a)' })).data,
  'parsing experimental functions': async (url) =>
    (await api(url, 'parse_query', { query: 'limitk(3,a)' })).status,
  'many annotations': async (url) => {
    const query = Array.from({ length: 12 }, (_, n) => `quantile(${n + 2}, vector(1))`).join('+');
    const { warnings } = await api(url, 'query', { query });
    return warnings?.slice(10);
  },
  'wrong wire types in remote write': (url) =>
    Promise.all(
      ['0807', '1007', '1807', '0a020807', '0a021007', '0a0412020807', '0a040a020807', '0a0422021807'].map(
        async (hex) => {
          const message = Buffer.from(hex, 'hex');
          // A snappy block of one literal.
          const body = Buffer.from([message.length, (message.length - 1) << 2, ...message]);
          return (await fetch(`${url}/api/v1/write`, { method: 'POST', body })).status;
        },
      ),
    ),
};

test('unusual targets and requests give the results that Prometheus gives', {
  skip: skipWithoutPeers,
}, async (context) => {
  const directory = testDirectory(context);
  writeCertificates(directory);
  const probes = await probeJob(context, directory);
  const jobs = await writeConfig(context, directory, 'real.yml', probes);
  await writeConfig(context, directory, 'ours.yml', probes);
  const wrapper = ['env', `SSL_CERT_FILE=${directory}/root.crt`];
  const flags = ['--enable-feature=exemplar-storage,promql-experimental-functions', '--log.level=INFO'];
  const realFlags = [
    `--config.file=${directory}/real.yml`,
    `--storage.tsdb.path=${directory}/tsdb`,
    '--web.enable-remote-write-receiver',
  ];
  const [port = 0] = await freePorts(1);
  const real = await startReal(context, 'prometheus', port, [...flags, ...realFlags], '/-/ready', wrapper);
  const [ours] = await startCluster(context, 1, join(directory, 'ours.yml'), flags, wrapper);
  assert.ok(ours);
  for (const [name, { url }] of Object.entries({ Prometheus: real, Torchring: ours })) {
    await until('every target was scraped often enough', async () => {
      const { data } = await api(url, 'query', {
        query: `min(count_over_time(up[10m])) >= ${scrapesCompared}`,
      });
      return (data as { result: object[] }).result[0];
    });
    await context.test(`${name}: healthy targets are up at every scrape`, async () => {
      const expected = jobs.map((job) => [
        labelText({ __name__: 'up', job }),
        job.startsWith('rejected') ? '0,0,0' : '1,1,1',
      ]);
      assert.deepEqual(await history(url, `up{job=~"${jobs.join('|')}"}`), Object.fromEntries(expected));
      assert.deepEqual(
        Object.values(await history(url, 'up{job="probes"}')),
        Array(probeCount).fill('1,1,1'),
      );
    });
  }
  for (const [name, observe] of Object.entries(observations)) {
    await context.test(name, async () => {
      const expected = await observe(real.url);
      assert.notEqual(expected, undefined);
      assert.deepEqual(await observe(ours.url), expected);
    });
  }
});
