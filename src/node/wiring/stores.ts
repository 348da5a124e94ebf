/** Wires the arrangement of shards in stores: the moves at a start, and the reports of load and capacity. */
import { diskSpace } from '../../lib/disk/index.ts';
import { diskReserveBytes, splitCall, workerOfShard } from '../../storage/shards/index.ts';
import { type SplitCapacity, splitCapacityCall } from '../backends/cluster_split.ts';
import { clusterFlags } from '../flags/cluster_flags.ts';
import { adoptFirstTable, arrangeStores, hasStores } from '../storage/arrange_stores.ts';
import { hardLinkError, writeIdentity } from '../storage/data_directory.ts';
import { LoadRecorder } from '../storage/load_recorder.ts';
import { workersWanted } from '../worker/worker_settings.ts';
import type { NodeContext } from './context.ts';
import type { NodeServices } from './services.ts';

/** Twice the default below which a node refuses samples. */
const spareBytes = 512 << 20;

export class NodeStores {
  readonly existedAtStart: boolean;
  readonly #context: NodeContext;
  readonly #stopping = new AbortController();
  #arranging: Promise<unknown> | undefined;
  #failure: string | undefined;
  #hasHardLinks = false;
  #recorder: LoadRecorder | undefined;

  constructor(context: NodeContext) {
    this.#context = context;
    this.existedAtStart = hasStores(context.flags.storagePath);
  }

  /** Settles the layout, so it precedes the workers and the services. Rejects if the node is stopped meanwhile. */
  async arrange(): Promise<void> {
    const { flags, workers, clock, log } = this.#context;
    const { signal } = this.#stopping;
    if (![clusterFlags.clusterShards.initial, workers.layout.shards].includes(flags.clusterShards)) {
      const fields = { flag: flags.clusterShards, atBootstrap: workers.layout.shards };
      log.warn(
        fields,
        'Ignoring --cluster.shards: it applies only to a new cluster with empty data directories',
      );
    }
    const arranging = arrangeStores(workersWanted(flags), {
      clock,
      log,
      signal,
      writeIdentity,
      dataPath: flags.storagePath,
      freeBytesMin: flags.storageMinFreeBytes + spareBytes,
      engine: flags.storageEngine,
    });
    this.#arranging = arranging;
    const { layout, failure } = await arranging;
    signal.throwIfAborted();
    workers.setLayout(layout);
    this.#failure = failure;
    if (layout.storeOf === undefined && !this.existedAtStart)
      workers.onFirstTable = (table) => {
        // A number that the operator chose gives way only to that of a cluster that has split.
        if (table.splits !== undefined || layout.shards === clusterFlags.clusterShards.initial)
          Object.assign(workers.layout, adoptFirstTable(flags.storagePath, table, log));
      };
  }

  watch(services: NodeServices): void {
    const { cluster, calls } = services;
    calls.handle(splitCapacityCall, () => this.#splitCapacity(services));
    const { flags, settings, clock, log } = this.#context;
    this.#recorder = new LoadRecorder({
      ...settings,
      cluster,
      calls,
      clock,
      log,
      workersWanted: workersWanted(flags),
      failure: this.#failure,
    });
  }

  async #splitCapacity({ cluster, calls }: NodeServices): Promise<SplitCapacity> {
    const { flags, settings } = this.#context;
    const { freeBytes, totalBytes } = await diskSpace(flags.storagePath);
    const linkError = this.#hasHardLinks ? undefined : hardLinkError(flags.storagePath);
    this.#hasHardLinks = linkError === undefined;
    const used = new Set(
      cluster.shards.table()?.shards.map((_, shard) => workerOfShard(shard, settings.layout)),
    );
    return {
      workers: await calls.here(splitCall, undefined),
      freeBytes: Math.max(0, Math.floor(freeBytes - diskReserveBytes(flags.storageMinFreeBytes, totalBytes))),
      linkError,
      hasBucket: flags.bucketUrl !== '',
      idleWorkers: workersWanted(flags) - used.size,
    };
  }

  async stop(): Promise<void> {
    this.#stopping.abort(new Error('the node is stopping'));
    await Promise.allSettled([this.#arranging, this.#recorder?.stop()]);
  }
}
