import assert from 'node:assert/strict';
import { test } from 'node:test';
import { GroupIndex } from './group_index.ts';

test('a user can store 12 MiB, and another can push beyond that', () => {
  const index = new GroupIndex();
  const payload = new Uint8Array(512 * 1024 - 8);
  const put = (key: string, consumer: string) => [
    ...index.put(
      { key, payload, expiresAtMs: 1 },
      { labels: [['job', key]], families: [], pushedMs: 0, failedMs: 0, holder: consumer },
      { groups: 100, series: 1_000 },
    ),
  ];
  for (let i = 0; i < 24; i++) put(`${i}`, 'shop');
  for (const key of 'bc') put(key, 'shop');
  assert.throws(() => put('d', 'shop'), { statusCode: 429 });
  put('a', 'bank');
});
