import assert from 'node:assert/strict';
import { test } from 'node:test';
import { createRemoteWriteMetrics } from '../../formats/remote/index.ts';
import { encodeWriteRequest } from '../../formats/remote/testing/encode_write.ts';
import { Registry, snappyCompress } from '../../lib/base/index.ts';
import { VirtualClock } from '../../lib/base/testing/virtual_clock.ts';
import { Labels, type WriteBatch, WriteBatchBuilder } from '../../lib/model/index.ts';
import { SampleVerdict } from '../tsdb/index.ts';
import { emptyOutcome } from './ingest_outcome.ts';
import { RemoteWrites } from './remote_writes.ts';

function body(...values: number[]) {
  const builder = new WriteBatchBuilder();
  for (const value of values) builder.add(Labels.fromRecord({ __name__: 'm', n: `${value}` }), 1_000, value);
  return snappyCompress(encodeWriteRequest(builder.finish()));
}

/** The store refuses negative values. */
function world() {
  const routed: number[][] = [];
  const ingest = async ({ values, refs, series }: WriteBatch) => {
    routed.push([...values]);
    assert.deepEqual(
      [...refs].map((ref) => Number(series.at(ref)?.get('n'))),
      [...values],
    );
    const verdicts = Uint8Array.from(values, (value) =>
      value < 0 ? SampleVerdict.outOfOrder : SampleVerdict.ok,
    );
    return {
      ...emptyOutcome(),
      ...(values.some((value) => value < 0) && { verdicts, firstError: 'out of order' }),
    };
  };
  const clock = new VirtualClock();
  const writes = new RemoteWrites({ ingest }, createRemoteWriteMetrics(new Registry()), 0, clock);
  const write = async (bytes: Uint8Array, consumer = '') => {
    const { status, samplesWritten } = await writes.write({
      body: bytes,
      protocol: 1,
      zeroSamples: false,
      hasWaited: true,
      consumer,
    });
    return `${status} ${samplesWritten}`;
  };
  return { routed, clock, write };
}

test("a sender's requests that waited together are routed together, and each gets its own count", async () => {
  const { routed, write } = world();
  assert.deepEqual(await Promise.all([write(body(1, 2)), write(body(9), 'other'), write(body(3))]), [
    '204 2',
    '204 1',
    '204 1',
  ]);
  assert.deepEqual(routed, [[1, 2, 3], [9]]);
});

test('an error reaches only the request that caused it, and ends the joining for a while', async () => {
  for (const [bad, response] of [
    [body(2, -3), '400 1'],
    [body(2).subarray(0, 9), '400 0'],
  ] as const) {
    const { routed, clock, write } = world();
    assert.deepEqual(await Promise.all([write(body(1)), write(bad)]), ['204 1', response]);
    routed.length = 0;
    await Promise.all([write(body(4)), write(body(5))]);
    clock.advance(10_000);
    await Promise.all([write(body(6)), write(body(7))]);
    assert.deepEqual(routed, [[4], [5], [6, 7]]);
  }
});
