/** Runs one rule unit test in virtual time, with the same engine and rule groups as a node. */

import {
  defaultResendDelayMs,
  defaultRestoreOptions,
  RuleGroup,
  type RuleGroupConfig,
  standaloneDeps,
  type VectorSample,
} from '../../alerts/rules/index.ts';
import { errorText, silentLogger, systemClock } from '../../lib/base/index.ts';
import { formatDuration, Labels, quoteGo } from '../../lib/model/index.ts';
import { Engine, type EngineFeatures } from '../../query/promql/index.ts';
import { alertMismatch, sampleMismatch } from './compare.ts';
import type { Point } from './series_line.ts';
import type { AlertCase, QueryCase, RuleTest, TestFile } from './test_file.ts';
import { TestStorage } from './test_storage.ts';

interface RunOptions {
  readonly file: TestFile;
  readonly groups: readonly RuleGroupConfig[];
  readonly features: EngineFeatures;
  readonly asDiff: boolean;
  /** Receives all series at the end of the test. */
  readonly debug: ((text: string) => void) | undefined;
}

const limits = { samplesMax: 50_000_000, timeoutMs: 100_000, lookbackMs: 300_000 };
const evaluationsMax = 10_000_000;
const seriesPointsMax = 10_000_000;

/** Resolves with one description per failure. */
export function runRuleTest(test: RuleTest, options: RunOptions): Promise<string[]> {
  return new TestRun(test, options).run();
}

class TestRun {
  readonly #test: RuleTest;
  readonly #options: RunOptions;
  readonly #storage = new TestStorage();
  readonly #engine: Engine;
  readonly #groups: readonly RuleGroup[];
  readonly #failures: string[] = [];
  /** The series that have points left, by their labels. */
  readonly #input = new Map<string, { readonly labels: Labels; readonly points: Iterator<Point> }>();
  #loadedPoints = 0;

  constructor(test: RuleTest, options: RunOptions) {
    const { file, features, groups } = options;
    this.#test = test;
    this.#options = options;
    // As in promtool, the last definition of a series replaces the others.
    for (const { labels, points } of test.series)
      this.#input.set(labels.key(), { labels, points: points[Symbol.iterator]() });
    this.#engine = new Engine({
      limits,
      features,
      subqueryStepMs: file.evaluationIntervalMs,
      clock: systemClock,
    });
    const rank = ({ name }: RuleGroupConfig): number => Math.max(0, file.groupOrder.indexOf(name));
    this.#groups = groups.toSorted((a, b) => rank(a) - rank(b)).map((config) => this.#createGroup(config));
  }

  async run(): Promise<string[]> {
    if (await this.#evaluateRules()) {
      for (const queryCase of this.#test.queryCases) await this.#checkQuery(queryCase);
    }
    this.#options.debug?.(this.#storage.dump());
    return this.#failures;
  }

  #createGroup(config: RuleGroupConfig): RuleGroup {
    const { externalLabels, externalUrl } = this.#test;
    return new RuleGroup(
      // As in promtool, every group is evaluated at the test file's interval.
      { ...config, intervalMs: 0 },
      {
        defaultIntervalMs: this.#options.file.evaluationIntervalMs,
        defaultQueryOffsetMs: 0,
        resendDelayMs: defaultResendDelayMs,
        outgoing: {
          externalLabels: Labels.fromRecord(externalLabels),
          externalUrl,
          relabel: (labels) => labels,
        },
        restore: defaultRestoreOptions,
      },
      {
        ...standaloneDeps(),
        query: async (expr, timeMs) => ({
          vector: await this.#query(expr, timeMs),
          incomplete: false,
          warnings: [],
        }),
        append: async (batch) => this.#storage.append(batch),
        sendAlerts: () => Promise.resolve(undefined),
        clock: systemClock,
        log: silentLogger,
      },
    );
  }

  /** Returns false if a rule failed, which ends the test. */
  async #evaluateRules(): Promise<boolean> {
    const { alertCases, queryCases, startMs } = this.#test;
    const stepMs = this.#options.file.evaluationIntervalMs;
    const endMs = Math.max(0, ...[...alertCases, ...queryCases].map(({ evalTimeMs }) => evalTimeMs));
    if (endMs / stepMs > evaluationsMax) {
      throw new Error(
        `eval_time ${formatDuration(endMs)} needs more than ${evaluationsMax} evaluations; raise evaluation_interval`,
      );
    }
    const casesByStep = Map.groupBy(alertCases, ({ evalTimeMs }) => evalTimeMs - (evalTimeMs % stepMs));
    for (let elapsedMs = 0; elapsedMs <= endMs; elapsedMs += stepMs) {
      this.#loadInput(elapsedMs);
      for (const group of this.#groups)
        await group.evaluate(startMs + elapsedMs, new AbortController().signal);
      const failed = this.#groups
        .flatMap(({ rules }) => rules)
        .filter(({ status }) => status.health === 'err');
      for (const { name, status } of failed)
        this.#fail(`rule: ${name}`, elapsedMs, ` err: ${status.lastError}`);
      if (failed.length > 0) return false;
      for (const alertCase of casesByStep.get(elapsedMs) ?? []) this.#checkAlerts(alertCase);
    }
    return true;
  }

  /** Input is loaded step by step, so that rules cannot see future samples. */
  #loadInput(elapsedMs: number): void {
    const intervalMs = this.#test.intervalMs || this.#options.file.evaluationIntervalMs;
    const from = this.#loadedPoints;
    this.#loadedPoints = Math.floor(elapsedMs / intervalMs) + 1;
    for (const [key, { labels, points }] of this.#input) {
      for (let i = from; i < this.#loadedPoints; i++) {
        const next = points.next();
        if (next.done === true) {
          this.#input.delete(key);
          break;
        }
        if (i === seriesPointsMax)
          throw new Error(
            `${labels} has more than ${seriesPointsMax} points before eval_time; raise interval`,
          );
        this.#storage.add(labels, this.#test.startMs + i * intervalMs, next.value);
      }
    }
  }

  #checkAlerts(alertCase: AlertCase): void {
    const rules = this.#groups
      .flatMap((group) => group.alertingRules)
      .filter(({ name }) => name === alertCase.alertname);
    const firing = rules.flatMap(({ alerts }) => alerts).filter(({ state }) => state === 'firing');
    const mismatch = alertMismatch(alertCase, firing, this.#options.asDiff);
    if (mismatch !== undefined)
      this.#fail(`alertname: ${alertCase.alertname}`, alertCase.evalTimeMs, mismatch);
  }

  async #checkQuery({ expr, evalTimeMs, samples }: QueryCase): Promise<void> {
    const { file, asDiff } = this.#options;
    const mismatch = await this.#query(expr, this.#test.startMs + evalTimeMs).then(
      (got) => sampleMismatch(samples, got, { fuzzy: file.fuzzyCompare, asDiff }),
      (error: unknown) => ` err: ${errorText(error)}`,
    );
    if (mismatch !== undefined) this.#fail(`expr: ${quoteGo(expr)}`, evalTimeMs, mismatch);
  }

  #fail(subject: string, elapsedMs: number, detail: string): void {
    this.#failures.push(`${subject}, time: ${formatDuration(elapsedMs)},${detail}`);
  }

  async #query(expr: string, timeMs: number): Promise<readonly VectorSample[]> {
    const range = { startMs: timeMs, endMs: timeMs, stepMs: 1, instant: true };
    const { value } = await this.#engine.evaluate(
      expr,
      range,
      { storage: this.#storage },
      new AbortController().signal,
    );
    if (value.type === 'scalar') return [{ labels: Labels.empty, value: value.value }];
    if (value.type !== 'vector') throw new Error('rule result is not a vector or scalar');
    return value.labels.map((labels, i) => {
      const histogram = value.histograms?.[i];
      return { labels, value: value.values[i] as number, ...(histogram ? { histogram } : {}) };
    });
  }
}
