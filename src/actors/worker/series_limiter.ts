/** Keeps a worker's series quotas in step with the policy, with the shards that it owns, and with the series that end. */
import { isDeepStrictEqual } from 'node:util';
import { assert, type Clock, errorText, type Logger, type Registry } from '../../lib/base/index.ts';
import type { Labels, SeriesLimit } from '../../lib/model/index.ts';
import type { ClusterView, HostedShards } from '../../storage/shards/index.ts';
import type { Census, Grant, GroupUse, SeriesQuotas } from '../../storage/tsdb/index.ts';
import { registerGroupMetrics } from '../group_metrics.ts';

/** A series without a sample in this time has ended, as has one whose last sample is a staleness marker. */
const activeMs = 5 * 60_000;
/** After a count, the next one waits this many times as long as it took. */
const restFactor = 50;
/** A count that waited behind large appends is slow, so its size limits the wait too. */
const restMsPerSeriesMax = 0.1;
/** The series of a shard that is being handed off are in no count, so the leader waits for them, at most this long. */
const handoffWaitMs = 10_000;
/** The ended series are counted only for display, so that count rests longer. */
const headRest = { minMs: 30_000, factor: 500 };

export interface QuotaReport {
  /** A grant applies only if it follows the last report, and the limits and owned shards are still the same. */
  readonly id: string;
  /** The limits as JSON. Empty while the series have not been counted under them and the present shards. */
  readonly countedFor: string;
  /** The owned shards whose series are all in the count. */
  readonly shards: readonly number[];
  readonly share: number;
  readonly groups: readonly GroupUse[];
}

/** By the ID of a report: the allowance of each group that does not have the default. */
export type Grants = Readonly<Record<string, readonly Grant[]>>;

interface Deps {
  readonly quotas: SeriesQuotas;
  readonly hosted: Pick<HostedShards, 'eachActiveSeries' | 'ownOf'>;
  readonly view: Pick<ClusterView, 'owns' | 'awaitsHandoff' | 'table'>;
  readonly clock: Clock;
  readonly log: Logger;
  readonly registry: Registry;
}

export class SeriesLimiter {
  readonly #deps: Deps;
  readonly #name: string;
  #shards: readonly number[] = [];
  #limits: readonly SeriesLimit[] = [];
  /** What the quotas should count, and what they have counted. */
  #wanted = { limits: '[]', owned: [] as number[], complete: [] as number[] };
  #counted = this.#wanted;
  #generation = 0;
  #isCounting = false;
  #isCountingHead = false;
  #dueMs = 0;
  #headDueMs = 0;

  constructor(index: number, { nodeId }: { nodeId: string }, deps: Deps) {
    this.#name = `${nodeId}/${index}/${deps.clock.nowMs()}`;

    this.#deps = deps;
    registerGroupMetrics(deps.quotas, () => this.#limits, deps);
  }

  /** Called every few seconds while there are limits, and when the shard table changes. */
  update(limits: readonly SeriesLimit[] = this.#limits, fullGroups?: readonly string[]): void {
    const { quotas, hosted, view, clock } = this.#deps;
    if (fullGroups !== undefined) quotas.fullGroups = new Set(fullGroups);
    if (limits.length === 0 && this.#limits.length === 0) return;
    this.#limits = limits;
    if (this.#shards.length !== view.table.shards.length) this.#shards = [...view.table.shards.keys()];
    const owned = hosted.ownOf(this.#shards).filter((shard) => view.owns(shard));
    quotas.share = owned.length / this.#shards.length;
    quotas.shardCount = this.#shards.length;
    const complete = owned.filter((shard) => !view.awaitsHandoff(shard, handoffWaitMs));
    const wanted = { limits: JSON.stringify(limits), owned, complete };
    if (!isDeepStrictEqual(wanted, this.#wanted)) {
      this.#wanted = wanted;
      this.#generation++;
      this.#headDueMs = 0;
      quotas.hasCurrentGrant = false;
    }
    if (this.#counted !== this.#wanted || clock.monotonicMs() >= this.#dueMs) void this.#count();
  }

  report(grants: Grants = {}): QuotaReport {
    const { quotas } = this.#deps;
    const granted = grants[`${this.#name}/${this.#generation}`];
    const id = `${this.#name}/${++this.#generation}`;
    if (granted !== undefined) {
      assert(
        this.#counted === this.#wanted,
        'limit invariant violated: a grant is for the shards that were counted',
      );
      quotas.grant(granted);
    }
    const countedFor = this.#counted === this.#wanted ? this.#counted.limits : '';
    return { id, countedFor, shards: this.#counted.complete, share: quotas.share, groups: quotas.report() };
  }

  groups(): GroupUse[] {
    return this.#deps.quotas.uses();
  }

  async #count(): Promise<void> {
    if (this.#isCounting) return;
    const { quotas, hosted, clock, log } = this.#deps;
    let visited = 0;
    const census: Census = async (matchers, count) => {
      const visit = (labels: Labels): void => {
        visited++;
        count(labels);
      };
      const request = { matchers, sinceMs: clock.nowMs() - activeMs, includesUnconfirmed: true, visit };
      for (const shard of this.#wanted.owned) await hosted.eachActiveSeries({ shard, ...request });
    };
    this.#isCounting = true;
    const beganMs = clock.monotonicMs();
    try {
      do {
        const wanted = this.#wanted;
        if (wanted.limits !== this.#counted.limits) await quotas.configure(this.#limits, census);
        else await quotas.recount(census, () => this.#wanted !== this.#counted);
        this.#counted = wanted;
      } while (this.#counted !== this.#wanted);
    } catch (error) {
      log.warn({ err: errorText(error) }, 'Failed to count the series for series_limits; retrying');
    }
    const endMs = clock.monotonicMs();
    this.#dueMs = endMs + Math.min(restFactor * (endMs - beganMs), restMsPerSeriesMax * visited);
    this.#isCounting = false;
    if (endMs >= this.#headDueMs) await this.#countHead();
  }

  async #countHead(): Promise<void> {
    const { quotas, hosted, clock, log } = this.#deps;
    if (this.#isCountingHead) return;
    const census: Census = async (matchers, visit) => {
      const request = { matchers, sinceMs: Number.NEGATIVE_INFINITY, includesStale: true, visit };
      for (const shard of this.#wanted.owned) await hosted.eachActiveSeries({ shard, ...request });
    };
    const [beganMs, wanted] = [clock.monotonicMs(), this.#wanted];
    this.#isCountingHead = true;
    await quotas
      .countHead(census)
      .catch((error: unknown) =>
        log.debug({ err: errorText(error) }, 'Failed to count the ended series; retrying'),
      );
    this.#isCountingHead = false;
    const endMs = clock.monotonicMs();
    if (wanted === this.#wanted)
      this.#headDueMs = endMs + Math.max(headRest.minMs, headRest.factor * (endMs - beganMs));
  }
}
