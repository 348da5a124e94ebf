import assert from 'node:assert/strict';
import { test } from 'node:test';
import type { RaftMessage } from '../raft/types.ts';
import { LogGuard } from './log_guard.ts';

test('a voter whose log went back votes only for the newest log of all voters, and never for itself', () => {
  const guard = new LogGuard('a', 5);
  const admits = (from: string, body: object): boolean =>
    guard.admits({ from, body } as RaftMessage, ['a', 'b', 'c']);
  const votes = (from: string, lastTerm: number, lastIndex: number): boolean =>
    admits(from, { kind: 'voteRequest', lastTerm, lastIndex, markedIndex: 8 });
  assert.equal(votes('b', 1, 20), false, 'c may have more');
  assert.equal(votes('c', 2, 10), true);
  assert.equal(votes('b', 1, 20), false);
  assert.equal(votes('b', 2, 9), false);
  assert.equal(votes('b', 2, 10), true);
  assert.equal(admits('b', { kind: 'voteResponse', granted: true }), false);
});
