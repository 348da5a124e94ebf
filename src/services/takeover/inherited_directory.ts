/** Imports what the cluster still lacks from the files of a Prometheus whose data directory this node has inherited. */
import { readdirSync, statSync } from 'node:fs';
import { join } from 'node:path';
import { errorText } from '../../lib/base/index.ts';
import type { ImportDeps, OwnConfig } from './deps.ts';
import {
  backlogMs,
  type Holder,
  overlapMs,
  type Skipped,
  type TakeoverState,
  unscrapedUntil,
} from './machine/state.ts';
import { jobsOf, ruleWriters, seamSettings, targetWriters, unscrapedSelectors } from './seam_settings.ts';
import type { CopyProgress, CopyRequest } from './thread/messages.ts';
import { knownWriters } from './writers.ts';

const retryMs = 60_000;

/** When Prometheus last wrote to its WAL in this directory. Undefined if it has none there. */
export function prometheusModifiedMs(path: string): number | undefined {
  try {
    const segments = readdirSync(join(path, 'wal')).filter((name) => /^\d{8}$/.test(name));
    const newest = segments.sort().at(-1);
    return newest === undefined ? undefined : Math.floor(statSync(join(path, 'wal', newest)).mtimeMs);
  } catch {
    return undefined;
  }
}

const missingUntilMs = ({ sources }: TakeoverState): number =>
  Math.max(-1, ...sources.map(({ missing }) => missing?.maxMs ?? -1));

/** Once the takeover has begun, the series of scraped jobs are read too, because some of them may be pushed. */
function coveredOf(state: TakeoverState): CopyRequest['seam']['covered'] {
  const minMs = missingUntilMs(state) + 1;
  const followedMs = Math.min(...state.sources.map((source) => source.followedMs));
  const isComplete = state.active?.cause === 'complete';
  return {
    scrapes: { minMs, maxMs: isComplete ? state.beganMs : Math.min(state.beganMs, followedMs - overlapMs) },
    results: { minMs, maxMs: isComplete ? Number.POSITIVE_INFINITY : followedMs },
  };
}

/**
 * The directory may be that of the other replica of a pair. Its scrapes then double the imported ones, and are left out
 * by the seam. But a load balancer may have given it pushed samples at any time.
 */
function readsOf(state: TakeoverState, nowMs: number): Pick<CopyRequest, 'range' | 'selectors'>[] {
  const recentMs = state.beganMs - backlogMs;
  const missingMs = missingUntilMs(state);
  const reads = [
    { range: { minMs: recentMs, maxMs: nowMs } },
    { range: { minMs: 0, maxMs: Math.min(missingMs, recentMs - 1) } },
    {
      range: { minMs: missingMs + 1, maxMs: recentMs - 1 },
      selectors: unscrapedSelectors(state.scrapedJobs),
    },
  ];
  return reads.filter(({ range }) => range.minMs <= range.maxMs);
}

export class InheritedDirectory {
  /** Why the last attempt failed, or which files it had to skip. */
  problem: string | undefined;
  readonly #deps: ImportDeps;
  readonly #directory: string;
  readonly #modifiedMs: number;
  readonly #thread: ReturnType<ImportDeps['newThread']>;
  /** On the monotonic clock. Infinite while an attempt runs. */
  #dueMs = 0;

  constructor(directory: string, modifiedMs: number, deps: ImportDeps) {
    this.#deps = deps;
    this.#directory = directory;
    this.#modifiedMs = modifiedMs;
    this.#thread = deps.newThread({ isBulk: true });
  }

  isDue({ active, directories }: TakeoverState): boolean {
    const { cluster, clock } = this.#deps;
    const isRead = directories[cluster.nodeId] === this.#modifiedMs;
    return active !== undefined && !isRead && clock.monotonicMs() >= this.#dueMs;
  }

  /** Call when `self` has become the state's reader, which it ceases to be at the end. Never rejects. */
  async read(state: TakeoverState, config: OwnConfig, self: Holder): Promise<void> {
    const { store, clock, log, cluster, targets } = this.#deps;
    const directory = this.#directory;
    this.#dueMs = Number.POSITIVE_INFINITY;
    log.info({ directory }, "Importing the rest of the history from Prometheus' files");
    try {
      // No server may ever have listed its targets and rules.
      const own = await targets().catch(() => []);
      const writers = [
        ...targetWriters(own),
        ...ruleWriters(config.groups, config),
        ...knownWriters(cluster.raft),
      ];
      const scrapedJobs = [...state.scrapedJobs, ...jobsOf(own)];
      const seam = {
        ...seamSettings({ ...state, scrapedJobs }, writers, Infinity),
        covered: coveredOf(state),
      };
      const damage = new Set<string>();
      const from = { directory, modifiedMs: this.#modifiedMs };
      const request = { from, seam, unscrapedUntilMs: unscrapedUntil(state) };
      let skipped: Skipped | undefined;
      const onProgress = (progress: CopyProgress): void => {
        skipped ??= progress.skipped;
      };
      for (const read of readsOf(state, Math.floor(clock.nowMs())))
        for (const one of (await this.#thread.run('copy', { ...request, ...read }, onProgress)).damage)
          damage.add(one);
      if (skipped !== undefined) log.warn({ directory }, skipped.text);
      await store.apply({
        type: 'directoryRead',
        beganMs: state.beganMs,
        node: self.node,
        modifiedMs: this.#modifiedMs,
        skipped,
      });
      this.problem =
        damage.size === 0
          ? undefined
          : `Skipped damaged files of Prometheus in ${directory}: ${[...damage].join(', ')}`;
      log.info({ directory }, "Imported Prometheus' files");
    } catch (error) {
      this.problem = `Failed to import Prometheus' files in ${directory}: ${errorText(error)}`;
      log.warn({ directory, err: errorText(error) }, "Failed to import Prometheus' files; retrying");
    }
    this.#thread.stop();
    await store.apply({ type: 'readerChanged', holder: undefined, from: self }).catch(() => undefined);
    this.#dueMs = clock.monotonicMs() + retryMs;
  }

  stop(): void {
    this.#thread.stop();
  }
}
