/**
 * The admin endpoints for the whole cluster. Every worker of every node performs the operation, or the response names
 * the nodes where it failed.
 */

import { mkdirSync } from 'node:fs';
import { join } from 'node:path';
import type { LocalWorkers } from '../../actors/index.ts';
import { type ClusterNode, dataNodes, shardsMax } from '../../cluster/index.ts';
import { type Clock, CodedError, errorText, type Random } from '../../lib/base/index.ts';
import type { BucketAction, BucketOutcome } from '../../lib/model/index.ts';
import { workerOfShard } from '../../storage/shards/index.ts';
import { requestDeadlineMs, shardOfRequest } from '../../storage/transfer/index.ts';
import { copyIdentity } from '../storage/data_directory.ts';
import type { SeriesDeletion } from './series_deletion.ts';
import {
  actOnStores,
  adminDeadlineMs,
  assertAdminAllowed,
  failuresOn,
  liveNodes,
  throwFailed,
} from './store_actions.ts';

/** The request kind that distinguishes admin requests from query fragments. */
export const adminKind = 'admin';

const snapshotsFolder = 'snapshots';
const decoder = new TextDecoder();
const encoder = new TextEncoder();

/** The wire form: a snapshot has a name, and each node knows its own directory. */
type AdminAction =
  | { readonly type: 'cleanTombstones' }
  | { readonly type: 'snapshot'; readonly name: string };

type Members = Pick<ClusterNode, 'nodeId' | 'members' | 'controlMembers' | 'client' | 'table'>;

interface Deps {
  readonly clock: Clock;
  readonly isAdminAllowed: boolean;
  readonly random: Random;
  readonly seriesDeletion: Pick<SeriesDeletion, 'run'>;
}

export class Admin {
  readonly #cluster: Members;
  readonly #workers: LocalWorkers;
  readonly #dataPath: string;
  readonly #deps: Deps;

  constructor(cluster: Members, workers: LocalWorkers, dataPath: string, deps: Deps) {
    this.#cluster = cluster;
    this.#workers = workers;
    this.#dataPath = dataPath;
    this.#deps = deps;
  }

  /** Resolves with a warning, if any. Rejects with QueryError on a bad selector, and with CodedError `unavailable`. */
  deleteSeries(selectors: readonly string[], fromMs: number, toMs: number): Promise<string | undefined> {
    return this.#deps.seriesDeletion.run({ selectors, fromMs, toMs });
  }

  /** Rejects with CodedError: `bad_data` if the action is refused. */
  async bucket(action: BucketAction): Promise<BucketOutcome> {
    return this.#workers
      .next()
      .ask((replyTo) => ({ type: 'bucketAction', action, replyTo }), adminDeadlineMs);
  }

  cleanTombstones(): Promise<void> {
    return this.#everywhere({ type: 'cleanTombstones' });
  }

  /** Every node writes its own part to `snapshots/NAME` in its data directory; resolves with the name. */
  async snapshot(): Promise<string> {
    const name = this.#newName();
    await this.#everywhere({ type: 'snapshot', name });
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

  /** Carries out this node's part of the action that a peer sent in `bytes`. */
  async local(bytes: Uint8Array): Promise<void> {
    assertAdminAllowed(this.#deps.isAdminAllowed);
    const action = JSON.parse(decoder.decode(bytes)) as AdminAction;
    switch (action.type) {
      case 'cleanTombstones':
        await actOnStores(this.#workers, action);
        return;
      case 'snapshot': {
        const path = this.#newSnapshot(action.name);
        await actOnStores(this.#workers, { type: 'snapshot', path });
        copyIdentity(this.#dataPath, path);
      }
    }
  }

  /** Passes a bulk transfer request to the worker that has its shard. */
  async transfer(payload: Uint8Array): Promise<Uint8Array> {
    assertAdminAllowed(this.#deps.isAdminAllowed);
    const { layout } = this.#workers;
    return this.#workers
      .get(workerOfShard(shardOfRequest(payload, shardsMax), layout))
      .ask<Uint8Array>((replyTo) => ({ type: 'transfer', payload, replyTo }), requestDeadlineMs);
  }

  #newSnapshot(name: string): string {
    if (!/^[\w-]+$/.test(name)) throw new CodedError('bad_data', 'invalid snapshot name');
    const path = join(this.#dataPath, snapshotsFolder, name);
    try {
      mkdirSync(path, { recursive: true });
    } catch (error) {
      const reason = `create snapshot directory: ${errorText(error)}`;
      throw new CodedError('internal', reason, { cause: error });
    }
    return path;
  }

  async #everywhere(action: AdminAction): Promise<void> {
    const present = liveNodes(this.#cluster);
    const withData = new Set(this.#cluster.table()?.shards.flatMap(dataNodes));
    const away = [...withData].filter((id) => !present.includes(id)).map((id) => `node ${id} is down`);
    throwFailed([...away, ...(await this.#attempt(action))]);
  }

  /** Returns the live nodes on which the action failed, with the reasons. */
  #attempt(action: AdminAction): Promise<readonly string[]> {
    const cluster = this.#cluster;
    const payload = encoder.encode(JSON.stringify(action));
    const request = { kind: adminKind, payload, deadlineMs: adminDeadlineMs };
    return failuresOn(liveNodes(cluster), (id) =>
      id === cluster.nodeId ? this.local(payload) : cluster.client(id).request(request),
    );
  }
}
