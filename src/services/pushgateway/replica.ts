/** This node's replica of the groups: reading it, and writing it to storage unless a scrape job does. */

import type { KeyedEntry } from '../../cluster/index.ts';
import type { PushWriterChange } from '../../collect/staleness/index.ts';
import { errorText } from '../../lib/base/index.ts';
import type { WriteBatch } from '../../lib/model/index.ts';
import { PushError } from './errors.ts';
import { decodeGroup, type Group, storageId } from './group.ts';
import { removedGroupIds } from './removals.ts';
import { Sampler } from './sampler.ts';
import { ScrapingJobs, type ScrapingJobsDeps } from './scraping_jobs.ts';
import { newPace } from './steps.ts';

export interface ReplicaDeps extends ScrapingJobsDeps {
  readonly intervalMs: () => number;
  readonly append: (batch: WriteBatch) => Promise<void>;
  readonly markLeftovers: (change: PushWriterChange) => Promise<void>;
}

const catchUpDeadlineMs = 2_000;
const problemCode = 'pushgateway_not_stored';

function* decodeAll(entries: readonly KeyedEntry[]): Generator<Group> {
  for (const { payload } of entries) yield decodeGroup(payload);
}

export class Replica {
  readonly jobs: ScrapingJobs;
  readonly #deps: ReplicaDeps;
  readonly #sampler: Sampler;
  #hasCaughtUp = false;
  #isSampling = false;
  #wasStandIn = false;
  #wasScraped = false;
  #tableVersion: number | undefined;

  constructor(deps: ReplicaDeps) {
    this.#deps = deps;
    this.jobs = new ScrapingJobs(deps);
    this.#sampler = new Sampler({ ...deps, markLeftovers: (times) => this.#markLeftovers(times) });
  }

  async #markLeftovers(times: Omit<PushWriterChange, 'groupIds'>): Promise<void> {
    const { cluster, clock, markLeftovers } = this.#deps;
    const pace = newPace(clock);
    const groupIds = removedGroupIds(cluster.raft);
    // Also the groups that have expired and are not removed yet.
    for (const group of decodeAll([...cluster.raft.keyed('push').entries()])) {
      groupIds.push(storageId(group));
      if (pace.due) await pace.pause();
    }
    if (groupIds.length > 0) await markLeftovers({ ...times, groupIds });
  }

  /** After a restart, the replica is an old snapshot that may contain deleted groups. */
  #isUsable(): boolean {
    const { cluster } = this.#deps;
    this.#hasCaughtUp ||= cluster.shards.readyForService && !cluster.shards.isProvisional;
    return this.#hasCaughtUp;
  }

  liveEntries(): KeyedEntry[] {
    const nowMs = this.#deps.clock.nowMs();
    return [...this.#deps.cluster.raft.keyed('push').entries()].filter(
      ({ expiresAtMs }) => expiresAtMs > nowMs,
    );
  }

  /** Includes every acknowledged change, unless no leader responds, in which case it calls `onStale`. */
  async read(onStale?: () => void): Promise<Iterable<Group>> {
    const { cluster } = this.#deps;
    if (cluster.raft.lacksQuorum || !(await cluster.raft.catchUp(catchUpDeadlineMs))) onStale?.();
    if (!this.#isUsable())
      throw new PushError(503, 'this node has not caught up with the cluster since it started');
    return decodeAll(this.liveEntries());
  }

  /**
   * After acting as a stand-in, this node compares its groups with the Raft state. It may have kept storing
   * groups that the other side of the partition removed so long ago that their IDs have expired.
   */
  async #leaveToOtherNode(): Promise<void> {
    const { cluster } = this.#deps;
    if (this.#wasStandIn && !cluster.raft.lacksQuorum && (await cluster.raft.catchUp(catchUpDeadlineMs)))
      await this.#sampler.handOver(this.liveEntries());
    this.#wasStandIn = false;
    this.#sampler.reset();
  }

  /** Called every second. Never rejects. */
  async sample(): Promise<void> {
    const { cluster } = this.#deps;
    if (this.#isSampling || !this.#isUsable()) return;
    this.#isSampling = true;
    if (this.#tableVersion !== cluster.shards.table()?.version) this.#sampler.markLeftoversAgain();
    this.#tableVersion = cluster.shards.table()?.version;
    try {
      // When a scrape job stops, its series end, so even a stand-in writes at once.
      const followsJob = this.#wasScraped;
      this.#wasScraped = this.jobs.review();
      // A scrape job may label the groups differently, so none counts as continued.
      if (this.#wasScraped) await this.#sampler.handOver([]);
      else if (cluster.raft.isLeader() || cluster.shards.standIn() === cluster.nodeId) {
        this.#wasStandIn = !cluster.raft.isLeader();
        await this.#sampler.write(this.liveEntries(), this.#wasStandIn && !followsJob);
      } else await this.#leaveToOtherNode();
      cluster.problems.clear(problemCode);
    } catch (error) {
      const message = `Failed to write pushed metrics to storage; retrying: ${errorText(error)}`;
      cluster.problems.report({ code: problemCode, severity: 'warning', message });
    } finally {
      this.#isSampling = false;
    }
  }
}
