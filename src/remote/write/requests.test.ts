import assert from 'node:assert/strict';
import test, { type TestContext } from 'node:test';
import { fromBinary } from '@bufbuild/protobuf';
import { RequestSchema } from '../../../proto/gen/io/prometheus/write/v2/types_pb.ts';
import { RemoteWrite2Decoder, RemoteWriteDecoder } from '../../formats/remote/index.ts';
import { Problems, snappyUncompress } from '../../lib/base/index.ts';
import { until } from '../../lib/base/testing/until.ts';
import {
  FloatHistogram,
  Labels,
  staleNaNBits,
  type WriteBatch,
  WriteBatchBuilder,
} from '../../lib/model/index.ts';
import { batchOf } from '../../storage/tsdb/testing/fixtures.ts';
import { TestReceiver } from '../testing/receiver.ts';
import { TestNode, writeConfig } from '../testing/world.ts';

const version2 = { protobuf_message: 'io.prometheus.write.v2.Request' };
const one = (name: string, timeMs = Date.now()) => batchOf([{ __name__: name }, timeMs, 1]);

function everything(timeMs: number): WriteBatch {
  const builder = new WriteBatchBuilder();
  const counter = Labels.fromRecord({ __name__: 'jobs_total', größe: 'ü'.repeat(200) });
  builder.add(counter, timeMs, 2.5, timeMs - 7);
  builder.addExemplar(counter, { labels: Labels.fromRecord({ trace: 't' }), value: 1, timestampMs: timeMs });
  builder.addFrom(
    Labels.fromRecord({ __name__: 'gone' }),
    timeMs,
    new Float64Array(BigUint64Array.of(staleNaNBits).buffer),
    0,
  );
  const buckets = { positiveSpans: [{ offset: 1, length: 2 }], positiveBuckets: Float64Array.of(1, 2) };
  builder.addHistogram(
    Labels.fromRecord({ __name__: 'latency' }),
    timeMs,
    new FloatHistogram({ ...buckets, count: 3, sum: 9 }),
  );
  return builder.finish();
}

for (const protocol of [1, 2]) {
  for (const source of ['memory', 'the shard']) {
    test(`${protocol}.0 carries staleness markers, histograms and exemplars from ${source}`, async (context) => {
      const receiver = await TestReceiver.start(context);
      const fields = {
        send_exemplars: true,
        ...(protocol === 1 ? { send_native_histograms: true } : version2),
      };
      const config = writeConfig(receiver.url, fields);
      let node = (await TestNode.start(context, config)).own();
      const timeMs = Date.now();
      if (source === 'the shard') {
        receiver.fail(503);
        await node.append(everything(timeMs));
        node.crash();
        node = (await TestNode.start(context, config, { disk: node.disk })).own();
        receiver.intercept = undefined;
      }
      node.metadata.set('jobs', { metric: 'jobs', type: 'counter', help: 'Jobs.', unit: '' });
      if (source === 'memory') await node.append(everything(timeMs));
      await node.writer.flush();
      const { body } = receiver.requests.at(-1) ?? assert.fail();
      const options = { sizeMax: 1 << 20, hashSeed: 1, zeroSamples: false };
      const { batch } = new (protocol === 1 ? RemoteWriteDecoder : RemoteWrite2Decoder)(options).decode(body);
      const at = (name: string) => batch.refs.findIndex((ref) => batch.series.at(ref)?.metricName === name);
      assert.deepEqual([...batch.timestamps], [timeMs, timeMs, timeMs]);
      assert.equal(batch.values[at('jobs_total')], 2.5);
      assert.equal(new BigUint64Array(batch.values.slice().buffer)[at('gone')], staleNaNBits);
      assert.deepEqual(batch.histograms?.at(at('latency'))?.positiveBuckets, Float64Array.of(1, 2));
      const [exemplar] = batch.exemplars ?? [];
      assert.equal(exemplar?.labels.get('trace'), 't');
      assert.equal(batch.series.at(exemplar.ref)?.get('größe'), 'ü'.repeat(200));
      if (protocol === 1) return;
      const { symbols, timeseries } = fromBinary(RequestSchema, snappyUncompress(body, 1 << 20));
      const described = timeseries.find(({ metadata }) => metadata !== undefined);
      assert.deepEqual([symbols[0], new Set(symbols).size], ['', symbols.length]);
      assert.deepEqual([described?.metadata?.type, symbols[described?.metadata?.helpRef ?? 0]], [1, 'Jobs.']);
      assert.equal(described?.createdTimestamp, BigInt(timeMs - 7));
    });
  }
}

for (const protocol of [1, 2]) {
  test(`${protocol}.0 keeps histograms and exemplars with their series when others are dropped`, async (context) => {
    const receiver = await TestReceiver.start(context);
    const config = writeConfig(receiver.url, {
      send_exemplars: true,
      send_native_histograms: true,
      write_relabel_configs: [{ source_labels: ['__name__'], regex: 'dropped', action: 'drop' }],
      ...(protocol === 2 && version2),
    });
    const node = (await TestNode.start(context, config)).own();
    const timeMs = Date.now();
    await node.append(one('idle', timeMs));
    await node.writer.flush();
    const builder = new WriteBatchBuilder();
    const named = (name: string) => Labels.fromRecord({ __name__: name });
    builder.addHistogram(named('dropped'), timeMs, new FloatHistogram({ sum: 1 }));
    builder.addHistogram(named('custom'), timeMs, new FloatHistogram({ sum: 2, schema: -53 }));
    builder.add(named('float'), timeMs, 3);
    builder.addHistogram(named('native'), timeMs, new FloatHistogram({ sum: 4 }));
    for (const [value, name] of ['dropped', 'idle', 'native', 'idle', 'native'].entries())
      builder.addExemplar(named(name), {
        labels: Labels.fromRecord({ id: `t${value}` }),
        value,
        timestampMs: timeMs,
      });
    await node.append(builder.finish());
    await node.writer.flush();
    const decoder = new (protocol === 1 ? RemoteWriteDecoder : RemoteWrite2Decoder)({
      sizeMax: 1 << 20,
      hashSeed: 1,
    });
    const { batch } = decoder.decode(receiver.requests.at(-1)?.body ?? assert.fail());
    assert.deepEqual(
      Array.from(
        batch.refs,
        (ref, i) => `${batch.series.at(ref)} ${batch.histograms?.at(i)?.sum ?? batch.values[i]}`,
      ),
      [...(protocol === 2 ? ['custom 2'] : []), 'float 3', 'native 4'],
    );
    assert.deepEqual(
      batch.exemplars?.map(({ ref, labels }) => `${batch.series.at(ref)} ${labels.get('id')}`),
      ['native t2', 'native t4', 'idle t1', 'idle t3'],
    );
    const sent = ['samples', 'histograms', 'exemplars'].map((kind) => node.metric(`${kind}_total`));
    assert.deepEqual(await Promise.all(sent), [2, protocol === 2 ? 2 : 1, 4]);
  });
}

test('external labels fill in, relabeling sees them, and 1.0 sends no histograms or exemplars by default', async (context) => {
  const receiver = await TestReceiver.start(context);
  const rules = [{ source_labels: ['__name__', 'site'], regex: '(gone|jobs_total);a', action: 'drop' }];
  const config = writeConfig(receiver.url, {
    write_relabel_configs: rules,
    headers: { 'X-Scope-OrgID': 'team' },
  });
  const node = (await TestNode.start(context, config, { externalLabels: { site: 'a' } })).own();
  await node.append(everything(Date.now()));
  await node.append(
    batchOf([{ __name__: 'gone', site: 'b' }, Date.now(), 1], [{ __name__: 'up' }, Date.now(), 1]),
  );
  await node.writer.flush();
  assert.deepEqual([...receiver.stored.keys()], ['gone{site="b"}', 'up{site="a"}']);
  assert.equal(await node.metric('samples_dropped_total', 'dropped_series'), 2);
  assert.equal((await node.metric('histograms_total')) + (await node.metric('exemplars_total')), 0);
  assert.partialDeepStrictEqual(receiver.requests[0]?.headers, {
    'content-encoding': 'snappy',
    'content-type': 'application/x-protobuf',
    'user-agent': 'Torchring/1.2.3',
    'x-prometheus-remote-write-version': '0.1.0',
    'x-scope-orgid': 'team',
  });
});

test('a 4xx is final, and a 429 is unless retry_on_http_429 is set', async (context) => {
  const receiver = await TestReceiver.start(context);
  const node = (await TestNode.start(context, writeConfig(receiver.url))).own();
  for (const status of [400, 401, 429]) {
    receiver.fail(status);
    await node.append(one(`m${status}`));
    await until('an empty queue', async () => (await node.metric('samples_pending')) === 0);
  }
  assert.equal(receiver.requests.length, 3);
  assert.equal(await node.metric('samples_failed_total'), 3);
  assert.match(
    Problems.of(node.registry).list()[0]?.message ?? '',
    /refused samples: .*429 Too Many Requests/,
  );
});

test('a retry waits for Retry-After, and metadata is sent periodically', async (context) => {
  const receiver = await TestReceiver.start(context);
  const config = writeConfig(
    receiver.url,
    { metadata_config: { send_interval: '1s' } },
    { retry_on_http_429: true },
  );
  const node = (await TestNode.start(context, config)).own();
  node.metadata.set('m', { metric: 'm', type: 'summary', help: 'Help.', unit: 'seconds' });
  receiver.fail(429, { 'retry-after': '1' });
  await node.append(one('m'));
  await until('a request', () => receiver.requests.some(({ samples }) => samples > 0));
  receiver.intercept = undefined;
  await until('the samples arrive', () => receiver.count === 1 && receiver.metadata.length > 0);
  const [first, second] = receiver.requests.filter(({ samples }) => samples > 0);
  assert.ok(first && second && second.atMs - first.atMs >= 990);
  assert.equal(second.headers['retry-attempt'], '1');
  assert.partialDeepStrictEqual(receiver.metadata[0], {
    type: 5,
    metricFamilyName: 'm',
    help: 'Help.',
    unit: 'seconds',
  });
});

test('samples beyond sample_age_limit are dropped, also between retries', async (context) => {
  const receiver = await TestReceiver.start(context);
  const node = (
    await TestNode.start(context, writeConfig(receiver.url, {}, { sample_age_limit: '1m' }))
  ).own();
  receiver.fail(503);
  await node.append(one('aging', Date.now() - 59_800));
  await until('the metric', async () => (await node.metric('samples_dropped_total', 'too_old')) === 1);
  receiver.intercept = undefined;
  await node.append(
    batchOf([{ __name__: 'old' }, Date.now() - 61_000, 1], [{ __name__: 'new' }, Date.now(), 1]),
  );
  await until('the samples arrive', () => receiver.count > 0);
  assert.deepEqual([...receiver.stored.keys()], ['new']);
});

test('a receiver that does not confirm 2.0 is sent 1.0, and a request that times out is repeated', async (context) => {
  const receiver = await TestReceiver.start(context);
  receiver.takesVersion2 = false;
  receiver.intercept = () => receiver.requests.length === 1;
  const node = (
    await TestNode.start(context, writeConfig(receiver.url, { ...version2, remote_timeout: '300ms' }))
  ).own();
  await node.append(one('m'));
  await until('the samples arrive', () => receiver.count === 1);
});

test('series stay right when the table of ended series is renewed', async (context) => {
  const receiver = await TestReceiver.start(context);
  const rules = [{ source_labels: ['__name__'], regex: 'brief', action: 'drop' }];
  const node = (
    await TestNode.start(context, writeConfig(receiver.url, { write_relabel_configs: rules }))
  ).own();
  const nowMs = Date.now();
  const builder = new WriteBatchBuilder();
  for (let i = 0; i < 20_000; i++)
    builder.add(Labels.fromRecord({ __name__: 'brief', i: `${i}` }), nowMs - 1000, 1);
  await node.append(builder.finish());
  await node.store.expireBefore(nowMs - 500);
  for (const timeMs of [nowMs, nowMs + 1]) await node.append(one('lasting', timeMs));
  await node.writer.flush();
  assert.deepEqual([...receiver.stored], [['lasting', [nowMs, nowMs + 1]]]);
});

test('a redirect to a login page is retried, not counted as sent', async (context) => {
  const receiver = await TestReceiver.start(context);
  const node = (await TestNode.start(context, writeConfig(receiver.url))).own();
  receiver.fail(302, { location: '/login' });
  await node.append(one('m'));
  await until('a request', () => receiver.requests.length > 1);
  assert.equal(receiver.requests[1]?.headers['retry-attempt'], '1');
  receiver.intercept = undefined;
  await until('the samples arrive', () => receiver.count === 1);
});

test('a receiver that fails on metadata alone keeps getting samples', async (context) => {
  const receiver = await TestReceiver.start(context);
  const config = writeConfig(receiver.url, { metadata_config: { send_interval: '50ms' } });
  const node = (await TestNode.start(context, config)).own();
  node.metadata.set('m', { metric: 'm', type: 'gauge', help: '', unit: '' });
  receiver.intercept = (response) =>
    receiver.requests.at(-1)?.samples === 0 && response.writeHead(503, { 'retry-after': '600' }).end();
  await until('the metric', async () => (await node.metric('metadata_failed_total')) > 0);
  await node.append(one('m'));
  await until('the samples arrive', () => receiver.count === 1);
});

test('a receiver that responds to 2.0 with 400 gets 1.0', async (context) => {
  const receiver = await TestReceiver.start(context);
  const node = (await TestNode.start(context, writeConfig(receiver.url, version2))).own();
  const versions = () => receiver.requests.map(({ headers }) => headers['x-prometheus-remote-write-version']);
  receiver.intercept = (response) => versions().at(-1) === '2.0.0' && response.writeHead(400).end();
  for (const name of ['a', 'b']) {
    await node.append(one(name));
    await node.writer.flush();
  }
  assert.equal(receiver.count, 2);
  assert.deepEqual(versions(), ['2.0.0', '0.1.0', '0.1.0']);
});

/** A receiver that refuses 1.0 with `refusal`, and responds with a bare 200 to the 2.0 requests for which `isBare` holds. */
async function version2Only(context: TestContext, refusal: number, isBare: (request: number) => boolean) {
  const receiver = await TestReceiver.start(context);
  let count = 0;
  receiver.intercept = (response) =>
    receiver.requests.at(-1)?.headers['x-prometheus-remote-write-version'] === '2.0.0'
      ? isBare(count++) && response.end()
      : response.writeHead(refusal).end();
  const node = (await TestNode.start(context, writeConfig(receiver.url, version2))).own();
  const send = async (name: string): Promise<void> => {
    await node.append(one(name));
    await until('an empty queue', async () => (await node.metric('samples_pending')) === 0);
  };
  return { receiver, node, send };
}

for (const [refusal, bare] of [
  [415, [0]],
  [415, [1]],
  [415, [0, 1, 2]],
  [400, [0]],
  [400, [1, 2]],
] as const) {
  test(`bare 200s to requests ${bare} lose nothing at a receiver that refuses 1.0 with ${refusal}`, async (context) => {
    const { receiver, node, send } = await version2Only(context, refusal, (i) => bare.some((at) => at === i));
    for (const name of ['a', 'b', 'c']) await send(name);
    assert.deepEqual([...receiver.stored.keys()], ['a', 'b', 'c']);
    assert.equal(await node.metric('samples_failed_total'), 0);
  });
}

test('a receiver that takes only 2.0 and never confirms it gets each later batch once', async (context) => {
  const { receiver, send } = await version2Only(context, 415, () => true);
  await send('a');
  const before = receiver.requests.length;
  await send('b');
  assert.equal(receiver.requests.length, before + 1);
});

test('after a fallback to 1.0, a receiver that starts to refuse it gets 2.0 again', async (context) => {
  const { receiver, send } = await version2Only(context, 415, () => false);
  const upgraded = receiver.intercept;
  [receiver.intercept, receiver.takesVersion2] = [undefined, false];
  await send('a');
  [receiver.intercept, receiver.takesVersion2] = [upgraded, true];
  for (const name of ['b', 'c']) await send(name);
  assert.deepEqual([...receiver.stored.keys()], ['a', 'b', 'c']);
  assert.deepEqual(
    receiver.requests.map(({ headers }) => headers['x-prometheus-remote-write-version']),
    ['2.0.0', '0.1.0', '0.1.0', '2.0.0', '2.0.0'],
  );
});

test('a request whose AWS signature has expired is signed and sent again', async (context) => {
  const receiver = await TestReceiver.start(context);
  receiver.intercept = (response) =>
    receiver.requests.length === 1 &&
    response.writeHead(403).end('{"message":"The security token included in the request is expired"}');
  const sigv4 = { region: 'r', access_key: 'id', secret_key: 'key' };
  const node = (await TestNode.start(context, writeConfig(receiver.url, { sigv4 }))).own();
  await node.append(one('m'));
  await until('the samples arrive', () => receiver.count === 1);
});

test('series that differ only in their type or unit label stay apart at a receiver of 2.0', async (context) => {
  const receiver = await TestReceiver.start(context);
  const node = (await TestNode.start(context, writeConfig(receiver.url, version2))).own();
  node.metadata.set('m', { metric: 'm', type: 'counter', help: 'Help.', unit: 'bytes' });
  const sent = batchOf(
    [{ __name__: 'm', __type__: 'counter', __unit__: 'seconds' }, Date.now(), 1],
    [{ __name__: 'm', __type__: 'gauge' }, Date.now(), 2],
  );
  await node.append(sent);
  await node.writer.flush();
  const decoder = new RemoteWrite2Decoder({ sizeMax: 1 << 20, hashSeed: 1, typeAndUnitLabels: true });
  const { batch } = decoder.decode(receiver.requests.at(-1)?.body ?? assert.fail());
  assert.deepEqual(Array.from(batch.series, String).sort(), Array.from(sent.series, String));
});

test('2.0 describes each series by its own metric, in every request', async (context) => {
  const receiver = await TestReceiver.start(context);
  const node = (await TestNode.start(context, writeConfig(receiver.url, version2))).own();
  for (const metric of ['a', 'b'])
    node.metadata.set(metric, { metric, type: 'gauge', help: `About ${metric}`, unit: '' });
  for (const names of [
    ['a', 'a', 'none', 'b'],
    ['b', 'a'],
  ]) {
    await node.append(
      batchOf(...names.map((name, i) => [{ __name__: name, i: `${names}${i}` }, Date.now(), 1] as const)),
    );
    await node.writer.flush();
    const { body } = receiver.requests.at(-1) ?? assert.fail();
    const { symbols, timeseries } = fromBinary(RequestSchema, snappyUncompress(body, 1 << 20));
    assert.deepEqual(
      timeseries.map(({ metadata }) => symbols[metadata?.helpRef ?? 0]),
      names.map((name) => (name === 'none' ? '' : `About ${name}`)),
    );
  }
});
