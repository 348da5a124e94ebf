import assert from 'node:assert/strict';
import { test } from 'node:test';
import { systemClock } from '../../lib/base/index.ts';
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

test('while first responses wait to be parsed, only targets that were scraped before get further requests', async () => {
  const job = new ScrapeAdmission(systemClock).ofJob('job');
  const { signal } = new AbortController();
  const order: string[] = [];
  const scrape = async (name: string, bodyBytes: number): Promise<void> => {
    (await job.enter(bodyBytes, signal)).leave();
    order.push(name);
  };
  const ticket = await job.enter(0, signal);
  ticket.leave();
  const parses = Array.from({ length: 10 }, async () => {
    await ticket.awaitFirstParse(65_536, signal);
    order.push('parse');
  });
  await Promise.all([...parses, scrape('new', 0), scrape('known', 1_000)]);
  assert.ok(order.indexOf('known') < 4, order.join());
  assert.ok(order.indexOf('new') > 5, order.join());
});
