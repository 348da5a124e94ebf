import assert from 'node:assert/strict';
import { test } from 'node:test';
import { nodeUrls } from './endpoints.ts';
import { Flaps } from './flaps.ts';
import { missingSamples, seriesCount } from './samples.ts';
import { GapFinder } from './scrape_gaps.ts';
import { type Findings, queryKind, verdictOf } from './verdict.ts';

const good: Findings = {
  drill: 'a',
  durationMs: 60_000,
  clusterChanges: 2,
  acknowledged: 640,
  audit: { isComplete: true, lost: 0, warning: undefined },
  queries: { complete: 90, warned: 3, noted: 2, silent: 0, failed: 5 },
  writeOutageMs: 9_000,
  scrapeGap: { gapMs: 30_000, intervalMs: 15_000, target: '{}' },
  alertFlaps: 0,
  notifications: null,
};

test('only losses, silent results, flaps and exceeded limits fail a drill', () => {
  const failed = (part: Partial<Findings>, limits = {}) => verdictOf({ ...good, ...part }, limits).failed;
  assert.equal(verdictOf(good, { writeOutageMs: 9_000, scrapeGapMs: 30_000 }).outcome, 'passed');
  assert.deepEqual(failed({ audit: { isComplete: true, lost: 1, warning: 'lost' } }), ['lost']);
  assert.deepEqual(failed({ queries: { ...good.queries, silent: 1 }, alertFlaps: 1 }), ['silent', 'flaps']);
  assert.deepEqual(failed({}, { writeOutageMs: 8_999, scrapeGapMs: 29_999 }), ['writeOutage', 'scrapeGap']);
});

test('a drill that could not check does not pass', () => {
  const unread = { ...good, audit: { ...good.audit, isComplete: false } };
  assert.equal(verdictOf(unread, {}).outcome, 'inconclusive');
  assert.equal(verdictOf({ ...unread, alertFlaps: 1 }, {}).outcome, 'failed');
  assert.equal(verdictOf({ ...good, acknowledged: 0 }, {}).outcome, 'inconclusive');
  assert.equal(verdictOf({ ...good, scrapeGap: null }, { scrapeGapMs: 1 }).outcome, 'inconclusive');
});

test('a result is judged by what it lacks and what it admits', () => {
  const kinds = [
    queryKind(0, ['w'], []),
    queryKind(1, ['w'], ['i']),
    queryKind(1, [], ['i']),
    queryKind(1, [], []),
  ];
  assert.deepEqual(kinds, ['complete', 'warned', 'noted', 'silent']);
});

test('a sample is missing if its series, its time or its value is; unacknowledged ones may be there', () => {
  const batches = [1, 3].map((number) => ({ number, timeMs: 1_700_000_000_000 + number }));
  const sample = (number: number, value = number) => [1_700_000_000 + number / 1000, String(value)] as const;
  const result = Array.from({ length: seriesCount }, (_, index) => ({
    metric: { instance: `canary-${index}` },
    values: [sample(1), sample(2), sample(3)],
  }));
  assert.deepEqual(missingSamples(batches, result), []);
  result[0]?.values.shift();
  result[1]?.values.splice(2, 1, sample(3, 4));
  result.pop();
  assert.deepEqual(missingSamples(batches, result), [64, 3 * 64 + 1, 64 + 63, 3 * 64 + 63]);
});

test('each disappearance or new start of the alert is one flap', () => {
  const flaps = (...listings: (number | undefined | 'expires')[]) => {
    const counter = new Flaps();
    for (const one of listings) one === 'expires' ? counter.expire() : counter.observe(one);
    return counter.count;
  };
  assert.equal(flaps(5, 5, 4, 5), 0);
  assert.equal(flaps(5, undefined, undefined, 9, 9), 1);
  assert.equal(flaps(5, 9, 5, 9, undefined), 2);
  assert.equal(flaps(5, 'expires', undefined, 9), 0);
});

test('the longest scrape gap is relative to the interval, spans queries, and may still be open', () => {
  const [fast, slow] = ['{job="fast"}', '{job="slow"}'];
  const finder = new GapFinder(
    new Map([
      [fast, 1_000],
      [slow, 60_000],
    ]),
    100_000,
  );
  const up = (job: string, ...times: number[]) => ({
    metric: { __name__: 'up', job },
    values: times.map((time) => [time, '1'] as const),
  });
  finder.add([up('fast', 50, 99, 100), up('slow', 45, 105), up('pushed', 100, 900)]);
  finder.add([up('fast', 104, 105)]);
  assert.deepEqual(finder.longest, { gapMs: 4_000, intervalMs: 1_000, target: fast });
  finder.end([slow], 150_000);
  assert.equal(finder.longest?.gapMs, 4_000);
  finder.end([fast, slow], 150_000);
  assert.deepEqual(finder.longest, { gapMs: 45_000, intervalMs: 1_000, target: fast });
});

test("a node's URL keeps the scheme and credentials, and is never this machine for a remote cluster", () => {
  assert.deepEqual(nodeUrls('https://u:p@lb.example/prom', 'node.example:9090'), [
    'https://u:p@node.example:9090/prom',
    'https://u:p@node.example:9090',
  ]);
  assert.deepEqual(nodeUrls('http://localhost:9090', '[::1]:9190'), ['http://[::1]:9190']);
  assert.deepEqual(nodeUrls('http://lb.example', '127.0.0.1:9090'), []);
  assert.deepEqual(nodeUrls('http://lb.example', ''), []);
});
