/** Agent mode: every replica deletes the samples that all destinations have been sent. */
import { type Clock, errorText, type Logger, repeat, type Timer } from '../lib/base/index.ts';
import type { HostedShards } from '../storage/shards/index.ts';
import type { ShardReader } from '../storage/tsdb/index.ts';
import type { AgentSettings } from './settings.ts';

interface Deps {
  readonly hosted: Pick<HostedShards, 'hosted' | 'store' | 'change'>;
  readonly sentBeforeMs: (store: ShardReader) => number;
  readonly clock: Clock;
  readonly log: Logger;
}

/** Runs until the returned timer is cancelled. */
export function deleteSentSamples({ minTimeMs, truncateIntervalMs }: AgentSettings, deps: Deps): Timer {
  const { hosted, clock, log } = deps;
  return repeat(clock, truncateIntervalMs, async (signal) => {
    for (const shard of hosted.hosted) {
      const store = hosted.store(shard);
      if (signal.aborted || store === undefined) continue;
      const nowMs = Math.min(clock.nowMs(), clock.confirmedMs?.() ?? Number.POSITIVE_INFINITY);
      await hosted
        .change(shard, {
          type: 'expire',
          beforeMs: nowMs - minTimeMs,
          neededFromMs: () => deps.sentBeforeMs(store),
        })
        .catch((error: unknown) => {
          if (!signal.aborted)
            log.warn({ shard, err: errorText(error) }, 'Failed to delete sent samples; retrying');
        });
    }
  });
}
