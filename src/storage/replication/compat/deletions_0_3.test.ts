import assert from 'node:assert/strict';
import { mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { type TestContext, test } from 'node:test';
import { type ClusterHooks, emptyTable, type KeyedEntry } from '../../../cluster/index.ts';
import { fakeCluster } from '../../../cluster/testing/fake_cluster.ts';
import { CodedError, silentLogger } from '../../../lib/base/index.ts';
import { DeterministicScheduler } from '../../../lib/runtime/testing/index.ts';
import type { Deletion } from '../../shards/index.ts';
import { Deletions03 } from './deletions_0_3.ts';

const deletion: Deletion = { selectors: ['gone'], fromMs: 0, toMs: 9 };

/** A node with a fake Raft group and fake stores. */
class World {
  readonly scheduler = new DeterministicScheduler(1);
  readonly entries = new Map<string, KeyedEntry>();
  readonly made: string[] = [];
  readonly #path = mkdtempSync(join(tmpdir(), 'torchring-deletions-'));
  isCaughtUp = false;
  isFull = false;
  hooks: ClusterHooks = {};

  constructor(context: TestContext) {
    context.after(() => rmSync(this.#path, { recursive: true }));
  }

  start(): Deletions03 {
    this.isCaughtUp = false;
    const deletions = new Deletions03({
      cluster: fakeCluster({
        raft: {
          keyed: () => ({ get: (key) => this.entries.get(key), entries: () => this.entries.values() }),
        },
        events: {
          subscribe: (hooks) => {
            this.hooks = hooks;
            return () => undefined;
          },
        },
      }),
      perform: async ({ selectors }) => {
        if (this.isFull) throw new CodedError('window_tombstones_full', 'too many deletions');
        this.made.push(selectors.join());
      },
      onCaughtUp: () => {
        this.isCaughtUp = true;
      },
      dataPath: this.#path,
      clock: this.scheduler.clock,
      log: silentLogger,
    });
    deletions.start();
    return deletions;
  }

  record(key: string, deletion: Deletion): void {
    const payload = Buffer.from(JSON.stringify({ version: 1, deletion }));
    this.entries.set(key, { key, payload, expiresAtMs: 99 });
  }

  async table(): Promise<void> {
    this.hooks.onTable?.(emptyTable(1));
    await this.scheduler.runFor(0);
  }
}

test('a node applies the deletions it missed exactly once, before it counts as caught up', async (context) => {
  const world = new World(context);
  const first = world.start();
  await world.table();
  assert.equal(first.isBehind, false);
  world.record('one', deletion);
  world.hooks.onEntries?.('deletion');
  await world.scheduler.runFor(0);
  assert.deepEqual(world.made, ['gone']);
  first.stop();

  world.record('two', { ...deletion, selectors: ['missed'] });
  world.isFull = true;
  const second = world.start();
  await world.table();
  assert.deepEqual([second.isBehind, world.isCaughtUp], [true, false]);
  world.isFull = false;
  await world.scheduler.runFor(3_000);
  assert.deepEqual([second.isBehind, world.isCaughtUp], [false, true]);
  assert.deepEqual(world.made, ['gone', 'missed']);
  second.stop();

  world.start();
  await world.table();
  assert.equal(world.isCaughtUp, true);
  assert.deepEqual(world.made, ['gone', 'missed']);
  assert.equal(world.scheduler.clock.pending, 0);
});
