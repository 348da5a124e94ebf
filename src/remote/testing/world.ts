/** One shard on a memory disk with a RemoteWriter, as a worker connects them. */
import assert from 'node:assert/strict';
import { setTimeout as sleep } from 'node:timers/promises';
import { type RemoteWriteConfig, remoteWriteConfig } from '../../formats/remote/index.ts';
import { type Logger, Registry, silentLogger, systemClock } from '../../lib/base/index.ts';
import { decodeYaml } from '../../lib/config/index.ts';
import type { BatchMetadata, Labels, WriteBatch } from '../../lib/model/index.ts';
import {
  type AppendOptions,
  openStoreDirectory,
  ReplicaBatches,
  type ShardStore,
} from '../../storage/tsdb/index.ts';
import { batchOf, storeOptions } from '../../storage/tsdb/testing/fixtures.ts';
import { followRecords } from '../../storage/tsdb/testing/following.ts';
import { MemoryDisk } from '../../storage/tsdb/testing/memory_engine.ts';
import { RemoteWriter } from '../write/remote_writer.ts';

export interface Cleanup {
  after(run: () => unknown): void;
}

/** An entry of `remote_write` that waits for nothing. */
export function writeConfig(url: string, fields: object = {}, queue: object = {}): RemoteWriteConfig {
  const queue_config = { batch_send_deadline: '1ms', min_backoff: '1ms', max_backoff: '5ms', ...queue };
  return decodeYaml(JSON.stringify({ url, queue_config, ...fields }), remoteWriteConfig, { file: 'test.yml' })
    .value;
}

export class TestNode {
  readonly stores: readonly ShardStore[];
  readonly store: ShardStore;
  readonly writer: RemoteWriter;
  readonly registry: Registry = new Registry();
  readonly metadata: Map<string, BatchMetadata> = new Map();
  readonly heartbeats: Labels[] = [];
  readonly disk: MemoryDisk;
  /** Added to the writer's monotonic time. */
  skippedMs = 0;
  /** Added to the writer's wall clock. */
  wallSkippedMs = 0;
  #isOwner = false;

  private constructor(stores: readonly ShardStore[], disk: MemoryDisk, newOwnerWaitMs: number, log: Logger) {
    this.stores = stores;
    this.store = stores[0] as ShardStore;
    this.disk = disk;
    this.writer = new RemoteWriter({
      view: { owns: () => this.#isOwner, sampleEpoch: () => 1, hasOthers: true },
      newOwnerWaitMs,
      hosted: {
        hosted: [...stores.keys()],
        store: (shard) => stores[shard],
        change: async (shard) => {
          // As a mailbox would, so that nothing relies on the notes being stored at once.
          await sleep(0);
          await this.append(batchOf(), { mayWait: true }, shard);
        },
      },
      registry: this.registry,
      workers: 1,
      version: '1.2.3',
      clock: {
        ...systemClock,
        nowMs: () => systemClock.nowMs() + this.wallSkippedMs,
        monotonicMs: () => systemClock.monotonicMs() + this.skippedMs,
      },
      log,
      metadata: () => this.metadata,
      heartbeats: () => this.heartbeats,
    });
  }

  /** Starts as a follower. */
  static async start(
    context: Cleanup,
    config: RemoteWriteConfig,
    {
      disk: crashed,
      shards = 1,
      externalLabels = {},
      newOwnerWaitMs = 0,
      log = silentLogger,
    }: {
      disk?: MemoryDisk;
      shards?: number;
      externalLabels?: Record<string, string>;
      newOwnerWaitMs?: number;
      log?: Logger;
    } = {},
  ): Promise<TestNode> {
    // The store of a crashed node stays open, and its compactions would delete files of this one.
    const disk = crashed?.copy() ?? new MemoryDisk();
    const options = {
      openEngine: disk.openEngine,
      clock: systemClock,
      outOfOrderWindowMs: 86_400_000,
      exemplarsMax: 100,
    };
    const directory = await openStoreDirectory('memory', storeOptions(options));
    const stores = await Promise.all(
      Array.from({ length: shards }, (_, shard) => directory.openShard(shard)),
    );
    const node = new TestNode(stores, disk, newOwnerWaitMs, log);
    node.writer.configure([config], { externalLabels, nameScheme: 'utf8' });
    context.after(() => {
      node.writer.stop();
      return directory.close();
    });
    return node;
  }

  own(isOwner = true): this {
    this.#isOwner = isOwner;
    this.writer.reconcile();
    return this;
  }

  replicateTo(follower: TestNode): void {
    const batches = new ReplicaBatches();
    const send = async (record: Uint8Array): Promise<void> => {
      const { batch, epoch } = batches.batchOf(record);
      await follower.append(batch, { epoch, isReplica: true });
    };
    void followRecords(this.store, send);
  }

  /** Stops sending and replicating without storing a position. */
  crash(): void {
    this.writer.stop();
    this.store.setReplicator(undefined);
  }

  async append(batch: WriteBatch, options: Partial<AppendOptions> = {}, shard = 0): Promise<void> {
    const outcome = await this.stores[shard]?.append(batch, { epoch: 1, nowMs: Date.now(), ...options });
    assert.equal(outcome?.firstError, undefined);
  }

  async metric(name: string, reason?: string): Promise<number> {
    const metric = await this.registry.getSingleMetric(`prometheus_remote_storage_${name}`)?.get();
    return metric?.values.find(({ labels }) => labels['reason'] === reason)?.value ?? 0;
  }
}
