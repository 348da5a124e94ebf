import assert from 'node:assert/strict';
import test from 'node:test';
import { seededRandom } from '../../base/index.ts';
import { changedSince, PastChanges } from './past_changes.ts';

const minuteMs = 60_000;
const nowMs = 1_000 * minuteMs;

test('a reader learns the oldest time that has changed since it looked', () => {
  const changes = new PastChanges();
  changes.note(nowMs - minuteMs, nowMs);
  assert.equal(changes.sequence, 0, 'the present is no past');
  changes.note(100 * minuteMs + 1, nowMs);
  const seen = changes.sequence;
  assert.equal(changedSince(changes, 0), 100 * minuteMs);
  assert.equal(changedSince(changes, seen), Number.POSITIVE_INFINITY);
  changes.note(300 * minuteMs, nowMs);
  assert.equal(changedSince(changes, seen), 300 * minuteMs);
  changes.note(200 * minuteMs, nowMs);
  assert.equal(changedSince(changes, seen), 200 * minuteMs);
  assert.equal(changedSince(changes, 0), 100 * minuteMs);
  changes.note(Number.NEGATIVE_INFINITY, nowMs);
  assert.ok(Number.isSafeInteger(changedSince(changes, seen)), 'of all times');
});

test('with any number of changes, none is missed and memory is bounded', () => {
  const changes = new PastChanges();
  const random = seededRandom(7);
  const noted: number[] = [];
  for (let i = 0; i < 5_000; i++) {
    const fromMs = (i < 2_500 ? i % 900 : random.below(900)) * minuteMs;
    changes.note(fromMs, nowMs);
    noted.push(fromMs);
    assert.equal(changes.sequence, noted.length);
    if (i % 97 === 0) {
      const since = random.below(noted.length);
      assert.ok(changedSince(changes, since) <= Math.min(...noted.slice(since)));
    }
  }
  assert.ok(changes.changes.length <= 1024);
});
