import assert from 'node:assert/strict';
import test, { type TestContext } from 'node:test';
import { RemoteWrite2Decoder, RemoteWriteDecoder } from '../../formats/remote/index.ts';
import { FloatHistogram, isStaleAt, Labels, staleNaNBits, WriteBatchBuilder } from '../../lib/model/index.ts';
import { TestReceiver } from '../testing/receiver.ts';
import { TestNode, writeConfig } from '../testing/world.ts';

const labels = Labels.fromRecord({ __name__: 'h', job: 'j' });
type Add = (builder: WriteBatchBuilder, timeMs: number) => void;

/** Has 2 observations in its first bucket, and 3 in its last. */
const custom =
  (...bounds: number[]): Add =>
  (builder, timeMs) => {
    const positiveSpans = [
      { offset: 0, length: 1 },
      { offset: bounds.length - 1, length: 1 },
    ];
    const buckets = { positiveSpans, positiveBuckets: Float64Array.of(2, 3) };
    const fields = { schema: -53, customValues: Float64Array.from(bounds), count: 5, sum: 9.5 };
    builder.addHistogram(labels, timeMs, new FloatHistogram({ ...buckets, ...fields }));
  };
const exponential: Add = (builder, timeMs) =>
  builder.addHistogram(labels, timeMs, new FloatHistogram({ zeroCount: 1, count: 1, sum: 0 }));
const float: Add = (builder, timeMs) => builder.add(labels, timeMs, 7);
const staleFloat: Add = (builder, timeMs) =>
  builder.addFrom(labels, timeMs, new Float64Array(BigUint64Array.of(staleNaNBits).buffer), 0);
const staleHistogram: Add = (builder, timeMs) =>
  builder.addHistogram(labels, timeMs, new FloatHistogram({ isStale: true }));

const shortName = (series: Labels | undefined): string => `${series?.metricName}${series?.get('le')}`;

/** What the receiver gets for each of the samples, and then the exemplars. */
async function sent(
  context: TestContext,
  samples: readonly Add[],
  source: string,
  fields = {},
): Promise<string[]> {
  const receiver = await TestReceiver.start(context);
  const config = writeConfig(receiver.url, {
    name: 'same',
    convert_nhcb_to_classic: true,
    send_exemplars: true,
    ...fields,
  });
  let node = (await TestNode.start(context, config, { externalLabels: { site: 'a' } })).own();
  if (source === 'the shard') receiver.fail(503);
  const startMs = Date.now();
  for (const [at, add] of samples.entries()) {
    const builder = new WriteBatchBuilder();
    add(builder, startMs + at);
    await node.append(builder.finish());
  }
  if (source === 'the shard') {
    node.crash();
    const again = await TestReceiver.start(context);
    const options = { disk: node.disk, externalLabels: { site: 'a' } };
    node = (await TestNode.start(context, { ...config, url: again.url }, options)).own();
    await node.writer.flush();
    return decoded(again, startMs, samples.length);
  }
  await node.writer.flush();
  return decoded(receiver, startMs, samples.length);
}

function decoded(receiver: TestReceiver, startMs: number, count: number): string[] {
  const steps = Array.from({ length: count }, (): string[] => []);
  const exemplars: string[] = [];
  for (const { body, headers } of receiver.requests) {
    const Decoder = headers['content-type']?.includes('v2') ? RemoteWrite2Decoder : RemoteWriteDecoder;
    const { batch } = new Decoder({ sizeMax: 1 << 20, hashSeed: 1, zeroSamples: false }).decode(body);
    for (const [at, ref] of batch.refs.entries()) {
      const series = batch.series.at(ref);
      assert.deepEqual([series?.get('job'), series?.get('site')], ['j', 'a']);
      const value = isStaleAt(batch, at) ? 'stale' : batch.histograms?.has(at) ? 'native' : batch.values[at];
      steps[(batch.timestamps[at] as number) - startMs]?.push(`${shortName(series)}=${value}`);
    }
    for (const { ref, value } of batch.exemplars ?? [])
      exemplars.push(`${shortName(batch.series.at(ref))}#${value}`);
  }
  return [...steps.map((step) => step.sort().join(' ')), ...exemplars.sort()];
}

const classic = 'h_bucket+Inf=5 h_bucket0.5=2 h_bucket1.0=2 h_count=5 h_sum=9.5';
const ended = 'h_bucket+Inf=stale h_bucket0.5=stale h_bucket1.0=stale h_count=stale h_sum=stale';

for (const source of ['memory', 'the shard']) {
  for (const protobuf_message of ['prometheus.WriteRequest', 'io.prometheus.write.v2.Request'])
    test(`custom buckets from ${source} become classic series in ${protobuf_message}`, async (context) => {
      const withExemplars: Add = (builder, timestampMs) => {
        custom(0.5, 1)(builder, timestampMs);
        for (const value of [1, 4])
          builder.addExemplar(labels, {
            labels: Labels.fromRecord({ trace: `${value}` }),
            value,
            timestampMs,
          });
      };
      assert.deepEqual(await sent(context, [withExemplars, custom(1, 2)], source, { protobuf_message }), [
        classic,
        'h_bucket+Inf=5 h_bucket0.5=stale h_bucket1.0=2 h_bucket2.0=2 h_count=5 h_sum=9.5',
        'h_bucket+Inf#4',
        'h_bucket1.0#1',
      ]);
    });

  test(`the classic series of a histogram from ${source} end when it ends or changes its type`, async (context) => {
    const samples = [staleFloat, staleHistogram, float, exponential].flatMap((end) => [custom(0.5, 1), end]);
    assert.deepEqual(
      await sent(context, samples, source, { send_native_histograms: true }),
      [ended, ended, `h=7 ${ended}`, `h=native ${ended}`].flatMap((end) => [classic, end]),
    );
    assert.deepEqual(await sent(context, [exponential, float], source), ['', 'h=7']);
  });
}
