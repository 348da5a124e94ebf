import assert from 'node:assert/strict';
import { test } from 'node:test';
import { assertRocksCpu } from './rocks_engine.ts';

test('RocksDB is refused on a CPU that is known to lack its instructions', () => {
  const cpu = (flags: string): string => `processor\t: 0\nflags\t\t: sse4_2 ${flags}\nbugs\t\t:\n`;
  assert.throws(() => assertRocksCpu(cpu('avx')), /lacks AVX2 and BMI2\. Use --storage.engine=level/);
  assert.throws(() => assertRocksCpu(cpu('avx avx2')), /lacks BMI2\./);
  for (const text of [cpu('avx avx2 bmi2'), 'Features\t: fp asimd\n', '']) assertRocksCpu(text);
});
