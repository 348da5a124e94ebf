/**
 * The admin endpoints for the whole cluster. Every worker of every node performs the operation, or the response names
 * the nodes where it failed.
 */

import { join } from 'node:path';
import type { LocalWorkers } from '../../actors/index.ts';
import { type ClusterParts, dataNodes, shardsMax } from '../../cluster/index.ts';
import { type Clock, CodedError, errorText, type Random } from '../../lib/base/index.ts';
import { type Calls, type ControlCall, callThread, controlCall } from '../../lib/calls/index.ts';
import { createDirectory } from '../../lib/disk/index.ts';
import type { BucketAction, BucketOutcome } from '../../lib/model/index.ts';
import { bucketActionCall, storeActionCall } from '../../storage/bucket/index.ts';
import { workerOfShard } from '../../storage/shards/index.ts';
import { requestDeadlineMs, shardOfRequest, transferCall } from '../../storage/transfer/index.ts';
import { liveNodes } from '../peers/call_transport.ts';
import { copyIdentity } from '../storage/data_directory.ts';
import type { SeriesDeletion } from './series_deletion.ts';
import { adminDeadlineMs, assertAdminAllowed, throwFailed } from './store_actions.ts';

const snapshotsFolder = 'snapshots';
const slow = { deadlineMs: adminDeadlineMs, isCommand: true };
const cleanTombstonesCall: ControlCall<void, void> = controlCall('cleanTombstones', slow);
const snapshotCall: ControlCall<{ name: string }, void> = controlCall('snapshot', slow);

interface Deps {
  readonly cluster: ClusterParts<'members' | 'shards'>;
  readonly calls: Calls;
  readonly workers: LocalWorkers;
  readonly dataPath: string;
  readonly clock: Clock;
  readonly isAdminAllowed: boolean;
  readonly random: Random;
  readonly seriesDeletion: Pick<SeriesDeletion, 'run'>;
}

export class Admin {
  readonly #deps: Deps;

  constructor(deps: Deps) {
    this.#deps = deps;
    const { calls, workers, dataPath, isAdminAllowed } = deps;
    calls.handle(cleanTombstonesCall, async () => {
      assertAdminAllowed(isAdminAllowed);
      await workers.all(storeActionCall, { type: 'cleanTombstones' });
    });
    calls.handle(snapshotCall, async ({ name }) => {
      assertAdminAllowed(isAdminAllowed);
      const path = await this.#newSnapshot(name);
      await workers.all(storeActionCall, { type: 'snapshot', path });
      copyIdentity(dataPath, path);
    });
  }

  /** Resolves with a warning, if any. Rejects with QueryError on a bad selector, and with CodedError `unavailable`. */
  deleteSeries(selectors: readonly string[], fromMs: number, toMs: number): Promise<string | undefined> {
    return this.#deps.seriesDeletion.run({ selectors, fromMs, toMs });
  }

  /** Rejects with CodedError: `bad_data` if the action is refused. */
  async bucket(action: BucketAction): Promise<BucketOutcome> {
    return callThread(this.#deps.workers.next(), bucketActionCall, action);
  }

  cleanTombstones(): Promise<void> {
    return this.#everywhere(cleanTombstonesCall, undefined);
  }

  /** Every node writes its own part to `snapshots/NAME` in its data directory; resolves with the name. */
  async snapshot(): Promise<string> {
    const name = this.#newName();
    await this.#everywhere(snapshotCall, { name });
    return name;
  }

  #newName(): string {
    const { clock, random } = this.#deps;
    const time = new Date(clock.nowMs()).toISOString().replace(/[-:]|\.\d+/g, '');
    const id = random
      .below(2 ** 48)
      .toString(16)
      .padStart(16, '0');
    return `${time}-${id}`;
  }

  async transferForPeer(payload: Uint8Array): Promise<Uint8Array> {
    assertAdminAllowed(this.#deps.isAdminAllowed);
    return this.transfer(payload);
  }

  /** Passes a bulk transfer request to the worker that has its shard. */
  async transfer(payload: Uint8Array): Promise<Uint8Array> {
    const { workers } = this.#deps;
    const worker = workers.get(workerOfShard(shardOfRequest(payload, shardsMax), workers.layout));
    return callThread(worker, transferCall, payload, { deadlineMs: requestDeadlineMs });
  }

  async #newSnapshot(name: string): Promise<string> {
    if (!/^[\w-]+$/.test(name)) throw new CodedError('bad_data', 'invalid snapshot name');
    const path = join(this.#deps.dataPath, snapshotsFolder, name);
    try {
      await createDirectory(path);
    } catch (error) {
      const reason = `create snapshot directory: ${errorText(error)}`;
      throw new CodedError('internal', reason, { cause: error });
    }
    return path;
  }

  async #everywhere<Request>(call: ControlCall<Request, void>, request: Request): Promise<void> {
    const { cluster, calls } = this.#deps;
    const live = liveNodes(cluster.members);
    const down = [...new Set(cluster.shards.table()?.shards.flatMap(dataNodes))].filter(
      (id) => !live.includes(id),
    );
    throwFailed((await calls.all(call, request)).failures, { down });
  }
}
