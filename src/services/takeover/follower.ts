/**
 * Imports the new samples of one server while it runs. Reading all series is costly for Prometheus, so that is done
 * seldom. In between, only those series are read that the cluster does not get by itself: pushed ones and rule results.
 * Once the cluster has taken over, a check reads all series as far back as Prometheus can have accepted late samples.
 */
import { memberHasVersion } from '../../cluster/index.ts';
import type { ImportDeps, OwnConfig } from './deps.ts';
import {
  backlogMs,
  lateFromMs,
  overlapMs,
  type Range,
  type Source,
  type TakeoverState,
} from './machine/state.ts';
import {
  heldMs,
  jobsOf,
  ruleWriters,
  seamSettings,
  targetWriters,
  unscrapedSelectors,
} from './seam_settings.ts';
import type { CopyResult } from './thread/messages.ts';
import { targetId, type Writer } from './thread/origins.ts';
import type { Survey } from './thread/server_state.ts';
import { knownWriters, noteWriters } from './writers.ts';

/** All series are read at most this often, and for at most a tenth of the time. The same holds for the checks. */
const fullPauseMs = 60_000;
const fullPauseFactor = 10;
const quickOverlapMs = 60_000;
/** Prometheus may go on scraping a target for this long after the cluster has dropped it. Reads of all series overlap by more. */
const reloadLagMs = 60_000;
/** If more metrics of scraped jobs reach only Prometheus, their jobs are read whole. */
const metricsMax = 500;

type Thread = ReturnType<ImportDeps['newThread']>;

export interface FollowerThreads {
  /** For the reads that rules depend on. */
  readonly quick: Thread;
  /** For reading all series. */
  readonly full: Thread;
}

export class Follower {
  /** The server's targets and rule groups when they were last read. */
  survey: Survey | undefined;
  /** The cluster has scraped all of its targets, and takes over after these reads. */
  isLastRead = false;
  readonly #url: string;
  readonly #deps: ImportDeps;
  readonly #threads: FollowerThreads;
  /** What each server has last listed, and the cluster under the empty name. All followers share it. */
  readonly #listed: Map<string, Writer[]>;
  #pushed: Pick<CopyResult, 'pushedMetrics' | 'pushedJobs'> = { pushedMetrics: [], pushedJobs: [] };
  #families: ReadonlySet<string> | undefined;
  /** On the monotonic clock. */
  #fullDueMs = 0;
  #checkDueMs = 0;
  /** The end of the last read of the unshared series. */
  #readMs: number;

  constructor(url: string, threads: FollowerThreads, listed: Map<string, Writer[]>, deps: ImportDeps) {
    this.#url = url;
    this.#threads = threads;
    this.#listed = listed;
    this.#deps = deps;
    this.#readMs = Math.floor(deps.clock.nowMs());
  }

  get isFullReadDue(): boolean {
    return this.#deps.clock.monotonicMs() >= this.#fullDueMs || this.#isCheckDue;
  }

  async takeSurvey(config: OwnConfig): Promise<Survey> {
    const { beganMs } = this.#state;
    const [url, { quick }] = [this.#url, this.#threads];
    // Every read of all series follows a survey.
    if (this.#source?.intake === undefined)
      await this.#deps.store.apply({ type: 'checked', beganMs, url, intake: await quick.run('intake', url) });
    this.survey = await this.#listWriters(config);
    return this.survey;
  }

  /** The range of a read must end before this call, so that the writer of each of its samples is known. */
  async #listWriters(config: OwnConfig): Promise<Survey> {
    const { cluster, store, targets, clock } = this.#deps;
    const [{ beganMs }, url] = [this.#state, this.#url];
    // A node that does not respond must not stop the import.
    const [survey, own] = await Promise.all([
      this.#threads.quick.run('survey', url),
      targets().catch(() => undefined),
    ]);
    const theirs = survey.targets.map(
      ({ job, instance, labelsId }): Writer => ({
        id: targetId(job, instance),
        isTheirs: true,
        labelIds: [labelsId],
      }),
    );
    const nowMs = Math.floor(clock.nowMs());
    this.#listed.set(url, [...theirs, ...ruleWriters(survey.groups, config)]);
    if (own !== undefined) this.#listed.set('', targetWriters(own));
    await noteWriters(cluster.raft, [...this.#listed.values()].flat(), nowMs);
    // A node of 0.10 does not name the jobs behind `honor_labels`.
    const isWhole = cluster.members
      .all()
      .every(({ state, meta }) => state !== 'alive' || memberHasVersion(meta, '0.11'));
    const [scrapedJobs, { isVersion2 }] = [
      [...survey.targets.map(({ job }) => job), ...jobsOf(own ?? [])],
      survey,
    ];
    await store.apply({
      type: 'surveyed',
      beganMs,
      scrapedJobs,
      isVersion2,
      listedMs: isWhole ? nowMs : undefined,
    });
    return survey;
  }

  async readAll(config: OwnConfig): Promise<void> {
    const { clock, store } = this.#deps;
    const [startMs, maxMs] = [clock.monotonicMs(), Math.floor(clock.nowMs())];
    await this.takeSurvey(config);
    const [{ beganMs }, source, url] = [this.#state, this.#source, this.#url];
    if (source === undefined) return;
    const families = await this.#threads.quick.run('families', url);
    // The check reads the samples of targets that have gone.
    this.#families = families && new Set(families).union(this.#families ?? new Set<string>());
    const range = { minMs: source.followedMs - overlapMs, maxMs };
    const intake = this.#isCheckDue ? await this.#threads.quick.run('intake', url) : undefined;
    this.#pushed = await this.#copy('full', range, undefined);
    const backlog = { minMs: source.followedMs - backlogMs, maxMs: range.minMs };
    // The first evaluations of the rules cannot wait for the first check.
    if (this.isLastRead) await this.#copy('full', backlog, this.#selectors([]));
    await store.apply({ type: 'followed', beganMs, url, range });
    this.#fullDueMs = this.#dueAfter(startMs);
    if (intake === undefined || source.intake === undefined) return;
    const checkMs = clock.monotonicMs();
    try {
      const late = { minMs: lateFromMs(source.intake, intake), maxMs: range.minMs };
      if (late.minMs < late.maxMs) await this.#copy('full', late, undefined);
      // Newer samples may have been left to the next read.
      await store.apply({ type: 'checked', beganMs, url, intake, checkedMs: maxMs - heldMs });
    } finally {
      // A check begins with a read of all series, so the next one waits for that to be due.
      this.#fullDueMs += clock.monotonicMs() - checkMs;
      this.#checkDueMs = Math.max(this.#dueAfter(checkMs), this.#fullDueMs);
    }
  }

  /** When work that began at `startMs` and ends now may be repeated. */
  #dueAfter(startMs: number): number {
    const endMs = this.#deps.clock.monotonicMs();
    return endMs + Math.max(fullPauseMs, fullPauseFactor * (endMs - startMs));
  }

  get #isCheckDue(): boolean {
    return this.#state.active !== undefined && this.#deps.clock.monotonicMs() >= this.#checkDueMs;
  }

  get #source(): Source | undefined {
    return this.#state.sources.find(({ url }) => url === this.#url);
  }

  /** Does nothing before the first survey, which names the scraped jobs. */
  async readUnshared(config: OwnConfig): Promise<void> {
    if (this.survey === undefined) return;
    const [state, maxMs] = [this.#state, Math.floor(this.#deps.clock.nowMs())];
    // The time of a longer outage comes with the next read of all series.
    const range = { minMs: Math.max(this.#readMs, maxMs - overlapMs) - quickOverlapMs, maxMs };
    await this.#listWriters(config);
    const hasResults = range.minMs < (state.active?.sinceMs ?? Infinity) + overlapMs;
    const results = hasResults
      ? knownWriters(this.#deps.cluster.raft).flatMap(({ rule }) => rule?.metric ?? [])
      : [];
    await this.#copy('quick', range, this.#selectors([...new Set(results)]));
    this.#readMs = Math.max(this.#readMs, maxMs);
  }

  /** Selects the pushed series, and all series of these metrics. `up` tells the scraped ones among them. */
  #selectors(metrics: readonly string[]): string[] {
    const [{ scrapedJobs }, { pushedMetrics, pushedJobs }] = [this.#state, this.#pushed];
    if (pushedMetrics.length <= metricsMax)
      return unscrapedSelectors(scrapedJobs, ['up', ...metrics, ...pushedMetrics]);
    return unscrapedSelectors(
      scrapedJobs.filter((job) => !pushedJobs.includes(job)),
      ['up', ...metrics],
    );
  }

  get #state(): TakeoverState {
    return this.#deps.store.state as TakeoverState;
  }

  async #copy(
    thread: keyof FollowerThreads,
    range: Range,
    selectors: readonly string[] | undefined,
  ): Promise<CopyResult> {
    const { cluster, clock } = this.#deps;
    const seam = {
      ...seamSettings(this.#state, knownWriters(cluster.raft), clock.nowMs()),
      families: this.#families,
      decidedUntilMs: range.minMs + reloadLagMs,
    };
    const { beganMs } = this.#state;
    const result = await this.#threads[thread].run('copy', {
      from: { url: this.#url },
      range,
      selectors,
      seam,
    });
    const [damage] = result.damage;
    if (damage !== undefined) await this.#deps.store.apply({ type: 'damaged', beganMs, damage });
    return result;
  }
}
