import assert from 'node:assert/strict';
import { test } from 'node:test';
import { GroupIndex } from './group_index.ts';

test('a user can store 12 MiB, and another can push beyond that once the Raft space has room', () => {
  const index = new GroupIndex();
  const payload = new Uint8Array(512 * 1024 - 8);
  const put = (key: string, consumer: string, isFair: boolean) => [
    ...index.put(
      { key, payload, expiresAtMs: 1 },
      { labels: [['job', key]], families: [], pushedMs: 0, failedMs: 0, holder: consumer },
      { groups: 100, series: 1_000, isFair },
    ),
  ];
  for (let i = 0; i < 24; i++) put(`${i}`, 'shop', false);
  assert.throws(() => put('a', 'bank', false), { statusCode: 429 });
  for (const key of 'bc') put(key, 'shop', true);
  assert.throws(() => put('d', 'shop', true), { statusCode: 429 });
  put('a', 'bank', true);
});
