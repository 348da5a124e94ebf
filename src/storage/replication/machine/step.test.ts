import assert from 'node:assert/strict';
import test from 'node:test';
import type { ShardEntry } from '../../../cluster/index.ts';
import { seededRandom } from '../../../lib/base/index.ts';
import type { Delivery } from '../peer_link.ts';
import {
  type CatchUpResult,
  createState,
  type Effect,
  type Event,
  type Follower,
  type Sent,
} from './state.ts';
import { step } from './step.ts';

/** Owner a of a shard with follower b. Writes are numbered from 1, and each has one record. */
class Owner {
  readonly state = createState(0, 'a', 0);
  readonly now = { monotonicMs: 0, sequence: 0 };
  readonly settled: string[] = [];
  /** The effects that have not been carried out. */
  effects: Effect[] = [];
  #version = 0;

  constructor(inSync: readonly string[] = ['a', 'b']) {
    this.table({ inSync });
  }

  get follower(): Follower {
    return this.state.followers?.get('b') as Follower;
  }

  step(event: Event): void {
    for (const effect of step(this.state, event, { ...this.now })) {
      if (effect.type === 'acknowledge') this.settled.push(`${effect.id}`);
      else if (effect.type === 'reject') this.settled.push(`no ${effect.id}`);
      else this.effects.push(effect);
    }
  }

  table(entry: Partial<ShardEntry>): void {
    const shards = [
      { owner: 'a', epoch: 1, replicas: ['a', 'b'], inSync: ['a', 'b'], holders: [], ...entry },
    ];
    const cluster = { self: 'a', table: { version: ++this.#version, shards }, live: ['a', 'b'] };
    this.step({ type: 'cluster', cluster, inheritedEpoch: undefined });
  }

  write(): void {
    this.step({ type: 'write', id: ++this.now.sequence, bytes: new Uint8Array(1) });
  }

  take<T extends Effect['type']>(type: T): (Effect & { type: T })[] {
    const taken = this.effects.filter((effect): effect is Effect & { type: T } => effect.type === type);
    this.effects = this.effects.filter((effect) => effect.type !== type);
    return taken;
  }

  /** Responds to the frames in flight, and returns them as `record/stream`. */
  deliver(delivery: Delivery | ((sent: Sent) => Delivery)): string[] {
    return this.take('send').map((sent) => {
      this.step({
        ...sent,
        type: 'delivered',
        delivery: typeof delivery === 'string' ? delivery : delivery(sent),
      });
      return `${sent.record?.sequence ?? 'begin'}/${sent.stream}`;
    });
  }

  runTimers(): void {
    for (const { event } of this.take('after')) this.step(event);
  }

  /** Returns the proposals that follow. */
  tick(isLate = false): string[] {
    this.step({ type: 'tick', follower: this.follower, isLate, mayJoin: !isLate });
    return this.take('propose').map(({ joins }) => (joins ? 'join' : 'leave'));
  }

  /** Ends the pending phase of a catch-up, or starts one, and returns the next phase. */
  catchUp(result?: CatchUpResult): string | undefined {
    const { follower } = this;
    this.step(
      result === undefined ? { type: 'catchUp', follower } : { type: 'catchUpResult', follower, result },
    );
    return this.take('catchUp')[0]?.catchUp.phase;
  }
}

test('definitions come first, and a write waits for all earlier records', () => {
  const owner = new Owner();
  owner.write();
  owner.write();
  assert.deepEqual(
    owner.deliver(({ record }) => (record?.sequence === 1 ? 'failed' : 'ok')),
    ['begin/1', '1/1', '2/1'],
  );
  assert.deepEqual(owner.settled, []);
  owner.runTimers();
  owner.deliver('ok');
  assert.deepEqual(owner.settled, ['1', '2']);
});

test('a follower that does not know the stream gets the definitions again, once', () => {
  const owner = new Owner();
  owner.deliver('ok');
  owner.write();
  owner.write();
  owner.deliver('unknownStream');
  assert.deepEqual(owner.deliver('ok'), ['begin/2', '1/2', '2/2']);
  assert.deepEqual(owner.settled, ['1', '2']);
});

test('a follower that is too slow to store a record gets it again without the definitions', () => {
  const owner = new Owner();
  owner.deliver('ok');
  owner.write();
  owner.deliver('failed');
  owner.runTimers();
  assert.deepEqual([owner.deliver('ok'), owner.settled], [['1/1'], ['1']]);
});

test('a lost record is waited for until the follower has left, and is caught up from the WAL', () => {
  const owner = new Owner();
  owner.write();
  owner.deliver('lost');
  assert.deepEqual([owner.tick(), owner.tick()], [['leave'], []]);
  owner.table({ inSync: ['a'], lastLeave: 2 });
  owner.step({ type: 'proposed', follower: owner.follower, joins: false });
  owner.now.monotonicMs += 999;
  assert.deepEqual([owner.tick(), owner.settled], [[], []], 'it may still serve queries');
  owner.now.monotonicMs += 1;
  assert.deepEqual([owner.tick(), owner.settled], [[], ['1']]);
  owner.write();
  assert.deepEqual([owner.deliver('ok'), owner.settled], [[], ['1', '2']], 'the WAL keeps what it misses');
  assert.deepEqual([owner.catchUp(), owner.catchUp('ok')], ['probe', 'wal']);
  assert.equal(owner.catchUp({ throughSequence: 1, isAtEnd: false }), 'wal');
  owner.write();
  assert.equal(owner.catchUp({ throughSequence: 2, isAtEnd: true }), undefined);
  assert.deepEqual(owner.tick(), [], 'frames are in flight');
  assert.deepEqual([owner.deliver('ok'), owner.tick()], [['begin/2', '3/2'], ['join']]);
});

test('a write that waits for a lagging follower is acknowledged when that has caught up', () => {
  const owner = new Owner();
  owner.deliver('ok');
  assert.deepEqual(owner.tick(true), ['leave']);
  owner.table({ inSync: ['a'], lastLeave: 2 });
  owner.step({ type: 'blockMissed', follower: owner.follower });
  owner.write();
  assert.deepEqual([owner.catchUp(), owner.catchUp('ok'), owner.catchUp('gone')], ['probe', 'wal', 'copy']);
  owner.deliver('ok');
  owner.catchUp('ok');
  assert.deepEqual(owner.settled, []);
  assert.deepEqual([owner.deliver('ok'), owner.settled], [['1/2'], ['1']]);
});

test('a copy that fails, or during which a record is lost, does not count', () => {
  const owner = new Owner(['a']);
  owner.deliver('ok');
  assert.deepEqual([owner.catchUp(), owner.catchUp('failed'), owner.tick()], ['copy', undefined, []]);
  owner.catchUp();
  owner.write();
  owner.deliver('lost');
  assert.deepEqual([owner.catchUp('ok'), owner.tick()], [undefined, []]);
  assert.deepEqual([owner.catchUp(), owner.catchUp('ok'), owner.tick()], ['copy', undefined, ['join']]);
});

test('a change of owner fails the waiting writes, and nothing is sent again', () => {
  const owner = new Owner();
  owner.write();
  owner.deliver('stale');
  owner.table({ owner: 'b', epoch: 2 });
  owner.runTimers();
  assert.deepEqual([owner.deliver('ok'), owner.settled], [[], ['no 1']]);
});

test('a violated invariant throws', () => {
  const owner = new Owner(['a']);
  owner.catchUp();
  assert.throws(
    () => owner.catchUp(),
    /invariant violated in shard 0: a follower gets one catch-up at a time/,
  );
});

/** A follower and a Raft group that act on the owner's effects late, out of order or not at all. */
function runHistory(seed: number): { acknowledged: number; joins: number } {
  const random = seededRandom(seed);
  const owner = new Owner();
  const stored = new Set<number>();
  const store = (from: number, through: number): void => {
    for (let sequence = from; sequence <= through; sequence++) stored.add(sequence);
  };
  const startedAt = new Map<Effect, number>();
  let [entry, version, joins] = [{ inSync: ['a', 'b'], lastLeave: 0 }, 1, 0];
  const carryOut = (effect: Effect, succeeds: boolean): void => {
    if (effect.type === 'after') owner.step(effect.event);
    if (effect.type === 'send') {
      if (succeeds && effect.record !== undefined) stored.add(effect.record.sequence);
      const failure = (['failed', 'unknownStream', 'lost'] as const)[random.below(3)] ?? 'lost';
      owner.step({ ...effect, type: 'delivered', delivery: succeeds ? 'ok' : failure });
    }
    if (effect.type === 'catchUp') {
      const { phase, sequence } = effect.catchUp;
      const throughSequence = startedAt.get(effect) ?? 0;
      if (succeeds && phase !== 'probe') store(sequence + 1, throughSequence);
      const success = phase === 'wal' ? { throughSequence, isAtEnd: true } : 'ok';
      const failure = phase === 'wal' && random.below(2) === 0 ? 'gone' : 'failed';
      owner.step({ type: 'catchUpResult', follower: effect.follower, result: succeeds ? success : failure });
    }
    if (effect.type !== 'propose') return;
    if (succeeds && (!effect.joins || entry.lastLeave <= effect.version)) {
      version++;
      entry = effect.joins ? { ...entry, inSync: ['a', 'b'] } : { inSync: ['a'], lastLeave: version };
      joins += effect.joins ? 1 : 0;
      owner.table(entry);
    }
    owner.step({ ...effect, type: 'proposed' });
  };
  for (let i = 0; i < 1_500; i++) {
    const { follower, effects } = owner;
    const choice = random.below(12);
    owner.now.monotonicMs += random.below(100);
    if (choice === 0) owner.write();
    else if (choice === 1)
      owner.step({ type: 'tick', follower, isLate: random.below(10) === 0, mayJoin: true });
    else if (choice === 2 && follower.catchUp === undefined) owner.step({ type: 'catchUp', follower });
    else if (choice > 6)
      for (const effect of effects.splice(random.below(effects.length + 1), 1))
        carryOut(effect, random.below(5) > 0);
    for (const effect of owner.effects) if (!startedAt.has(effect)) startedAt.set(effect, owner.now.sequence);
    const lacking = owner.settled.filter((id) => entry.inSync.includes('b') && !stored.has(Number(id)));
    assert.deepEqual(lacking, [], `seed ${seed}, step ${i}: an in-sync follower lacks acknowledged writes`);
  }
  return { acknowledged: owner.settled.length, joins };
}

test('an in-sync follower has every acknowledged write, in any order of events', () => {
  const results = Array.from({ length: 40 }, (_, seed) => runHistory(seed + 1));
  assert.ok(results.every(({ acknowledged }) => acknowledged > 50));
  assert.ok(results.reduce((sum, { joins }) => sum + joins, 0) > 100);
});
