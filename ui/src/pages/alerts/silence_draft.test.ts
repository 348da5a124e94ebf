import assert from 'node:assert/strict';
import { test } from 'node:test';
import { readDraft } from './silence_draft.ts';

const nowMs = Date.parse('2025-01-01T12:00Z');
const draft = { matchers: 'job=node', start: '', end: '2h', createdBy: 'me', comment: 'why' };

test('a duration counts from the start, or from now if the start has passed', () => {
  const endsAt = (start: string) => readDraft({ ...draft, start }, 'UTC', nowMs).body?.endsAt;
  assert.equal(endsAt('2025-01-02'), '2025-01-02T02:00:00.000Z');
  assert.equal(endsAt('2024-12-01'), '2025-01-01T14:00:00.000Z');
});

test('a mistyped matcher is refused instead of widening the silence', () => {
  for (const matchers of [
    '',
    'job=node instance',
    'job=node, instance="db',
    'job=node, instance=',
    'job=node, a=~',
    'job==node',
    'job= instance=db',
  ]) {
    const { errors, body } = readDraft({ ...draft, matchers }, 'UTC', nowMs);
    assert.deepEqual([Object.keys(errors), body], [['matchers'], undefined], matchers);
  }
});
