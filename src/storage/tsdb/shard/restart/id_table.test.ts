import assert from 'node:assert/strict';
import { test } from 'node:test';
import { seededRandom } from '../../../../lib/base/index.ts';
import { IdTable } from './id_table.ts';

test('runs of IDs are translated as by a map, up to the first absent one', () => {
  const random = seededRandom(1);
  const [table, model] = [new IdTable(-1), new Map<number, number>()];
  const run = () => {
    const first = random.below(2) * 2 ** 31 + random.below(5_000);
    return Uint32Array.from({ length: random.below(200) }, (_, at) => first + at);
  };
  for (let round = 0; round < 300; round++) {
    const first = random.below(2 ** 30);
    for (const [at, id] of run().entries()) {
      const value = random.below(50) === 0 ? random.below(9) - 1 : first + at;
      table.set(id, value);
      model.set(id, value);
    }
    const ids = run();
    const expected = Array.from(ids, (id) => model.get(id) ?? -1);
    assert.deepEqual(
      Array.from(ids, (id) => table.get(id)),
      expected,
    );
    const known = table.translate(ids, ids.length);
    assert.deepEqual([...ids.subarray(0, known)], expected.slice(0, [...expected, -1].indexOf(-1)));
  }
});
