import assert from 'node:assert/strict';
import { test } from 'node:test';
import { seededRandom } from '../../lib/base/index.ts';
import { termsPerGeneration } from './generation.ts';
import { defaultRaftOptions, tickMs } from './options.ts';
import { RaftCore } from './raft_core.ts';
import {
  type Entry,
  emptyRaft,
  type Persist,
  type RaftEffect,
  type RaftMessage,
  type StoredRaft,
} from './types.ts';

const bytes = (text: string): Uint8Array => new TextEncoder().encode(text);
const entry = (index: number, term: number, text = ''): Entry => ({ index, term, command: bytes(text) });
const stored = (term: number, entries: Entry[] = [], vote = ''): StoredRaft => ({
  hardState: { term, vote },
  snapshot: undefined,
  entries,
});
const core = (selfId: string, from: StoredRaft = emptyRaft, voters = ['a', 'b', 'c']): RaftCore =>
  new RaftCore({ selfId, voters, options: defaultRaftOptions }, from, seededRandom(selfId.charCodeAt(0)));
const sent = (effects: readonly RaftEffect[]): RaftMessage[] =>
  effects.flatMap((effect) => (effect.kind === 'send' ? [effect.message] : []));
const persisted = (effects: readonly RaftEffect[]): Persist | undefined =>
  effects.flatMap((effect) => (effect.kind === 'persist' ? [effect.persist] : []))[0];
const receive = (to: RaftCore, from: string, term: number, body: RaftMessage['body']): RaftEffect[] => {
  to.step({ kind: 'message', message: { from, to: '', term, sentMs: 0, body } });
  return to.takeEffects();
};
let nowMs = 0;
const tick = (node: RaftCore): void => {
  nowMs += tickMs;
  node.step({ kind: 'tick', nowMs });
};
/** A restarted node first keeps what it may have promised to a leader. */
function rested(node: RaftCore): RaftCore {
  for (let i = 0; i < defaultRaftOptions.electionTicks; i++) tick(node);
  node.takeEffects();
  return node;
}
function tickUntil(node: RaftCore, done: (effects: RaftEffect[]) => boolean, ticksMax = 60): RaftEffect[] {
  for (let i = 0; i < ticksMax; i++) {
    tick(node);
    const effects = node.takeEffects();
    if (done(effects)) return effects;
  }
  throw new Error('nothing happened');
}
const voteRequest = (preVote: boolean, lastIndex = 0, lastTerm = 0): RaftMessage['body'] => ({
  kind: 'voteRequest',
  preVote,
  lastIndex,
  lastTerm,
  transfer: false,
});
const append = (
  previousIndex: number,
  previousTerm: number,
  entries: Entry[],
  commitIndex = 0,
): RaftMessage['body'] => ({
  kind: 'append',
  previousIndex,
  previousTerm,
  commitIndex,
  entries,
});
/** Makes `node` the leader of its next term, with b's votes. */
function elect(node: RaftCore): RaftEffect[] {
  tickUntil(node, (effects) => sent(effects).length > 0);
  receive(node, 'b', node.term + 1, { kind: 'voteResponse', preVote: true, granted: true });
  return receive(node, 'b', node.term, { kind: 'voteResponse', preVote: false, granted: true });
}

test('9.6 a node that can not win does not disturb: pre-vote leaves the term alone', () => {
  const node = core('a', stored(3));
  for (let i = 0; i < 200; i++) tick(node);
  assert.equal(node.term, 3);
  assert.equal(node.role, 'preCandidate');
});

test('3.4 a candidate persists term and vote before it asks for votes', () => {
  const node = core('a', stored(3));
  tickUntil(node, (effects) => sent(effects).length > 0);
  const effects = receive(node, 'b', 4, { kind: 'voteResponse', preVote: true, granted: true });
  assert.deepEqual(
    effects.map(({ kind }) => kind),
    ['persist', 'send', 'send'],
  );
  assert.deepEqual(persisted(effects)?.hardState, { term: 4, vote: 'a' });
});

test('3.4 one vote per term, remembered across a restart', () => {
  const node = core('a');
  const first = receive(node, 'b', 1, voteRequest(false));
  assert.deepEqual(persisted(first)?.hardState, { term: 1, vote: 'b' });
  assert.deepEqual(sent(first)[0]?.body, { kind: 'voteResponse', preVote: false, granted: true });
  const again = core('a', stored(1, [], 'b'));
  const second = receive(again, 'c', 1, voteRequest(false));
  assert.deepEqual(sent(second)[0]?.body, { kind: 'voteResponse', preVote: false, granted: false });
});

test('3.6.1 a vote goes only to a log that is at least as complete', () => {
  for (const [lastIndex, lastTerm, granted] of [
    [1, 2, true],
    [3, 1, false],
    [2, 2, true],
    [1, 1, false],
  ] as const) {
    const node = rested(core('a', stored(2, [entry(1, 2)])));
    const [response] = sent(receive(node, 'b', 3, voteRequest(false, lastIndex, lastTerm)));
    assert.deepEqual(response?.body, { kind: 'voteResponse', preVote: false, granted });
  }
});

test('4.2.3 a follower that hears from its leader ignores candidates', () => {
  const node = core('a');
  receive(node, 'b', 1, append(0, 0, []));
  assert.deepEqual(sent(receive(node, 'c', 5, voteRequest(false, 9, 9))), []);
  assert.equal(node.term, 1);
});

test('a node that joined later or lost its disk has a new Raft ID, and does not campaign', () => {
  const node = core('a#2', emptyRaft, ['a', 'b', 'c']);
  for (let i = 0; i < 100; i++) tick(node);
  assert.deepEqual(sent(node.takeEffects()), []);
  // The vote that it gives is its own: for b only that of a would count.
  const [vote] = sent(receive(node, 'b', 1, voteRequest(false)));
  const candidate = core('b');
  tickUntil(candidate, (effects) => sent(effects).length > 0);
  candidate.step({ kind: 'message', message: vote as RaftMessage });
  assert.notEqual(candidate.role, 'leader');
});

test("of two voters, only the one that kept its disk can continue with the other's new Raft ID", () => {
  const node = core('a', stored(1, [entry(1, 1)]), ['a', 'b']);
  node.inherit('b', 'b#2');
  const asked = sent(tickUntil(node, (effects) => sent(effects).length > 0));
  assert.deepEqual(
    asked.map(({ to }) => to),
    ['b#2'],
  );
  receive(node, 'b#2', 2, { kind: 'voteResponse', preVote: true, granted: true });
  const led = receive(node, 'b#2', 2, { kind: 'voteResponse', preVote: false, granted: true });
  assert.deepEqual(persisted(led)?.entries[0]?.voters, ['a', 'b#2']);
  assert.equal(node.commitIndex, 0, 'it has to have all of it');
  receive(node, 'b#2', 2, { kind: 'appendResponse', rejected: false, matchIndex: 2 });
  assert.equal(node.commitIndex, 2);
  const one = core('a');
  one.inherit('b', 'b#2');
  assert.deepEqual(one.voters, ['a', 'b', 'c'], 'c may have agreed with b on what a has not heard of');
});

test('a non-voter that withdraws its campaign is not elected by a vote in flight', () => {
  const node = core('a', stored(1, [entry(1, 1)]), ['b']);
  node.inherit('b', 'b#2');
  tickUntil(node, (effects) => sent(effects).length > 0);
  receive(node, 'b#2', 2, { kind: 'voteResponse', preVote: true, granted: true });
  assert.equal(node.role, 'candidate');
  node.inherit('b', undefined);
  receive(node, 'b#2', 2, { kind: 'voteResponse', preVote: false, granted: true });
  assert.deepEqual([node.role, node.voters], ['follower', ['b']]);
});

test('3.5 conflicting entries are replaced by the leader, in memory and on disk', () => {
  const node = core('a', stored(2, [entry(1, 1), entry(2, 2), entry(3, 2)]));
  const effects = receive(node, 'b', 3, append(1, 1, [entry(2, 3, 'new')]));
  assert.deepEqual(persisted(effects), {
    entries: [entry(2, 3, 'new')],
    truncateFrom: 2,
    hardState: { term: 3, vote: '' },
  });
  assert.deepEqual(sent(effects)[0]?.body, { kind: 'appendResponse', rejected: false, matchIndex: 2 });
});

test('3.5 a repeated or reordered append drops nothing', () => {
  const node = core('a');
  receive(node, 'b', 1, append(0, 0, [entry(1, 1, 'x'), entry(2, 1, 'y')]));
  const late = receive(node, 'b', 1, append(0, 0, [entry(1, 1, 'x')]));
  assert.equal(persisted(late), undefined);
  assert.equal(node.log.lastIndex, 2);
});

test('3.5 an append that does not fit is refused with the place to try next', () => {
  const node = core('a', stored(2, [entry(1, 1), entry(2, 2), entry(3, 2)]));
  const [gap] = sent(receive(node, 'b', 3, append(7, 3, [])));
  assert.deepEqual(gap?.body, { kind: 'appendResponse', rejected: true, matchIndex: 3 });
  const [conflict] = sent(receive(node, 'b', 3, append(3, 3, [])));
  assert.deepEqual(conflict?.body, { kind: 'appendResponse', rejected: true, matchIndex: 1 });
});

test('3.6.2 figure 3.7: an entry of an older term is not committed by counting', () => {
  const node = core('a', stored(2, [entry(1, 1), entry(2, 2)]));
  elect(node);
  assert.equal(node.log.lastIndex, 3, 'a new leader appends an entry of its own');
  receive(node, 'b', 3, { kind: 'appendResponse', rejected: false, matchIndex: 2 });
  assert.equal(node.commitIndex, 0);
  receive(node, 'b', 3, { kind: 'appendResponse', rejected: false, matchIndex: 3 });
  assert.equal(node.commitIndex, 3);
});

test('a follower that responds after the quorum learns of the commit at once, and only once', () => {
  const node = core('a');
  elect(node);
  const response = { kind: 'appendResponse', rejected: false, matchIndex: 1 } as const;
  const bodiesAfter = (from: string) =>
    sent(receive(node, from, 1, response)).map(({ to, body }) => [to, body]);
  assert.deepEqual(bodiesAfter('b'), [['b', append(1, 1, [], 1)]]);
  assert.deepEqual(bodiesAfter('c'), [['c', append(1, 1, [], 1)]]);
  assert.deepEqual([...bodiesAfter('b'), ...bodiesAfter('c')], []);
});

test('6.2 a leader that hears from no quorum steps down', () => {
  const node = core('a');
  elect(node);
  assert.equal(node.role, 'leader');
  tickUntil(node, () => node.role === 'follower');
  assert.equal(node.leader, undefined);
});

test('an old leader that is told a newer term steps down', () => {
  const node = core('a');
  elect(node);
  receive(node, 'c', 9, { kind: 'appendResponse', rejected: true, matchIndex: 0 });
  assert.deepEqual([node.role, node.term], ['follower', 9]);
});

test('a voter alone leads and commits at its first tick', () => {
  const node = core('a', emptyRaft, ['a']);
  const effects = tickUntil(node, () => true);
  assert.equal(node.role, 'leader');
  assert.deepEqual(
    effects.map(({ kind }) => kind),
    ['persist', 'apply', 'leader'],
  );
  assert.deepEqual(node.propose(bytes('x')), { index: 2, term: 1 });
  assert.equal(node.commitIndex, 2);
});

test('a learner receives the log and does not count', () => {
  const node = core('a');
  elect(node);
  node.step({ kind: 'learners', ids: ['l'] });
  const [first] = sent(node.takeEffects());
  assert.equal(first?.to, 'l');
  receive(node, 'l', 1, { kind: 'appendResponse', rejected: false, matchIndex: 1 });
  assert.equal(node.commitIndex, 0);
});

test('a follower behind the compacted log gets the snapshot, and goes on from there', () => {
  const leader = core('a', emptyRaft, ['a', 'b']);
  tickUntil(leader, (effects) => sent(effects).length > 0);
  receive(leader, 'b', 1, { kind: 'voteResponse', preVote: true, granted: true });
  receive(leader, 'b', 1, { kind: 'voteResponse', preVote: false, granted: true });
  leader.propose(bytes('x'));
  receive(leader, 'b', 1, { kind: 'appendResponse', rejected: false, matchIndex: 2 });
  leader.step({ kind: 'compact', index: 2, state: bytes('state') });
  assert.equal(persisted(leader.takeEffects())?.snapshot?.lastIndex, 2);
  // b lost its disk: it refuses what it once acknowledged.
  const [snapshot] = sent(receive(leader, 'b', 1, { kind: 'appendResponse', rejected: true, matchIndex: 0 }));
  assert.equal(snapshot?.body.kind, 'snapshot');
  const follower = core('b', emptyRaft, ['a', 'b']);
  const effects = receive(follower, 'a', 1, snapshot.body);
  assert.deepEqual(
    effects.map(({ kind }) => kind),
    ['persist', 'send', 'restore', 'leader'],
  );
  assert.deepEqual(sent(effects)[0]?.body, { kind: 'appendResponse', rejected: false, matchIndex: 2 });
  receive(follower, 'a', 1, append(2, 1, [entry(3, 1, 'y')], 3));
  assert.equal(follower.commitIndex, 3);
});

test('a snapshot of what a follower has takes nothing that it acknowledged after it', () => {
  const follower = core('b');
  receive(follower, 'a', 1, append(0, 0, [entry(1, 1), entry(2, 1), entry(3, 1)]));
  const effects = receive(follower, 'a', 1, {
    kind: 'snapshot',
    snapshot: { lastIndex: 2, lastTerm: 1, state: bytes('state'), voters: ['a', 'b', 'c'] },
  });
  assert.equal(follower.log.lastIndex, 3);
  assert.equal(follower.commitIndex, 2);
  assert.equal(persisted(effects), undefined);
});

test('proposals beyond the bound on uncommitted entries are turned away', () => {
  const node = core('a');
  elect(node);
  let taken = 0;
  while (node.propose(bytes('x')) !== undefined) taken++;
  assert.equal(taken, defaultRaftOptions.uncommittedMax - 1);
});

/** a leads a, b and c, which have all of its log. */
function leaderOfThree(): RaftCore {
  const node = core('a');
  elect(node);
  for (const peer of ['b', 'c']) acknowledge(node, peer);
  return node;
}
const acknowledge = (node: RaftCore, peer: string): RaftEffect[] =>
  receive(node, peer, node.term, {
    kind: 'appendResponse',
    rejected: false,
    matchIndex: node.log.lastIndex,
  });

/** Changes the voters; these peers answer what is sent once that is planned. */
function change(node: RaftCore, voters: readonly string[], answering: readonly string[]): void {
  const matchIndex = node.log.lastIndex;
  assert.ok(node.changeVoters(voters));
  tick(node);
  for (const from of answering) {
    const response = { from, to: '', term: node.term, sentMs: nowMs };
    const body = { kind: 'appendResponse', rejected: false, matchIndex } as const;
    node.step({ kind: 'message', message: { ...response, body } });
  }
}

test('a change of voters begins only after a quorum of the new voters has responded', () => {
  const node = leaderOfThree();
  change(node, ['a', 'b', 'c', 'd'], ['b']);
  assert.deepEqual(node.voters, ['a', 'b', 'c'], 'c may be gone, and two of four could not commit it');
  acknowledge(node, 'c');
  assert.deepEqual(node.voters, ['a', 'b', 'c'], 'that was said before');
  change(node, ['a', 'b', 'c', 'd'], ['b', 'c']);
  assert.deepEqual(node.voters, ['a', 'b', 'c', 'd']);
});

test('4.1 a change of voters decides about itself, is rolled back with its entry, and survives compaction', () => {
  const node = leaderOfThree();
  change(node, ['a', 'b', 'c', 'd'], ['b', 'c']);
  assert.deepEqual(node.voters, ['a', 'b', 'c', 'd'], 'in force when appended');
  acknowledge(node, 'b');
  assert.equal(node.commitIndex, 1, 'two of four are no majority');
  // d leads without the change, which only a and b had.
  receive(node, 'd', 2, append(1, 1, [entry(2, 2)], 2));
  assert.deepEqual(node.voters, ['a', 'b', 'c']);
  const changed: Entry = { ...entry(3, 2), voters: ['b', 'c'] };
  receive(node, 'd', 2, append(2, 2, [changed, entry(4, 2)], 4));
  node.step({ kind: 'compact', index: 4, state: bytes('state') });
  const snapshot = persisted(node.takeEffects())?.snapshot;
  assert.deepEqual(snapshot?.voters, ['b', 'c']);
  assert.deepEqual(core('a', { ...stored(2), snapshot }).voters, ['b', 'c']);
});

test('4.1 figure 4.3: the next change waits for the one before, and for an entry of the term', () => {
  const node = core('a');
  elect(node);
  assert.equal(node.changeVoters(['a', 'b']), false, 'nothing of this term is committed');
  acknowledge(node, 'b');
  change(node, ['a', 'b'], ['b']);
  assert.equal(node.changeVoters(['a']), false);
  acknowledge(node, 'b');
  change(node, ['a'], []);
  assert.deepEqual(node.voters, ['a']);
});

test('4.2.1 a learner gets the log and counts only when it votes', () => {
  const node = leaderOfThree();
  node.step({ kind: 'learners', ids: ['d'] });
  assert.equal(node.hasCaughtUp('d'), false);
  acknowledge(node, 'd');
  assert.ok(node.hasCaughtUp('d'));
  node.propose(bytes('x'));
  acknowledge(node, 'd');
  assert.equal(node.commitIndex, 1);
});

test('4.2.2 a leader that was removed leads until that is committed, and does not count itself', () => {
  const node = leaderOfThree();
  change(node, ['b', 'c'], ['b', 'c']);
  acknowledge(node, 'b');
  assert.deepEqual([node.role, node.commitIndex], ['leader', 1]);
  const told = sent(acknowledge(node, 'c'));
  assert.deepEqual([node.role, node.commitIndex], ['follower', 2]);
  assert.ok(
    told.some(({ body }) => body.kind === 'append' && body.commitIndex === 2),
    'the others learn it',
  );
  for (let i = 0; i < 100; i++) tick(node);
  assert.deepEqual([node.role, node.term], ['follower', 1], 'it does not campaign');
});

test('3.10 leadership is handed to a voter that has the whole log; it campaigns in spite of leases', () => {
  const node = leaderOfThree();
  assert.equal(node.transfer('x'), false);
  node.propose(bytes('x'));
  assert.ok(node.transfer('b'));
  assert.equal(node.propose(bytes('y')), undefined, 'the log must come to rest');
  const order = sent(acknowledge(node, 'b')).find(({ body }) => body.kind === 'timeoutNow');
  assert.equal(order?.to, 'b');
  assert.equal(node.leaseEndMs, 0, 'b may lead from now on');
  const heir = core('b', stored(1, [entry(1, 1), entry(2, 1)]));
  const requests = sent(receive(heir, 'a', 1, { kind: 'timeoutNow' }));
  assert.deepEqual([heir.role, heir.term], ['candidate', 2]);
  const follower = core('c');
  receive(follower, 'a', 1, append(0, 0, []));
  const request = requests.find(({ to }) => to === 'c');
  assert.ok(request);
  const [vote] = sent(receive(follower, 'b', 2, request.body));
  assert.deepEqual(vote?.body, { kind: 'voteResponse', preVote: false, granted: true });
});

test('3.10 the heir does not name the old leader as that of the new term', () => {
  const heir = core('b');
  receive(heir, 'a', 1, append(0, 0, []));
  const effects = receive(heir, 'a', 1, { kind: 'timeoutNow' });
  assert.deepEqual(effects.at(-1), { kind: 'leader', leader: undefined, term: 2 });
});

test('3.10 a transfer that leads to nothing is given up', () => {
  const node = leaderOfThree();
  node.propose(bytes('x'));
  node.transfer('b');
  for (let i = 0; i <= defaultRaftOptions.electionTicks; i++) {
    tick(node);
    receive(node, 'c', 1, { kind: 'appendResponse', rejected: false, matchIndex: 2 });
  }
  assert.notEqual(node.propose(bytes('y')), undefined);
});

test('6.4.1 a lease begins at the send time of the message that a quorum acknowledged', () => {
  const node = leaderOfThree();
  tickUntil(node, (effects) => sent(effects).length > 0);
  const sentMs = nowMs;
  tick(node);
  const response = { from: 'b', to: 'a', term: 1, sentMs };
  node.step({
    kind: 'message',
    message: { ...response, body: { kind: 'appendResponse', rejected: false, matchIndex: 1 } },
  });
  assert.equal(node.heardMs, sentMs);
  const electionMs = defaultRaftOptions.electionTicks * tickMs;
  assert.ok(node.leaseEndMs > sentMs && node.leaseEndMs < sentMs + electionMs);
});

test('6.4.1 a restarted node keeps the promise that it may have given to a leader', () => {
  const node = core('a', stored(1));
  assert.deepEqual(sent(receive(node, 'c', 2, voteRequest(false))), []);
  assert.equal(sent(receive(rested(node), 'c', 2, voteRequest(false))).length, 1);
});

test("6.4.1 a response from an older term does not extend a re-elected leader's lease", () => {
  const follower = core('b', stored(2));
  for (let i = 0; i < 3; i++) tick(follower);
  const [told] = sent(receive(follower, 'a', 1, append(0, 0, [])));
  assert.deepEqual([told?.term, told?.sentMs], [2, 0], 'not by the clock of whoever answers');
});

test('a voter that has heard of a recovery never campaigns with its old log, also after a restart', () => {
  const log = [entry(1, 1)];
  const node = rested(core('b', stored(1, log)));
  const term = termsPerGeneration + 1;
  const refused = receive(node, 'a', term, { kind: 'voteResponse', preVote: true, granted: false });
  assert.equal(persisted(refused)?.hardState?.term, term);
  for (const voter of [node, core('b', stored(term, log))])
    assert.throws(() => tickUntil(voter, (effects) => sent(effects).length > 0), /nothing happened/);
  const snapshot = { lastIndex: 1_000, lastTerm: term, voters: ['a', 'b'], state: bytes('') };
  receive(node, 'a', term, { kind: 'snapshot', snapshot });
  assert.equal(sent(tickUntil(node, (effects) => sent(effects).length > 0))[0]?.body.kind, 'voteRequest');
});
