/** Owner a and replica b with real stores; the test commits what the owner proposes. */
import assert from 'node:assert/strict';
import type { TestContext } from 'node:test';
import type { ShardEntry } from '../../../cluster/index.ts';
import { CodedError, seededRandom } from '../../../lib/base/index.ts';
import { isCall } from '../../../lib/calls/testing/index.ts';
import { Matcher, MatchType } from '../../../lib/model/index.ts';
import { DeterministicScheduler } from '../../../lib/runtime/testing/index.ts';
import { changeInSyncCall } from '../../shards/index.ts';
import { type BlockCopy, openStoreDirectory, type ShardStore } from '../../tsdb/index.ts';
import { batchOf, printColumns, type Row, storeOptions } from '../../tsdb/testing/fixtures.ts';
import { MemoryDisk } from '../../tsdb/testing/memory_engine.ts';
import { encodeStatuses, type FrameStatus, type ReplicaFrame } from '../frames.ts';
import { OwnerSync } from '../sync/owner_sync.ts';
import { sendBlock } from '../sync/sent_blocks.ts';
import { ReplicaNode } from './replica_node.ts';

export const beginMs = 1_700_000_000_000;

export class Pair {
  readonly scheduler: DeterministicScheduler = new DeterministicScheduler(1, beginMs + 3 * 3_600_000);
  a!: ReplicaNode;
  b!: ReplicaNode;
  disks!: readonly [MemoryDisk, MemoryDisk];
  stores!: readonly [ShardStore, ShardStore];
  /** The kinds of the frames that b was sent. */
  readonly kinds: string[] = [];
  isDown = false;
  /** Sees each message first, and may respond in b's place. */
  intercept: (frames: readonly ReplicaFrame[]) => FrameStatus | undefined = () => undefined;
  entry: Partial<ShardEntry> = {};
  /** The time of the next scrape, in seconds after `beginMs`. */
  second = 0;
  readonly #context: TestContext;
  #version: number | undefined;
  #epoch = 1;

  private constructor(context: TestContext, version: number | undefined) {
    this.#context = context;
    this.#version = version;
  }

  /** Both are in sync, with a minute of scrapes. */
  static async open(context: TestContext, clusterVersion?: number): Promise<Pair> {
    const pair = new Pair(context, clusterVersion);
    await pair.#start([new MemoryDisk(), new MemoryDisk()]);
    await pair.scrape(60);
    await pair.pass(50_000);
    return pair;
  }

  async #start(disks: readonly [MemoryDisk, MemoryDisk]): Promise<void> {
    const open = async ({ openEngine }: MemoryDisk): Promise<ShardStore> => {
      const directory = await openStoreDirectory('store', storeOptions({ openEngine }));
      this.#context.after(() => directory.close());
      return directory.openShard(0);
    };
    this.disks = disks;
    this.stores = [await open(disks[0]), await open(disks[1])];
    const reach = (): ReplicaNode => {
      if (this.isDown) throw new CodedError('unavailable', 'b is down');
      return this.b;
    };
    this.b = new ReplicaNode('b', this.scheduler, this.stores[1], (_, payload) =>
      this.a.followed.take(payload),
    );
    this.a = new ReplicaNode('a', this.scheduler, this.stores[0], async (frames, payload) => {
      const b = reach();
      this.kinds.push(...frames.map(({ kind }) => kind));
      const status = this.intercept(frames);
      return status === undefined ? b.followed.take(payload) : encodeStatuses(new Map([[0, status]]));
    });
    this.a.probed = async (request) => reach().followed.probe(request, 0);
    this.b.probed = (request) => this.a.followed.probe(request, 0);
    // An earlier table comes first, so that the owner does not assume it proposed joins before a restart.
    this.a.clusterVersion = this.#version;
    this.a.table({ owner: 'b', epoch: 0, inSync: ['b'] });
    this.#table(this.entry);
  }

  /** Kills and restarts both nodes. With `disk`, node b restarts on that disk. */
  async restart(disk?: MemoryDisk | 'empty'): Promise<void> {
    for (const { replication } of [this.a, this.b]) replication.stop();
    await this.scheduler.runUntilSettled(
      Promise.all([this.a, this.b].map(({ replication }) => replication.stopActors())),
    );
    await Promise.all(this.stores.map((store) => store.barrier()));
    await this.#start([
      this.disks[0].copy(),
      disk === 'empty' ? new MemoryDisk() : (disk ?? this.disks[1].copy()),
    ]);
  }

  #table(entry: Partial<ShardEntry>): void {
    this.entry = entry;
    for (const node of [this.a, this.b]) {
      node.clusterVersion = this.#version;
      node.table({ ...entry, epoch: this.#epoch }, this.isDown ? ['a'] : ['a', 'b']);
    }
  }

  /** Node b misses 20 scrapes. A new epoch begins when it leaves, so that they are not queued for it. */
  async miss(meanwhile?: () => Promise<unknown>): Promise<void> {
    this.isDown = true;
    this.#epoch++;
    this.#table({ inSync: ['a'] });
    await this.scrape(20);
    await meanwhile?.();
    this.isDown = false;
    this.kinds.length = 0;
    this.#table({ inSync: ['a'] });
  }

  /** Each scrape also creates one new series. */
  scrapeNow(): Promise<unknown> {
    const second = this.second++;
    const rows = ['a', 'b', `new_${second}`].map(
      (name): Row => [{ __name__: name }, beginMs + second * 1000, second],
    );
    return this.a.append(batchOf(...rows));
  }

  async scrape(count: number): Promise<void> {
    await this.scheduler.runUntilSettled(Promise.all(Array.from({ length: count }, () => this.scrapeNow())));
  }

  addBlock(copy: BlockCopy): Promise<void> {
    const added = this.a.actor.ask<void>((replyTo) => ({ type: 'addBlock', copy, replyTo }), 60_000);
    return this.scheduler.runUntilSettled(added);
  }

  /** Node b hands off what a lacks, of its own store by default. Resolves with the samples that it sent as records. */
  async handOff(store: ShardStore = this.stores[1]): Promise<number> {
    const { view, peers, actor } = this.b;
    const deps = { peers, clock: this.scheduler.clock, random: seededRandom(1) };
    const route = {
      node: 'a',
      shard: 0,
      epoch: this.#epoch,
      placedSince: 0,
      isOver: () => false,
      budget: async () => {},
    };
    let samples = 0;
    const sync = new OwnerSync(store, {
      ...deps,
      view,
      isOver: route.isOver,
      hosted: {
        change: async (_, change) => {
          if (store === this.stores[1]) await actor.ask<void>((replyTo) => ({ ...change, replyTo }), 60_000);
        },
      },
      moves: { expect: () => undefined, awaitBudget: route.budget },
      sendBlock: async (copy) =>
        void (await sendBlock(copy, { ...route, lastDeletion: copy.lastDeletion ?? 0 }, deps)),
      onSamples: (count) => {
        samples += count;
      },
    });
    await this.scheduler.runUntilSettled(sync.run());
    return samples;
  }

  async pass(ms: number): Promise<void> {
    await this.scheduler.runFor(ms);
    for (const message of this.a.control.takeAll()) {
      assert.ok(isCall(changeInSyncCall, message) && message.request.isInSync);
      this.#table({});
      message.replyTo.ok(undefined);
    }
  }

  /** Within two seconds b is in sync again and has the owner's samples. */
  async assertCaughtUp(): Promise<void> {
    await this.pass(2_000);
    assert.equal(this.entry.inSync, undefined);
    await this.assertEqual();
  }

  async assertEqual(): Promise<void> {
    const [a, b] = await Promise.all(
      this.stores.map(async (store) => printColumns(await store.select([], 0, Infinity))),
    );
    assert.deepEqual(b, a);
  }

  /** The samples of metric `a` on each replica. */
  samplesOfA(): Promise<number[]> {
    const matchers = [Matcher.create(MatchType.Equal, '__name__', 'a')];
    return Promise.all(
      this.stores.map(
        async (store) => (await store.select(matchers, 0, Infinity))[0]?.timestamps.length ?? 0,
      ),
    );
  }

  counts(...kinds: readonly string[]): number[] {
    return kinds.map((kind) => this.kinds.filter((one) => one === kind).length);
  }
}
