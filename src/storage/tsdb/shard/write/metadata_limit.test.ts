import assert from 'node:assert/strict';
import { test } from 'node:test';
import { MatchType, notePrefix, WriteBatchBuilder, withOwnedMetadata } from '../../../../lib/model/index.ts';
import { admitsMetadata } from './metadata_limit.ts';

test("a shard that is full of shared metadata still takes a tenant's, and notes", () => {
  const entry = (metric: string) => ({ metric, type: '', unit: '', help: 'h' });
  const stored = new Map(Array.from({ length: 100_000 }, (_, i) => [`m${i}`, entry(`m${i}`)]));
  const batch = { ...new WriteBatchBuilder().finish(), metadata: [entry('new')] };
  const { metadata = [] } = withOwnedMetadata(batch, [
    [{ type: MatchType.Equal, name: 'tenant', value: 'eu' }],
  ]);
  const refused: string[] = [];
  assert.deepEqual(
    [entry('new'), ...metadata, entry(`${notePrefix}position`)].map((one) =>
      admitsMetadata(stored, one, (pool) => refused.push(pool)),
    ),
    [false, true, true],
  );
  assert.deepEqual(refused, ['metadata']);
});
