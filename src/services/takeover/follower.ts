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
/** If more metrics of scraped jobs reach only Prometheus, they arrive with the reads of all series. */
const metricsMax = 500;

type Thread = ReturnType<ImportDeps['newThread']>;

export class Follower {
  /** The server's targets and rule groups when they were last read. */
  survey: Survey | undefined;
  readonly #url: string;
  readonly #deps: ImportDeps;
  readonly #thread: Thread;
  #unsharedMetrics: readonly string[] = [];
  /** On the monotonic clock. */
  #fullDueMs = 0;
  /** The end of the last read. */
  #readMs = 0;

  constructor(url: string, thread: Thread, deps: ImportDeps) {
    this.#url = url;
    this.#thread = thread;
    this.#deps = deps;
  }

  async takeSurvey(): Promise<Survey> {
    this.survey = await this.#thread.run('survey', this.#url);
    return this.survey;
  }

  /** Reads what is due. */
  follow(config: OwnConfig): Promise<void> {
    return this.#deps.clock.monotonicMs() >= this.#fullDueMs
      ? this.readAll(config)
      : this.#readUnshared(config);
  }

  async readAll(config: OwnConfig): Promise<void> {
    const { clock, store } = this.#deps;
    const startMs = clock.monotonicMs();
    const { targets } = await this.takeSurvey();
    const { beganMs, sources, scrapedJobs: known } = this.#state;
    const source = sources.find(({ url }) => url === this.#url);
    if (source === undefined) return;
    const range = { minMs: source.followedMs - overlapMs, maxMs: Math.floor(clock.nowMs()) };
    const jobs = [...new Set([...known, ...targets.map(({ job }) => job)])];
    const { sharedJobs, unsharedMetrics } = await this.#copy(range, undefined, config, jobs);
    const scrapedJobs = [...new Set([...jobs, ...sharedJobs])];
    const backlog = { minMs: Math.max(beganMs, source.followedMs) - backlogMs, maxMs: range.minMs };
    // The history includes the backlog so far.
    if (source.missing === undefined)
      await this.#copy(backlog, unscrapedSelectors(scrapedJobs), config, scrapedJobs);
    await store.apply({ type: 'followed', beganMs, url: this.#url, range, scrapedJobs });
    this.#unsharedMetrics = unsharedMetrics.length <= metricsMax ? unsharedMetrics : [];
    this.#readMs = range.maxMs;
    const endMs = clock.monotonicMs();
    this.#fullDueMs = endMs + Math.max(fullPauseMs, fullPauseFactor * (endMs - startMs));
    await this.#readUnshared(config);
  }

  async #readUnshared(config: OwnConfig): Promise<void> {
    const state = this.#state;
    const range = { minMs: this.#readMs - quickOverlapMs, maxMs: Math.floor(this.#deps.clock.nowMs()) };
    const { schedules, ownRulesFromMs } = seamSettings(state, config, [], this.#deps.isShadow);
    const results = range.minMs < ownRulesFromMs + overlapMs ? schedules.keys() : [];
    const selectors = unscrapedSelectors(state.scrapedJobs, [...results, ...this.#unsharedMetrics]);
    await this.#copy(range, selectors, config, state.scrapedJobs);
    this.#readMs = range.maxMs;
  }

  get #state(): TakeoverState {
    return this.#deps.store.state as TakeoverState;
  }

  #copy(
    range: Range,
    selectors: readonly string[] | undefined,
    config: OwnConfig,
    scrapedJobs: readonly string[],
  ): Promise<CopyResult> {
    const state = { ...this.#state, scrapedJobs };
    const seam = seamSettings(state, config, this.survey?.groups ?? [], this.#deps.isShadow);
    return this.#thread.run('copy', { from: { url: this.#url }, range, selectors, seam });
  }
}
