import assert from 'node:assert/strict';
import { test } from 'node:test';
import { ByteFormatError, seededRandom } from '../../lib/base/index.ts';
import { decodeWriteBatch, encodeWriteBatch, Labels, WriteBatchBuilder } from '../../lib/model/index.ts';
import { compressSamples, decompressSamples } from './compressed_samples.ts';

test('copied counters take under five bytes a sample', () => {
  const [builder, random] = [new WriteBatchBuilder(), seededRandom(1)];
  for (let i = 0; i < 10; i++) {
    const labels = Labels.fromRecord({ __name__: `m${i}` });
    for (let step = 0; step < 500; step++)
      builder.add(labels, 1.8e12 + step * 15_000, step * 100 + random.below(100));
  }
  const plain = encodeWriteBatch(builder.finish());
  const compressed = compressSamples(plain);
  assert.ok(compressed.length < 5 * 5000, `${compressed.length} bytes`);
  for (const bytes of [plain, compressed]) assert.deepEqual(decompressSamples(bytes), plain);
  assert.throws(() => decodeWriteBatch(decompressSamples(compressed.subarray(0, 100))), ByteFormatError);
});
