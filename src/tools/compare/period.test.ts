import assert from 'node:assert/strict';
import { test } from 'node:test';
import { systemClock } from '../../lib/base/index.ts';
import { choosePeriod, type PeriodWish } from './period.ts';
import { Server } from './server.ts';

const now = 1_800_000_000;
const interval = 15;
/** Scrape times in seconds, from and to so many minutes ago. */
const scrapes = (from: number, to: number, offset: number): number[] =>
  Array.from(
    { length: ((from - to) * 60) / interval },
    (_, index) => now - from * 60 + index * interval + offset,
  );

/** Responds to the queries of `choosePeriod` with a lookback of five minutes. A scrape's duration follows from its time. */
function server(times: readonly number[]): Server {
  const ask = async (_method: string, path: string) => {
    const { query = '', start, end, step } = Object.fromEntries(new URLSearchParams(path.split('?')[1]));
    const values: [number, string][] = [];
    for (let at = Number(start); at <= Number(end); at += Number(step)) {
      const last = times.findLast((time) => time <= at && time > at - 300);
      if (last === undefined || last < Number(query.split('>=')[1])) continue;
      values.push([at, String(query.includes('duration') ? 2 + Math.sin(last) : last)]);
    }
    const result = query === 'time()' ? [now] : values.length === 0 ? [] : [{ metric: { job: 'j' }, values }];
    return { status: 200, json: { data: { result } }, line: '' };
  };
  return new Server({ url: 'http://server.test', ask }, systemClock);
}

async function minutesCompared(b: readonly number[], wish: Partial<PeriodWish> = {}): Promise<number> {
  const { startMs } = await choosePeriod([server(scrapes(180, 0, 1)), server(b.toSorted((x, y) => x - y))], {
    startMs: undefined,
    endMs: undefined,
    isExact: false,
    scrapeIntervalMs: interval * 1000,
    lagMs: 2 * interval * 1000,
    scrapedJobs: [new Set(['j']), new Set(['j'])],
    ...wish,
  });
  return Math.floor((now - startMs / 1000) / 60);
}

const imported = (untilMinutes: number): number[] => scrapes(180, untilMinutes, 1);
const own = (minutes: number): number[] => scrapes(minutes, 0, 8);

test('imported history is left out of a comparison of scrapes', async () => {
  assert.equal(await minutesCompared(own(180)), 30);
  assert.equal(await minutesCompared([...imported(40), ...own(40)]), 30);
  assert.equal(await minutesCompared([...imported(20), ...own(20)]), 18);
  assert.equal(await minutesCompared([...imported(20), ...own(12)]), 10, 'with a gap');
  assert.equal(await minutesCompared([...imported(20), ...own(20)], { startMs: (now - 7200) * 1000 }), 17);
});

test('soon after an import, the error says how long to wait', async () => {
  for (const b of [[...imported(2), ...own(2)], imported(2), imported(0)])
    await assert.rejects(
      minutesCompared(b),
      /samples up to .* are the same .* try again in \dm.*--exact and --end/,
    );
});

test('a range that is all imported needs --exact', async () => {
  const wish = { endMs: (now - 3600) * 1000 };
  await assert.rejects(minutesCompared([...imported(20), ...own(20)], wish), /choose a later --end.*--exact/);
  assert.equal(await minutesCompared([...imported(20), ...own(20)], { ...wish, isExact: true }), 90);
});

test('equal samples of a job that neither server scrapes are no import', async () => {
  assert.equal(await minutesCompared(imported(0), { scrapedJobs: [new Set(), new Set()] }), 30);
});

test('a job that only A scrapes, and that a takeover keeps importing, does not prevent a comparison', async () => {
  const scrapedJobs = [new Set(['j', 'other']), new Set(['other'])] as const;
  assert.equal(await minutesCompared(imported(0), { scrapedJobs }), 30);
});

test('an import into a server without targets needs --exact', async () => {
  await assert.rejects(minutesCompared(imported(0), { scrapedJobs: [new Set(['j']), new Set()] }), /--exact/);
});
