/** Metrics that OpenTelemetry sends to a running node, in both encodings, and what queries then find. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { gzipSync } from 'node:zlib';
import { ProtobufMetricsSerializer } from '@opentelemetry/otlp-transformer';
import { message, text } from '../../../src/collect/scrape/testing/proto_writer.ts';
import { encodeOtlp } from '../../../src/formats/remote/otlp/testing/encode.ts';
import { query } from '../../harness/api.ts';
import { startNode } from '../../harness/nodes.ts';

/** Wire type 1, written by hand: OTLP's times and numbers are fixed64. */
function fixed64(field: number, write: (view: DataView) => void): Uint8Array {
  const view = new DataView(new ArrayBuffer(9));
  view.setUint8(0, (field << 3) | 1);
  write(new DataView(view.buffer, 1));
  return new Uint8Array(view.buffer);
}

const time = (field: number, nanoseconds: bigint): Uint8Array =>
  fixed64(field, (view) => view.setBigUint64(0, nanoseconds, true));
const float = (field: number, value: number): Uint8Array =>
  fixed64(field, (view) => view.setFloat64(0, value, true));
const attribute = (field: number, key: string, value: string): Uint8Array =>
  message(field, text(1, key), message(2, text(1, value)));

/** ExportMetricsServiceRequest: a gauge and a monotonic cumulative sum of one service. */
function protobufRequest(nanoseconds: bigint): Uint8Array {
  const point = (value: number): Uint8Array =>
    message(1, time(3, nanoseconds), float(4, value), attribute(7, 'http.method', 'GET'));
  const gauge = message(2, text(1, 'queue.depth'), message(5, point(4.5)));
  const cumulative = Uint8Array.of(0x10, 2, 0x18, 1);
  const sum = message(2, text(1, 'http.requests'), text(3, '1'), message(7, point(17), cumulative));
  const resource = message(
    1,
    attribute(1, 'service.name', 'shop'),
    attribute(1, 'service.instance.id', 'shop-1'),
    attribute(1, 'cloud.region', 'eu'),
  );
  return message(1, resource, message(2, gauge, sum));
}

function jsonRequest(nanoseconds: bigint): string {
  const attributes = [{ key: 'service.name', value: { stringValue: 'till' } }];
  const timeUnixNano = String(nanoseconds);
  const point = { timeUnixNano, count: '6', sum: 9, bucketCounts: ['1', '2', '3'], explicitBounds: [0.5, 2] };
  const histogram = { aggregationTemporality: 2, dataPoints: [point] };
  const metrics = [{ name: 'latency', unit: 's', histogram }];
  return JSON.stringify({ resourceMetrics: [{ resource: { attributes }, scopeMetrics: [{ metrics }] }] });
}

test('OTLP metrics by protobuf and JSON, compressed or not, are series of their service', async (context) => {
  const node = await startNode(context, ['--web.enable-otlp-receiver']);
  const nowMs = Date.now();
  const nanoseconds = BigInt(nowMs) * 1_000_000n;
  const post = async (body: Uint8Array | string, headers: Record<string, string>): Promise<number> => {
    const init = { method: 'POST', body: Buffer.from(body as Uint8Array), headers };
    const response = await fetch(`${node.url}/api/v1/otlp/v1/metrics`, init);
    await response.text();
    return response.status;
  };
  const find = async (query: string): Promise<string[]> => {
    const parameters = new URLSearchParams({ query, time: String(nowMs / 1000) });
    const { data } = (await (await fetch(`${node.url}/api/v1/query?${parameters}`)).json()) as {
      data: { result: { metric: Record<string, string>; value: [number, string] }[] };
    };
    return data.result.map(({ metric, value }) => `${JSON.stringify(metric)} ${value[1]}`).sort();
  };
  const type = 'application/x-protobuf';
  assert.equal(await post(protobufRequest(nanoseconds), { 'content-type': type }), 200);
  const shop = '"instance":"shop-1","job":"shop"';
  assert.deepEqual(await find('{job="shop",__name__!="target_info"}'), [
    `{"__name__":"http_requests_total","http_method":"GET",${shop}} 17`,
    `{"__name__":"queue_depth","http_method":"GET",${shop}} 4.5`,
  ]);
  assert.deepEqual(await find('target_info{job="shop"}'), [
    `{"__name__":"target_info","cloud_region":"eu",${shop}} 1`,
  ]);
  const json = { 'content-type': 'application/json', 'content-encoding': 'gzip' };
  assert.equal(await post(gzipSync(jsonRequest(nanoseconds)), json), 200);
  assert.deepEqual(await find('{job="till"}'), [
    '{"__name__":"latency_seconds_bucket","job":"till","le":"+Inf"} 6',
    '{"__name__":"latency_seconds_bucket","job":"till","le":"0.5"} 1',
    '{"__name__":"latency_seconds_bucket","job":"till","le":"2"} 3',
    '{"__name__":"latency_seconds_count","job":"till"} 6',
    '{"__name__":"latency_seconds_sum","job":"till"} 9',
  ]);
  // A repetition, as after a lost answer, changes nothing; a broken body is refused.
  assert.equal(await post(gzipSync(jsonRequest(nanoseconds)), json), 200);
  assert.equal(await post('{"resourceMetrics": [', { 'content-type': 'application/json' }), 400);
  assert.equal(await post(Uint8Array.of(0x0a, 0xff), { 'content-type': type }), 400);
  assert.deepEqual(await find('count({job="till"})'), ['{} 5']);
});

test('deltas are summed, the sender is told of dropped points, and an overtaken batch does not fail on target_info', async (context) => {
  const node = await startNode(context, ['--web.enable-otlp-receiver']);
  const nowMs = Date.now();
  const attributes = ['service.name', 'cloud.region'].map((key) => ({ key, value: { stringValue: 'x' } }));
  const request = (name: string, timeMs: number, aggregationTemporality: number) => {
    const dataPoints = [0, 1].map((i) => ({ timeUnixNano: `${timeMs + i}000000`, asDouble: 1 }));
    const metrics = [{ name, sum: { aggregationTemporality, dataPoints } }];
    return { resourceMetrics: [{ resource: { attributes }, scopeMetrics: [{ metrics }] }] };
  };
  const post = (body: string | Uint8Array, type: string): Promise<Response> =>
    fetch(`${node.url}/api/v1/otlp/v1/metrics`, {
      method: 'POST',
      body: Buffer.from(body as string),
      headers: { 'content-type': type },
    });
  const postJson = async (body: object): Promise<string> => {
    const response = await post(JSON.stringify(body), 'application/json; charset=utf-8');
    return `${response.status} ${await response.text()}`;
  };
  assert.equal(await postJson(request('newer', nowMs, 2)), '200 {}');
  assert.equal(await postJson(request('older', nowMs - 5_000, 2)), '200 {}');
  assert.match(await postJson(request('newer', nowMs - 5_000, 2)), /^400 out of order sample: newer/);
  for (const timeMs of [nowMs - 2_000, nowMs - 1_000])
    assert.equal(await postJson(request('d', timeMs, 1)), '200 {}');
  assert.equal((await query(node.url, 'd')).data.result[0]?.value[1], '4');
  const errorMessage = 'invalid temporality and type combination for metric "u"';
  const unspecified = request('u', nowMs, 0);
  const partialSuccess = { rejectedDataPoints: '2', errorMessage };
  assert.equal(await postJson(unspecified), `200 ${JSON.stringify({ partialSuccess })}`);
  const response = await post(encodeOtlp(unspecified), 'application/x-protobuf');
  assert.equal(response.headers.get('content-type'), 'application/x-protobuf');
  const decoded = ProtobufMetricsSerializer.deserializeResponse(new Uint8Array(await response.arrayBuffer()));
  assert.deepEqual({ ...decoded.partialSuccess }, { rejectedDataPoints: 2, errorMessage });
});
