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
import { forgottenRetention, lackOfRoom, neededBytes, roomBytes } from './obstacles.ts';
import { seamSettings } from './seam_settings.ts';
import type { CopyProgress } from './thread/messages.ts';
import type { Survey } from './thread/server_state.ts';

const roomCheckMs = 10_000;
const fullText = "The import has stopped, because a node's disk is 90% full";

export class HistoryImport {
  report: Report = { obstacles: [] };
  readonly #deps: ImportDeps;
  readonly #survey: (url: string) => Promise<Survey>;
  readonly #thread: ReturnType<ImportDeps['newThread']>;

  constructor(deps: ImportDeps, survey: (url: string) => Promise<Survey>) {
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
      this.report = { obstacles: obstacle === undefined ? [] : [obstacle] };
      if (obstacle === undefined) await this.#copy(left[0].url, left[0].missing, state, config, left.length);
    } catch (error) {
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

  /** Why the cluster cannot keep the whole history. A cluster that has gone ahead imports as much as fits. */
  async #obstacle(
    left: readonly { readonly url: string; readonly missing: Range }[],
    config: OwnConfig,
    isActive: boolean,
  ): Promise<string | undefined> {
    if (isActive) return (await this.#room()) > 0 ? undefined : fullText;
    let needed = 0;
    for (const { url, missing } of left) {
      // A proxy may hide /metrics. The import then still stops before a disk is full.
      const size = await this.#thread.run('size', url).catch(() => undefined);
      if (size === undefined) continue;
      const nowMs = this.#deps.clock.nowMs();
      const forgotten = forgottenRetention(size, missing, config, nowMs);
      if (forgotten !== undefined) return forgotten;
      needed += neededBytes(size, missing, config.retentionMs, nowMs);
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
    const { store, clock, log, isShadow } = this.#deps;
    const [{ beganMs, sources }, startMs] = [state, clock.monotonicMs()];
    let skipped: Skipped | undefined;
    const commit = (minMs: number, oldestMs: number): Promise<void> =>
      store.apply({
        type: 'imported',
        beganMs,
        url,
        range: { ...range, minMs },
        oldestMs: Math.max(0, oldestMs),
        skipped,
      });
    const onProgress = (progress: CopyProgress): void => {
      const { completeFromMs, oldestMs, share, retryReason } = progress;
      if (skipped === undefined && progress.skipped !== undefined) log.warn({ url }, progress.skipped.text);
      skipped ??= progress.skipped;
      // The next commit includes this one.
      commit(completeFromMs, oldestMs).catch(() => undefined);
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
      const { groups } = await this.#survey(url);
      const seam = seamSettings(store.state ?? state, config, groups, isShadow);
      await this.#thread.run(
        'copy',
        { from: { url }, range, seam, unscrapedUntilMs: unscrapedUntil(state) },
        onProgress,
      );
    } finally {
      roomCheck.cancel();
    }
    await commit(range.minMs, 0);
    log.info({ url }, 'Imported the history of Prometheus');
  }
}
