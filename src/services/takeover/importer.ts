/**
 * The work of the one node that imports from the servers. The history, the new samples and the alerts have loops of their
 * own, so that a long read delays none of the others.
 */
import { inBatches } from '../../alerts/state/index.ts';
import { errorText, repeat, type Timer } from '../../lib/base/index.ts';
import { type KnownGap, withGap } from '../../lib/model/index.ts';
import type { ImportDeps, OwnConfig } from './deps.ts';
import { Follower, type FollowerThreads } from './follower.ts';
import { HistoryImport } from './history_import.ts';
import { hasHistory, isEmpty, type TakeoverState } from './machine/state.ts';
import { missingAlertmanager, missingRules, TargetComparison } from './obstacles.ts';
import type { Writer } from './thread/origins.ts';
import type { Survey } from './thread/server_state.ts';

const tickMs = 500;
const retryMs = 5_000;
/** New samples and alerts are read three times in an evaluation interval, within these limits. */
const pauseMs = { min: 500, max: 5_000 };
/** A loop pauses for this many times as long as its last turn took, up to the limit, so Prometheus is mostly left alone. */
const pauseFactor = 3;
const pauseMsMax = 30_000;
/** The longest wait for the first scrape of every target. Prometheus' samples stand in for those of slower ones. */
const firstScrapesMsMax = 120_000;
/** Until then, a job without targets is more likely waiting for its discovery than missing. */
const discoveryMs = 30_000;

type Turn = (state: TakeoverState, config: OwnConfig, urls: readonly string[]) => Promise<void>;

export class Importer {
  readonly #deps: ImportDeps;
  /** The servers that respond as Prometheus. */
  readonly #responding: () => readonly string[];
  readonly #threads: FollowerThreads;
  readonly #history: HistoryImport;
  readonly #followers = new Map<string, Follower>();
  readonly #listed = new Map<string, Writer[]>();
  readonly #targets = new TargetComparison();
  readonly #compared = new WeakSet<Survey>();
  readonly #timers: readonly Timer[];
  readonly #startedMs: number;
  readonly #errors = new Map<string, string>();
  #obstacles: readonly string[] = [];
  /** The copies of the alerts are committed in the order in which they were read. */
  #copying: Promise<unknown> = Promise.resolve();
  /** How long the last look for obstacles took. */
  #surveyMs = 0;
  #hasCopied = false;
  #isStopped = false;

  constructor(deps: ImportDeps, responding: () => readonly string[]) {
    this.#deps = deps;
    this.#responding = responding;
    this.#threads = { quick: deps.newThread({ isBulk: false }), full: deps.newThread({ isBulk: true }) };
    this.#history = new HistoryImport(deps, (url, config) => this.#followerOf(url).takeSurvey(config));
    this.#startedMs = deps.clock.monotonicMs();
    const paced = (tookMs: number): number => {
      const shareMs = (deps.config()?.intervalDefaultMs ?? 0) / 3;
      return Math.max(
        pauseMs.min,
        Math.min(pauseMs.max, shareMs),
        Math.min(pauseMsMax, pauseFactor * tookMs),
      );
    };
    const afterHistory = (): number => {
      const { error, obstacles } = this.#history.report;
      return error === undefined && obstacles.length === 0 ? tickMs : retryMs;
    };
    this.#timers = [
      this.#loop('import the history', afterHistory, (...turn) => this.#history.run(...turn)),
      this.#loop(
        'import new samples',
        () => paced(this.#surveyMs),
        (...turn) => this.#catchUp(...turn),
      ),
      this.#loop('import pushed samples', paced, (_, config, urls) => this.#readUnshared(config, urls)),
      this.#loop('copy the alerts', paced, (_, config, urls) => this.#copyAlerts(config, urls)),
      this.#loop(
        'record the progress',
        () => 2 * tickMs,
        (state) => this.#publish(state),
      ),
    ];
  }

  stop(): void {
    this.#isStopped = true;
    for (const timer of this.#timers) timer.cancel();
    for (const part of [this.#history, this.#threads.quick, this.#threads.full]) part.stop();
  }

  #loop(what: string, pauseAfter: (tookMs: number) => number, turn: Turn): Timer {
    const { clock, store, config, log } = this.#deps;
    let nextMs = 0;
    const run = async (): Promise<void> => {
      const [state, own, startMs] = [store.state, config(), clock.monotonicMs()];
      try {
        if (state !== undefined && own !== undefined) await turn(state, own, this.#responding());
        this.#errors.delete(what);
        nextMs = pauseAfter(clock.monotonicMs() - startMs);
      } catch (error) {
        if (!this.#errors.has(what) && !this.#isStopped && this.#responding().length > 0)
          log.warn({ err: errorText(error) }, `Failed to ${what}; retrying`);
        this.#errors.set(what, `Failed to ${what}: ${errorText(error)}`);
        // The time was spent on retries or a timeout, and says nothing about the load.
        nextMs = pauseAfter(tickMs);
      }
    };
    return repeat(clock, () => nextMs, run);
  }

  #followerOf(url: string): Follower {
    const follower = this.#followers.get(url) ?? new Follower(url, this.#threads, this.#listed, this.#deps);
    this.#followers.set(url, follower);
    return follower;
  }

  async #readUnshared(config: OwnConfig, urls: readonly string[]): Promise<void> {
    for (const url of urls) await this.#followerOf(url).readUnshared(config);
  }

  /** Reads all series when that is due, and a last time before it lets the cluster take over. */
  async #catchUp(state: TakeoverState, config: OwnConfig, urls: readonly string[]): Promise<void> {
    const { store, clock } = this.#deps;
    const startMs = clock.monotonicMs();
    const isLast = state.active === undefined && (await this.#mayTakeOver(state, config, urls));
    this.#surveyMs = clock.monotonicMs() - startMs;
    for (const follower of urls.map((url) => this.#followerOf(url))) {
      follower.isLastRead = isLast;
      if (isLast || follower.isFullReadDue)
        await follower.readAll(config).finally(() => this.#threads.full.stop());
    }
    if (!isLast) return;
    await this.#readUnshared(config, urls);
    await this.#copyAlerts(config, urls);
    await store.apply({ type: 'caughtUp', beganMs: state.beganMs, nowMs: Math.floor(clock.nowMs()) });
  }

  /** Also notes the obstacles. While the history is imported, it looks for them only after each read of all series. */
  async #mayTakeOver(state: TakeoverState, config: OwnConfig, urls: readonly string[]): Promise<boolean> {
    const isDue = hasHistory(state) && state.sources.every((one) => isEmpty(one) || urls.includes(one.url));
    const followers = urls.map((url) => this.#followerOf(url));
    if (isDue) for (const follower of followers) await follower.takeSurvey(config);
    const surveys = followers.flatMap(({ survey }) => survey ?? []);
    if (surveys.every((survey) => this.#compared.has(survey))) return isDue;
    const { targets, withoutAlertmanager, clock } = this.#deps;
    const [own, elapsedMs] = [await targets(), clock.monotonicMs() - this.#startedMs];
    const ofTargets = this.#targets.obstacles(
      surveys.flatMap((survey) => survey.targets),
      own,
      elapsedMs,
    );
    const unreaching = surveys.some((survey) => survey.hasAlertmanager) ? await withoutAlertmanager() : [];
    const ofRules = new Set(surveys.flatMap((survey) => missingRules(survey, config)));
    const isDiscovered = isDue || elapsedMs > discoveryMs;
    this.#obstacles = [
      ...ofRules,
      ...(isDiscovered ? [...ofTargets, ...missingAlertmanager(unreaching)] : []),
    ];
    if (isDiscovered) for (const survey of surveys) this.#compared.add(survey);
    const isScraping = elapsedMs > firstScrapesMsMax || own.every(({ health }) => health !== 'unknown');
    return isDue && isScraping && this.#obstacles.length === 0;
  }

  #copyAlerts({ groups, intervalDefaultMs }: OwnConfig, urls: readonly string[]): Promise<void> {
    const { cluster, store, log } = this.#deps;
    const isWanted = (): boolean => store.state?.active === undefined && !this.#isStopped;
    const copy = async (): Promise<void> => {
      // The alerts of a server that is silent must stay.
      const isWhole = store.state?.sources.every(
        ({ url, seenMs }) => seenMs === undefined || urls.includes(url),
      );
      if (!isWanted() || urls.length === 0 || !isWhole) return;
      const entries = [...cluster.raft.keyed('rule').entries()];
      const all = await this.#threads.quick.run('alerts', { urls, groups, intervalDefaultMs, entries });
      for (const updates of inBatches(all))
        if (isWanted()) await cluster.raft.propose({ kind: 'updateEntries', updates });
      if (!this.#hasCopied)
        log.info({}, 'Copied the alerts of Prometheus; the copy is kept current until the takeover');
      this.#hasCopied = true;
    };
    const copied = this.#copying.then(copy);
    this.#copying = copied.catch(() => undefined);
    return copied;
  }

  async #publish(state: TakeoverState): Promise<void> {
    const { store, gaps } = this.#deps;
    const { beganMs, active } = state;
    // The takeover is over, and holds no memory any more.
    if (active !== undefined && this.#responding().length === 0) this.#threads.quick.stop();
    const missing = missingHistory(state);
    const text = JSON.stringify(missing);
    if (text !== state.recordedGaps) {
      await gaps.change((all) =>
        missing.reduce(
          withGap,
          all.filter(({ cause }) => cause !== 'not_imported'),
        ),
      );
      await store.apply({ type: 'gapsRecorded', beganMs, gaps: text });
    }
    const { report } = this.#history;
    const obstacles = [...report.obstacles, ...(active === undefined ? this.#obstacles : [])];
    const [error] =
      report.error === undefined ? this.#errors.values() : [`Failed to import the history: ${report.error}`];
    await store.apply({ type: 'reported', beganMs, report: { ...report, obstacles, error } });
  }
}

/** Later samples that are missing come from a Prometheus that ran beside the cluster, which has its own. */
function missingHistory({ sources, beganMs }: TakeoverState): KnownGap[] {
  return sources.flatMap((source) => {
    const { minMs = 0, maxMs = -1 } = isEmpty(source) ? {} : (source.missing ?? {});
    const toMs = Math.min(maxMs, beganMs);
    return minMs <= toMs ? { cause: 'not_imported', fromMs: minMs, toMs } : [];
  });
}
