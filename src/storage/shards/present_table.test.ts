import assert from 'node:assert/strict';
import test from 'node:test';
import { VirtualClock } from '../../lib/runtime/testing/index.ts';
import { PresentTable } from './present_table.ts';

const turn = (): Promise<void> => new Promise((resolve) => setImmediate(resolve));

/** A Raft group whose responses the test controls. */
class World {
  readonly clock = new VirtualClock();
  readonly group = {
    lacksQuorum: false,
    catchUp: (): Promise<boolean> => new Promise((resolve) => this.#waiting.push(resolve)),
  };
  readonly #waiting: ((isPresent: boolean) => void)[] = [];
  readonly #table = new PresentTable(this.group, this.clock);
  #begun = 0;
  /** Whether the last query was told that the table is current. */
  isPresent: boolean | undefined;

  /** How many of the queries so far have begun. */
  async begun(): Promise<number> {
    await turn();
    return this.#begun;
  }

  query(): void {
    void this.#table.ready(60_000).then((isPresent) => {
      this.#begun++;
      this.isPresent = isPresent;
    });
  }

  /** Resolves all pending checks with this result, and returns their number. */
  async answer(isPresent: boolean): Promise<number> {
    await turn();
    const waiting = this.#waiting.splice(0);
    for (const resolve of waiting) resolve(isPresent);
    await turn();
    return waiting.length;
  }
}

test('the first queries wait for one check, and later ones do not wait while it is refreshed in time', async () => {
  const world = new World();
  for (let i = 0; i < 3; i++) world.query();
  assert.equal(await world.begun(), 0);
  assert.equal(await world.answer(true), 1);
  assert.equal(await world.begun(), 3);
  for (let i = 4; i < 8; i++) {
    world.clock.advance(800);
    world.query();
    assert.equal(await world.begun(), i);
    assert.equal(await world.answer(true), 1);
  }
  world.clock.advance(300);
  world.query();
  assert.deepEqual([await world.begun(), await world.answer(true)], [8, 0]);
});

test('after a pause or a partition, queries wait for a new check or for the quorum to be known lost', async () => {
  for (const lacksQuorum of [false, true]) {
    const world = new World();
    world.query();
    await world.answer(true);
    world.clock.advance(30_000);
    world.query();
    assert.equal(await world.begun(), 1);
    world.group.lacksQuorum = lacksQuorum;
    await world.answer(!lacksQuorum);
    assert.equal(await world.begun(), 2);
    assert.equal(world.isPresent, !lacksQuorum);
  }
});

test('the result of an old check does not count, and no query waits forever', async () => {
  const world = new World();
  world.query();
  await turn();
  world.clock.advance(2_000);
  world.query();
  await world.answer(true);
  assert.equal(await world.begun(), 1);
  assert.equal(world.isPresent, true);
  world.clock.advance(6_000);
  assert.equal(await world.begun(), 2);
  assert.equal(world.isPresent, false, 'its answer has to say so');
});

test('a check that fails at once is not repeated without a pause', async () => {
  const clock = new VirtualClock();
  let asked = 0;
  const catchUp = (): Promise<boolean> => {
    asked++;
    return Promise.resolve(false);
  };
  const ready = new PresentTable({ lacksQuorum: false, catchUp }, clock).ready(60_000);
  await turn();
  clock.advance(10);
  await turn();
  assert.equal(asked, 1);
  for (let i = 0; i < 400; i++) {
    clock.advance(20);
    await turn();
  }
  assert.equal(await ready, false);
  assert.ok(asked > 100 && asked <= 301, `${asked}`);
});
