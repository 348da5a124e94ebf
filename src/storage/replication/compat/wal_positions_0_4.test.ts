import assert from 'node:assert/strict';
import test from 'node:test';
import { createState, type Event, type Follower } from '../machine/state.ts';
import { step } from '../machine/step.ts';
import { positionOf } from './wal_positions_0_4.ts';

/** Node a with shard 0, whose WAL grows by ten records a second. */
class World {
  readonly #state = createState(0, 'a', 0);
  #now: { monotonicMs: number; sequence: number };
  disk = 1;
  unlisted: readonly string[] = [];
  #version = 0;

  readonly isOwner: boolean;

  constructor(sequence = 1000, isOwner = false) {
    this.isOwner = isOwner;
    this.#now = { monotonicMs: 0, sequence };
    this.table(['a', 'b']);
  }

  step(event: Event): void {
    step(this.#state, event, { ...this.#now, isStamping: false });
  }

  table(inSync: readonly string[], replicas: readonly string[] = ['a', 'b']): void {
    const shard = { owner: this.isOwner ? (inSync[0] ?? '') : 'c', epoch: 1, replicas, inSync, holders: [] };
    const table = { version: ++this.#version, shards: [shard] };
    const cluster = {
      self: 'a',
      table,
      live: ['a'],
      unlisted: this.unlisted,
      disks: new Map([['b', this.disk]]),
    };
    this.step({ type: 'cluster', cluster, inheritedEpoch: undefined });
  }

  pass(seconds: number): void {
    for (let i = 0; i < seconds; i++) {
      this.#now = { monotonicMs: this.#now.monotonicMs + 1000, sequence: this.#now.sequence + 10 };
      if (this.#now.monotonicMs % 10_000 === 0) this.step({ type: 'samplePosition' });
    }
  }

  get since(): number | undefined {
    return positionOf(this.#state, { node: 'b', storedThrough: undefined } as Follower);
  }
}

test('a replica that left is assumed to lack its last 30 seconds of records, and any it never confirmed', () => {
  const world = new World();
  world.pass(300);
  assert.equal(world.since, undefined);
  world.table(['a']);
  const since = world.since ?? 0;
  assert.ok(since <= 4000 - 300 && since >= 4000 - 420, `${since} of 4000`);
  world.pass(100);
  assert.equal(world.since, since);

  const unconfirmed = new World(1000, true);
  unconfirmed.pass(300);
  unconfirmed.table(['a']);
  assert.equal(unconfirmed.since, 1000);
});

test('the position of a replica that left within the first 30 seconds is unknown, unless the WAL was empty', () => {
  const late = new World();
  late.pass(20);
  late.table(['a']);
  assert.equal(late.since, undefined);
  const fresh = new World(0);
  fresh.pass(20);
  fresh.table(['a']);
  assert.equal(fresh.since, 0);
});

test('a replica that lost its disk, or may have deleted its data, lacks everything', () => {
  const world = new World();
  world.pass(300);
  // It is back before the table removes it.
  world.disk = 2;
  world.table(['a', 'b']);
  world.table(['a']);
  assert.equal(world.since, undefined);

  const released = new World();
  released.pass(300);
  released.table(['a']);
  released.table(['a'], ['a']);
  released.table(['a']);
  assert.equal(released.since, undefined);
});

test('a node that is not in sync itself tracks no positions', () => {
  const world = new World();
  world.pass(300);
  world.table(['a']);
  world.table(['b']);
  world.table(['a']);
  assert.equal(world.since, undefined);
});

test('a replica listed as in sync by a table from before a partition, or only briefly, still lacks what it missed', () => {
  const world = new World();
  world.pass(300);
  world.unlisted = ['a'];
  world.table(['a']);
  const { since } = world;
  world.pass(200);
  world.table(['a', 'b']);
  world.pass(100);
  world.table(['a']);
  assert.equal(world.since, since);
  world.unlisted = [];
  world.table(['a', 'b']);
  world.pass(5);
  world.table(['a']);
  assert.equal(world.since, since);
  world.table(['a', 'b']);
  world.pass(100);
  world.table(['a']);
  assert.ok((world.since ?? 0) > (since ?? 0) + 3000);
});
