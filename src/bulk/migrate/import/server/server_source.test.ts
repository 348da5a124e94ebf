/** Reads from a server that fails, limits or warns. The real programs are in test/e2e/import. */
import assert from 'node:assert/strict';
import { writeFileSync } from 'node:fs';
import type { IncomingHttpHeaders } from 'node:http';
import { join } from 'node:path';
import { type TestContext, test } from 'node:test';
import { setTimeout as sleep } from 'node:timers/promises';
import { seededRandom, systemClock } from '../../../../lib/base/index.ts';
import { firstIdentity, secondIdentity } from '../../../../lib/http/testing/identities.ts';
import { Labels, type SeriesColumns, seriesWithin } from '../../../../lib/model/index.ts';
import { addRaw, assertSameSamples, filtered, type RawSamples } from '../../testing/raw_samples.ts';
import { noProgress, temporaryDirectory, testScope } from '../../testing/sources.ts';
import { type Read, type StandInOptions, startStandIn } from '../../testing/stand_in.ts';
import { warningsOf } from '../report.ts';
import { dayMs, groupCount } from '../source.ts';
import { openServer, type ProtocolName } from './server_source.ts';
import { readServerSettings } from './settings.ts';
import { SourceServer } from './source_server.ts';

const protocols: readonly ProtocolName[] = ['remote-read', 'victoriametrics', 'query'];
const stepMs = 300_000;
const nowMs = Date.UTC(2026, 0, 10, 3);
const startMs = nowMs - 2 * dayMs;

/** Three metrics with 1, 2 and 3 series. Some samples lie exactly on the borders of periods. */
const stored = ['a', 'b', 'b', 'c', 'c', 'c'].map((name, i): SeriesColumns => {
  const timestamps = Float64Array.from(
    { length: (2 * dayMs) / stepMs },
    (_, at) => startMs + at * stepMs + (i % 3) - 1,
  );
  const labels = Labels.fromRecord({ __name__: name, job: 'j', instance: `ü${i}` });
  return { labels, timestamps, values: timestamps.map((_, at) => at * i + 0.5) };
});
const expected: RawSamples = {};
for (const series of stored) addRaw(expected, series);

interface Setup extends StandInOptions {
  readonly series?: readonly SeriesColumns[];
  readonly settings?: object;
  readonly retryForMs?: number;
  readonly scope?: ReturnType<typeof testScope>;
}

function warningsIn(scope: ReturnType<typeof testScope>): string {
  const source = { description: '', bytes: 0, parts: [], close() {} };
  return warningsOf(source, scope, {
    ...scope.cluster,
    clusterId: '',
    nodeRetentionMs: 0,
    shards: 3,
    bytesShare: 1,
  }).join();
}

/** Does not sort or deduplicate, except that it takes the periods oldest first. */
async function read(context: TestContext, protocol: ProtocolName, setup: Setup = {}): Promise<RawSamples> {
  const { retryForMs, scope = testScope({}, { nowMs }) } = setup;
  const file = join(temporaryDirectory(context), 'source.yml');
  writeFileSync(file, JSON.stringify(setup.settings ?? {}));
  const url = await startStandIn(context, setup.series ?? stored, setup);
  const server = new SourceServer(url, readServerSettings(file), {
    clock: { ...systemClock, nowMs: () => nowMs },
    version: 'test',
    retryForMs,
  });
  context.after(() => server.close());
  const source = await openServer(
    server,
    { protocol, signal: new AbortController().signal },
    scope,
    noProgress,
  );
  const samples: RawSamples = {};
  try {
    for (const part of source.parts) {
      const { counted = 0, received = 0, difference } = (await part.fetch?.(() => undefined)) ?? {};
      if (difference !== undefined) throw new Error(difference);
      assert.equal(counted, received);
      const own: RawSamples = {};
      for (let group = 0; group < groupCount; group++)
        for (const series of part.read(group)) addRaw(own, series);
      for (const [key, list] of Object.entries(own)) samples[key] = [...list, ...(samples[key] ?? [])];
    }
  } finally {
    source.close();
  }
  return samples;
}

const fail =
  (status: number, text: string, headers = {}) =>
  ({ response }: Read) =>
    response.writeHead(status, headers).end(text);

test('each sample is read once, however the responses are cut into packets', async (context) => {
  const random = seededRandom(1);
  const onRead = ({ body, response }: Read) => {
    // Each write is one chunk for the client.
    for (let at = 0, end = 0; at < body.length; at = end) {
      end = at + 1 + random.below(random.below(2) === 0 ? 4 : 400);
      response.write(body.subarray(at, end));
    }
    return response.end();
  };
  for (const protocol of protocols) assertSameSamples(await read(context, protocol, { onRead }), expected);
  assertSameSamples(await read(context, 'remote-read', { onRead, isSampled: true }), expected);
});

test('only the selected series and times are read, and older ones are named', async (context) => {
  const range = { minMs: -Infinity, maxMs: nowMs - 7 * stepMs };
  const scope = testScope(
    { selectors: ['a', '{__name__=~"a|c",instance!="ü4"}'], range },
    { nowMs, retentionMs: dayMs },
  );
  const wanted = filtered(
    expected,
    (series, timeMs) => !/^b|ü4/.test(series) && timeMs >= nowMs - dayMs && timeMs <= range.maxMs,
  );
  assertSameSamples(await read(context, 'query', { scope }), wanted);
  assert.match(
    warningsIn(scope),
    /Skipping the samples from .* older than the cluster's retention of 1d.*retention.time=4d/,
  );
});

test('a request is repeated after 429, 5xx, a lost connection and an error in mid-stream', async (context) => {
  const runs = protocols.map(async (protocol) => {
    const faults = [
      fail(429, 'rate limit exceeded', { 'retry-after': '0.3' }),
      fail(503, 'starting'),
      ({ body, response }: Read) =>
        response.write(body.subarray(0, body.length >> 1), () => response.destroy()) || true,
      ({ body, response }: Read) =>
        response.end(
          Buffer.concat([
            body.subarray(0, protocol === 'query' ? 50 : 0),
            Buffer.from('a store went away\n'),
          ]),
        ),
      ({ body, response }: Read) => response.end(body.subarray(0, -5)),
    ];
    let reads = 0;
    const onRead = (one: Read) => one.samples > 0 && reads++ % 3 !== 2 && faults.shift()?.(one);
    assertSameSamples(await read(context, protocol, { onRead }), expected);
    assert.equal(faults.length, 0);
  });
  await Promise.all(runs);
});

test('a request that hits a limit is divided, and few run at once', async (context) => {
  const limits = [
    fail(400, 'exceeded sample limit (100)'),
    fail(422, '{"error":"query processing would load too many samples into memory in query execution"}'),
    fail(413, ''),
    fail(504, ''),
  ];
  for (const protocol of protocols) {
    let [running, most, refused] = [0, 0, 0];
    const onRead = async (one: Read) => {
      most = Math.max(most, ++running);
      await sleep(1);
      running--;
      if (one.samples <= 300) return false;
      // Mimir can hit a limit after its stream has begun.
      if (refused++ === 0 && protocol === 'remote-read')
        return one.response.end(
          Buffer.concat([one.body, Buffer.from('the query exceeded the maximum number of chunks\n')]),
        );
      return (limits[refused] ?? limits[0])?.(one);
    };
    assertSameSamples(await read(context, protocol, { onRead }), expected);
    assert.ok(refused >= limits.length);
    assert.equal(most, 2);
  }
});

test('timeouts of a server that is briefly overloaded do not stop the import', async (context) => {
  // The range is too short to be divided.
  const range = { minMs: nowMs - stepMs - 5000, maxMs: nowMs - stepMs + 1 };
  let reads = 0;
  const onRead = (one: Read) => ++reads <= 2 && fail(503, 'query timed out')(one);
  const scope = testScope({ selectors: ['a'], range }, { nowMs });
  const wanted = filtered(expected, (series, timeMs) => series.startsWith('a') && timeMs >= range.minMs);
  assertSameSamples(await read(context, 'query', { onRead, scope }), wanted);
  assert.equal(reads, 3);
});

test('a limit that no division avoids stops the import, and names the metric', async (context) => {
  const onRead = (one: Read) =>
    one.series.length > 2 && fail(422, 'the query exceeded the maximum number of series')(one);
  await assert.rejects(read(context, 'query', { onRead }), /maximum number of series.* s of c at .*--match/);
});

test('a response with a warning, or a partial one, is never taken as complete', async (context) => {
  for (const [mark, reason] of [
    [{ warnings: ['store-2 is down'] }, /the server warns: store-2 is down/],
    [{ isPartial: true }, /marks it as partial/],
  ] as const) {
    const data = { resultType: 'matrix', result: [] };
    const partial = ({ response }: Read) =>
      response.end(JSON.stringify({ status: 'success', data, ...mark }));
    await assert.rejects(read(context, 'query', { onRead: partial, retryForMs: 0 }), reason);
    let reads = 0;
    assertSameSamples(
      await read(context, 'query', { onRead: (one) => ++reads === 3 && partial(one) }),
      expected,
    );
  }
});

/** A sample every six hours, between two ages in days. */
function seriesAged(name: string, fromDays: number, toDays: number): SeriesColumns {
  const timestamps = Float64Array.from(
    { length: 4 * (fromDays - toDays) },
    (_, at) => nowMs - fromDays * dayMs + (at * dayMs) / 4 + 60_000,
  );
  return { labels: Labels.fromRecord({ __name__: name, job: 'j' }), timestamps, values: timestamps };
}

test('no history is lost if the label API silently reads only the end of a long range', async (context) => {
  const cases = [
    // The history has a gap that is longer than the limit.
    { days: 32, series: [seriesAged('old', 150, 145), seriesAged('new', 3, 0)] },
    // It ended longer ago than the limit.
    { days: 7, series: [seriesAged('old', 80, 45)] },
    // A metric ends early in a period that is longer than the limit.
    { days: 2, series: [seriesAged('long', 90, 0), seriesAged('a', 60, 59), seriesAged('b', 56, 55)] },
  ];
  for (const { days, series } of cases) {
    const wanted: RawSamples = {};
    for (const one of series) addRaw(wanted, one);
    const scope = testScope({}, { nowMs, retentionMs: 365 * dayMs });
    assertSameSamples(await read(context, 'query', { series, scope, labelRangeMsMax: days * dayMs }), wanted);
  }
});

const samplesOf = (series: readonly SeriesColumns[]): RawSamples => {
  const samples: RawSamples = {};
  for (const one of series) addRaw(samples, one);
  return samples;
};

test('history and metrics that the label API does not list are imported', async (context) => {
  const series = [seriesAged('old', 25, 20), seriesAged('other', 24, 21), seriesAged('new', 3, 0)];
  const nothing: Setup['onLabels'] = (_, response) => response.end('{"status":"success","data":[]}');
  for (const protocol of protocols) {
    for (const setup of [{ labelRangeMsMax: 7 * dayMs }, { labelValuesMax: 1 }, { onLabels: nothing }]) {
      const scope = testScope({}, { nowMs, retentionMs: 90 * dayMs });
      assertSameSamples(await read(context, protocol, { series, scope, ...setup }), samplesOf(series));
    }
  }
  const scope = testScope({}, { nowMs, retentionMs: 5 * dayMs });
  await read(context, 'query', { series, scope, labelRangeMsMax: 7 * dayMs });
  assert.match(warningsIn(scope), /Skipping the samples from about 2025-12-16T03:00:00Z/);
});

test('samples that the source counts but does not send are a difference, which names the time', async (context) => {
  for (const [name, labelValuesMax, text] of [
    ['b', Infinity, /counts [\d,]+ samples of a and 2 other metrics from 2026-01-10T0.* to .*, but sends/],
    ['c', 1, /counts [\d,]+ samples of metrics that it does not list from 2026-01-10T0/],
  ] as const) {
    const onSelect: Setup['onSelect'] = (all) => all.filter(({ labels }) => labels.metricName !== name);
    await assert.rejects(read(context, 'remote-read', { onSelect, labelValuesMax }), text);
  }
  let short = 0;
  const onSelect: Setup['onSelect'] = (all) =>
    (all[0]?.timestamps.length ?? 0) > 100 && short++ === 0 ? all.slice(1) : all;
  assertSameSamples(await read(context, 'query', { onSelect }), expected);
  assert.ok(short > 1, 'a read that was short once is repeated');
});

test('the counts of a server whose ranges include their start agree too', async (context) => {
  assertSameSamples(await read(context, 'remote-read', { includesStart: true }), expected);
});

test('a source that loses its history during the import stops it', async (context) => {
  const series = [...stored];
  const onRead = ({ samples }: Read) => void (samples > 200 && series.splice(0));
  await assert.rejects(
    read(context, 'remote-read', { series, onRead }),
    /has lost history: .* from about 2026-01-08T0[23]/,
  );
});

test('the retention of the source may delete its oldest samples meanwhile', async (context) => {
  const series = [...stored];
  const kept = stored.map((one) => seriesWithin(one, startMs + 4 * 3_600_000, Infinity));
  const onRead = ({ samples }: Read) => void (samples > 0 && series.splice(0, Infinity, ...kept));
  assertSameSamples(await read(context, 'remote-read', { series, onRead }), samplesOf(kept));
});

test('a store that is down stops the import, if it has a part of the selected time', async (context) => {
  // Thanos then asks only the other stores, and lists this one with its error.
  const gateway = [seriesAged('a', 4, 1)];
  const series = [seriesAged('b', 4, 0), ...gateway];
  const store = {
    name: 'gateway:10901',
    lastError: null as string | null,
    minTime: 0,
    maxTime: nowMs - dayMs,
  };
  const stores = () => ({ store: [store], sidecar: [{ name: 'sidecar:10901', lastError: null }] });
  const onRead = ({ samples }: Read): void => {
    if (samples === 0 || store.lastError !== null) return;
    series.pop();
    store.lastError = 'connection refused';
  };
  await assert.rejects(
    read(context, 'query', { series, stores, onRead }),
    /its store gateway:10901, which is down: connection refused/,
  );
  const scope = testScope({ range: { minMs: nowMs - dayMs + 1, maxMs: Infinity } }, { nowMs });
  assertSameSamples(
    await read(context, 'query', { series, stores, scope }),
    samplesOf([seriesAged('b', 1, 0)]),
  );
});

test('a warning that no store has the requested time is an empty result', async (context) => {
  const data = { resultType: 'matrix', result: [] };
  const warnings = ['No StoreAPIs matched for this query'];
  const onRead = ({ samples, response }: Read) =>
    samples === 0 && response.end(JSON.stringify({ status: 'success', data, warnings }));
  assertSameSamples(await read(context, 'query', { onRead, retryForMs: 0 }), expected);
});

test('a request on which the source drops the connection is divided', async (context) => {
  const runs = protocols.map(async (protocol) => {
    let drops = 0;
    const onRead = ({ samples, response }: Read) => samples > 1000 && ++drops && response.destroy();
    assertSameSamples(await read(context, protocol, { onRead, retryForMs: 2000 }), expected);
    assert.ok(drops > 1);
  });
  await Promise.all(runs);
});

test('a source that refuses patterns of names is read by name, unless its list may be cut', async (context) => {
  const scope = testScope({}, { nowMs });
  assertSameSamples(await read(context, 'query', { refusesNamePatterns: true, scope }), expected);
  assert.match(warningsIn(scope), /only the metrics that its label API lists/);
  await assert.rejects(
    read(context, 'query', { refusesNamePatterns: true, labelValuesMax: 2 }),
    /only by name, and warns/,
  );
});

test('series whose labels are not UTF-8 are reported, and never merged', async (context) => {
  const shops = ['Ashop', 'Bshop'].map((shop) => ({
    ...seriesAged('a', 1, 0),
    labels: Labels.fromRecord({ __name__: 'sales', job: 'j', shop }),
  }));
  const raw = (text: string) => text.replace('Ashop', '\xf3shop').replace('Bshop', '\xf4shop');
  const escaped = (text: string) => text.replace(/[AB]shop/g, '\\ufffdshop');
  for (const [protocol, change, reason] of [
    ['victoriametrics', raw, /the label "shop"="\\xf3shop" of "sales" is not valid UTF-8/],
    ['query', raw, /"\\xf3shop"/],
    ['query', escaped, /several series arrive as .*shop/],
  ] as const) {
    const scope = testScope({}, { nowMs });
    const onRead = ({ body, response }: Read) => response.end(change(body.toString('latin1')), 'latin1');
    assertSameSamples(
      await read(context, protocol, { series: [...stored, ...shops], scope, onRead }),
      expected,
    );
    assert.match([...scope.findings.damage.values()].join(), reason);
  }
});

test('a source that refuses label requests for over 31 days can be imported', async (context) => {
  const onLabels: Setup['onLabels'] = (parameters, response) =>
    Number(parameters.get('end')) - Number(parameters.get('start')) > (31 * dayMs) / 1000 &&
    response.writeHead(400).end('the query time range exceeds the limit');
  const scope = testScope({}, { nowMs, retentionMs: 365 * dayMs });
  assertSameSamples(await read(context, 'remote-read', { onLabels, scope }), expected);
});

test('a limit on the search for vmrange histograms causes only a warning', async (context) => {
  const onLabels: Setup['onLabels'] = (parameters, response) =>
    parameters.has('match[]') && response.writeHead(422).end('the number of matching timeseries exceeds 10');
  const scope = testScope({}, { nowMs });
  assertSameSamples(await read(context, 'victoriametrics', { onLabels, scope }), expected);
  assert.match([...scope.findings.warnings].join(), /Failed to list the histograms.*exceeds 10/);
});

test('the advice to normalize le excepts series that a sender keeps writing', async (context) => {
  const labels = Labels.fromRecord({ __name__: 'a_bucket', job: 'j', le: '1' });
  const scope = testScope({}, { nowMs });
  await read(context, 'victoriametrics', { series: [{ ...seriesAged('a', 1, 0), labels }], scope });
  assert.match(warningsIn(scope), /--normalize-le-quantile\. Do not .* vmagent/);
});

test('a refusal stops the import at once', async (context) => {
  let reads = 0;
  const onRead = (one: Read) => ++reads && fail(401, 'no org id')(one);
  await assert.rejects(
    read(context, 'remote-read', { onRead }),
    /\/api\/v1\/read: HTTP status 401 Unauthorized: no org id/,
  );
  assert.equal(reads, 1);
});

test('every request has the credentials and headers of the settings', async (context) => {
  const directory = temporaryDirectory(context);
  const file = (name: string, text: string): string => {
    writeFileSync(join(directory, name), text);
    return join(directory, name);
  };
  const tlsConfig = {
    ca_file: file('ca', firstIdentity.cert),
    cert_file: file('cert', secondIdentity.cert),
    key_file: file('key', secondIdentity.key),
  };
  const tls = { ...firstIdentity, ca: secondIdentity.cert, requestCert: true };
  for (const [credentials, authorization] of [
    [{ authorization: { credentials_file: file('token', 'secret\n') } }, /^Bearer secret$/],
    [{ basic_auth: { username: 'a', password_file: file('password', 'b') } }, /^Basic YTpi$/],
    [
      { sigv4: { region: 'eu-west-1', access_key: 'id', secret_key: 'key' } },
      /^AWS4-HMAC-SHA256 Credential=id\/\d+\/eu-west-1\/aps\/.*x-scope-orgid/,
    ],
  ] as const) {
    const seen: IncomingHttpHeaders[] = [];
    const settings = { ...credentials, headers: { 'X-Scope-OrgID': 'team-a' }, tls_config: tlsConfig };
    assertSameSamples(
      await read(context, 'remote-read', { settings, tls, onRequest: ({ headers }) => seen.push(headers) }),
      expected,
    );
    for (const headers of seen) {
      assert.match(headers.authorization ?? '', authorization);
      assert.equal(headers['x-scope-orgid'], 'team-a');
    }
  }
  assert.throws(
    () => readServerSettings(file('bad.yml', '\nheader: {}')),
    /bad\.yml:2: header: unknown field/,
  );
});
