/**
 * Imports the new samples of one server while it runs. Reading all series is costly for Prometheus, so that is done
 * seldom. In between, only those series are read that the cluster does not get by itself: pushed ones and rule results.
 */
import type { ImportDeps, OwnConfig } from './deps.ts';
import { overlapMs, type Range, type TakeoverState } from './machine/state.ts';
import { seamSettings, unscrapedSelectors } from './seam_settings.ts';
import type { CopyResult } from './thread/messages.ts';
import type { Survey } from './thread/server_state.ts';

/** All series are read at most this often, and for at most a tenth of the time. */
const fullPauseMs = 60_000;
const fullPauseFactor = 10;
const quickOverlapMs = 60_000;
/** Prometheus accepts a sender's backlog up to about this age. */
const backlogMs = 3_600_000;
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
  /** The end of the last read of the unshared series. */
  #readMs: number;

  constructor(url: string, threads: FollowerThreads, deps: ImportDeps) {
    this.#url = url;
    this.#threads = threads;
    this.#deps = deps;
    this.#readMs = Math.floor(deps.clock.nowMs());
  }

  get isFullReadDue(): boolean {
    return this.#deps.clock.monotonicMs() >= this.#fullDueMs;
  }

  async takeSurvey(): Promise<Survey> {
    const { beganMs } = this.#state;
    const survey = await this.#threads.quick.run('survey', this.#url);
    const [scrapedJobs, { isVersion2 }] = [survey.targets.map(({ job }) => job), survey];
    await this.#deps.store.apply({ type: 'surveyed', beganMs, scrapedJobs, isVersion2 });
    this.survey = survey;
    return survey;
  }

  async readAll(config: OwnConfig): Promise<void> {
    const { clock, store } = this.#deps;
    const startMs = clock.monotonicMs();
    await this.takeSurvey();
    const { beganMs, sources } = this.#state;
    const source = sources.find(({ url }) => url === this.#url);
    if (source === undefined) return;
    const range = { minMs: source.followedMs - overlapMs, maxMs: Math.floor(clock.nowMs()) };
    const { sharedJobs, ...unshared } = await this.#copy('full', range, undefined, config);
    await store.apply({ type: 'surveyed', beganMs, scrapedJobs: sharedJobs });
    // Before its first scrapes, the cluster shares no series at all.
    if (!this.#awaitsScrapes) this.#unshared = unshared;
    const backlog = { minMs: source.followedMs - backlogMs, maxMs: range.minMs };
    // Until then, the import of the history reads that time.
    if (source.missing === undefined) await this.#copy('full', backlog, this.#selectors([]), config);
    await store.apply({ type: 'followed', beganMs, url: this.#url, range });
    const endMs = clock.monotonicMs();
    this.#fullDueMs = endMs + Math.max(fullPauseMs, fullPauseFactor * (endMs - startMs));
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

  #copy(
    thread: keyof FollowerThreads,
    range: Range,
    selectors: readonly string[] | undefined,
    config: OwnConfig,
  ): Promise<CopyResult> {
    const settings = seamSettings(this.#state, config, this.survey?.groups ?? [], this.#deps.isShadow);
    const seam = { ...settings, awaitsScrapes: this.#awaitsScrapes };
    return this.#threads[thread].run('copy', { from: { url: this.#url }, range, selectors, seam });
  }
}
