import assert from 'node:assert/strict';
import { test } from 'node:test';
import { emptyTable } from '../../cluster/index.ts';
import { uncompressWrite } from '../../formats/remote/index.ts';
import { pushedBody } from '../../formats/remote/testing/pushed_bodies.ts';
import { cacheBudget } from './cache_budgets.ts';
import { Decoders } from './pushed/decoders.ts';

test('a series cache takes no more than the room for new series, and gives back what others have taken of it', () => {
  const budgetAt = (usedBytes: number): number =>
    cacheBudget('pushed', 30, { use: { limitBytes: 1_000, usedBytes }, workers: 2 });
  assert.deepEqual([500, 900, 950].map(budgetAt), [75, 40, 15]);
});

test('without room, the cache of pushed series stops growing, and is dropped once the memory is needed', () => {
  const mebibyte = 2 ** 20;
  const use = { limitBytes: 100 * mebibyte, usedBytes: 0 };
  const decoders: Decoders = new Decoders(
    () => cacheBudget('pushed', decoders.heldBytes, { use, workers: 1 }),
    {
      table: emptyTable(1),
    },
  );
  const rules = { protocol: 1, zeroSamples: false } as const;
  let last = 0;
  const mebibytesAfter = (requests: number): number => {
    for (let i = 0; i < requests; i++) {
      const series = Array.from({ length: 100 }, () => ({
        __name__: 'm',
        id: `${++last}`.padEnd(1_000, 'x'),
      }));
      decoders.decode({ rules, key: '' }, uncompressWrite(pushedBody(1, series, 0), mebibyte));
    }
    return Math.round(decoders.heldBytes / mebibyte);
  };
  const withRoom = mebibytesAfter(25);
  // 2,500 labels of 1,000 bytes, as they were sent and as text.
  assert.ok(withRoom >= 5, `${withRoom} MiB`);
  // The room for new series ends at 92%.
  use.usedBytes = 92.1 * mebibyte;
  assert.equal(mebibytesAfter(25), withRoom);
  use.usedBytes = 98 * mebibyte;
  assert.equal(mebibytesAfter(25), 1, 'a sixteenth of its share');
});
