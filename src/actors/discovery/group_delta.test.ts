import assert from 'node:assert/strict';
import { test } from 'node:test';
import * as fc from 'fast-check';
import type { GroupMessage } from '../worker/messages.ts';
import { DeltaReceiver, deltaPage } from './group_delta.ts';

const groups: GroupMessage[] = Array.from({ length: 30 }, (_, i) => ({
  source: String(i),
  labels: [],
  targets: Array.from({ length: i * 10 }, () => []),
}));

test('pages rebuild any sequence of lists, and carry only the new groups', async () => {
  const property = fc.property(
    fc.array(fc.oneof(fc.subarray(groups), fc.array(fc.constantFrom(...groups)))),
    (lists) => {
      const receiver = new DeltaReceiver();
      let base: readonly GroupMessage[] = [];
      for (const next of lists) {
        const pages = [deltaPage(base, next, 0)];
        for (const { end, total } of pages) if (end < total) pages.push(deltaPage(base, next, end));
        assert.deepEqual(pages.map((page) => receiver.receive(page)).filter(Boolean), [next]);
        assert.deepEqual(
          pages.flatMap(({ parts }) => parts.filter((part) => 'source' in part)),
          next.filter((group) => !base.includes(group)),
        );
        base = next;
      }
    },
  );
  await fc.assert(property, { seed: 1 });
});

test('a receiver without the base yields no list', () => {
  assert.equal(new DeltaReceiver().receive(deltaPage(groups, groups.slice(1), 0)), undefined);
});
