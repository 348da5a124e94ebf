/** test/simulation/exhaustive covers two replicas. These cases need a third one, or a lost disk. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { type Evidence, tasksOf, verified, verify } from './verification.ts';

/** Node a restarts while in sync with b and c. A table is written as `in sync/pending handoffs`. */
function after(...steps: (string | Evidence)[]): string {
  let entry = { owner: 'a', epoch: 1, replicas: [...'abc'], inSync: [...'abc'], holders: [] as string[] };
  let known = verify(verified, 'a', entry, { type: 'formerTable' });
  for (const step of steps) {
    const [inSync, holders = ''] = typeof step === 'string' ? step.split('/') : [];
    if (inSync !== undefined) entry = { ...entry, inSync: [...inSync], holders: [...holders] };
    known = verify(known, 'a', entry, typeof step === 'string' ? { type: 'table' } : step);
  }
  return [known.state, ...tasksOf(known, entry).map(({ type, node }) => `${type} ${node}`.trim())].join(', ');
}

test('a verified peer proves a replica alone, and an unverified one only together with the others', () => {
  assert.equal(after('ac'), 'unverified, compare c');
  assert.equal(after('ac', { type: 'compared', node: 'c', result: 'complete' }), 'verified');
  assert.equal(after('ac', { type: 'compared', node: 'c', result: 'equal' }), 'unverified, recordGap b');
});

test('a pending handoff is in doubt only if no other replica of its time is in sync', () => {
  assert.equal(after('ac', 'c/a'), 'catchingUp');
  assert.equal(after('ac', 'a', 'd/a'), 'unverified, recordGap b, recordGap c');
});

test('a new disk proves nothing, and neither does a handoff from before the start', () => {
  assert.equal(after({ type: 'diskLost', node: 'b' }, 'ab'), 'unverified, recordLastingGap b, recordGap c');
  assert.equal(after('a/bc'), 'unverified, repeatHandoffs');
});
