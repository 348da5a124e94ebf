/** Imports the missing history of the servers, one after the other and newest first. */
import { errorText, repeat } from '../../lib/base/index.ts';
import type { ImportDeps, OwnConfig } from './deps.ts';
import {
  type Range,
  type Report,
  type Skipped,
  type TakeoverState,
  unscrapedUntil,
} from './machine/state.ts';
import { forgottenRetention, lackOfRoom, lostHistory, neededBytes, roomBytes } from './obstacles.ts';
import { seamSettings } from './seam_settings.ts';
import type { CopyProgress } from './thread/messages.ts';
import { knownWriters } from './writers.ts';

const roomCheckMs = 10_000;
const fullText = "The import has stopped, because a node's disk is 90% full";

export class HistoryImport {
  report: Report = { obstacles: [] };
  readonly #deps: ImportDeps;
  readonly #survey: (url: string, config: OwnConfig) => Promise<unknown>;
  readonly #thread: ReturnType<ImportDeps['newThread']>;
  /** The oldest sample that the default retention would drop, once an attempt has found one. */
  #forgottenMs: number | undefined;
  #hasLoss = false;

  constructor(deps: ImportDeps, survey: (url: string, config: OwnConfig) => Promise<unknown>) {
    this.#deps = deps;
    this.#survey = survey;
    this.#thread = deps.newThread({ isBulk: true });
  }

  /** Imports from those of the `urls` that have history left, and resolves when that has ended or failed. */
  async run(state: TakeoverState, config: OwnConfig, urls: readonly string[]): Promise<void> {
    const left = state.sources.flatMap(({ url, missing }) =>
      missing && urls.includes(url) ? { url, missing } : [],
    );
    if (left[0] === undefined) {
      this.report = { obstacles: [] };
      return;
    }
    try {
      const obstacle = await this.#obstacle(left, config, state.active !== undefined);
      // An obstacle that only an attempt finds stays in the status during the next one.
      if (obstacle !== undefined || !this.#hasLoss)
        this.report = { obstacles: obstacle === undefined ? [] : [obstacle] };
      if (obstacle === undefined) await this.#copy(left[0].url, left[0].missing, state, config, left.length);
    } catch (error) {
      if (this.#isForgotten(config, state.active !== undefined)) return;
      this.report = { obstacles: [], error: errorText(error) };
      this.#deps.log.warn({ err: errorText(error) }, 'Failed to import the history; retrying');
    } finally {
      this.#thread.stop();
    }
  }

  stop(): void {
    this.#thread.stop();
  }

  async #room(retentionBytes?: number): Promise<number> {
    const { capacity, cluster } = this.#deps;
    return roomBytes(await capacity(), cluster.shards.table()?.shards.length ?? 1, retentionBytes);
  }

  #isForgotten({ isDefaultRetention }: OwnConfig, isActive: boolean): boolean {
    return this.#forgottenMs !== undefined && isDefaultRetention && !isActive;
  }

  /** Why the cluster cannot keep the whole history. A cluster that has gone ahead imports as much as fits. */
  async #obstacle(
    left: readonly { readonly url: string; readonly missing: Range }[],
    config: OwnConfig,
    isActive: boolean,
  ): Promise<string | undefined> {
    if (isActive) return (await this.#room()) > 0 ? undefined : fullText;
    const nowMs = this.#deps.clock.nowMs();
    if (this.#isForgotten(config, isActive))
      return forgottenRetention(nowMs - (this.#forgottenMs as number), config.retentionMs);
    let needed = 0;
    for (const { url, missing } of left) {
      // A proxy may hide /metrics. The import then still stops before a disk is full.
      const size = await this.#thread.run('size', url).catch(() => undefined);
      if (size !== undefined) needed += neededBytes(size, missing, config.retentionMs, nowMs);
    }
    // Nodes report their sizes some seconds after the start, which a server without blocks need not wait for.
    if (needed === 0) return undefined;
    const room = await this.#room(config.retentionBytes);
    return needed > room ? lackOfRoom(needed, room) : undefined;
  }

  async #copy(
    url: string,
    range: Range,
    state: TakeoverState,
    config: OwnConfig,
    servers: number,
  ): Promise<void> {
    const { store, clock, log, cluster } = this.#deps;
    const [{ beganMs, sources }, startMs] = [state, clock.monotonicMs()];
    let skipped: Skipped | undefined;
    const commit = (minMs: number, oldestMs: number, start?: CopyProgress['start']): Promise<void> =>
      store.apply({
        type: 'imported',
        beganMs,
        url,
        range: { ...range, minMs },
        oldestMs: Math.max(0, oldestMs),
        start,
        skipped,
      });
    const onProgress = (progress: CopyProgress): void => {
      const { completeFromMs, oldestMs, share, start, damage, retryReason } = progress;
      this.#forgottenMs = progress.skipped?.oldestMs;
      if (this.#isForgotten(config, state.active !== undefined)) {
        this.#thread.stop();
        return;
      }
      if (skipped === undefined && progress.skipped !== undefined) log.warn({ url }, progress.skipped.text);
      skipped ??= progress.skipped;
      if (damage !== undefined) store.apply({ type: 'damaged', beganMs, damage }).catch(() => undefined);
      // The next commit includes this one.
      commit(completeFromMs, oldestMs, start).catch(() => undefined);
      const whole = beganMs - Math.max(oldestMs, range.minMs);
      const resumed = Math.max(0, (beganMs - range.maxMs) / whole) || 0;
      const done = (sources.length - servers + resumed + share * (1 - resumed)) / sources.length;
      const secondsLeft = Math.ceil((((clock.monotonicMs() - startMs) / 1000) * (servers - share)) / share);
      this.report = {
        obstacles: [],
        error: retryReason,
        percent: Math.min(99, Math.floor(100 * done)),
        ...(share > 0 && { secondsLeft }),
      };
    };
    const roomCheck = repeat(clock, roomCheckMs, async (signal) => {
      if ((await this.#room().catch(() => 1)) === 0 && !signal.aborted) this.#thread.stop(fullText);
    });
    try {
      await this.#survey(url, config);
      const seam = seamSettings(store.state ?? state, knownWriters(cluster.raft), clock.nowMs());
      const verification = { start: sources.find((source) => source.url === url)?.start };
      const request = { from: { url }, range, seam, verification, unscrapedUntilMs: unscrapedUntil(state) };
      const { loss, damage, agreement } = await this.#thread.run('copy', request, onProgress);
      if (loss !== undefined && !this.#hasLoss)
        log.warn({ url, err: loss }, 'Failed to import the history; retrying');
      this.#hasLoss = loss !== undefined;
      if (loss !== undefined) {
        this.report = { obstacles: [lostHistory(loss, state.active !== undefined)] };
        return;
      }
      if (damage[0] !== undefined) await store.apply({ type: 'damaged', beganMs, damage: damage[0] });
      await commit(range.minMs, 0);
      log.info({ url, ...agreement }, 'Imported the history of Prometheus');
    } finally {
      roomCheck.cancel();
    }
  }
}
