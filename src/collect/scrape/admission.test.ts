import assert from 'node:assert/strict';
import { test } from 'node:test';
import { VirtualClock } from '../../lib/base/testing/virtual_clock.ts';
import { ScrapeAdmission } from './admission.ts';

const mebibyte = 2 ** 20;

test('the series of a scrape may use the memory that queries hold, but it is not promised to new targets', () => {
  const use = { limitBytes: 1_000 * mebibyte, usedBytes: 800 * mebibyte, lentBytes: 80 * mebibyte };
  const bodies = { size: mebibyte, bodyBytesMax: mebibyte };
  const admission = new ScrapeAdmission(new VirtualClock(0), undefined, { bodies, use });
  const mayGrow = (mebibytes: number, promised = 0): boolean =>
    admission.ofJob('job').mayGrow(mebibytes * mebibyte, promised * mebibyte);
  assert.deepEqual([mayGrow(100), mayGrow(2, 98), mayGrow(2, 30)], [true, false, true]);
});
