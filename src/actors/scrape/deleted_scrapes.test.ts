import assert from 'node:assert/strict';
import { test } from 'node:test';
import { Matcher, MatchType } from '../../lib/model/index.ts';
import { afterDeletions } from './deleted_scrapes.ts';

const writer = {
  heartbeat: ['__name__', 'scrape_duration_seconds', 'job', 'a'],
  isShared: false,
  intervalMs: 10,
};
const deletion = (fromMs: number, toMs: number, name = 'job', value = 'a') => ({
  matchers: [Matcher.create(MatchType.Equal, name, value)],
  fromMs,
  toMs,
});

test('deletions of the whole target explain its absent scrapes, up to the first that they leave out', () => {
  assert.equal(
    afterDeletions(100, writer, [deletion(311, 400), deletion(205, 300), deletion(110, 200)]),
    300,
  );
});

test('other deletions leave a gap as it is', () => {
  for (const other of [
    deletion(111, 200),
    deletion(101, 200, 'job', 'b'),
    deletion(101, 200, '__name__', 'scrape_duration_seconds'),
    deletion(101, 200, 'cpu', ''),
  ])
    assert.equal(afterDeletions(100, writer, [other]), 100);
  assert.equal(afterDeletions(100, { ...writer, isShared: true }, [deletion(101, 200)]), 100);
});
