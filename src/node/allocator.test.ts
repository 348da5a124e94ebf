import assert from 'node:assert/strict';
import { test } from 'node:test';
import { returnFreedMemory } from './allocator.ts';

test('freed memory can be returned wherever the C library is glibc', () => {
  Object.assign(process.report, { excludeNetwork: true });
  const { header } = process.report.getReport() as { header: { glibcVersionRuntime?: string } };
  assert.equal(returnFreedMemory(), header.glibcVersionRuntime !== undefined);
});
