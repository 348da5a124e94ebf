/**
 * Keeps the node's one list of all targets, and gives each worker the targets of the shards that it owns. A shard move
 * needs neither discovery nor relabeling on this thread.
 */

import type { ShardTable } from '../../cluster/index.ts';
import {
  createSyncMetrics,
  populateDiscoveredLabels,
  type ScrapeConfig,
  type SyncMetrics,
} from '../../collect/scrape/settings.ts';
import {
  beginShrinking,
  type Clock,
  errorText,
  type Logger,
  Pace,
  Problems,
  type Registry,
} from '../../lib/base/index.ts';
import type { LabelsFlat } from '../../lib/model/index.ts';
import type { ActorRef } from '../../lib/runtime/index.ts';
import { workerOfShard } from '../../storage/shards/index.ts';
import type { LocalWorkers } from '../control/local_workers.ts';
import type { GroupMessage, TargetsSync, WorkerMessage } from '../worker/messages.ts';
import {
  discoveredLabels,
  finestCount,
  JobTargets,
  type PlacedTarget,
  type TargetChanges,
} from './job_targets.ts';
import type { TargetName } from './target_names.ts';
import { WorkerFeed } from './worker_feed.ts';

interface Deps {
  readonly nodeId: string;
  readonly workers: Pick<LocalWorkers, 'layout' | 'at'>;
  readonly clock: Clock;
  readonly log: Logger;
  readonly registry: Registry;
}

interface Job {
  readonly name: string;
  config: ScrapeConfig;
  readonly targets: JobTargets;
  /** The newest result of discovery. */
  found: { readonly groups: readonly GroupMessage[]; readonly isComplete: boolean };
  /** Whether `targets` has been updated from a complete result. */
  isComplete: boolean;
  refusal: string;
}

/** The control thread allocates too little to ever collect the garbage of so many removed targets. */
const collectedTargetsMin = 20_000;
const invalidListedMax = 100;
const neverAborted = new AbortController().signal;

export class TargetAssigner {
  readonly #deps: Deps;
  readonly #metrics: SyncMetrics;
  readonly #feeds: readonly WorkerFeed[];
  readonly #jobs = new Map<string, Job>();
  readonly #outdated = new Set<Job>();
  /** By shard. Its length is the number of shards. */
  #owned: readonly boolean[];
  #isUpdating = false;
  #lastId = 0;

  constructor(deps: Deps) {
    const { workers, clock, log } = deps;
    this.#deps = deps;
    this.#metrics = createSyncMetrics(deps.registry);
    this.#owned = Array.from({ length: workers.layout.shards }, () => false);
    this.#feeds = Array.from(
      { length: workers.layout.workers },
      (_, index) =>
        new WorkerFeed({
          clock,
          worker: () => workers.at(index),
          refusalOf: (job) => this.#jobs.get(job)?.refusal ?? '',
          sync: () => this.#sync(),
          onError: (error) => log.error({ err: errorText(error) }, 'Failed to send targets to a worker'),
        }),
    );
  }

  /** Call after the workers have the same jobs. They drop the targets of removed jobs themselves. */
  configure(configs: readonly ScrapeConfig[]): void {
    const names = new Set(configs.map(({ jobName }) => jobName));
    for (const [name, job] of this.#jobs) {
      if (names.has(name)) continue;
      this.#jobs.delete(name);
      this.#outdated.delete(job);
      for (const feed of this.#feeds) feed.forget(name);
      Problems.of(this.#deps.registry).clear('targets_invalid', name);
      const { poolSyncs, targetsFailed, syncLength } = this.#metrics;
      for (const metric of [poolSyncs, targetsFailed, syncLength]) metric.remove({ scrape_job: name });
    }
    for (const config of configs) {
      const { jobName: name } = config;
      const job = this.#jobs.get(name);
      if (job === undefined) {
        const found = { groups: [], isComplete: false };
        this.#jobs.set(name, {
          name,
          config,
          targets: new JobTargets(),
          found,
          isComplete: false,
          refusal: '',
        });
      } else if (placingText(job.config) !== placingText(config)) {
        job.config = config;
        this.#update(job);
      }
    }
    for (const feed of this.#feeds) feed.sync();
  }

  setGroups(name: string, groups: readonly GroupMessage[], isComplete: boolean): void {
    const job = this.#jobs.get(name);
    if (job === undefined) return;
    job.found = { groups, isComplete };
    this.#update(job);
  }

  setTable({ shards }: ShardTable): void {
    const [before, owned] = [this.#owned, shards.map(({ owner }) => owner === this.#deps.nodeId)];
    if (owned.length === before.length && owned.every((isOwned, shard) => isOwned === before[shard])) return;
    this.#owned = owned;
    for (const job of this.#jobs.values()) {
      const feedsOf = (isOwned: readonly boolean[]): (WorkerFeed | undefined)[] =>
        Array.from(job.targets.targets(), (target) =>
          target.group.isLocal === true || isOwned[target.shard] === true ? this.#feedOf(target) : undefined,
        );
      const former = feedsOf(before);
      job.targets.setShards(owned.length);
      const present = feedsOf(owned);
      for (const [i, target] of [...job.targets.targets()].entries()) {
        if (former[i] === present[i]) continue;
        former[i]?.remove(job.name, target);
        present[i]?.add(job.name, target);
      }
      // The first table may have another number of shards than this node was started with.
      if (finestCount(owned.length) !== finestCount(before.length)) this.#update(job);
    }
    for (const feed of this.#feeds) feed.sync();
  }

  /** Whether a job with `honor_labels` has a target whose labels have this hash. */
  hasTarget(job: string, labelsHash: bigint): boolean {
    return this.#jobs.get(job)?.targets.has(labelsHash) === true;
  }

  /** The discovered labels of a target that another node has named. Undefined if this node has not discovered it. */
  find([job, finestShard, labelsHash]: TargetName): LabelsFlat | undefined {
    const placed = this.#jobs.get(job)?.targets.findShared(finestShard, labelsHash);
    return placed && discoveredLabels(placed).flat;
  }

  /** Sends all of its targets to a worker that has started again. */
  replayTo(worker: ActorRef<WorkerMessage>): void {
    const feed = this.#feeds.find((_, index) => this.#deps.workers.at(index) === worker);
    for (const { name, targets } of this.#jobs.values()) {
      for (const target of targets.targets())
        if (this.#isScrapedHere(target) && this.#feedOf(target) === feed) feed?.add(name, target);
    }
    feed?.sync();
  }

  /** In the shape of /api/v1/targets. An item with `omitted` counts the targets beyond `keep_dropped_targets`. */
  async droppedTargets(): Promise<{ scrapePool: string; omitted?: number }[]> {
    const pace = new Pace(this.#deps.clock, neverAborted);
    const items = [];
    for (const { name: scrapePool, config, targets } of [...this.#jobs.values()]) {
      const dropped = [...targets.dropped()];
      const shown = dropped.slice(0, config.keepDroppedTargets || dropped.length);
      for (const labels of shown) {
        items.push({ discoveredLabels: labels().toRecord(), scrapePool });
        if (pace.due) await pace.pause();
      }
      if (shown.length < dropped.length) items.push({ scrapePool, omitted: dropped.length - shown.length });
    }
    return items;
  }

  /** The first invalid targets of each job, in the shape of /api/v1/targets. */
  invalidTargets(): { scrapePool: string; discoveredLabels: object; error: string }[] {
    return [...this.#jobs.values()].flatMap(({ name: scrapePool, config, targets }) =>
      Array.from(Iterator.from(targets.errors).take(invalidListedMax), ([target, error]) => ({
        discoveredLabels: populateDiscoveredLabels(discoveredLabels(target), config).toRecord(),
        scrapePool,
        error,
      })),
    );
  }

  #isScrapedHere({ shard, group }: PlacedTarget): boolean {
    return group.isLocal === true || this.#owned[shard] === true;
  }

  /** Undefined for an invalid target. */
  #feedOf({ shard }: PlacedTarget): WorkerFeed | undefined {
    return shard < 0 ? undefined : this.#feeds[workerOfShard(shard, this.#deps.workers.layout)];
  }

  #sync(): TargetsSync {
    const complete = [...this.#jobs.values()].filter(({ isComplete }) => isComplete);
    return {
      shards: this.#owned.flatMap((isOwned, shard) => (isOwned ? [shard] : [])),
      completeJobs: new Set(complete.map(({ name }) => name)),
    };
  }

  #update(job: Job): void {
    // A witness scrapes nothing.
    if (this.#feeds.length === 0) return;
    this.#outdated.add(job);
    if (this.#isUpdating) return;
    this.#isUpdating = true;
    this.#updateAll().catch((error: unknown) =>
      this.#deps.log.error({ err: errorText(error) }, 'Failed to update the targets'),
    );
  }

  async #updateAll(): Promise<void> {
    const { clock } = this.#deps;
    const pace = new Pace(clock, neverAborted);
    try {
      // A job that changes again meanwhile is added to the set again, and visited again.
      for (const job of this.#outdated) {
        this.#outdated.delete(job);
        const { config, found } = job;
        const startMs = clock.monotonicMs();
        const placing = { config, shards: this.#owned.length, nextId: () => ++this.#lastId };
        // No await between the last step and #send: a shard table there would leave removed targets at their workers.
        const steps = job.targets.update(found.groups, placing);
        let step = steps.next();
        for (; !step.done; step = steps.next()) if (pace.due) await pace.pause();
        if (this.#jobs.get(job.name) !== job) continue;
        this.#send(job, step.value, found.isComplete);
        this.#reportInvalid(job);
        this.#count(job, step.value, clock.monotonicMs() - startMs);
      }
    } finally {
      this.#isUpdating = false;
    }
  }

  #send(job: Job, { added, removed }: TargetChanges, isComplete: boolean): void {
    const { name, targets } = job;
    for (const target of added) if (this.#isScrapedHere(target)) this.#feedOf(target)?.add(name, target);
    for (const target of removed) if (this.#isScrapedHere(target)) this.#feedOf(target)?.remove(name, target);
    if (job.refusal !== targets.refusal) for (const feed of this.#feeds) feed.touch(name);
    if (job.isComplete !== isComplete) for (const feed of this.#feeds) feed.sync();
    if (removed.length > collectedTargetsMin) this.#deps.clock.after(0, beginShrinking);
    job.refusal = targets.refusal;
    job.isComplete = isComplete;
  }

  #reportInvalid({ name, targets: { errors } }: Job): void {
    const problems = Problems.of(this.#deps.registry);
    problems.clear('targets_invalid', name);
    if (errors.size === 0) return;
    // Every node chooses the same example, so that the status lists the problem once.
    const [example] = [...new Set(errors.values())].sort();
    const what =
      errors.size === 1
        ? 'target, which is not scraped'
        : 'targets, which are not scraped. One of the errors';
    const message = `Job "${name}" has ${errors.size} invalid ${what}: ${example}`;
    problems.report({ code: 'targets_invalid', severity: 'warning', message }, name);
  }

  #count({ name: job, refusal }: Job, { invalid }: TargetChanges, tookMs: number): void {
    const { poolSyncs, targetsFailed, syncLength, exceededTargetLimit } = this.#metrics;
    if (invalid.length > 0)
      this.#deps.log.warn({ job, count: invalid.length, first: invalid[0] }, 'Skipping invalid targets');
    poolSyncs.inc({ scrape_job: job });
    targetsFailed.inc({ scrape_job: job }, invalid.length);
    syncLength.observe({ scrape_job: job }, tookMs / 1000);
    if (refusal !== '') exceededTargetLimit.inc();
  }
}

const placingText = (config: ScrapeConfig): string =>
  JSON.stringify({ ...config, serviceDiscoveryConfigs: [] });
