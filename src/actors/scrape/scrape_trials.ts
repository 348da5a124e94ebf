/** A worker's scrapes, as work on which peers give a second opinion. */
import { headersOf, isUnanswered, type ScrapeLoop } from '../../collect/scrape/index.ts';
import type { Clock, Destination, OutsideWork, Random } from '../../lib/base/index.ts';
import { fromFlat } from '../../lib/model/index.ts';
import type { ClusterView } from '../../storage/shards/index.ts';
import { destinationOf, isLoopback, type ResolvedTarget } from '../discovery/target_names.ts';
import type { AssignedTargets, TargetKey } from './assigned_targets.ts';
import type { TargetStatus } from './target_actor.ts';

/** A request that takes this much longer than two usual ones is suspect before it times out. */
const overdueMs = 2_000;
/** A target is long silent after this time and two intervals. */
const recentMs = 30_000;

interface Job {
  readonly assigned: AssignedTargets;
  readonly running: ReadonlyMap<TargetKey, { readonly loop?: ScrapeLoop; readonly status: TargetStatus }>;
}

interface Deps {
  readonly jobs: () => ReadonlyMap<string, Job>;
  readonly view: ClusterView;
  readonly version: string;
  readonly clock: Clock;
  readonly random: Random;
}

export class ScrapeTrials implements OutsideWork {
  readonly #deps: Deps;

  constructor(deps: Deps) {
    this.#deps = deps;
  }

  /** One target of each job, so that a job of dead targets hides no other. Those that have just stopped responding go first. */
  failing(): Destination[] {
    const { jobs, view, clock, random } = this.#deps;
    const nowMs = clock.monotonicMs();
    return [...jobs()].flatMap(([name, job]) => {
      const silent = silentLoops(job, nowMs);
      if (silent.length === 0) return [];
      const recent = silent.filter(
        ({ respondedMs, target }) => nowMs - respondedMs < recentMs + 2 * target.intervalMs,
      );
      const isLongSilent = recent.length === 0;
      const loops = isLongSilent ? silent : recent;
      const { target } = loops[random.below(loops.length)] as ScrapeLoop;
      return { ...destinationOf(name, target, view.table.shards.length), isLongSilent };
    });
  }

  /** Takes a `ResolvedTarget`. The body is read, but not parsed. */
  async reaches(resolved: string, signal: AbortSignal): Promise<boolean> {
    const { jobs, view, version } = this.#deps;
    const [job, discovered]: ResolvedTarget = JSON.parse(resolved);
    const pool = jobs().get(job)?.assigned.pool;
    const target = pool?.targetOf(fromFlat(discovered));
    if (pool === undefined || target === undefined) return false;
    const { config, client } = pool;
    const { url, timeoutMs } = target;
    const headers = headersOf({ config, target, version, clusterId: view.clusterId });
    try {
      const response = await client.get({
        url,
        headers,
        timeoutMs,
        bodyBytesMax: config.bodySizeLimitBytes,
        signal,
      });
      response.release?.();
      return true;
    } catch (error) {
      if (isUnanswered(error)) throw error;
      return false;
    }
  }
}

function silentLoops({ assigned, running }: Job, nowMs: number): ScrapeLoop[] {
  const silent: ScrapeLoop[] = [];
  running.forEach(({ loop, status }, key) => {
    if (loop === undefined) return;
    const isOverdue =
      status.health === 'up' && nowMs - loop.requestedMs > overdueMs + 2 * status.lastDurationMs;
    if ((loop.isSilent || isOverdue) && assigned.get(key)?.isLocal === false && !isLoopback(loop.target))
      silent.push(loop);
  });
  return silent;
}
