import assert from 'node:assert/strict';
import test from 'node:test';
import type { Member } from '../gossip/types.ts';
import { diagnose } from './diagnosis.ts';
import type { HealthReport, WaitKind } from './evidence.ts';
import { HealthKeeper } from './health_keeper.ts';
import { type HealthRecord, unreachableFrom } from './health_records.ts';
import { Removals } from './removals.ts';

/** By node, then by kind of wait or by peer. Any other wait takes 2 ms. */
type Waits = Record<string, Record<string, number>>;

function reportOf(node: string, nodes: string, own: Waits[string] = {}): HealthReport {
  const wait = (kind: WaitKind, peer = '') => {
    const ms = own[peer || kind] ?? 2;
    return { kind, peer, latestMs: ms, lastingMs: ms };
  };
  const links = [...nodes].filter((peer) => peer !== node).map((peer) => wait('link', peer));
  return {
    node,
    waits: [wait('wal'), wait('worker'), ...links],
    loadMs: own['load'] ?? 0,
    lacksQuorum: false,
  };
}

function sickOf(nodes: string, waits: Waits, cheapest = ''): string[] {
  return diagnose({
    leader: 'a',
    nodes: new Set(nodes),
    reports: [...nodes].map((node) => ({ ...reportOf(node, nodes, waits[node]), atMs: 0 })),
    freshSinceMs: 0,
    costOf: (node) => Number(node !== cheapest),
  }).map(({ node, symptom, peers }) => `${node} ${symptom} ${peers}`.trim());
}

test('a node must be slow both absolutely and beside its peers', () => {
  assert.deepEqual(sickOf('abc', { b: { wal: 1_200 } }), ['b wal']);
  assert.deepEqual(sickOf('abc', { b: { wal: 290 } }), []);
  assert.deepEqual(sickOf('abc', { a: { wal: 400 }, b: { wal: 1_200 }, c: { wal: 350 } }), []);
});

test('slow links are charged to the fewest nodes, and to the cheaper end of one', () => {
  assert.deepEqual(sickOf('abcde', { a: { d: 900 }, b: { d: 900 } }, 'a'), ['d link a,b']);
  assert.deepEqual(sickOf('abc', { a: { b: 900 } }, 'a'), ['a link b']);
  assert.deepEqual(sickOf('abc', { a: { b: 900 } }, 'b'), ['b link a']);
});

test('a late worker, or load, explains the waits for its disk and links', () => {
  assert.deepEqual(sickOf('abc', { a: { b: 700 }, b: { worker: 700, wal: 750 } }, 'a'), ['b worker']);
  assert.deepEqual(sickOf('abc', { a: { b: 700 }, b: { load: 600 } }), []);
});

class Leader {
  records: readonly HealthRecord[] = [];
  dead = '';
  #nowMs = 0;
  readonly #keeper = new HealthKeeper({ nodeId: 'a', isDemotionOn: true, minInSync: 1 }, 0);

  /** Returns the states at the end. */
  run(seconds: number, waits: Waits = {}): string {
    const ids = [...'abc'];
    const facts = {
      members: ids.map(
        (id) =>
          ({
            state: id === this.dead ? 'dead' : 'alive',
            meta: { id, role: 'node', startedAtMs: 1 },
          }) as Member,
      ),
      presence: {
        isRunning: (id: string) => id !== this.dead,
        isSettled: () => true,
        isFlapping: () => false,
      },
      table: { version: 1, shards: [{ owner: 'a', epoch: 1, replicas: ids, inSync: ids, holders: [] }] },
    };
    for (let i = 0; i < seconds; i++) {
      this.#nowMs += 1_000;
      for (const id of ids) this.#keeper.note({ ...reportOf(id, 'abc', waits[id]), atMs: this.#nowMs });
      this.records =
        this.#keeper.tick({ ...facts, nowMs: this.#nowMs, records: this.records }) ?? this.records;
    }
    return this.records
      .map(({ node, state }) => `${node} ${state}`)
      .sort()
      .join();
  }
}

const slowDisk = { b: { wal: 1_000 } };

test('the probation doubles with each relapse, until an hour has passed', () => {
  const leader = new Leader();
  assert.equal(leader.run(2, slowDisk), '');
  for (const seconds of [30, 60, 120]) {
    assert.equal(leader.run(3, slowDisk), 'b demoted');
    assert.equal(leader.run(100, slowDisk), 'b demoted');
    assert.equal(leader.run(seconds - 1), 'b demoted');
    assert.equal(leader.run(1), 'b recovered');
  }
  assert.equal(leader.run(3_601), '');
});

test('of three nodes one is demoted at a time, and one on probation makes room', () => {
  const leader = new Leader();
  const stuck = { c: { worker: 9_000 } };
  leader.run(3, slowDisk);
  assert.equal(leader.run(10, { ...slowDisk, ...stuck }), 'b demoted,c outnumbered');
  assert.equal(leader.run(8, stuck), 'b recovered,c demoted');
});

test('queries still read a node whose stall ended while it could not be demoted', () => {
  const leader = new Leader();
  leader.run(30, slowDisk);
  assert.equal(leader.run(5, { ...slowDisk, c: { worker: 9_000 } }), 'b demoted,c outnumbered');
  leader.run(10, { c: { worker: 300 } });
  assert.deepEqual(unreachableFrom('a', leader.records), []);
});

test('a node returns although it is always somewhat slower than the others', () => {
  const leader = new Leader();
  leader.run(3, slowDisk);
  assert.equal(leader.run(30, { a: { b: 150 }, b: { wal: 200, a: 150, c: 150 } }), 'b recovered');
});

test('a delay that follows the work demotes no second node, but a fault after a lasting one does', () => {
  const late = { c: { worker: 500 } };
  for (const [seconds, states] of [
    [4, 'b demoted,c load'],
    [60, 'b recovered,c demoted'],
  ] as const) {
    const leader = new Leader();
    leader.run(seconds, slowDisk);
    leader.run(4, { ...slowDisk, ...late });
    assert.equal(leader.run(10, late), states);
  }
});

test('the record of a node that has stalled follows when it is only slow', () => {
  const leader = new Leader();
  leader.run(3, { b: { wal: 5_000 } });
  leader.run(32, { b: { wal: 400 } });
  assert.equal(leader.records[0]?.waitMs, 400);
});

test('a node that has stalled is still read if it fails its trial only by being slow', () => {
  const leader = new Leader();
  leader.run(3, { b: { worker: 6_000 } });
  assert.deepEqual(unreachableFrom('a', leader.records), ['b']);
  leader.run(8);
  leader.run(2, { b: { worker: 400 } });
  assert.deepEqual([leader.records[0]?.trial, unreachableFrom('a', leader.records)], ['failed', []]);
});

test('a demoted node that has died makes room for another', () => {
  const leader = new Leader();
  leader.run(60, slowDisk);
  leader.dead = 'b';
  assert.equal(leader.run(6, { c: { wal: 1_000 } }), 'b recovered,c demoted');
});

const removal = (owner: string, follower: string, own = {}) => ({
  owner: reportOf(owner, 'abc', own),
  follower,
  reports: new Map([[follower, { ...reportOf(follower, 'abc'), atMs: 0 }]]),
  reachesOthers: true,
  demoted: [],
});

test('an owner that may be the slow one removes no follower for 10 s', () => {
  for (const doubtful of [
    removal('a', 'b', { wal: 2_000 }),
    { ...removal('a', 'b'), reachesOthers: false },
    // Its links lose packets, and the one echo to the third node got through.
    removal('a', 'b', { b: 900, c: 900 }),
  ]) {
    const removals = new Removals();
    const answers = Array.from({ length: 11 }, (_, second) => removals.allows(doubtful, second * 1_000));
    assert.equal(answers.indexOf(true), 10);
  }
});

test('an owner whose other links are fast removes a late follower at once', () => {
  assert.equal(new Removals().allows(removal('a', 'b', { b: 900 }), 0), true);
});

test('when a flood begins, a follower gets 3 s to report it, and then 10 s', () => {
  const removedAfter = (busyFrom: Record<string, number>) => {
    const removals = new Removals();
    return Array.from({ length: 11 }, (_, second) => {
      const atMs = second * 1_000;
      const waitsOf = (node: string) =>
        second >= (busyFrom[node] ?? 99) ? { worker: 400, load: 1_200 } : {};
      const reports = new Map([...'abc'].map((id) => [id, { ...reportOf(id, 'abc', waitsOf(id)), atMs }]));
      return removals.allows({ ...removal('a', 'b'), reports }, atMs);
    }).indexOf(true);
  };
  assert.deepEqual([removedAfter({}), removedAfter({ c: 0 }), removedAfter({ c: 0, b: 2 })], [0, 3, 10]);
});

test('only one end of a broken link removes the other', () => {
  const removals = new Removals();
  assert.equal(removals.allows(removal('a', 'b'), 0), true);
  assert.equal(removals.allows(removal('b', 'a'), 100), false);
  assert.equal(removals.allows({ ...removal('b', 'a'), demoted: ['a'] }, 200), true);
  assert.equal(removals.allows({ ...removal('a', 'b'), demoted: ['a'] }, 300), false);
});
