/**
 * The days on which a deletion can leave replicas different. A replica that has downsampled a day loses the whole interval at
 * each end of the deleted range, while one that downsamples it afterwards keeps the rest of that interval.
 */
import type { Clock } from '../../../lib/base/index.ts';
import type { ClusterView, HostedShards } from '../../shards/index.ts';
import { compactedBlockRangeMs as dayMs, type TimeRange } from '../../tsdb/index.ts';

/** Within this time every running replica reaches the stage of the policy that any other has reached. */
const watchMs = 5 * 60_000;

interface Deps {
  readonly view: Pick<ClusterView, 'deletions'>;
  readonly hosted: Pick<HostedShards, 'hosted' | 'store' | 'stageOf'>;
  readonly clock: Clock;
}

export class DeletionEnds {
  readonly #deps: Deps;
  #lastDeletion: number;
  /** By the start of each day, until when it is watched. */
  readonly #days = new Map<number, number>();

  /** To be created after the WAL replay and before the first table. */
  constructor(deps: Deps) {
    this.#deps = deps;
    const { hosted } = deps;
    const stores = hosted.hosted.flatMap((shard) => hosted.store(shard) ?? []);
    this.#lastDeletion = Math.min(...stores.map(({ lastDeletion }) => lastDeletion));
  }

  /** Returns the watched days that the policy has downsampled or expired, each once per deletion. */
  take(): TimeRange[] {
    const { view, hosted, clock } = this.#deps;
    for (const { fromMs, toMs } of view.deletions.entriesAfter(this.#lastDeletion))
      for (const timeMs of [fromMs, toMs].filter((one) => one > 0))
        this.#days.set(timeMs - (timeMs % dayMs), clock.monotonicMs() + watchMs);
    this.#lastDeletion = view.deletions.last;
    if (this.#days.size === 0) return [];
    const beforeMs = Math.max(0, ...hosted.hosted.map((shard) => hosted.stageOf(shard).beforeMs));
    const due = [...this.#days.keys()].filter((startMs) => startMs < beforeMs);
    for (const [startMs, untilMs] of this.#days)
      if (startMs < beforeMs || untilMs < clock.monotonicMs()) this.#days.delete(startMs);
    return due.map((fromMs) => ({ fromMs, toMs: fromMs + dayMs - 1 }));
  }
}
