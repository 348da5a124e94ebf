import assert from 'node:assert/strict';
import { test } from 'node:test';
import { type VoterCandidate, VoterKeeper } from './voter_keeper.ts';

const graceTicks = 100;
/** 'a', 'a@zone', 'w*' for a witness, 'b=a' for b where a was. */
const member = (text: string): VoterCandidate => {
  const [who = '', zone = ''] = text.split('@');
  const [name = '', advertiseAddress = name] = who.split('=');
  const role = name.endsWith('*') ? 'witness' : 'node';
  return { raftId: name.replace('*', ''), zone, role, advertiseAddress };
};
const names = (text: string): string[] => text.split(' ').filter((name) => name !== '');

/** Lets the first of `alive` lead until nothing changes any more; every set of voters on the way. */
function steps(keeper: VoterKeeper, voters: string, alive: string, lost = ''): string[] {
  const members = names(alive).map(member);
  const all: string[] = [];
  for (let now: readonly string[] | undefined = names(voters); now !== undefined;) {
    keeper.observe(1, now, members);
    now = keeper.next({
      selfId: members[0]?.raftId ?? '',
      voters: now,
      alive: members,
      isLost: (id) => names(lost).includes(id),
      hasCaughtUp: () => true,
    });
    if (now !== undefined) all.push(now.join(' '));
    assert.ok(all.length < 20, 'it comes to an end');
  }
  return all;
}

test('a group grows from one to two, three and five, stays at no other number, and has no sixth voter', () => {
  for (const [voters, alive, expected] of [
    ['a', 'a', []],
    ['a', 'a b', ['a b']],
    ['a', 'a b c', ['a b', 'a b c']],
    ['a b c', 'a b c d', []],
    ['a b c', 'a b c d e', ['a b c d', 'a b c d e']],
    ['a b c d e', 'a b c d e f g', []],
    ['a b c d', 'a b c d', ['a b c']],
    ['a b', 'a b', []],
  ] as const) {
    assert.deepEqual(steps(new VoterKeeper(graceTicks), voters, alive), expected, `${voters} of ${alive}`);
  }
});

test('a witness makes two nodes three voters; with enough nodes it does not vote', () => {
  assert.deepEqual(steps(new VoterKeeper(graceTicks), 'a b', 'a b w*'), ['a b w']);
  assert.deepEqual(steps(new VoterKeeper(graceTicks), 'a b', 'a b c w*'), ['a b c']);
  assert.deepEqual(steps(new VoterKeeper(graceTicks), 'a', 'a b v* w*'), ['a v', 'a v w']);
});

test('voters are spread over zones', () => {
  const alive = 'a@1 b@1 c@1 d@2 e@3';
  assert.equal(steps(new VoterKeeper(graceTicks), 'a b c', `${alive} f@2 g@3`).at(-1), 'a b d e f');
  assert.deepEqual(steps(new VoterKeeper(graceTicks), 'a b c', 'a@1 b@1 c@2 d@3'), ['a b c d', 'a c d']);
});

test('a voter that is down is replaced after the grace period, if there is another member', () => {
  const keeper = new VoterKeeper(graceTicks);
  assert.deepEqual(steps(keeper, 'a b c', 'a b d'), [], 'it may come back');
  keeper.observe(graceTicks, ['a', 'b', 'c'], [member('a'), member('b')]);
  assert.deepEqual(steps(keeper, 'a b c', 'a b'), [], 'it could still help');
  assert.deepEqual(steps(keeper, 'a b c', 'a b d'), ['a b', 'a b d']);
});

test('a group that grows while a voter is down drops that voter, and never depends on a new one', () => {
  const keeper = new VoterKeeper(graceTicks);
  assert.deepEqual(
    steps(keeper, 'a b c', 'a b d e'),
    ['a b', 'a b d'],
    'of a, b, c and d three would be needed',
  );
  assert.deepEqual(steps(keeper, 'a b d', 'a b c d e'), ['a b d c', 'a b d c e'], 'it is back');
  assert.deepEqual(steps(new VoterKeeper(graceTicks), 'a b c d', 'a b d'), ['a b d']);
  assert.deepEqual(
    steps(new VoterKeeper(graceTicks), 'a b c d', 'a b d e'),
    ['a b c d e'],
    'five need no more than four',
  );
});

test('a voter whose address another node has taken is replaced at once', () => {
  const keeper = new VoterKeeper(graceTicks);
  assert.deepEqual(steps(keeper, 'a b c', 'a b c'), []);
  assert.deepEqual(steps(keeper, 'a b c', 'a b d=c'), ['a b', 'a b d']);
});

test('a permanently lost voter does not keep a leaving one from giving up its vote', () => {
  const keeper = new VoterKeeper(graceTicks);
  keeper.observe(graceTicks, ['a', 'b', 'c'], names('a b d').map(member));
  keeper.observe(graceTicks, ['a', 'b', 'c'], names('a b d').map(member));
  const situation = {
    selfId: 'a',
    alive: names('a d').map(member),
    isLost: (id: string) => id === 'b',
    hasCaughtUp: () => true,
  };
  assert.deepEqual(keeper.next({ ...situation, voters: ['a', 'b', 'c'] }), ['a', 'b']);
  assert.deepEqual(keeper.next({ ...situation, voters: ['a', 'b'] }), ['a', 'b', 'd']);
  assert.deepEqual(keeper.next({ ...situation, voters: ['a', 'b', 'd'] }), ['a', 'd']);
});

test('a voter that lost its disk is replaced at once, by itself if need be', () => {
  assert.deepEqual(steps(new VoterKeeper(graceTicks), 'a b#1 c', 'a b#2 c', 'b#1'), ['a c', 'a c b#2']);
});

test('of two voters, the one that lost its disk votes under its new ID before the old ID is removed', () => {
  assert.deepEqual(steps(new VoterKeeper(graceTicks), 'a b#1', 'a b#2', 'b#1'), ['a b#1 b#2', 'a b#2']);
});

test('a leader that sees nobody, or too few, changes nothing', () => {
  const keeper = new VoterKeeper(graceTicks);
  for (const alive of ['a', 'a d']) {
    keeper.observe(graceTicks, ['a', 'b', 'c'], names(alive).map(member));
    keeper.observe(graceTicks, ['a', 'b', 'c'], names(alive).map(member));
    assert.deepEqual(steps(keeper, 'a b c', alive), []);
  }
});

test('nobody votes before it has caught up', () => {
  const keeper = new VoterKeeper(graceTicks);
  const alive = names('a b c').map(member);
  const situation = { selfId: 'a', voters: ['a'], alive, isLost: () => false };
  assert.equal(keeper.next({ ...situation, hasCaughtUp: (id) => id !== 'c' }), undefined);
  assert.deepEqual(keeper.next({ ...situation, hasCaughtUp: () => true }), ['a', 'b']);
});
