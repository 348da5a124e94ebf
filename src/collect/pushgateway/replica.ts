/** This node's replica of the groups: reading it, and writing it to storage unless a scrape job does. */

import type { ClusterNode, KeyedEntry } from '../../cluster/index.ts';
import { type Clock, errorText, type Logger } from '../../lib/base/index.ts';
import type { WriteBatch } from '../../lib/model/index.ts';
import type { PushTakeover } from '../staleness/index.ts';
import { PushError } from './errors.ts';
import { decodeGroup, type Group, storageId } from './group.ts';
import { removedGroupIds } from './removals.ts';
import { Sampler } from './sampler.ts';
import { newPace } from './steps.ts';

export interface ReplicaDeps {
  readonly cluster: ClusterNode;
  readonly clock: Clock;
  readonly log: Logger;
  readonly intervalMs: () => number;
  /** The longest interval of the scrape jobs with `honor_labels`; 0 if there is none. */
  readonly honoringIntervalMs: () => number;
  readonly append: (batch: WriteBatch) => Promise<void>;
  readonly markLeftovers: (takeover: PushTakeover) => Promise<void>;
}

const catchUpDeadlineMs = 2_000;
const scrapedKey = 'scraped';
const problemCode = 'pushgateway_not_stored';

function* decodeAll(entries: readonly KeyedEntry[]): Generator<Group> {
  for (const { payload } of entries) yield decodeGroup(payload);
}

export class Replica {
  readonly #deps: ReplicaDeps;
  readonly #sampler: Sampler;
  #hasCaughtUp = false;
  #isSampling = false;
  #tableVersion: number | undefined;

  constructor(deps: ReplicaDeps) {
    this.#deps = deps;
    this.#sampler = new Sampler({ ...deps, onTakeover: (times) => this.#markLeftovers(times) });
  }

  async #markLeftovers(times: Omit<PushTakeover, 'groupIds'>): Promise<void> {
    const { cluster, clock, markLeftovers } = this.#deps;
    const pace = newPace(clock);
    const groupIds = removedGroupIds(cluster);
    // Also the groups that have expired and are not removed yet.
    for (const group of decodeAll([...cluster.keyed('push').entries()])) {
      groupIds.push(storageId(group));
      if (pace.due) await pace.pause();
    }
    if (groupIds.length > 0) await markLeftovers({ ...times, groupIds });
  }

  /** After a restart, the replica is an old snapshot that may contain deleted groups. */
  #isUsable(): boolean {
    const { cluster } = this.#deps;
    this.#hasCaughtUp ||= cluster.readyForService && !cluster.isProvisional;
    return this.#hasCaughtUp;
  }

  liveEntries(): KeyedEntry[] {
    const nowMs = this.#deps.clock.nowMs();
    return [...this.#deps.cluster.keyed('push').entries()].filter(({ expiresAtMs }) => expiresAtMs > nowMs);
  }

  /** Includes every acknowledged change, or is the last known state if no leader responds. */
  async read(): Promise<Iterable<Group>> {
    const { cluster } = this.#deps;
    if (!cluster.isFrozen) await cluster.catchUp(catchUpDeadlineMs);
    if (!this.#isUsable())
      throw new PushError(503, 'this node has not caught up with the cluster since it started');
    return decodeAll(this.liveEntries());
  }

  /** Pauses sampling in the whole cluster for two to three intervals of the scrape job. */
  noteOwnScrape(): void {
    const { cluster, clock, log } = this.#deps;
    const intervalMs = this.#deps.honoringIntervalMs();
    const nowMs = Math.floor(clock.nowMs());
    const untilMs = cluster.keyed('pushState').get(scrapedKey)?.expiresAtMs ?? 0;
    if (intervalMs === 0 || untilMs > nowMs + 2 * intervalMs) return;
    const put = { key: scrapedKey, payload: Buffer.from('true'), expiresAtMs: nowMs + 3 * intervalMs };
    cluster
      .propose({ kind: 'updateEntries', updates: [{ space: 'pushState', put }] })
      .catch((error: unknown) => log.debug({ err: error }, 'Failed to record a scrape of the Pushgateway'));
  }

  /** The record cannot be renewed without a quorum, so it does not expire then. */
  #isScraped(): boolean {
    const { cluster, clock, honoringIntervalMs } = this.#deps;
    const record = cluster.keyed('pushState').get(scrapedKey);
    return (
      record !== undefined &&
      honoringIntervalMs() > 0 &&
      (cluster.isFrozen || record.expiresAtMs > clock.nowMs())
    );
  }

  /** Called every second. Never rejects. */
  async sample(): Promise<void> {
    const { cluster } = this.#deps;
    if (this.#isSampling || !this.#isUsable()) return;
    this.#isSampling = true;
    if (this.#tableVersion !== cluster.table()?.version) this.#sampler.takeOverAgain();
    this.#tableVersion = cluster.table()?.version;
    try {
      if (this.#isScraped()) await this.#sampler.handOver();
      else if (cluster.isLeader() || cluster.standIn() === cluster.nodeId)
        await this.#sampler.write(this.liveEntries());
      else this.#sampler.reset();
      cluster.problems.clear(problemCode);
    } catch (error) {
      const message = `Failed to write pushed metrics to storage; retrying: ${errorText(error)}`;
      cluster.problems.report({ code: problemCode, severity: 'warning', message });
    } finally {
      this.#isSampling = false;
    }
  }
}
