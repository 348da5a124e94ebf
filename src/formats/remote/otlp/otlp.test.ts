import assert from 'node:assert/strict';
import { test } from 'node:test';
import { gzipSync } from 'node:zlib';
import * as fc from 'fast-check';
import { deltaStartTime, isStaleNaN, isStartZero, type WriteBatch } from '../../../lib/model/index.ts';
import { RemoteRequestError } from '../errors.ts';
import { readOtlpBody } from './body.ts';
import { checkOtlpProtobuf } from './check_protobuf.ts';
import { OtlpDecoder } from './decoder.ts';
import type { OtlpRules } from './family.ts';
import { readOtlpJson } from './read_json.ts';
import { encodeOtlp } from './testing/encode.ts';
import { contentOf, usualRules } from './testing/requests.ts';
import type { DecodedOtlp } from './translate.ts';

type Json = Record<string, unknown>;

const attributesOf = (given: Record<string, string>): object[] =>
  Object.entries(given).map(([key, stringValue]) => ({ key, value: { stringValue } }));

const timeUnixNano = '1700000000123000000';

/** A request of one resource and one scope. */
function request(metrics: readonly Json[], resource: Record<string, string> = {}): Json {
  const scope = { name: 'lib', version: '1.2', attributes: attributesOf({ 'a.b': 'c' }) };
  return {
    resourceMetrics: [
      {
        resource: { attributes: attributesOf(resource) },
        scopeMetrics: [{ scope, metrics: [...metrics], schemaUrl: 'http://s' }],
      },
    ],
  };
}

function rowsOf({ series, refs, timestamps, values, histograms }: WriteBatch): string[] {
  return Array.from(refs, (ref, i) => {
    const value = isStaleNaN(values, i) ? 'stale' : String(values[i]);
    return `${series.at(ref)} ${histograms?.at(i)?.toString() ?? value} ${timestamps[i]}`;
  }).sort();
}

function decode(bytes: Uint8Array, changes: Partial<OtlpRules> = {}): DecodedOtlp {
  checkOtlpProtobuf(bytes);
  return new OtlpDecoder({ rules: { ...usualRules, ...changes }, sender: {}, hashSeed: 1 }).decode(bytes);
}

function translate(given: Json, changes: Partial<OtlpRules> = {}): DecodedOtlp {
  const decoded = decode(readOtlpJson(Buffer.from(JSON.stringify(given))), changes);
  // Both encodings mean the same.
  assert.deepEqual(contentOf(decode(encodeOtlp(given), changes)), contentOf(decoded));
  return decoded;
}

const rows = (given: Json, changes: Partial<OtlpRules> = {}): string[] =>
  rowsOf(translate(given, changes).batch);

const gauge = (name: string, unit = '', attributes: Record<string, string> = {}): Json => ({
  name,
  unit,
  gauge: { dataPoints: [{ timeUnixNano, asDouble: 1.5, attributes: attributesOf(attributes) }] },
});
const counter = (name: string, unit = ''): Json => ({
  name,
  unit,
  sum: { dataPoints: [{ timeUnixNano, asInt: '7' }], aggregationTemporality: 2, isMonotonic: true },
});

test('units and types become suffixes of names, each strategy in its way', () => {
  const metrics = [
    gauge('system.memory.usage', 'By'),
    gauge('ratio', '1'),
    gauge('9lives'),
    counter('http.requests', '{request}'),
    counter('io.total.bytes', 'By/s'),
    gauge('a  b__c', 'foo/bar baz'),
  ];
  const names = (changes: Partial<OtlpRules>): string[] =>
    Array.from(translate(request(metrics), changes).batch.series, (labels) => labels.metricName);
  assert.deepEqual(names({}), [
    'system_memory_usage_bytes',
    'ratio',
    '_9lives',
    'http_requests_total',
    'io_bytes_per_second_total',
    'a_b_c_foo_per_bar_baz',
  ]);
  assert.deepEqual(names({ withSuffixes: false }), [
    'system_memory_usage',
    'ratio',
    '_9lives',
    'http_requests',
    'io_total_bytes',
    'a_b__c',
  ]);
  assert.deepEqual(names({ allowUtf8: true }), [
    'system.memory.usage_bytes',
    'ratio_ratio',
    '9lives',
    'http.requests_total',
    'io.total.bytes_per_second_total',
    'a  b__c_foo_per_bar baz',
  ]);
  assert.deepEqual(names({ allowUtf8: true, withSuffixes: false })[0], 'system.memory.usage');
});

test('attributes become labels; those whose names become the same are joined', () => {
  const given = request([gauge('m', '', { 'a.b': '1', a_b: '2', '0x': '3', _u: '4', __v: '5', '': '' })]);
  assert.deepEqual(rows(given), []);
  const fine = request([gauge('m', '', { 'a.b': '1', a_b: '2', '0x': '3', _u: '4', __v: '5' })]);
  assert.deepEqual(rows(fine), ['m{__v="5", a_b="1;2", key_0x="3", key_u="4"} 1.5 1700000000123']);
  assert.deepEqual(rows(fine, { sanitizeUnderscore: false, preserveUnderscores: false }), [
    'm{_u="4", _v="5", a_b="1;2", key_0x="3"} 1.5 1700000000123',
  ]);
  assert.deepEqual(rows(fine, { allowUtf8: true, withSuffixes: false }), [
    'm{"0x"="3", __v="5", _u="4", "a.b"="1", a_b="2"} 1.5 1700000000123',
  ]);
});

test('the service becomes job and instance, the rest of the resource target_info or labels', () => {
  const resource = {
    'service.name': 's',
    'service.namespace': 'n',
    'service.instance.id': 'i',
    'host.name': 'h',
    env: 'e',
  };
  const given = request([gauge('m')], resource);
  assert.deepEqual(rows(given), [
    'm{instance="i", job="n/s"} 1.5 1700000000123',
    'target_info{env="e", host_name="h", instance="i", job="n/s"} 1 1700000000123',
  ]);
  assert.deepEqual(
    rows(given, { resourceAttributes: ['host.name', 'none'] })[0],
    'm{host_name="h", instance="i", job="n/s"} 1.5 1700000000123',
  );
  assert.deepEqual(
    rows(given, { promoteAll: true, resourceAttributes: ['host.name'] })[0],
    'm{env="e", instance="i", job="n/s", service_instance_id="i", service_name="s", service_namespace="n"} 1.5 1700000000123',
  );
  assert.match(rows(given, { keepIdentifyingAttributes: true })[1] ?? '', /service_name="s"/);
  assert.match(
    rows(given, { promoteScope: true })[0] ?? '',
    /otel_scope_a_b="c", otel_scope_name="lib", otel_scope_schema_url="http:\/\/s", otel_scope_version="1.2"/,
  );
  // There is no target_info without further attributes, or without a job or instance.
  assert.equal(rows(request([gauge('m')], { 'service.name': 's' })).length, 1);
  assert.equal(rows(request([gauge('m')], { env: 'e' })).length, 1);
});

const histogramPoint = {
  timeUnixNano,
  count: '10',
  sum: 12.5,
  bucketCounts: ['0', '4', '5', '1'],
  explicitBounds: [0.1, 1, 2.5],
  exemplars: [
    {
      timeUnixNano,
      asDouble: 0.7,
      traceId: '00112233445566778899aabbccddeeff',
      spanId: '0011223344556677',
      filteredAttributes: attributesOf({ user: 'u' }),
    },
  ],
};

test('histograms become classic ones with exemplars at their buckets, or native ones with custom buckets', () => {
  const given = request([
    { name: 'h', unit: 's', histogram: { dataPoints: [histogramPoint], aggregationTemporality: 2 } },
  ]);
  const { batch } = translate(given);
  assert.deepEqual(rowsOf(batch), [
    'h_seconds_bucket{le="+Inf"} 10 1700000000123',
    'h_seconds_bucket{le="0.1"} 0 1700000000123',
    'h_seconds_bucket{le="1"} 4 1700000000123',
    'h_seconds_bucket{le="2.5"} 9 1700000000123',
    'h_seconds_count 10 1700000000123',
    'h_seconds_sum 12.5 1700000000123',
  ]);
  const [exemplar] = batch.exemplars ?? [];
  assert.equal(String(batch.series.at(exemplar?.ref ?? 0)), 'h_seconds_bucket{le="1"}');
  assert.equal(
    String(exemplar?.labels),
    '{span_id="0011223344556677", trace_id="00112233445566778899aabbccddeeff", user="u"}',
  );
  assert.deepEqual(batch.metadata, [{ metric: 'h_seconds', type: 'histogram', help: '', unit: 'seconds' }]);
  assert.deepEqual(rows(given, { convertToNhcb: true }), [
    'h_seconds {count:10, sum:12.5, (0.1,1]:4, (1,2.5]:5, (2.5,+Inf]:1} 1700000000123',
  ]);
});

test('exponential histograms become native ones, of a finer scale than there is merged', () => {
  const point = (scale: number, more: Json = {}): Json => ({
    timeUnixNano,
    count: '9',
    sum: 4.5,
    scale,
    zeroCount: '1',
    positive: { offset: -1, bucketCounts: ['1', '0', '0', '0', '3'] },
    negative: { offset: 0, bucketCounts: ['4'] },
    ...more,
  });
  const of = (...dataPoints: Json[]): Json =>
    request([{ name: 'e', exponentialHistogram: { dataPoints, aggregationTemporality: 2 } }]);
  const [row] = rows(of(point(0)));
  assert.match(
    row ?? '',
    /^e \{count:9, sum:4.5, \[-2,-1\):4, \[-1e-128,1e-128\]:1, \(0.5,1\]:1, \(8,16\]:3\}/,
  );
  assert.match(rows(of(point(0, { zeroThreshold: 0.25 })))[0] ?? '', / \[-0.25,0.25\]:1, /);
  const { batch } = translate(of(point(9)));
  assert.equal(batch.histograms?.at(0)?.schema, 8);
  assert.deepEqual([...(batch.histograms?.at(0)?.positiveBuckets ?? [])], [1, 0, 3]);
  const stale = translate(of(point(0, { flags: 1 })));
  assert.equal(stale.batch.histograms?.at(0)?.isStale, true);
  assert.match(translate(of(point(-5))).dropped?.reason ?? '', /Scale must be >= -4, was -5/);
  assert.match(translate(of(point(0, { count: '1' }))).dropped?.reason ?? '', /observations|count/);
});

test('an explicit bound of +Inf makes no second bucket, and exemplars are kept in any order and beside equal attributes', () => {
  const exemplars = ['2000000', '1000000'].map((time) => ({
    timeUnixNano: time,
    asDouble: 1,
    spanId: '0102030405060708',
    filteredAttributes: attributesOf({ span_id: 'other', trace_id: 'own' }),
  }));
  const point = {
    timeUnixNano,
    count: '3',
    explicitBounds: [1, 'Infinity'],
    bucketCounts: ['1', '2', '0'],
    exemplars,
  };
  const { batch } = translate(
    request([{ name: 'h', histogram: { dataPoints: [point], aggregationTemporality: 2 } }]),
  );
  assert.deepEqual(
    rowsOf(batch).map((row) => row.replace(/ \d+$/, '')),
    ['h_bucket{le="+Inf"} 3', 'h_bucket{le="1"} 1', 'h_count 3'],
  );
  assert.deepEqual(
    batch.exemplars?.map(({ labels, timestampMs }) => `${timestampMs} ${labels}`),
    [1, 2].map((time) => `${time} {span_id="0102030405060708", trace_id="own"}`),
  );
});

test('a resource with only identifying attributes has a target_info if these are kept', () => {
  const infos = (keepIdentifyingAttributes: boolean): string[] =>
    rows(request([gauge('g')], { 'service.name': 'shop' }), { keepIdentifyingAttributes }).filter((row) =>
      row.startsWith('target_info'),
    );
  assert.deepEqual(infos(false), []);
  assert.deepEqual(infos(true), ['target_info{job="shop", service_name="shop"} 1 1700000000123']);
});

test('summaries become quantiles; a point without a value ends its series', () => {
  const point = (more: Json): Json => ({
    timeUnixNano,
    count: '2',
    sum: 3,
    quantileValues: [{ quantile: 0.5, value: 1 }],
    ...more,
  });
  const given = request([
    {
      name: 's',
      summary: { dataPoints: [point({}), point({ flags: 1, attributes: attributesOf({ x: 'y' }) })] },
    },
  ]);
  assert.deepEqual(rows(given), [
    's_count 2 1700000000123',
    's_count{x="y"} stale 1700000000123',
    's_sum 3 1700000000123',
    's_sum{x="y"} stale 1700000000123',
    's{quantile="0.5", x="y"} stale 1700000000123',
    's{quantile="0.5"} 1 1700000000123',
  ]);
});

test('a sum without a temporality is left out, and native deltas have no type', () => {
  const delta = {
    name: 'd',
    sum: { dataPoints: [{ timeUnixNano, asInt: '-3' }], aggregationTemporality: 1 },
  };
  const given = request([delta, gauge('m'), { name: 'unknown' }]);
  const { batch, dropped } = translate(
    request([
      { ...delta, sum: { ...delta.sum, aggregationTemporality: 0 } },
      gauge('m'),
      { name: 'unknown' },
    ]),
  );
  assert.deepEqual(rowsOf(batch), ['m 1.5 1700000000123']);
  assert.equal(dropped?.points, 2);
  assert.match(dropped?.reason ?? '', /invalid temporality and type combination for metric "d"$/);
  const taken = translate(given, { deltas: 'native' });
  assert.deepEqual(rowsOf(taken.batch), ['d -3 1700000000123', 'm 1.5 1700000000123']);
  assert.equal(taken.batch.metadata?.[0]?.type, 'unknown');
});

test('deltas that are to be summed are marked and sorted, and typed like cumulative metrics', () => {
  const later = { timeUnixNano: '1700000001000000000', asInt: '2' };
  const dataPoints = [later, { timeUnixNano, asInt: '1' }, { timeUnixNano: '1700000002000000000', flags: 1 }];
  const delta = { name: 'd', sum: { dataPoints, aggregationTemporality: 1, isMonotonic: true } };
  const { batch } = translate(request([delta, gauge('m')]), { deltas: 'totals' });
  assert.deepEqual(rowsOf(batch), [
    'd_total 1 1700000000123',
    'd_total 2 1700000001000',
    'm 1.5 1700000000123',
  ]);
  assert.deepEqual([...(batch.startTimes ?? [])], [deltaStartTime, deltaStartTime, 0]);
  assert.equal(batch.metadata?.[0]?.type, 'counter');
});

test('values of attributes are texts as the collector gives them', () => {
  const value = (given: object): string => {
    const attributes = [{ key: 'k', value: given }];
    const point = { timeUnixNano, asDouble: 0, attributes };
    const [labels] = translate(request([{ name: 'm', gauge: { dataPoints: [point] } }])).batch.series;
    return labels?.get('k') ?? '';
  };
  assert.equal(value({ boolValue: true }), 'true');
  assert.equal(value({ intValue: '-12' }), '-12');
  assert.equal(value({ doubleValue: 1e21 }), '1e+21');
  assert.equal(value({ doubleValue: '-Infinity' }), '-Infinity');
  assert.equal(value({ bytesValue: 'AQI=' }), 'AQI=');
  const list = { values: [{ stringValue: '<a&>' }, { intValue: '1' }, { boolValue: false }] };
  assert.equal(value({ arrayValue: list }), '["<a&>",1,false]');
  const fields = {
    values: [
      { key: 'z', value: { doubleValue: 0.5 } },
      { key: 'a', value: { arrayValue: list } },
    ],
  };
  assert.equal(value({ kvlistValue: fields }), '{"a":["<a&>",1,false],"z":0.5}');
});

test('compressed bodies are bounded, and what is no OTLP is refused with a reason', async () => {
  const json = Buffer.from(JSON.stringify(request([gauge('m')])));
  const plain = await readOtlpBody({ bytes: gzipSync(json), isGzip: true, isJson: true });
  assert.deepEqual(rowsOf(decode(plain).batch), ['m 1.5 1700000000123']);
  const bomb = gzipSync(Buffer.alloc(65 * 1024 * 1024));
  const refused = (bytes: Uint8Array, isGzip: boolean, isJson: boolean, code: string): Promise<void> =>
    assert.rejects(readOtlpBody({ bytes, isGzip, isJson }), { name: 'RemoteRequestError', code });
  await refused(bomb, true, false, 'request_too_large');
  await refused(Buffer.from('x'), true, false, 'gzip_corrupt');
  await refused(Buffer.from('{'), false, true, 'message_malformed');
  await refused(Buffer.from('[]'), false, true, 'message_malformed');
  await refused(Buffer.from('{"resourceMetrics":[{"scopeMetrics":{}}]}'), false, true, 'message_malformed');
  const notUtf8 = Buffer.from(encodeOtlp(request([gauge('m', '', { a: 'text' })])));
  notUtf8[notUtf8.indexOf('text')] = 0xff;
  await refused(notUtf8, false, false, 'message_malformed');
  let value: Json = { stringValue: 'deep' };
  for (let depth = 0; depth < 100; depth++) value = { arrayValue: { values: [value] } };
  const deep = request([{ name: 'm', gauge: { dataPoints: [{ attributes: [{ key: 'k', value }] }] } }]);
  await refused(Buffer.from(JSON.stringify(deep)), false, true, 'message_malformed');
  await refused(encodeOtlp(deep), false, false, 'message_malformed');
});

test('arbitrary and damaged bytes give metrics or a coded error', async () => {
  const good = encodeOtlp(
    request(
      [
        gauge('m', 'By', { a: 'b' }),
        { name: 'h', histogram: { dataPoints: [histogramPoint], aggregationTemporality: 2 } },
      ],
      { 'service.name': 's', x: 'y' },
    ),
  );
  const text = JSON.stringify(request([counter('c')]));
  const tryIt = (read: () => ReturnType<typeof readOtlpJson>): void => {
    try {
      decode(read());
    } catch (error) {
      assert.ok(error instanceof RemoteRequestError, String(error));
    }
  };
  const damage = fc.tuple(fc.nat({ max: good.length - 1 }), fc.nat({ max: 255 }));
  await fc.assert(
    fc.property(damage, fc.uint8Array({ maxLength: 40 }), ([at, byte], noise) => {
      const bytes = good.slice();
      bytes[at] = byte;
      tryIt(() => bytes);
      tryIt(() => noise);
      const cut = at % text.length;
      tryIt(() =>
        readOtlpJson(Buffer.from(`${text.slice(0, cut)}${String.fromCharCode(byte)}${text.slice(cut + 1)}`)),
      );
    }),
    { numRuns: 1000, seed: 3 },
  );
});

test('a request with too many parts is refused before it is decoded', () => {
  const emptyResources = Buffer.alloc(2 * 5_000_001, Uint8Array.of(0x0a, 0));
  assert.throws(() => checkOtlpProtobuf(emptyResources), { code: 'request_too_large' });
  assert.throws(
    () => checkOtlpProtobuf(Uint8Array.of(0x08, 0)),
    /wrong wireType = 0 for field resource_metrics/,
  );
});

test('JSON may give integers as numbers, enums by name, and unknown fields', () => {
  const dataPoints = [
    { timeUnixNano: 1.7e18, asInt: 7, future: [{}] },
    { timeUnixNano, asDouble: 'NaN' },
  ];
  const sum = { dataPoints, aggregationTemporality: 'AGGREGATION_TEMPORALITY_CUMULATIVE' };
  const bytes = readOtlpJson(Buffer.from(JSON.stringify(request([{ name: 'm', sum }]))));
  assert.deepEqual(rowsOf(decode(bytes).batch), ['m 7 1700000000000', 'm NaN 1700000000123']);
});

test('JSON may have what Prometheus lets pass: long integers, odd floats and texts, null, and more after its end', () => {
  const point = (time: string, value: string, more: string) =>
    `{"timeUnixNano":${time},"asDouble":${value},"attributes":[${more}]}`;
  const points = [
    point('1700000000001000000', '"+Inf"', '{"key":"n","value":{"intValue":9007199254740993}}'),
    point('1700000000002000000', '"nan"', '{"key":"t","value":{"stringValue":"\\ud83d\xe9"}}'),
  ];
  const metrics = `[{"name":"m","gauge":{"dataPoints":[${points}]}}]`;
  const text = `{"resourceMetrics":[null,{"scopeMetrics":[{"metrics":${metrics}}]}]}'`;
  assert.deepEqual(rowsOf(decode(readOtlpJson(Buffer.from(text, 'latin1'))).batch), [
    'm{n="9007199254740993"} Infinity 1700000000001',
    'm{t="\ufffd\ufffd"} NaN 1700000000002',
  ]);
});

test('protobuf may repeat a message, replace a member of a oneof, and leave lists unpacked', () => {
  const dataPoints = [{ timeUnixNano, asInt: 1 }];
  const sum = [{ dataPoints }, { aggregationTemporality: 2 }, { isMonotonic: true }];
  const merged = encodeOtlp(request([{ gauge: { dataPoints }, sum, name: 'm' }]));
  assert.deepEqual(rowsOf(decode(merged).batch), ['m_total 1 1700000000123']);
  const point = { count: 3, positive: { bucketCounts: [1, 2] } };
  const exponentialHistogram = { dataPoints: [point], aggregationTemporality: 2 };
  const unpacked = Buffer.from(encodeOtlp(request([{ name: 'e', exponentialHistogram }])));
  unpacked.set([0x10, 1, 0x10, 2], unpacked.indexOf(Uint8Array.of(0x12, 2, 1, 2)));
  assert.deepEqual(rowsOf(decode(unpacked).batch), ['e {count:3, sum:0, (1,2]:1, (2,4]:2} 0']);
});

const seriesOf = (given: Json, changes: Partial<OtlpRules> = {}): string[] =>
  Array.from(translate(given, changes).batch.series, String);

test('a name that is not escaped gets no suffix twice', () => {
  const cases = [
    [counter('http_requests_total'), 'http_requests_total'],
    [gauge('mem_bytes', 'By'), 'mem_bytes'],
    [counter('sent.total', 'By'), 'sent_bytes_total'],
    [gauge('cpu_ratio', '1'), 'cpu_ratio'],
    [counter('io_per_second_total', 'By/s'), 'io_bytes_per_second_total'],
  ] as const;
  for (const [metric, name] of cases)
    assert.deepEqual(seriesOf(request([metric]), { allowUtf8: true }), [name]);
});

test('the bound of a bucket replaces an attribute le', () => {
  const point = { timeUnixNano, count: '1', attributes: attributesOf({ le: 'x' }) };
  const given = request([{ name: 'h', histogram: { dataPoints: [point], aggregationTemporality: 2 } }]);
  assert.deepEqual(seriesOf(given), ['h_count{le="x"}', 'h_bucket{le="+Inf"}']);
});

test('an empty attribute counts as absent', () => {
  const metric = gauge('m', '', { env: '', job: 'own', 'a.b': '', a_b: '2' });
  const given = request([metric], { env: 'e', 'service.name': '' });
  assert.deepEqual(seriesOf(given, { resourceAttributes: ['env'] }), ['m{a_b="2", env="e", job="own"}']);
});

test('the last promoted attribute of a name wins, and reserved names keep their underscores', () => {
  const given = request([gauge('m', '', { '__x..y__': '1' })], { 'a.b': '1', a_b: '2' });
  assert.deepEqual(seriesOf(given, { promoteAll: true, preserveUnderscores: false }), [
    'm{__x_y__="1", a_b="2"}',
  ]);
});

test('where it is wanted, cumulative points get a zero at a recent start time', () => {
  const point = { timeUnixNano, startTimeUnixNano: '1699999990000000000' };
  const data = (more: Json, aggregationTemporality = 2) => ({
    dataPoints: [{ ...point, ...more }],
    aggregationTemporality,
  });
  const given = request([
    { name: 'c', sum: data({ asInt: '5' }) },
    { name: 'e', exponentialHistogram: data({ count: '1', positive: { bucketCounts: ['1'] } }) },
    { name: 'd', sum: data({ asInt: '5' }, 1) },
    { name: 'g', gauge: { dataPoints: [{ ...point, asInt: '5' }] } },
    { name: 'old', sum: data({ asInt: '5', startTimeUnixNano: '1600000000000000000' }) },
  ]);
  const plain = rows(given, { deltas: 'totals' });
  const { batch, zeroSamplesAt } = translate(given, { deltas: 'totals', zeroSamples: true });
  assert.deepEqual(rowsOf(batch), [...plain, 'c 0 1699999990000', 'e {count:0, sum:0} 1699999990000'].sort());
  assert.deepEqual(zeroSamplesAt, [0, 2]);
  const isMarked = (at: number) => isStartZero(Number(batch.timestamps[at]), batch.startTimes?.[at]);
  assert.deepEqual([...batch.refs.keys()].filter(isMarked), [0, 2]);
});

test('where it is wanted, type and unit become labels, except of target_info', () => {
  const given = request([counter('c', 'By'), gauge('g')], { 'service.name': 's', a: 'b' });
  assert.deepEqual(seriesOf(given, { typeAndUnitLabels: true }), [
    'c_bytes_total{__type__="counter", __unit__="bytes", job="s"}',
    'g{__type__="gauge", job="s"}',
    'target_info{a="b", job="s"}',
  ]);
});

test('target_info is sampled throughout the points of a request', () => {
  const dataPoints = [1000, 1200, 1400, 9000].map((second) => ({ timeUnixNano: `${second}000000000` }));
  const given = request([{ name: 'm', gauge: { dataPoints } }], { 'service.name': 's', a: 'b' });
  const { batch, targetInfoAt } = translate(given);
  assert.deepEqual(
    targetInfoAt.map((at) => Number(batch.timestamps[at]) / 1000),
    [1000, 1150, 1300, 1450, 8950, 9000],
  );
});
