import assert from 'node:assert/strict';
import { test } from 'node:test';
import { gzipSync } from 'node:zlib';
import * as fc from 'fast-check';
import { loadOtlp } from '../../../formats/remote/index.ts';
import { encodeOtlp } from '../../../formats/remote/otlp/testing/encode.ts';
import { contentOf, RandomOtlp, usualRules } from '../../../formats/remote/otlp/testing/requests.ts';
import { seededRandom } from '../../../lib/base/index.ts';
import { VirtualClock } from '../../../lib/base/testing/virtual_clock.ts';
import type { WriteBatch } from '../../../lib/model/index.ts';
import type { OtlpRequest } from '../../shards/index.ts';
import { emptyOutcome } from '../ingest_outcome.ts';
import { loneWorker } from '../testing/lone_worker.ts';

const { OtlpDecoder } = await loadOtlp();

/** A worker that returns what it stores and what it responds. */
function newWorker(): (request: OtlpRequest) => Promise<object> {
  const stored: object[] = [];
  const clock = new VirtualClock();
  const ingest = async (batch: WriteBatch) => {
    stored.push(contentOf({ batch }));
    return emptyOutcome();
  };
  const writes = loneWorker(ingest, clock);
  return async (request) => {
    // Unchanged metadata is stored once a minute.
    clock.advance(60_000);
    return { response: await writes.writeOtlp(request), stored: stored.pop() };
  };
}

test('earlier OTLP requests, under any rules and of any sender, do not change the result of a sound or damaged one', async () => {
  const agrees = async (seed: number): Promise<void> => {
    const random = seededRandom(seed);
    const otlp = new RandomOtlp(random);
    const usual = { rules: otlp.rules(), ...otlp.sender() };
    const warm = newWorker();
    for (let i = 0; i < 6; i++) {
      const bytes = encodeOtlp(otlp.request());
      const body = { bytes, isGzip: false, isJson: false };
      const damagedAt = random.below(bytes.length + 1);
      const damaged = { ...body, bytes: bytes.map((byte, at) => (at === damagedAt ? byte ^ 8 : byte)) };
      for (const change of [{}, { rules: otlp.rules() }, otlp.sender(), { body: damaged }]) {
        const request = { ...usual, body, ...change };
        assert.deepEqual(await warm(request), await newWorker()(request));
      }
      const compressed = { ...body, bytes: gzipSync(bytes), isGzip: true };
      assert.deepEqual(await warm({ ...usual, body: compressed }), await newWorker()({ ...usual, body }));
    }
  };
  await fc.assert(fc.property(fc.nat(), agrees), { numRuns: 10, seed: 1, endOnFailure: true });
});

test('a warm or full OTLP cache gives the batches of an empty one, which later requests do not change', async () => {
  const agrees = (seed: number, cacheBytes: number): void => {
    const otlp = new RandomOtlp(seededRandom(seed));
    const options = { rules: otlp.rules(), sender: otlp.sender(), hashSeed: seed };
    const warm = new OtlpDecoder({ ...options, cacheBytes: () => cacheBytes });
    const requests = Array.from({ length: 25 }, () => encodeOtlp(otlp.request()));
    // A negative budget disables the cache, so that not even the points of one request share an entry.
    const expected = requests.map((bytes) =>
      contentOf(new OtlpDecoder({ ...options, cacheBytes: () => -1 }).decode(bytes)),
    );
    const decoded = [...requests, ...requests].map((bytes) => warm.decode(bytes));
    for (const [i, one] of decoded.entries()) assert.deepEqual(contentOf(one), expected[i % requests.length]);
  };
  await fc.assert(fc.property(fc.nat(), fc.constantFrom(40_000, 1e9), agrees), {
    numRuns: 12,
    seed: 1,
    endOnFailure: true,
  });
});

test('the OTLP cache counts bytes that make no series, keeps its hits when it is full, and follows churn', () => {
  const rules = new RandomOtlp(seededRandom(1)).rules();
  const decoder = new OtlpDecoder({ rules, sender: {}, hashSeed: 1, cacheBytes: () => 150_000 });
  const isHit = (id: number): boolean => {
    const metrics = [{ name: `m${id}`, description: 'x'.repeat(1000), gauge: { dataPoints: [{}] } }];
    const { batch } = decoder.decode(encodeOtlp({ resourceMetrics: [{ scopeMetrics: [{ metrics }] }] }));
    const storeRef = batch.storeRefs?.[0];
    batch.storeRefs?.fill(id);
    decoder.settled(batch, false);
    return storeRef === id;
  };
  const hitsOf = (from: number): number =>
    Array.from({ length: 100 }, (_, i) => from + i).filter(isHit).length;
  assert.equal(hitsOf(0), 0);
  const hits = hitsOf(0);
  assert.ok(hits > 10 && hits < 50, `${hits} hits`);
  assert.equal(hitsOf(0), hits);
  assert.ok(Array.from({ length: 15 }).some(() => hitsOf(1000) > 10));
});

test('OTLP metadata is passed on until it is stored, when it changes, and once a minute', async () => {
  const clock = new VirtualClock();
  const passed: (string | undefined)[] = [];
  const writes = loneWorker(async ({ metadata }) => {
    passed.push(metadata?.[0]?.help);
    return { ...emptyOutcome(), ...(passed.length === 1 && { unavailableReason: 'no owner' }) };
  }, clock);
  for (const description of 'aaabbb') {
    const metrics = [{ name: 'm', description, gauge: { dataPoints: [{ asDouble: 1, timeUnixNano: 1e9 }] } }];
    const bytes = Buffer.from(JSON.stringify({ resourceMetrics: [{ scopeMetrics: [{ metrics }] }] }));
    await writes.writeOtlp({ body: { bytes, isGzip: false, isJson: true }, rules: usualRules });
    clock.advance(12_000);
  }
  assert.deepEqual(passed, ['a', 'a', undefined, 'b', undefined, 'b']);
});
