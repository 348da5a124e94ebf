/**
 * The admin endpoints for the whole cluster. Every worker of every node performs the operation, or the response names
 * the nodes where it failed. A node that was down applies missed deletions when it returns, so that it does not bring
 * the series back.
 */
import { mkdirSync } from 'node:fs';
import { join } from 'node:path';
import type { LocalWorkers } from '../../actors/index.ts';
import { requestDeadlineMs, shardOfRequest } from '../../bulk/transfer/index.ts';
import { type ClusterNode, dataNodes } from '../../cluster/index.ts';
import { type Clock, CodedError, errorText, type Random } from '../../lib/base/index.ts';
import type { Deletion, Deletions } from '../../storage/replication/index.ts';
import { type StoreAction, workerOfShard } from '../../storage/shards/index.ts';
import { copyIdentity } from '../storage/data_directory.ts';

/** Marks such a request among those that execute parts of queries. */
export const adminKind = 'admin';

const deadlineMs = 600_000;
const snapshotsFolder = 'snapshots';
const decoder = new TextDecoder();
const encoder = new TextEncoder();

/** How long a deletion is remembered when retention is unlimited. */
const longestMs = 10 * 365 * 86_400_000;

/** The wire form: a deletion has a key, a snapshot has a name, and each node knows its own directory. */
type AdminAction =
  /** Does nothing, but fails where admin operations are disabled. */
  | { readonly type: 'check' }
  | { readonly type: 'delete'; readonly key: string; readonly deletion: Deletion }
  | { readonly type: 'cleanTombstones' }
  | { readonly type: 'snapshot'; readonly name: string };

type Members = Pick<ClusterNode, 'nodeId' | 'members' | 'controlMembers' | 'client' | 'table'>;

interface Deps {
  readonly isAdminAllowed: boolean;
  readonly clock: Clock;
  readonly random: Random;
  readonly deletions: Pick<Deletions, 'make' | 'record'>;
  /** How long samples are kept; 0: for ever. */
  readonly retentionMs: () => number;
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

  /**
   * Resolves once all live nodes have deleted the series; nodes that are down will delete them before they serve
   * data. Rejects with QueryError on a bad selector, and with CodedError `unavailable` naming the nodes that may
   * bring the series back.
   */
  async deleteSeries(selectors: readonly string[], fromMs: number, toMs: number): Promise<void> {
    // Replicas must not diverge because one node refuses.
    throwFailed(await this.#attempt({ type: 'check' }));
    const key = this.#newName();
    const failed = await this.#attempt({ type: 'delete', key, deletion: { selectors, fromMs, toMs } });
    throwFailed(failed);
    const present = this.#present();
    const away = this.#cluster
      .controlMembers()
      .filter(({ id, role, status }) => role === 'node' && status !== 'forgotten' && !present.includes(id));
    if (away.length === 0) return;
    const { clock, deletions, retentionMs } = this.#deps;
    const nowMs = Math.ceil(clock.nowMs());
    // Samples stored after this moment are not deleted.
    const missed = { selectors, fromMs, toMs: Math.min(toMs, nowMs) };
    try {
      await deletions.record(key, missed, nowMs + (retentionMs() || longestMs));
    } catch (error) {
      throwFailed([...away.map(({ id }) => `node ${id} is down`), errorText(error)]);
    }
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

  /** This node's part; `bytes` are what a peer sent. */
  async local(bytes: Uint8Array): Promise<void> {
    this.#assertAllowed();
    const action = JSON.parse(decoder.decode(bytes)) as AdminAction;
    switch (action.type) {
      case 'check':
        return;
      case 'delete':
        return this.#deps.deletions.make(action.key, action.deletion);
      case 'cleanTombstones':
        return actOnStores(this.#workers, action);
      case 'snapshot': {
        const path = this.#newSnapshot(action.name);
        await actOnStores(this.#workers, { type: 'snapshot', path });
        copyIdentity(this.#dataPath, path);
      }
    }
  }

  /** Has the worker with the shard respond to a request of bulk transfer. */
  async transfer(payload: Uint8Array): Promise<Uint8Array> {
    this.#assertAllowed();
    const { layout } = this.#workers;
    return this.#workers
      .get(workerOfShard(shardOfRequest(payload, layout.shards), layout))
      .ask<Uint8Array>((replyTo) => ({ type: 'transfer', payload, replyTo }), requestDeadlineMs);
  }

  #assertAllowed(): void {
    if (this.#deps.isAdminAllowed) return;
    throw new CodedError('unavailable', 'admin APIs disabled; start the node with --web.enable-admin-api');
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
    const present = this.#present();
    const holders = new Set(this.#cluster.table()?.shards.flatMap(dataNodes));
    const away = [...holders].filter((id) => !present.includes(id)).map((id) => `node ${id} is down`);
    throwFailed([...away, ...(await this.#attempt(action))]);
  }

  #present(): readonly string[] {
    const isThere = (state: string): boolean => state === 'alive' || state === 'suspect';
    return this.#cluster
      .members()
      .filter(({ state }) => isThere(state))
      .map(({ meta }) => meta.id);
  }

  /** Returns the live nodes on which the action failed, with the reasons. */
  async #attempt(action: AdminAction): Promise<readonly string[]> {
    const cluster = this.#cluster;
    const payload = encoder.encode(JSON.stringify(action));
    const failed: string[] = [];
    await Promise.all(
      this.#present().map(async (id) => {
        try {
          if (id === cluster.nodeId) await this.local(payload);
          else await this.#at(id, payload);
        } catch (error) {
          // An invalid request fails the same way on every node.
          if (error instanceof CodedError && error.code === 'bad_data') throw error;
          failed.push(`node ${id}: ${errorText(error)}`);
        }
      }),
    );
    return failed;
  }

  async #at(nodeId: string, payload: Uint8Array): Promise<void> {
    await this.#cluster.client(nodeId).request({ kind: adminKind, payload, deadlineMs });
  }
}

/** Runs the action on every worker of this node. Rejects with CodedError `unavailable` while one of them starts. */
export async function actOnStores(workers: LocalWorkers, action: StoreAction): Promise<void> {
  if (!workers.isComplete) throw new CodedError('unavailable', 'a worker of this node is starting');
  await Promise.all(
    workers.running.map((worker) =>
      worker.ask<void>((replyTo) => ({ type: 'storeAction', action, replyTo }), deadlineMs),
    ),
  );
}

function throwFailed(failed: readonly string[]): void {
  if (failed.length > 0) throw new CodedError('unavailable', `failed on some nodes: ${failed.join('; ')}`);
}
