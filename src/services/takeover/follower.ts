/**
 * Imports the new samples of one server while it runs. Reading all series is costly for Prometheus, so that is done
 * seldom. In between, only those series are read that the cluster does not get by itself: pushed ones and rule results.
 * Once the cluster has taken over, a check reads all series as far back as Prometheus can have accepted late samples.
 */
import type { ImportDeps, OwnConfig } from './deps.ts';
import {
  backlogMs,
  lateFromMs,
  overlapMs,
  type Range,
  type Source,
  type TakeoverState,
} from './machine/state.ts';
import { seamSettings, unscrapedSelectors } from './seam_settings.ts';
import type { CopyResult } from './thread/messages.ts';
import type { Survey } from './thread/server_state.ts';

/** All series are read at most this often, and for at most a tenth of the time. The same holds for the checks. */
const fullPauseMs = 60_000;
const fullPauseFactor = 10;
const quickOverlapMs = 60_000;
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
  #unshared: Pick<CopyResult, 'unsharedMetrics' | 'unsharedJobs'> = { unsharedMetrics: [], unsharedJobs: [] };
  /** On the monotonic clock. */
  #fullDueMs = 0;
  #checkDueMs = 0;
  /** The end of the last read of the unshared series. */
  #readMs: number;

  constructor(url: string, threads: FollowerThreads, deps: ImportDeps) {
    this.#url = url;
    this.#threads = threads;
    this.#deps = deps;
    this.#readMs = Math.floor(deps.clock.nowMs());
  }

  get isFullReadDue(): boolean {
    return this.#deps.clock.monotonicMs() >= this.#fullDueMs || this.#isCheckDue;
  }

  async takeSurvey(): Promise<Survey> {
    const { beganMs } = this.#state;
    const [url, { quick }] = [this.#url, this.#threads];
    // Every read of all series follows a survey.
    if (this.#source?.intake === undefined)
      await this.#deps.store.apply({ type: 'checked', beganMs, url, intake: await quick.run('intake', url) });
    const survey = await quick.run('survey', url);
    const [scrapedJobs, { isVersion2 }] = [survey.targets.map(({ job }) => job), survey];
    await this.#deps.store.apply({ type: 'surveyed', beganMs, scrapedJobs, isVersion2 });
    this.survey = survey;
    return survey;
  }

  async readAll(config: OwnConfig): Promise<void> {
    const { clock, store } = this.#deps;
    const startMs = clock.monotonicMs();
    await this.takeSurvey();
    const [{ beganMs }, source, url] = [this.#state, this.#source, this.#url];
    if (source === undefined) return;
    const range = { minMs: source.followedMs - overlapMs, maxMs: Math.floor(clock.nowMs()) };
    const intake = this.#isCheckDue ? await this.#threads.quick.run('intake', url) : undefined;
    const { sharedJobs, ...unshared } = await this.#copy('full', range, undefined, config);
    await store.apply({ type: 'surveyed', beganMs, scrapedJobs: sharedJobs });
    // Before its first scrapes, the cluster shares no series at all.
    if (!this.#awaitsScrapes) this.#unshared = unshared;
    const backlog = { minMs: source.followedMs - backlogMs, maxMs: range.minMs };
    // The first evaluations of the rules cannot wait for the first check.
    if (this.isLastRead) await this.#copy('full', backlog, this.#selectors([]), config);
    await store.apply({ type: 'followed', beganMs, url, range });
    this.#fullDueMs = this.#dueAfter(startMs);
    if (intake === undefined || source.intake === undefined) return;
    const checkMs = clock.monotonicMs();
    try {
      const late = { minMs: lateFromMs(source.intake, intake), maxMs: range.minMs };
      if (late.minMs < late.maxMs) await this.#copy('full', late, undefined, config);
      await store.apply({ type: 'checked', beganMs, url, intake, checkedMs: range.maxMs });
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
    const { schedules, ownRulesFromMs } = seamSettings(state, config, [], this.#deps.isShadow);
    const results = range.minMs < ownRulesFromMs + overlapMs ? schedules.keys() : [];
    await this.#copy('quick', range, this.#selectors([...results]), config);
    this.#readMs = Math.max(this.#readMs, maxMs);
  }

  /** Selects the unshared series, and all series of these metrics. */
  #selectors(metrics: readonly string[]): string[] {
    const [{ scrapedJobs }, { unsharedMetrics, unsharedJobs }] = [this.#state, this.#unshared];
    if (unsharedMetrics.length <= metricsMax)
      return unscrapedSelectors(scrapedJobs, [...metrics, ...unsharedMetrics]);
    return unscrapedSelectors(
      scrapedJobs.filter((job) => !unsharedJobs.includes(job)),
      metrics,
    );
  }

  get #awaitsScrapes(): boolean {
    return this.#state.active === undefined && !this.isLastRead;
  }

  get #state(): TakeoverState {
    return this.#deps.store.state as TakeoverState;
  }

  async #copy(
    thread: keyof FollowerThreads,
    range: Range,
    selectors: readonly string[] | undefined,
    config: OwnConfig,
  ): Promise<CopyResult> {
    const settings = seamSettings(this.#state, config, this.survey?.groups ?? [], this.#deps.isShadow);
    const seam = { ...settings, awaitsScrapes: this.#awaitsScrapes };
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
