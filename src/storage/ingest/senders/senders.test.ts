import assert from 'node:assert/strict';
import { type TestContext, test } from 'node:test';
import { setImmediate as turn } from 'node:timers/promises';
import { singleEntry } from '../../../cluster/index.ts';
import type { Logger } from '../../../lib/base/index.ts';
import { VirtualClock } from '../../../lib/base/testing/virtual_clock.ts';
import {
  FloatHistogram,
  Labels,
  senderLabel,
  setStaleNaN,
  WriteBatchBuilder,
} from '../../../lib/model/index.ts';
import type { ShardBatch } from '../../../lib/rpc/index.ts';
import { emptyPolicy } from '../../policy/index.ts';
import {
  type ClusterState,
  ClusterView,
  type HostedShards,
  type PeerChannel,
  type ShardMessage,
  type Write,
} from '../../shards/index.ts';
import { openStoreDirectory } from '../../tsdb/index.ts';
import { storeOptions } from '../../tsdb/testing/fixtures.ts';
import { MemoryDisk } from '../../tsdb/testing/memory_engine.ts';
import { ReceivedWrites } from '../received_writes.ts';
import { Router } from '../router.ts';
import { heldNotes } from './held_notes.ts';
import { samplesOf } from './sample.ts';
import { sweepMs } from './shard_senders.ts';

const startMs = 1_700_000_000_000;
const policy = { ...emptyPolicy, haSenders: { replicaLabel: 'replica' } };
const marker = new Float64Array(1);
setStaleNaN(marker, 0);

/** Two nodes share a store, as in-sync replicas would. n1 owns the shard. */
async function cluster(context: TestContext, { metric = 'm', isHistogram = false } = {}) {
  const options = storeOptions({ openEngine: new MemoryDisk().openEngine });
  const directory = await openStoreDirectory('memory', options);
  context.after(() => directory.close());
  const store = await directory.openShard(0);
  const clock = new VirtualClock(startMs);
  const state = { failures: 0, warnings: 0 };
  const ask = async (make: () => Extract<ShardMessage, { type: 'append' }>) => {
    if (state.failures-- > 0) throw new Error('the disk is full');
    const { writes, options } = make();
    const { batch, fence, isRepeated } = writes[0] as Write;
    const bypassOutOfOrder = options?.bypassOutOfOrder === true;
    return store.appendAll([batch], {
      epoch: fence.epoch,
      bypassOutOfOrder,
      isRepeated,
      nowMs: clock.nowMs(),
    });
  };
  const hosted = {
    isMine: () => true,
    host: async () => ({ actor: { ask }, store }),
    store: () => store,
  } as unknown as HostedShards;
  const peers = { append: (_: string, one: ShardBatch) => received.append(one) } as unknown as PeerChannel;
  const log = {
    error: () => undefined,
    warn: () => state.warnings++,
    debug: () => undefined,
  } as unknown as Logger;
  const select = async () => ({ series: [], isIncomplete: false });
  const node = (id: string) => {
    const view = new ClusterView(id, 1, clock);
    return { view, router: new Router(view, hosted, peers, clock, select, 1, log) };
  };
  const [n1, n2] = [node('n1'), node('n2')];
  const received: ReceivedWrites = new ReceivedWrites(n2.view, n2.router, clock);
  const assign = (owner: string, epoch: number, since = 0, onN2: Partial<ClusterState> = {}): void => {
    const version = n1.view.table.version + 1;
    const table = { version, shards: [singleEntry(owner, epoch)], placement: { since, jobs: [] } };
    n2.view.update({ self: 'n2', table, policy, live: ['n1', 'n2'], ...onN2 });
    n1.view.update({ self: 'n1', table, policy, live: ['n1', 'n2'] });
  };
  assign('n1', 1);
  const wait = async (seconds: number): Promise<void> => {
    for (let left = seconds * 1000; left > 0; left -= sweepMs) {
      await clock.advance(Math.min(left, sweepMs));
      for (let turns = heldNotes(store).length > 0 ? 4 : 1; turns > 0; turns--) await turn();
    }
  };
  /** Sends a script such as `a0 b5 a15:stale`, each sample at its time. The default value is the second. */
  const send = async (script: string): Promise<number> => {
    let unavailable = 0;
    for (const [, sender = '', second, value = second] of script.matchAll(/([a-z]?)([\d.]+)(?::(\w+))?/g)) {
      const timeMs = startMs + Number(second) * 1000;
      await wait((timeMs - clock.nowMs()) / 1000);
      const builder = new WriteBatchBuilder();
      const labels = Labels.fromRecord({ __name__: metric, [senderLabel]: sender });
      const histogram = value === 'stale' ? FloatHistogram.stale : new FloatHistogram({ count: 0, sum: 1 });
      if (isHistogram) builder.addHistogram(labels, timeMs, histogram);
      else if (value === 'stale') builder.addFrom(labels, timeMs, marker, 0);
      else builder.add(labels, timeMs, Number(value));
      unavailable += (await n1.router.ingest(builder.finish(), { kind: 'redundantClient' })).unavailable;
    }
    return unavailable;
  };
  const stored = async (): Promise<string> =>
    samplesOf(await store.bySeries.samples(Labels.fromRecord({ __name__: metric }), 0, 2 * startMs))
      .map(({ timeMs, isStale }) => `${(timeMs - startMs) / 1000}${isStale ? ':stale' : ''}`)
      .join(' ');
  return { store, state, assign, wait, send, stored, notes: () => heldNotes(store).length };
}

const events: Record<string, (world: Awaited<ReturnType<typeof cluster>>) => unknown> = {
  'a new epoch': ({ assign }) => assign('n1', 2),
  'a failover': ({ assign }) => assign('n2', 2),
  'new placement rules': ({ assign }) => assign('n1', 1, 2),
  'silence of both senders': ({ wait }) => wait(45),
};

for (const [name, happen] of Object.entries(events))
  test(`a held sample is stored after ${name}, unless it is covered`, async (context) => {
    for (const [held, expected] of [
      ['b42', '0 15 30 42'],
      ['b35', '0 15 30'],
    ] as const) {
      const world = await cluster(context);
      await world.send(`a0 a15 a30 ${held}`);
      assert.equal(await world.stored(), '0 15 30');
      await happen(world);
      await world.wait(10);
      assert.deepEqual([await world.stored(), world.notes()], [expected, 0]);
    }
  });

test("one sender's marker does not end a series whose earlier samples could not be read", async (context) => {
  for (const [script, expected] of [
    ['b5:stale a15', '15'],
    ['b5:stale', '5:stale'],
  ] as const) {
    const { store, send, wait, stored } = await cluster(context);
    context.mock.method(store.bySeries, 'samples', () => Promise.reject(new Error('timed out')), {
      times: 1,
    });
    await send(script);
    await wait(180);
    assert.equal(await stored(), expected);
  }
});

test('a held sample fills its gap if the new owner has stored later ones first', async (context) => {
  const { assign, send, wait, stored } = await cluster(context);
  await send('a0 a15 a30 b42');
  await wait(14);
  assign('n2', 2);
  await send('b57 b72');
  assert.equal(await stored(), '0 15 30 42 57 72');
});

test('the new owner applies deletions to the held samples of the former one', async (context) => {
  const { assign, send, wait, stored, notes } = await cluster(context);
  await send('a0 a15 a30 b42');
  const entries = [{ number: 1, selectors: ['m'], fromMs: startMs + 40_000, toMs: 2 * startMs }];
  assign('n2', 2, 0, { deletions: { last: 1, entries } });
  await wait(10);
  assert.deepEqual([await stored(), notes()], ['0 15 30', 0]);
});

test('a held sample survives failed appends', async (context) => {
  const { state, send, wait, stored, notes } = await cluster(context);
  await send('a0 a15 a30 b42');
  state.failures = 3;
  assert.equal(await send('b57'), 1);
  await wait(20);
  assert.deepEqual([await stored(), notes(), state.warnings], ['0 15 30 42', 0, 0]);
});

test('a held sample is kept when another writer has stored a newer one', async (context) => {
  const { send, wait, stored } = await cluster(context);
  await send('a0 a15 a30 b44 58 b59');
  await wait(10);
  assert.equal(await stored(), '0 15 30 44 58 59');
});

test("a healthy pair's notes are removed", async (context) => {
  const { send, wait, stored, notes } = await cluster(context);
  await send('a0 b12 a15 b27 a30 b42');
  assert.equal(notes(), 1);
  await send('a45');
  await wait(10);
  assert.deepEqual([await stored(), notes()], ['0 15 30 45', 0]);
});

for (const isHistogram of [false, true])
  for (const moves of ['never', 'before', 'after'])
    test(`the last sender's staleness marker is stored; histogram: ${isHistogram}, shard moves: ${moves}`, async (context) => {
      const { assign, send, wait, stored, notes } = await cluster(context, { isHistogram });
      await send('a0 b5 a15 b20 a30');
      if (moves === 'before') assign('n2', 2);
      await send('a45:stale');
      if (moves === 'after') assign('n2', 2);
      await wait(35);
      assert.equal(await stored(), '0 15 30');
      await wait(25);
      assert.deepEqual([await stored(), notes()], ['0 15 30 45:stale', 0]);
    });

test("the last sender's failed scrapes are stored although the target is removed soon after", async (context) => {
  const { send, wait, stored } = await cluster(context, { metric: 'up' });
  await send('a0:1 b5:1 a15:1 b20:1 a30:0 a45:stale');
  await wait(60);
  assert.equal(await stored(), '0 15 20 30 45:stale');
});

for (const sender of ['a', 'b'])
  test(`a new owner drops a held staleness marker when ${sender} continues the series`, async (context) => {
    const { assign, send, wait, stored } = await cluster(context);
    await send('a0 b5 a15 b20');
    assign('n2', 2);
    await send(`a30 a45:stale ${sender}60`);
    await wait(60);
    assert.equal(await stored(), '0 15 30 60');
  });

for (const [interval, offset] of [
  [240, 100],
  [600, 500],
  [3_600, 1_500],
] as const)
  test(`a pair that scrapes every ${interval} s yields one sample per interval, from its second scrape on`, async (context) => {
    const { send, stored } = await cluster(context);
    for (let at = 0; at < 4 * interval; at += interval) await send(`a${at} b${at + offset}`);
    const later = (await stored()).split(' ').filter((second) => Number(second) >= interval);
    const steps = later.slice(1).map((second, at) => Number(second) - Number(later[at]));
    assert.deepEqual(steps, [interval, interval]);
  });

test('a new owner stores no held marker of a sender that has recovered', async (context) => {
  const { send, assign, wait, stored } = await cluster(context);
  await send('a0 b1 a4 b5 a8 b9:stale b13');
  assign('n2', 2);
  await send('a12:stale');
  await wait(60);
  assert.equal(await stored(), '0 4 8 13');
});

test("an owner takes a sender's samples only from a node that has its placement rules", async (context) => {
  const { send, assign, wait, stored } = await cluster(context);
  const table = { version: 3, shards: [singleEntry('n2', 2)], placement: { since: 3, jobs: [] } };
  assign('n2', 2, 0, { table });
  const sent = send('a0');
  await turn();
  await wait(1);
  assert.equal(await stored(), '');
  assign('n2', 2, 3);
  assert.equal(await sent, 0);
  assert.equal(await stored(), '0');
});

test("a sample just after the other sender's stored marker is kept", async (context) => {
  const { send, stored } = await cluster(context);
  await send('b0 b15 b30:stale a30.5');
  assert.equal(await stored(), '0 15 30:stale 30.5');
});
