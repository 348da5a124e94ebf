import assert from 'node:assert/strict';
import { test } from 'node:test';
import { silentLogger } from '../../lib/base/index.ts';
import { VirtualClock } from '../../lib/base/testing/virtual_clock.ts';
import { backdatedTo } from '../../lib/model/index.ts';
import { UnlistedData } from './unlisted_data.ts';

class World {
  readonly #clock = new VirtualClock(0);
  readonly told: boolean[] = [];
  incarnation = 7;
  changes = 0;
  isWritten = false;
  isFull = false;

  pass(ms: number): void {
    this.#clock.advance(ms);
  }

  open(): Promise<UnlistedData> {
    return UnlistedData.open({
      clock: this.#clock,
      log: silentLogger,
      storage: {
        readNote: () => Promise.resolve(this.isWritten ? '' : undefined),
        setNote: async (_, holds) => {
          await Promise.resolve();
          if (this.isFull) throw new Error('no space');
          this.isWritten = holds;
        },
      },
      tell: (isThere) => this.told.push(isThere),
      incarnation: () => this.incarnation,
      onChange: () => {
        this.changes++;
      },
    });
  }
}

test('data replicated here by an owner without a quorum is remembered across a restart, until it is declared', async () => {
  const world = new World();
  const before = await world.open();
  assert.equal(before.canBeSettled, false);
  await before.share();
  assert.equal(world.isWritten, true);
  assert.deepEqual(world.told, [true]);
  before.stop();
  const after = await world.open();
  assert.equal(after.canBeSettled, true);
  await after.settle();
  assert.deepEqual([world.isWritten, world.told, after.isThere], [false, [true, false], false]);
});

test("a peer's flag on its Raft messages counts until gossip has caught up", async () => {
  const world = new World();
  const data = await world.open();
  for (const incarnation of [0, 5, 5, 0]) data.hear('b', incarnation);
  assert.equal(world.changes, 1);
  assert.deepEqual(
    [data.isNewsOf('b', 4), data.isNewsOf('b', 5), data.isNewsOf('c', 0)],
    [true, false, false],
  );
  assert.deepEqual([data.isThere, data.incarnation], [false, 0]);
  await data.begin();
  assert.equal(data.incarnation, 7);
});

test('no write is acknowledged while the disk refuses the note', async () => {
  const world = new World();
  const data = await world.open();
  world.isFull = true;
  await data.begin();
  await assert.rejects(data.share(), /no space/);
  await assert.rejects(data.share(), /no space/);
  world.isFull = false;
  await data.share();
  assert.equal(world.isWritten, true);
});

test('an empty note stands for samples of any age, until the stores were last written', async () => {
  const world = new World();
  world.isWritten = true;
  world.pass(5_000);
  assert.deepEqual((await world.open()).writes, { backdating: backdatedTo(0) });
});

test('nothing is declared while an owner without a quorum may still write', async () => {
  const world = new World();
  const data = await world.open();
  for (let i = 0; i < 5; i++) {
    await data.share();
    world.pass(6_000);
    assert.deepEqual([data.isThere, data.canBeSettled], [true, false]);
  }
  assert.deepEqual([world.told, world.changes], [[true], 1], 'it is told once');
  world.pass(6_000);
  assert.equal(data.canBeSettled, true);
  assert.equal(world.changes, 2, 'who settles it looks again');
});
