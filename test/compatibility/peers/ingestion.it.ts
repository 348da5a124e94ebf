/**
 * The same OTLP requests, remote writes and scrapes give a node and Prometheus 3.12 the same series, with each feature flag
 * of ingestion. Debian's Prometheus has no OTLP receiver.
 */
import assert from 'node:assert/strict';
import { writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { test } from 'node:test';
import { create, toBinary } from '@bufbuild/protobuf';
import { RequestSchema } from '../../../proto/gen/io/prometheus/write/v2/types_pb.ts';
import { encodeOtlp } from '../../../src/formats/remote/otlp/testing/encode.ts';
import { encodeRemoteWrite } from '../../../src/formats/remote/testing/encode_write.ts';
import { snappyCompress } from '../../../src/lib/base/index.ts';
import { freePorts, newerPrometheus } from '../../../src/lib/base/testing/peer.ts';
import { until } from '../../../src/lib/base/testing/until.ts';
import { batchOf } from '../../../src/storage/tsdb/testing/fixtures.ts';
import { serveProvider } from '../../e2e/discovery/provider.ts';
import { startNode, testDirectory } from '../../harness/nodes.ts';
import { api, type LabelRecord, labelText } from './compare.ts';
import { startReal } from './programs.ts';
import { ownMetric } from './remote_write.ts';

const originMs = Math.floor(Date.now() / 1000) * 1000 - 100_000;
/** A start time, its repetition, one behind a sample, and a restart. */
const rounds = [0, 0, 15, 35].map((start, at) => ({
  startMs: originMs + start * 1000,
  timeMs: originMs + (at + 1) * 10_000,
}));
type Round = (typeof rounds)[number];

const attributesOf = (values: Record<string, string | object>) =>
  Object.entries(values).map(([key, value]) => ({
    key,
    value: typeof value === 'string' ? { stringValue: value } : value,
  }));

const oddAttributes = attributesOf({
  'a.b': '1',
  a_b: '2',
  '9x': 'é',
  _u__v: 'u',
  __r__s__: 'r',
  __name__: 'n',
  le: 'own',
  job: 'own',
  'host.name': '',
  small: { doubleValue: 1e-7 },
  large: { doubleValue: 1e21 },
  bytes: { bytesValue: 'AQI=' },
  list: { arrayValue: { values: [{ stringValue: '<&\b>' }, { doubleValue: 2 }, { boolValue: true }, {}] } },
  map: { kvlistValue: { values: attributesOf({ z: '1', a: { intValue: '-2' } }) } },
});
const names = ['a.b', 'b_total', 'c.total.x', 'd_bytes', 'e_ratio', '1__f-é', 'g_per_second', 'subtotal'];
const units = ['', '1', 'By', 'By/s', '1/s', '{x}/s', '%', 'm/s2', '[s]', 'a b/', '°C', 's/{x}'];

function otlpRequest({ startMs, timeMs }: Round, features: string): Uint8Array {
  const timeUnixNano = `${timeMs}000000`;
  const point = { startTimeUnixNano: `${startMs}000000`, timeUnixNano, attributes: oddAttributes };
  const exemplar = { timeUnixNano, asDouble: 0.2, traceId: 'ab'.repeat(16) };
  const counted = { ...point, count: 6, sum: 2.5 };
  const explicit = { ...counted, bucketCounts: [0, 1, 2, 3], explicitBounds: [1e-7, 0.5, 1e21] };
  const exponential = {
    ...counted,
    scale: 0,
    zeroCount: 1,
    positive: { offset: -2, bucketCounts: [1, 0, 0, 0, 0, 2] },
    negative: { bucketCounts: [2] },
  };
  const metrics: object[] = [
    {
      name: 'summary',
      summary: { dataPoints: [{ ...counted, quantileValues: [{ quantile: 0.5, value: 1 }] }] },
    },
  ];
  for (const aggregationTemporality of features.includes('delta') ? [2, 1] : [2]) {
    // When Prometheus adds up deltas, it loses the exemplars of all but the first. A node keeps them.
    const isAdded = aggregationTemporality === 1 && features.includes('deltatocumulative');
    const exemplars = isAdded && timeMs !== rounds[0]?.timeMs ? [] : [exemplar];
    const metric = (kind: string, one: object) => ({
      name: kind + aggregationTemporality,
      unit: 's',
      [kind]: { aggregationTemporality, dataPoints: [one], ...(kind === 'sum' && { isMonotonic: true }) },
    });
    metrics.push(
      metric('sum', { ...point, asInt: 5, exemplars }),
      metric('histogram', { ...explicit, exemplars }),
      metric('exponentialHistogram', exponential),
    );
  }
  for (const name of names)
    for (const unit of units) {
      const dataPoints = (kind: string) => [
        { timeUnixNano, asInt: 1, attributes: attributesOf({ name, unit, kind }) },
      ];
      const sum = { aggregationTemporality: 2, isMonotonic: true, dataPoints: dataPoints('sum') };
      metrics.push({ name, unit, sum }, { name, unit, gauge: { dataPoints: dataPoints('gauge') } });
    }
  const attributes = attributesOf({ 'service.name': 'otlp', 'service.instance.id': '1', 'host.name': 'h' });
  const scope = { name: 'lib', version: '1', attributes: attributesOf({ 'x.y': 'z', name: 'own' }) };
  return encodeOtlp({ resourceMetrics: [{ resource: { attributes }, scopeMetrics: [{ scope, metrics }] }] });
}

function write2Request({ startMs, timeMs }: Round): Uint8Array {
  const times = { timestamp: BigInt(timeMs), startTimestamp: BigInt(startMs) };
  const samples = [{ ...times, value: 5 }];
  const count = { case: 'countInt', value: 3n } as const;
  const histograms = [{ ...times, count, sum: 4, positiveSpans: [{ length: 2 }], positiveDeltas: [1n, 1n] }];
  const request = create(RequestSchema, {
    symbols: ['', '__name__', 'job', 'write2', 'c', 'h', 'plain', 'seconds', '__unit__', 'own'],
    timeseries: [
      { labelsRefs: [1, 4, 2, 3], samples, metadata: { type: 1, unitRef: 7 } },
      { labelsRefs: [1, 5, 2, 3], histograms, metadata: { type: 3 } },
      { labelsRefs: [1, 6, 8, 9, 2, 3], samples },
      { labelsRefs: [1, 9, 8, 9, 2, 3], samples, metadata: { type: 2 } },
    ],
  });
  return snappyCompress(toBinary(RequestSchema, request));
}

const exposition = `# TYPE s_seconds counter
# UNIT s_seconds seconds
s_seconds_total 5 ${originMs / 1000 + 10}
s_seconds_created ${originMs / 1000} ${originMs / 1000 + 10}
# EOF
`;

async function push(url: string, features: string): Promise<void> {
  const post = async (path: string, body: Uint8Array, proto = ''): Promise<void> => {
    const headers = {
      'content-type': `application/x-protobuf${proto}`,
      ...(path === 'write' && { 'content-encoding': 'snappy' }),
    };
    const response = await fetch(`${url}/api/v1/${path}`, {
      method: 'POST',
      body: Buffer.from(body),
      headers,
    });
    assert.ok(response.ok, `${url} ${path}: ${await response.text()}`);
  };
  for (const round of rounds) {
    await post('otlp/v1/metrics', otlpRequest(round, features));
    await post('write', write2Request(round), ';proto=io.prometheus.write.v2.Request');
    await post('write', encodeRemoteWrite(batchOf([{ __name__: 'c', job: 'write1' }, round.timeMs, 1])));
  }
}

/** One line for each series, and one for its exemplars. Of the series that report on scrapes, only the labels. */
async function stored(url: string): Promise<Set<string>> {
  const query = '{job!=""}';
  const { result } = (await api(url, 'query', { query: `${query}[1h]` })).data as {
    result: { metric: LabelRecord }[];
  };
  const exemplars = (await api(url, 'query_exemplars', { query })).data as { seriesLabels: LabelRecord }[];
  return new Set([
    ...result.map(
      ({ metric, ...samples }) =>
        labelText(metric) + (/^(up$|scrape_)/.test(metric['__name__'] ?? '') ? '' : JSON.stringify(samples)),
    ),
    ...exemplars.map(({ seriesLabels, ...rest }) => labelText(seriesLabels) + JSON.stringify(rest)),
  ]);
}

const without = (all: Set<string>, others: Set<string>) => [...all].filter((one) => !others.has(one)).sort();

const zeros = 'created-timestamp-zero-ingestion';
const skip = newerPrometheus === undefined && 'set TORCHRING_PROMETHEUS to Prometheus 3.12 or later';

for (const [features, window, otlp] of [
  ['extra-scrape-metrics', '0s', {}],
  [zeros, '0s', { translation_strategy: 'UnderscoreEscapingWithoutSuffixes', promote_scope_metadata: true }],
  [
    `${zeros},type-and-unit-labels`,
    '30m',
    { translation_strategy: 'NoUTF8EscapingWithSuffixes', convert_histograms_to_nhcb: true },
  ],
  [
    'otlp-native-delta-ingestion,type-and-unit-labels',
    '0s',
    { translation_strategy: 'NoTranslation', promote_all_resource_attributes: true },
  ],
  [
    'otlp-deltatocumulative,type-and-unit-labels',
    '0s',
    {
      promote_resource_attributes: ['host.name'],
      keep_identifying_resource_attributes: true,
      label_name_underscore_sanitization: false,
      label_name_preserve_multiple_underscores: false,
    },
  ],
] as const)
  test(`${features}: the node stores and forwards what Prometheus stores`, { skip }, async (context) => {
    const target = await serveProvider(context, (_, response) => {
      response.setHeader('content-type', 'application/openmetrics-text; version=1.0.0');
      return exposition;
    });
    const enabled = `--enable-feature=exemplar-storage,${features}`;
    const start = async (settings: object) => {
      const directory = testDirectory(context);
      writeFileSync(join(directory, 'config'), JSON.stringify(settings));
      const [port = 0] = await freePorts(1);
      return startReal(context, 'prometheus', port, [
        `--config.file=${directory}/config`,
        `--storage.tsdb.path=${directory}/data`,
        '--web.enable-otlp-receiver',
        '--web.enable-remote-write-receiver',
        enabled,
      ]);
    };
    const config = {
      otlp,
      storage: { tsdb: { out_of_order_time_window: window } },
      scrape_configs: [
        { job_name: 'scrape', scrape_interval: '1s', static_configs: [{ targets: [new URL(target).host] }] },
      ],
    };
    const [real, receiver] = [await start(config), await start({})];
    const destination = {
      url: `${receiver.url}/api/v1/write`,
      protobuf_message: 'io.prometheus.write.v2.Request',
      send_exemplars: true,
    };
    const forwarding = JSON.stringify({ ...config, remote_write: [destination] });
    const node = await startNode(context, [enabled, '--web.enable-otlp-receiver'], forwarding);
    for (const { url } of [real, node])
      await until('the whole first scrape', async () => {
        const { data } = await api(url, 'query', { query: 'max_over_time(scrape_series_added[1h]) > 0' });
        return (data as { result: unknown[] }).result.length > 0;
      });
    // The second scrape may overtake that sample, which is then counted here and stored out of order.
    const outOfOrder = () => ownMetric(node, 'prometheus_tsdb_out_of_order_samples_total');
    const overtaken = await outOfOrder();
    for (const { url } of [real, node]) await push(url, features);
    const expected = await stored(real.url);
    assert.ok(expected.size > 2 * names.length * units.length);
    const agrees = async (url: string): Promise<true> => {
      const actual = await stored(url);
      assert.deepEqual(without(actual, expected), without(expected, actual));
      return true;
    };
    await agrees(node.url);
    assert.equal(await outOfOrder(), overtaken);
    const hasArrived = () => agrees(receiver.url).catch(({ message }) => Promise.reject(new Error(message)));
    await until('the forwarded samples', hasArrived, { intervalMs: 1_000 });
  });
