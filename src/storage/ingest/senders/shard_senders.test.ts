import assert from 'node:assert/strict';
import { type TestContext, test } from 'node:test';
import {
  FloatHistogram,
  Labels,
  Matcher,
  senderLabel,
  type WriteBatch,
  WriteBatchBuilder,
} from '../../../lib/model/index.ts';
import { emptyOutcome, openStoreDirectory } from '../../tsdb/index.ts';
import { storeOptions } from '../../tsdb/testing/fixtures.ts';
import { MemoryDisk } from '../../tsdb/testing/memory_engine.ts';
import { type Append, ShardSenders, sweepMs } from './shard_senders.ts';

const nothingStored = {
  read: async () => undefined,
  lastDeletion: () => ({}),
  lastDeletionNumber: () => 0,
  newNoteId: () => '1',
};

async function sweepFor(senders: ShardSenders, ms: number): Promise<void> {
  for (let left = ms; left > 0; left -= sweepMs) await senders.sweep();
}

function shard() {
  const stored: string[] = [];
  const state = { fails: false };
  const senders = new ShardSenders(nothingStored, undefined);
  const append = async ({ series, refs, timestamps, histograms }: WriteBatch) => {
    if (state.fails) throw new Error('the disk is full');
    for (const [at, ref] of refs.entries())
      stored.push(
        `${series.at(ref)} ${(timestamps[at] ?? 0) / 1000}${histograms?.has(at) ? ` count ${histograms.at(at)?.count}` : ''}`,
      );
    return emptyOutcome();
  };
  const send = (sender: string, seconds: number, ...series: Record<string, string>[]) => {
    const builder = new WriteBatchBuilder();
    for (const record of series) {
      const labels = Labels.fromRecord({ [senderLabel]: sender, ...record });
      if (record['kind'] === 'histogram')
        builder.addHistogram(labels, seconds * 1000, new FloatHistogram({ count: seconds }));
      else builder.add(labels, seconds * 1000, seconds);
    }
    return senders.append(builder.finish(), 100_000, append);
  };
  return { stored, state, send, senders };
}

test('sites with the same targets and sender names are kept apart, and series without a sender are stored unchanged', async () => {
  const { stored, send, senders } = shard();
  const [eu, us] = [{ cluster: 'eu' }, { cluster: 'us', kind: 'histogram' }];
  await send('a', 0, eu, us);
  assert.equal((await send('b', 5, eu, us, { [senderLabel]: '', plain: '1' })).duplicates, 2);
  await send('a', 15, eu);
  await send('b', 20, eu, us);
  const histogram = '{cluster="us", kind="histogram"}';
  assert.deepEqual(stored, [
    '{cluster="eu"} 0',
    `${histogram} 0 count 0`,
    '{plain="1"} 5',
    '{cluster="eu"} 15',
    `${histogram} 5 count 5`,
    `${histogram} 20 count 20`,
  ]);
  const inUse = senders.uses().filter(({ seriesInUse }) => seriesInUse > 0);
  assert.deepEqual(
    inUse.map(({ site, sender }) => `${site['cluster']} ${sender}`),
    ['eu a', 'us b'],
  );
});

test("samples whose append failed are stored from the other sender's retry, and idle series are forgotten", async () => {
  const { stored, state, send, senders } = shard();
  state.fails = true;
  await assert.rejects(send('a', 15, { x: '1' }), /disk is full/);
  state.fails = false;
  await send('b', 10, { x: '1' });
  assert.deepEqual(stored, ['{x="1"} 10']);
  await send('b', 25, { x: '1' });
  await sweepFor(senders, 11 * 60_000);
  assert.ok(senders.isIdle);
});

test('a duplicate is not acknowledged if the append of the sample that covers it fails', async () => {
  const senders = new ShardSenders(nothingStored, undefined);
  const append = Promise.withResolvers<never>();
  const sent = ['a', 'b'].map((sender) => senders.append(batchOf(sender, 0), startMs, () => append.promise));
  setImmediate(() => append.reject(new Error('the disk is full')));
  await Promise.all(sent.map((one) => assert.rejects(one, /disk is full/)));
});

const startMs = 1_700_000_000_000;
const labels = Labels.fromRecord({ __name__: 'm' });
const every = (step: number, from: number, to: number): number[] =>
  Array.from({ length: (to - from) / step + 1 }, (_, i) => from + i * step);

function batchOf(sender: string, second: number, histogram?: FloatHistogram): WriteBatch {
  const builder = new WriteBatchBuilder();
  const sent = Labels.fromRecord({ __name__: 'm', [senderLabel]: sender });
  if (histogram === undefined) builder.add(sent, startMs + second * 1000, second);
  else builder.addHistogram(sent, startMs + second * 1000, histogram);
  return builder.finish();
}

/** One series in a real store. Each sample is a request of its own, as from a sender with many series. */
async function storedPair(context: TestContext) {
  const directory = await openStoreDirectory(
    'memory',
    storeOptions({ openEngine: new MemoryDisk().openEngine }),
  );
  context.after(() => directory.close());
  const store = await directory.openShard(0);
  const senders = new ShardSenders(
    {
      ...nothingStored,
      read: (one) => store.bySeries.samples(one.labels, one.fromMs, one.toMs),
      lastDeletion: () => store.bySeries.lastDeletion,
    },
    undefined,
  );
  const nowMs = startMs + 3_600_000;
  /** Each runs before one append reaches the store. */
  const delays: (() => Promise<unknown>)[] = [];
  const append: Append = async (batch, kind, precondition) => {
    await delays.shift()?.();
    const order = { bypassOutOfOrder: kind === 'fill', isRepeated: kind === 'repeat' };
    return store.append(batch, { epoch: 1, nowMs, precondition, ...order });
  };
  const send = async (sender: string, seconds: number[], histogram?: FloatHistogram): Promise<void> => {
    for (const second of seconds) {
      const { firstError } = await senders.append(batchOf(sender, second, histogram), nowMs, append);
      assert.equal(firstError, undefined);
    }
  };
  const stored = async (): Promise<number[]> =>
    Array.from(
      (await store.bySeries.samples(labels, 0, nowMs))?.timestamps ?? [],
      (ms) => (ms - startMs) / 1000,
    );
  return { store, senders, send, stored, delays, forget: () => sweepFor(senders, 11 * 60_000) };
}

for (const place of ['the head', 'a block'])
  test(`a backlog fills a long outage in ${place} although a restarted sender was heard first`, async (context) => {
    const { store, send, stored, forget } = await storedPair(context);
    await send('a', every(5, 0, 20));
    await forget();
    await send('a', every(5, 715, 740));
    if (place === 'a block') await store.flushHead();
    await send('b', every(5, 1, 736));
    assert.deepEqual(await stored(), [...every(5, 0, 20), ...every(5, 26, 711), ...every(5, 715, 740)]);
  });

test('a series that began during an outage gets its beginning from the backlog', async (context) => {
  const { send, stored } = await storedPair(context);
  await send('a', [300]);
  await send('b', every(15, 2, 302));
  assert.deepEqual(await stored(), [...every(15, 2, 287), 300]);
});

test("one sender's failed scrape does not end a native histogram", async (context) => {
  const { send, stored } = await storedPair(context);
  const histogram = new FloatHistogram({ count: 1 });
  await send('a', [0], histogram);
  await send('b', [5], histogram);
  await send('a', [15], FloatHistogram.stale);
  await send('b', [20], histogram);
  assert.deepEqual(await stored(), [0, 5, 20]);
});

test('samples are kept when another writer has stored a newer one', async (context) => {
  const { send, stored } = await storedPair(context);
  await send('a', [0, 15]);
  await send('', [300]);
  await send('a', [30, 45]);
  assert.deepEqual(await stored(), [0, 15, 30, 45, 300]);
});

test("a deletion removes the standby's held samples, and none that arrives after it", async (context) => {
  const { store, send, stored } = await storedPair(context);
  await send('a', [0, 15, 30]);
  await send('b', [35]);
  await store.delete([Matcher.create('=', '__name__', 'm')], 0, 2 * startMs);
  await send('b', [50]);
  await send('c', [10]);
  assert.deepEqual(await stored(), [10, 50]);
});

test("a deleted sample does not suppress the other sender's sample just after it", async (context) => {
  const { store, send, stored } = await storedPair(context);
  await send('a', [0, 15, 30]);
  await store.delete([Matcher.create('=', '__name__', 'm')], 0, 2 * startMs);
  await send('b', [30.5]);
  assert.deepEqual(await stored(), [30.5]);
});

for (const [role, sender] of [
  ['continues the series', 'b'],
  ['fills a gap', 'a'],
] as const)
  test(`a held sample that ${role} stays deleted if the deletion arrives during its append`, async (context) => {
    const { store, send, stored, delays } = await storedPair(context);
    await send('a', [0, 15, 30]);
    await send('b', [44]);
    if (sender === 'a') delays.push(async () => undefined);
    delays.push(() => store.delete([Matcher.create('=', '__name__', 'm')], 0, startMs + 45_000));
    await send(sender, [90]).catch(() => send(sender, [90]));
    assert.deepEqual(await stored(), [90]);
  });

test('batches behind a slow read are limited in number, and dropped after their deadline', async () => {
  const read = Promise.withResolvers<undefined>();
  const senders = new ShardSenders({ ...nothingStored, read: () => read.promise }, undefined);
  const sent = every(1, 0, 1024).map((at) =>
    senders
      .append(
        batchOf('a', at),
        startMs,
        async () => emptyOutcome(),
        () => at === 1,
      )
      .then(
        () => [],
        (error: Error) => [`${at}: ${error.message}`],
      ),
  );
  read.resolve(undefined);
  assert.match((await Promise.all(sent)).flat().join('\n'), /^1: .*timed out.*\n1024: 1024 writes.*$/);
});
