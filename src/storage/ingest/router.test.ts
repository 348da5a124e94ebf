import assert from 'node:assert/strict';
import test from 'node:test';
import { sampleEpoch, singleEntry } from '../../cluster/index.ts';
import { CodedError } from '../../lib/base/index.ts';
import {
  deltaStartTime,
  Labels,
  placementShard,
  senderLabel,
  type WriteBatch,
  WriteBatchBuilder,
} from '../../lib/model/index.ts';
import type { MakeAsk } from '../../lib/runtime/index.ts';
import { DeterministicScheduler, TestInbox } from '../../lib/runtime/testing/index.ts';
import {
  assertFence,
  ClusterView,
  dropsDeleted,
  type HostedShards,
  type ShardMessage,
  type Write,
} from '../shards/index.ts';
import { inboxPeers, type PeerCall } from '../shards/testing/inbox_peers.ts';
import type { AppendOutcome } from '../tsdb/index.ts';
import { noVerdict } from './batch_split.ts';
import { emptyOutcome } from './ingest_outcome.ts';
import { ReceivedWrites } from './received_writes.ts';
import { Router } from './router.ts';
import { decodeSentBatch, encodeSentBatch } from './sent_batches.ts';
import { SeriesRefs } from './series_refs.ts';

const shards = 4;
const appended = (count: number): AppendOutcome => {
  const { unavailable: _, ...outcome } = emptyOutcome();
  return { ...outcome, appended: count };
};
type Append = Extract<ShardMessage, { type: 'append' }>;
type Route = Extract<PeerCall, { type: 'append' }>;

class World {
  readonly scheduler = new DeterministicScheduler(1);
  readonly view = new ClusterView('a', shards, this.scheduler.clock);
  readonly peers = new TestInbox<PeerCall>('/peers');
  readonly shard = new TestInbox<ShardMessage>('/shard');
  onRead: () => void = () => undefined;
  onHost: () => void = () => undefined;
  readonly router = new Router(
    this.view,
    {
      isMine: () => true,
      host: async (shard: number) => {
        this.onHost();
        return {
          actor: { ask: this.#ask },
          store: {
            shard,
            bySeries: {
              newestMs: () => 0,
              headRef: () => -1,
              lastDeletion: {},
              samples: async () => this.onRead(),
            },
          },
        };
      },
    } as unknown as HostedShards,
    inboxPeers(this.peers),
    this.scheduler.clock,
    async () => ({ series: [], isIncomplete: false }),
    2,
  );
  #version = 0;

  readonly #ask = (make: MakeAsk<ShardMessage, unknown>, deadlineMs: number): Promise<unknown> =>
    new Promise((resolve, reject) => {
      const fenced: typeof make = (replyTo) => {
        const append = make(replyTo) as Append;
        for (const write of append.writes) assertFence(this.view, write);
        return append;
      };
      this.shard.ask(fenced).then(resolve, reject);
      this.scheduler.clock.after(deadlineMs, () =>
        reject(new CodedError('ask_deadline', 'no reply in time')),
      );
    });

  owners(owner: (shard: number) => string, epoch = 1, count = shards, others: readonly string[] = []): void {
    const entries = Array.from({ length: count }, (_, shard) => {
      const entry = singleEntry(owner(shard), epoch);
      return { ...entry, inSync: [...entry.inSync, ...others] };
    });
    this.view.update({ self: 'a', table: { version: ++this.#version, shards: entries }, live: ['a', 'b'] });
  }

  deletes(selector: string): void {
    const last = this.view.deletions.last + 1;
    const entries = [{ number: last, selectors: [selector], fromMs: 0, toMs: 1000 }];
    this.view.update({ ...this.view.state, deletions: { last, entries } });
  }

  async routes(): Promise<Route[]> {
    await this.scheduler.runFor(0);
    return this.peers.takeAll() as Route[];
  }

  async rounds(): Promise<Append[]> {
    await this.scheduler.runFor(0);
    return this.shard.takeAll() as Append[];
  }

  /** For appends of one batch each. */
  async appends() {
    return (await this.rounds()).map(({ writes, replyTo }) => {
      assert.equal(writes.length, 1);
      const ok = (outcome: AppendOutcome) => replyTo.ok([outcome]);
      return {
        ...(writes[0] as Write),
        replyTo: { ok, fail: (error: Error) => replyTo.fail(error) },
      };
    });
  }
}

function batchOf(...instances: string[]): WriteBatch {
  const builder = new WriteBatchBuilder();
  for (const instance of instances) builder.add(Labels.fromRecord({ __name__: 'm', instance }), 1000, 1);
  return builder.finish();
}

/** Whether the owner is told that it may already have some of the batch. */
function isRepeated(route: Route | undefined): boolean | undefined {
  return (
    route &&
    decodeSentBatch(route.shard, route.batch, new SeriesRefs(new DeterministicScheduler(1).clock, () => 0))
      .isRepeated
  );
}

const shardOf = (instance: string): number => placementShard(Labels.fromRecord({ instance }), shards);

test("samples go to their shard's owner: local ones to its actor, others over the peer channel", async () => {
  const world = new World();
  const instances = ['i0', 'i1', 'i2', 'i3', 'i4', 'i5'];
  const mine = shardOf('i0');
  world.owners((shard) => (shard === mine ? 'a' : 'b'), 3);
  const done = world.router.ingest(batchOf(...instances));
  const [append, ...moreAppends] = await world.appends();
  assert.equal(moreAppends.length, 0);
  assert.equal(append?.fence.epoch, sampleEpoch(singleEntry('a', 3)));
  assert.equal(append?.kind, 'internal');
  append?.replyTo.ok(appended(append.batch.refs.length));
  const routes = await world.routes();
  assert.deepEqual(
    routes.map(({ shard }) => shard).sort(),
    [...new Set(instances.map(shardOf))].filter((shard) => shard !== mine).sort(),
  );
  for (const { shard, replyTo } of routes) {
    replyTo.ok(appended(instances.filter((instance) => shardOf(instance) === shard).length));
  }
  const outcome = await done;
  assert.equal(outcome.appended, instances.length);
  assert.equal(outcome.unavailable, 0);
});

test("a node that loses a shard while it reads a sender's earlier samples stores nothing", async () => {
  const world = new World();
  world.owners(() => 'a', 1, shards, ['b']);
  world.onRead = () => world.owners(() => 'b', 2);
  const builder = new WriteBatchBuilder();
  builder.add(Labels.fromRecord({ __name__: 'm', [senderLabel]: 'one' }), world.scheduler.clock.nowMs(), 1);
  const done = world.router.ingest(builder.finish(), { kind: 'redundantClient' });
  await world.scheduler.runFor(1_000);
  assert.equal((await world.appends()).length, 0);
  (await world.routes())[0]?.replyTo.ok(appended(1));
  assert.equal((await done).appended, 1);
});

test('a write follows a shard that moves, as soon as the next table arrives', async () => {
  const world = new World();
  world.owners(() => 'b');
  const done = world.router.write(0, batchOf('i'));
  const [first] = await world.routes();
  first?.replyTo.fail(new CodedError('not_owner', 'not me'));
  await world.scheduler.runFor(10);
  world.owners(() => 'a', 2);
  const [append] = await world.appends();
  append?.replyTo.ok(appended(1));
  assert.equal((await done).appended, 1);
  assert.equal(append?.fence.epoch, sampleEpoch(singleEntry('a', 2)));
});

test('samples that a former owner stores after losing the shard are also sent to the new owner', async () => {
  const world = new World();
  world.owners(() => 'a');
  const done = world.router.write(0, batchOf('i'));
  const [late] = await world.appends();
  world.owners(() => 'b', 2);
  assert.equal(late?.isRepeated, false);
  late?.replyTo.ok(appended(1));
  await world.scheduler.runFor(1_000);
  const [route] = await world.routes();
  assert.equal(isRepeated(route), true, 'the next one may have it already');
  route?.replyTo.fail(new CodedError('transport_unavailable', 'gone'));
  await world.scheduler.runFor(10);
  world.owners(() => 'a', 3);
  const [again] = await world.appends();
  assert.equal(again?.isRepeated, true);
  again?.replyTo.ok(appended(1));
  assert.equal((await done).appended, 1);
});

test('a slow append to a local shard is not repeated, unless the shard moves', async () => {
  const world = new World();
  world.owners(() => 'a');
  const slow = world.router.write(0, batchOf('i'));
  await world.scheduler.runFor(14_000);
  const appends = await world.appends();
  assert.equal(appends.length, 1);
  appends[0]?.replyTo.ok(appended(1));
  assert.equal((await slow).appended, 1);

  const hung = world.router.ingest(batchOf('i'));
  await world.scheduler.runFor(1_000);
  world.owners(() => 'b', 2);
  await world.scheduler.runFor(200);
  (await world.routes())[0]?.replyTo.ok(appended(1));
  const outcome = await hung;
  assert.deepEqual([outcome.appended, outcome.isHeld], [1, true]);
});

test('an acknowledged write needs enough in-sync replicas before and after the append', async () => {
  const world = new World();
  const promise = (): Promise<number> =>
    world.router.ingest(batchOf('i'), { kind: 'client' }).then(({ unavailable }) => unavailable);
  const owned = (others: readonly string[]): void => world.owners(() => 'a', 1, shards, others);
  owned([]);
  assert.equal(await promise(), 1);
  assert.deepEqual(await world.appends(), []);
  owned(['b']);
  for (const leaves of [false, true]) {
    const refused = promise();
    const [append] = await world.appends();
    if (leaves) owned([]);
    append?.replyTo.ok(appended(1));
    assert.equal(await refused, leaves ? 1 : 0);
  }
  const scraped = world.router.ingest(batchOf('i'));
  const [append] = await world.appends();
  append?.replyTo.ok(appended(1));
  assert.equal((await scraped).unavailable, 0);
});

test('concurrent writes share an append, and one that waits for others follows its shard', async () => {
  const world = new World();
  world.owners(() => 'a', 1, shards, ['b']);
  const write = (...instances: string[]) => world.router.write(0, batchOf(...instances), { kind: 'client' });
  const both = Promise.all([write('i'), write('j', 'k')]);
  const [round, ...others] = await world.rounds();
  assert.deepEqual(others, []);
  round?.replyTo.ok(round.writes.map(({ batch }) => appended(batch.refs.length)));
  assert.deepEqual(await both, [appended(1), appended(2)]);

  void world.router.write(1, batchOf('slow'), { kind: 'client' });
  await world.rounds();
  const waiting = write('i');
  assert.deepEqual(await world.rounds(), []);
  world.owners((shard) => (shard === 0 ? 'b' : 'a'), 2);
  await world.scheduler.runFor(200);
  assert.deepEqual(await world.rounds(), []);
  (await world.routes())[0]?.replyTo.ok(appended(1));
  assert.deepEqual(await waiting, appended(1));
});

test('a write that waits for its round is stored under the epoch that holds then', async () => {
  const world = new World();
  world.owners(() => 'a', 1, shards, ['b']);
  void world.router.write(1, batchOf('slow'), { kind: 'client' });
  await world.rounds();
  const waiting = world.router.write(0, batchOf('i'), { kind: 'client' });
  assert.deepEqual(await world.rounds(), []);
  world.owners(() => 'a', 3, shards, ['b']);
  await world.scheduler.runFor(500);
  const [append] = await world.appends();
  assert.equal(append?.fence.epoch, world.view.sampleEpoch(0));
  append.replyTo.ok(appended(1));
  await waiting;
});

test('a write that an uncompared clock refuses is retried, without the others of its round', async () => {
  const world = new World();
  world.owners(() => 'a', 1, shards, ['b']);
  Object.assign(world.scheduler.clock, { isUncompared: true });
  const both = Promise.all(
    ['i', 'j'].map((name) => world.router.write(0, batchOf(name), { kind: 'client' })),
  );
  const refused = { ...appended(0), tooFarInFuture: 1 };
  (await world.rounds())[0]?.replyTo.ok([appended(1), refused]);
  Object.assign(world.scheduler.clock, { isUncompared: false });
  await world.scheduler.runFor(500);
  const retries = await world.appends();
  assert.deepEqual(
    retries.map(({ batch }) => batch.series.at(0)?.get('instance')),
    ['j'],
  );
  retries[0]?.replyTo.ok(refused);
  assert.deepEqual(await both, [appended(1), refused]);
});

test("an attempt of a client's write fails if a deletion of its samples overtakes it, and the next one is stored", async () => {
  for (const kind of ['client', 'redundantClient'] as const) {
    const world = new World();
    world.owners(() => 'a', 1, shards, ['b']);
    const done = world.router.write(0, batchOf('i'), { kind });
    const [first] = await world.appends();
    world.deletes('{instance="other"}');
    assertFence(world.view, first as Write);
    world.deletes('m');
    assert.throws(() => assertFence(world.view, first as Write), { code: 'shard_unavailable' });
    first?.replyTo.fail(new CodedError('shard_unavailable', ''));
    await world.scheduler.runFor(300);
    const [second] = await world.appends();
    second?.replyTo.ok(appended(1));
    assert.equal((await done).appended, 1);
  }
});

test('an attempt that was routed before a deletion of its samples is refused on arrival', async () => {
  const world = new World();
  world.owners(() => 'a', 1, shards, ['b']);
  world.deletes('m');
  const received = new ReceivedWrites(world.view, world.router, world.scheduler.clock);
  const batch = encodeSentBatch({ batch: batchOf('i'), kind: 'client', isRepeated: false });
  const write = { shard: 0, epoch: 0, bypassOutOfOrder: false, placedSince: 0, isAcknowledged: true, batch };
  await assert.rejects(received.append(write, { lastDeletion: 0 }), /has overtaken/);
});

test('a forwarded write gets one attempt, under the deletion number and the quorum of the worker that it entered', async () => {
  const world = new World();
  const origin = { kind: 'client', forwarded: { lastDeletion: 0, hasQuorum: true } } as const;
  world.owners(() => 'a', 1, shards, ['b']);
  world.deletes('m');
  const overtaken = await world.router.ingest(batchOf('i'), origin);
  assert.match(overtaken.unavailableReason ?? '', /a deletion of its samples has overtaken/);
  assert.equal(overtaken.needsRetry, true);
  assert.deepEqual(world.router.refusals.list(), []);

  world.owners(() => 'b');
  void world.router.ingest(batchOf('i'), origin);
  assert.equal((await world.routes())[0]?.lastDeletion, 0);
  world.view.update({ ...world.view.state, lacksQuorum: true });
  assert.equal((await world.router.ingest(batchOf('i'), origin)).unavailableReason, 'a has no quorum');
});

test('a forwarded write follows a shard that moves, unless its entry has cancelled it', async () => {
  for (const isCancelled of [false, true]) {
    const world = new World();
    world.owners(() => 'a', 1, shards, ['b']);
    const abort = new AbortController();
    const forwarded = { lastDeletion: 0, hasQuorum: false, signal: abort.signal };
    const outcome = world.router.ingest(batchOf('i'), { kind: 'client', forwarded });
    await world.appends();
    if (isCancelled) abort.abort(new CodedError('canceled', 'the request was cancelled'));
    world.owners(() => 'b', 2);
    await world.scheduler.runFor(200);
    const routes = await world.routes();
    routes[0]?.replyTo.ok(appended(1));
    assert.deepEqual([routes.length, (await outcome).appended], isCancelled ? [0, 0] : [1, 1]);
  }
});

test("a client's batch that the store finds malformed is a bug, so its sender must retry", async () => {
  const world = new World();
  world.owners(() => 'b');
  const done = world.router.ingest(batchOf('i'), { kind: 'client' });
  (await world.routes())[0]?.replyTo.fail(new CodedError('bad_batch', 'the write batch is inconsistent'));
  assert.equal((await done).unavailable, 1);
});

test('a forwarded write that times out is final, so that the other shards of its part count as stored', async () => {
  const world = new World();
  world.owners(() => 'a', 1, shards, ['b']);
  const outcome = world.router.ingest(batchOf('i'), {
    kind: 'client',
    forwarded: { lastDeletion: 0, hasQuorum: true },
  });
  await world.scheduler.runFor(15_000);
  const { unavailable, needsRetry } = await outcome;
  assert.deepEqual([unavailable, needsRetry], [1, undefined]);
});

test('a write whose time another worker has used up is not repeated, and rules learn of its series', async () => {
  const world = new World();
  world.owners(() => 'b');
  const builder = new WriteBatchBuilder();
  builder.add(Labels.fromRecord({ __name__: 'm' }), world.scheduler.clock.nowMs(), 1);
  assert.equal((await world.router.ingest(builder.finish(), { kind: 'client', untilMs: 0 })).unavailable, 1);
  assert.deepEqual(await world.routes(), []);
  assert.deepEqual(world.router.refusals.list()[0]?.labels, ['__name__', 'm']);
});

test('nothing is appended to a shard that moves away while it is being opened', async () => {
  const world = new World();
  world.owners(() => 'a');
  world.onHost = () => world.owners(() => 'b', 2);
  const done = world.router.write(0, batchOf('i'));
  await world.scheduler.runFor(200);
  assert.deepEqual(await world.appends(), []);
  const [route] = await world.routes();
  route?.replyTo.ok(appended(1));
  assert.equal((await done).appended, 1);
});

test('without a reachable owner, the samples count as unavailable at the deadline', async () => {
  const world = new World();
  world.owners(() => 'b');
  let outcome: Awaited<ReturnType<Router['ingest']>> | undefined;
  void world.router.ingest(batchOf('i', 'j')).then((done) => {
    outcome = done;
  });
  for (let i = 0; i < 100 && outcome === undefined; i++) {
    for (const { replyTo } of await world.routes())
      replyTo.fail(new CodedError('transport_unavailable', 'refused'));
    await world.scheduler.runFor(200);
  }
  assert.equal(outcome?.unavailable, 2);
  assert.match(outcome?.unavailableReason ?? '', /refused/);
  assert.ok(world.scheduler.clock.monotonicMs() <= 16_000);
  assert.equal(world.scheduler.clock.pending, 0);
});

test('a malformed batch is refused and not retried', async () => {
  const world = new World();
  world.owners(() => 'b');
  const done = world.router.ingest(batchOf('i'));
  const [route] = await world.routes();
  route?.replyTo.fail(new CodedError('bad_batch', 'the write batch is inconsistent'));
  const outcome = await done;
  assert.equal(outcome.unavailable, 0);
  assert.match(outcome.firstError ?? '', /inconsistent/);
});

test('a failed store or a bug ends the attempts at once, and the sender must retry', async () => {
  for (const error of [new CodedError('store_failed', 'disk'), new TypeError('bug')]) {
    const world = new World();
    world.owners(() => 'a');
    const done = world.router.ingest(batchOf('i'));
    const [append] = await world.appends();
    append?.replyTo.fail(error);
    assert.equal((await done).unavailable, 1);
  }
});

test('handed-off data keeps its epoch and is merged at any age', async () => {
  const world = new World();
  world.owners(() => 'b', 9);
  const done = world.router.write(0, batchOf('i'), { kind: 'merge', epoch: 4, lastDeletion: 0 });
  const [route] = await world.routes();
  assert.equal(route?.epoch, 4);
  assert.equal(route?.bypassOutOfOrder, true);
  route?.replyTo.ok(appended(1));
  await done;
});

test('the owner on another node gets the kind, epoch and deletion number of each write', async () => {
  const origins = [
    ...(['client', 'redundantClient', 'internal'] as const).map((kind) => ({ kind })),
    ...(['generated', 'rule', 'held'] as const).map((kind) => ({ kind, lastDeletion: 7 })),
    ...(['lateScrape', 'merge'] as const).map((kind) => ({ kind, lastDeletion: 7, epoch: 4 })),
  ];
  for (const origin of origins) {
    const world = new World();
    world.owners(() => 'b');
    void world.router.write(0, batchOf('i'), origin);
    (await world.routes())[0]?.replyTo.fail(new CodedError('transport_unavailable', 'gone'));
    await world.scheduler.runFor(200);
    const append = async ({ kind, epoch, fence }: Write) => ({
      kind,
      epoch,
      lastDeletion: fence.lastDeletion,
    });
    const received = new ReceivedWrites(world.view, { own: { append } } as never, world.scheduler.clock);
    const write = await received.append((await world.routes())[0] as Route, { lastDeletion: 9 });
    assert.deepEqual(write, { epoch: undefined, lastDeletion: 9, ...origin });
  }
});

test('the owner on another node applies later deletions to the first attempt of staleness markers', async () => {
  const world = new World();
  world.owners(() => 'b');
  void world.router.write(0, batchOf('i'), { kind: 'markers', lastDeletion: 7 });
  const append = async (write: Write) => [dropsDeleted(write), write.fence.lastDeletion];
  const received = new ReceivedWrites(world.view, { own: { append } } as never, world.scheduler.clock);
  assert.deepEqual(await received.append((await world.routes())[0] as Route, { lastDeletion: 9 }), [true, 7]);
});

test('after a stop, a failed attempt is not retried', async () => {
  const world = new World();
  world.owners(() => 'b');
  const done = world.router.ingest(batchOf('i'));
  world.router.stop();
  const [route] = await world.routes();
  route?.replyTo.fail(new CodedError('not_owner', 'not me'));
  assert.equal((await done).unavailable, 1);
});

test('cached shards are recomputed when the table has a different number of shards', () => {
  const world = new World();
  const labels = Labels.fromRecord({ instance: 'i7' });
  assert.equal(world.router.shardOf(labels), placementShard(labels, shards));
  world.owners(() => 'a', 1, 128);
  assert.equal(world.router.shardOf(labels), placementShard(labels, 128));
});

test('a write that waits for the first table is placed by its number of shards', async () => {
  const world = new World();
  void world.router.ingest(batchOf('i7'));
  for (const { replyTo } of await world.routes()) replyTo.fail(new CodedError('not_owner', 'no owner yet'));
  world.owners(() => 'b', 1, 128);
  await world.scheduler.runFor(500);
  const [route] = await world.routes();
  assert.equal(route?.shard, placementShard(Labels.fromRecord({ instance: 'i7' }), 128));
});

test('the verdicts of all parts are returned in the order of the original samples', async () => {
  const world = new World();
  const instances = ['i0', 'i1', 'i2', 'i3', 'i4', 'i5'];
  world.owners(() => 'a');
  const done = world.router.ingest(batchOf(...instances));
  const appends = await world.appends();
  const [failing, ...others] = appends;
  for (const { batch, replyTo } of others) {
    const verdicts = Uint8Array.from(batch.series, (labels) => instances.indexOf(labels.get('instance')));
    replyTo.ok({ ...appended(batch.refs.length), verdicts } as AppendOutcome);
  }
  failing?.replyTo.fail(new CodedError('store_failed', 'disk'));
  const lost = Array.from(failing?.batch.series ?? [], (labels) => labels.get('instance'));
  const expected = instances.map((instance, i) => (lost?.includes(instance) ? noVerdict : i));
  assert.deepEqual([...((await done).verdicts ?? [])], expected);
});

test('verdicts keep their samples when a later batch of the same series is split by a newer table', async () => {
  const world = new World();
  const instances = Array.from({ length: 12 }, (_, i) => `i${i}`);
  const batch = batchOf(...instances);
  world.owners(() => 'b');
  const done = world.router.ingest(batch);
  const routes = await world.routes();
  world.owners(() => 'b', 1, 2 * shards);
  void world.router.ingest({ ...batch });
  for (const { shard, replyTo } of routes) {
    const verdicts = Uint8Array.from(instances.keys()).filter((i) => shardOf(`i${i}`) === shard);
    replyTo.ok({ ...appended(0), verdicts });
  }
  assert.deepEqual([...((await done).verdicts ?? [])], [...instances.keys()]);
});

test('a batch still in a mailbox after its deadline is held, and one that reached its shard is not', async () => {
  const world = new World();
  world.owners(() => 'a');
  const done = world.router.ingest(batchOf('i'));
  const [late] = await world.appends();
  late?.replyTo.fail(new CodedError('ask_deadline', 'no answer in time'));
  await world.scheduler.runFor(200);
  const [again] = await world.appends();
  again?.replyTo.ok(appended(1));
  assert.equal((await done).isHeld, true);
  const next = world.router.ingest(batchOf('i'));
  (await world.appends())[0]?.replyTo.ok(appended(1));
  assert.equal((await next).isHeld, undefined);
});

test('the rest of a long scrape follows a placement rule that arrives meanwhile', async () => {
  const world = new World();
  world.owners(() => 'a');
  const builder = new WriteBatchBuilder();
  for (let i = 0; i < 6000; i++)
    builder.add(Labels.fromRecord({ __name__: 'm', job: 'big', instance: 'i', path: `${i}` }), 1000, 1);
  const done = world.router.ingest(builder.finish());
  const sizesOfNext = async (): Promise<number[]> => {
    const appends = await world.appends();
    for (const { replyTo, batch } of appends) replyTo.ok(appended(batch.refs.length));
    return appends.map(({ batch }) => batch.refs.length);
  };
  await world.scheduler.runFor(0);
  const placement = { since: 2, jobs: [{ job: 'big', labels: ['path'], mixedUntilMs: 0 }] };
  world.view.update({ self: 'a', table: { ...world.view.table, version: 2, placement }, live: ['a', 'b'] });
  assert.deepEqual(await sizesOfNext(), [4096]);
  assert.equal((await sizesOfNext()).length, shards);
  assert.equal((await done).appended, 6000);
});

for (const [until, live, waitMs] of [
  ['it is done', ['a', 'b'], 3_000],
  ['ten seconds have passed', ['a', 'b'], 10_000],
  ['its node is down', ['a'], 3_000],
] as const) {
  test(`deltas wait for the handoff of their totals until ${until}, and other samples do not`, async () => {
    const world = new World();
    const update = (version: number, holders: string[], nodes: readonly string[]): void => {
      const entries = Array.from({ length: shards }, () => ({ ...singleEntry('a', 2), holders }));
      world.view.update({ self: 'a', table: { version, shards: entries }, live: nodes });
    };
    update(1, ['b'], ['a', 'b']);
    const plain = batchOf('i');
    const deltas = { ...plain, startTimes: Float64Array.of(deltaStartTime) };
    const done = Promise.all([deltas, plain].map((batch) => world.router.write(0, batch)));
    const stored = async () =>
      (await world.appends()).map(({ batch, replyTo }) => {
        replyTo.ok(appended(1));
        return batch;
      });
    assert.deepEqual(await stored(), [plain]);
    await world.scheduler.runFor(waitMs - 1);
    assert.deepEqual(await stored(), []);
    await world.scheduler.runFor(1);
    update(2, until === 'it is done' ? [] : ['b'], live);
    assert.deepEqual(await stored(), [deltas]);
    await done;
  });
}

test('the columns of a split batch are reused, unless a part may still be in a mailbox', async () => {
  const world = new World();
  world.owners(() => 'a');
  const columnsUsed = async (code?: string): Promise<ArrayBufferLike | undefined> => {
    const done = world.router.ingest(batchOf(...'abcdefgh'));
    const [first, ...others] = await world.appends();
    for (const { replyTo, batch } of others) replyTo.ok(appended(batch.refs.length));
    if (code === undefined) first?.replyTo.ok(appended(1));
    else first?.replyTo.fail(new CodedError(code, 'no response in time'));
    await world.scheduler.runFor(200);
    for (const { replyTo } of await world.appends()) replyTo.ok(appended(1));
    await done;
    return first?.batch.values.buffer;
  };
  const columns = await columnsUsed();
  assert.equal(await columnsUsed('ask_deadline'), columns);
  assert.notEqual(await columnsUsed(), columns);
});
