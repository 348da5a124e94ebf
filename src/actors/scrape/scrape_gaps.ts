/**
 * Finds the time ranges in which no node scraped a shard. A target's first scrape on this node, or its first
 * after a pause, is compared with the previous scrape. The comparison waits until the replica is complete,
 * because another node may have scraped meanwhile.
 */
import type { Target } from '../../collect/scrape/index.ts';
import { type Clock, errorText, type Logger } from '../../lib/base/index.ts';
import { type KnownGap, missedBetween } from '../../lib/model/index.ts';
import type { ClusterView, HostedShards } from '../../storage/shards/index.ts';
import { lastScrape } from './missed_scrape.ts';

/** Time for the scrapes that were in flight, and for the nodes that are starting. */
const settleMs = 10_000;
/**
 * One node scrapes all targets of a shard, so checking a few is enough. More are checked only if these have
 * no previous scrape.
 */
const foundMax = 3;
const suspectsMax = 32;
/** How far back to search for the previous scrape, tried in this order. */
const reachesMs = [600_000, 3 * 3_600_000, 7 * 86_400_000, Number.POSITIVE_INFINITY];

interface Deps {
  readonly view: ClusterView;
  readonly hosted: Pick<HostedShards, 'store'>;
  readonly shardOf: (target: Target) => number;
  readonly reportGap: (gap: KnownGap) => void;
  readonly clock: Clock;
  readonly log: Logger;
}

interface Suspect {
  readonly target: Target;
  /** The timestamp of the scrape that may follow a gap. */
  readonly timestampMs: number;
  /** This is the first scrape with this configuration, so the interval may have been longer before. */
  readonly isFirst: boolean;
}

export class ScrapeGaps {
  readonly #deps: Deps;
  /** On the monotonic clock. */
  readonly #startedMs: number;
  /** Keyed by the target's shard at the time it was recorded. */
  readonly #suspects = new Map<number, Suspect[]>();

  constructor(deps: Deps) {
    this.#deps = deps;
    this.#startedMs = deps.clock.monotonicMs();
  }

  /**
   * Returns a function to call with each stored scrape of the target. `isNew`: no node has scraped it before.
   */
  watch(target: Target, isNew: boolean): (timestampMs: number) => void {
    const schedule = { intervalMs: target.intervalMs, startedMs: 0 };
    let lastMs = isNew ? Number.NaN : 0;
    return (timestampMs) => {
      if (lastMs >= 0 && missedBetween(lastMs, timestampMs, schedule) !== undefined)
        this.#note({ target, timestampMs, isFirst: lastMs === 0 });
      lastMs = timestampMs;
    };
  }

  #note(suspect: Suspect): void {
    const shard = this.#deps.shardOf(suspect.target);
    const known = this.#suspects.get(shard);
    if (known === undefined) {
      this.#suspects.set(shard, [suspect]);
      this.#checkLater(shard);
    } else if (known.length < suspectsMax) known.push(suspect);
  }

  #checkLater(shard: number): void {
    const { clock, log } = this.#deps;
    clock.after(settleMs, () =>
      this.#check(shard).catch((error: unknown) =>
        log.warn({ shard, err: errorText(error) }, 'Failed to look for a gap in the scrapes'),
      ),
    );
  }

  async #check(noted: number): Promise<void> {
    const { view, hosted, shardOf, clock, reportGap } = this.#deps;
    const suspects = this.#suspects.get(noted) ?? [];
    if (!suspects.every(({ target }) => this.#isSettled(shardOf(target)))) return this.#checkLater(noted);
    this.#suspects.delete(noted);
    const startedMs = clock.nowMs() - clock.monotonicMs() + this.#startedMs;
    let found = 0;
    for (const { target, timestampMs, isFirst } of suspects) {
      const [shard, of] = [shardOf(target), view.table.shards.length];
      // A timestamp in the future comes from a wrong clock.
      if (found === foundMax || timestampMs > clock.nowMs()) continue;
      const before = (timeMs: number): ReturnType<typeof lastScrape> =>
        previousScrape(target, timeMs, () => hosted.store(shard));
      const last = await before(timestampMs);
      if (last === undefined || last.isStale) continue;
      found++;
      const missedAt = (intervalMs: number): ReturnType<typeof missedBetween> =>
        missedBetween(last.timestampMs, timestampMs, { intervalMs, startedMs });
      const range = missedAt(target.intervalMs);
      if (range === undefined) continue;
      const earlier = isFirst ? await before(last.timestampMs) : undefined;
      if (earlier !== undefined && missedAt(last.timestampMs - earlier.timestampMs) === undefined) continue;
      reportGap({ cause: 'not_scraped', ...range, shards: { numbers: [shard], of } });
    }
  }

  /** Whether this node has all samples of the shard, or is no longer one of its replicas. */
  #isSettled(shard: number): boolean {
    const { hasQuorum, isSplitting, state, table, self } = this.#deps.view;
    const { replicas = [], inSync = [], holders = [] } = table.shards[shard] ?? {};
    if (!hasQuorum || isSplitting || (state.unlisted?.length ?? 0) > 0) return false;
    return holders.length === 0 && (inSync.includes(self) || !replicas.includes(self));
  }
}

async function previousScrape(
  target: Target,
  beforeMs: number,
  store: Parameters<typeof lastScrape>[0]['store'],
): ReturnType<typeof lastScrape> {
  for (const reachMs of reachesMs) {
    const last = await lastScrape({ target, store }, Math.max(0, beforeMs - reachMs), beforeMs - 1);
    if (last !== undefined) return last;
  }
  return undefined;
}
