/** Keeps a worker's series quotas in step with the policy, with the shards that it owns, and with the series that end. */
import { type Clock, errorText, type Logger } from '../../base/index.ts';
import type { SeriesLimit } from '../../model/index.ts';
import type { ClusterView, HostedShards } from '../../shards/index.ts';
import type { Census, GroupUse, SeriesQuotas } from '../../tsdb/index.ts';

/** A series without a sample in this time has ended, as has one whose last sample is a staleness marker. */
const activeMs = 5 * 60_000;
/** After a count, the next one waits this many times as long as it took. */
const restFactor = 50;

export interface QuotaReport {
  /** Changes with the limits and the owned shards, so that a grant for the previous ones is ignored. */
  readonly id: string;
  /** The limits as JSON. Empty while the series have not been counted under them and the present shards. */
  readonly countedFor: string;
  readonly share: number;
  readonly groups: readonly GroupUse[];
}

/** By the ID of a report: the allowance of each group that does not have the default. */
export type Grants = Readonly<Record<string, readonly (readonly [key: string, allowance: number])[]>>;

interface Deps {
  readonly quotas: SeriesQuotas;
  readonly hosted: Pick<HostedShards, 'eachActiveSeries'>;
  readonly view: Pick<ClusterView, 'owns'>;
  readonly clock: Clock;
  readonly log: Logger;
}

export class SeriesLimiter {
  readonly #deps: Deps;
  readonly #name: string;
  readonly #shards: readonly number[];
  #limits: readonly SeriesLimit[] = [];
  /** What the quotas should count, and what they have counted. */
  #wanted = { limits: '[]', owned: '' };
  #counted = this.#wanted;
  #generation = 0;
  #isCounting = false;
  #dueMs = 0;

  constructor(index: number, { nodeId, layout }: { nodeId: string; layout: { shards: number } }, deps: Deps) {
    this.#name = `${nodeId}/${index}/${deps.clock.nowMs()}`;
    this.#shards = Array.from({ length: layout.shards }, (_, shard) => shard);
    this.#deps = deps;
  }

  /** Called every few seconds while there are limits, and when the shard table changes. */
  update(limits: readonly SeriesLimit[] = this.#limits): void {
    const { quotas, view, clock } = this.#deps;
    if (limits.length === 0 && this.#limits.length === 0) return;
    this.#limits = limits;
    const owned = this.#shards.filter((shard) => view.owns(shard));
    quotas.share = owned.length / this.#shards.length;
    const wanted = { limits: JSON.stringify(limits), owned: owned.join() };
    if (wanted.limits !== this.#wanted.limits || wanted.owned !== this.#wanted.owned) {
      this.#wanted = wanted;
      this.#generation++;
    }
    if (this.#counted !== this.#wanted || clock.monotonicMs() >= this.#dueMs) void this.#count();
  }

  report(grants: Grants = {}): QuotaReport {
    const { quotas } = this.#deps;
    const id = `${this.#name}/${this.#generation}`;
    const granted = grants[id];
    if (granted !== undefined) quotas.grant(new Map(granted));
    const countedFor = this.#counted === this.#wanted ? this.#counted.limits : '';
    return { id, countedFor, share: quotas.share, groups: quotas.report() };
  }

  async #count(): Promise<void> {
    if (this.#isCounting) return;
    const { quotas, hosted, view, clock, log } = this.#deps;
    const census: Census = async (matchers, visit) => {
      for (const shard of this.#shards) {
        if (view.owns(shard))
          await hosted.eachActiveSeries({ shard, matchers, sinceMs: clock.nowMs() - activeMs, visit });
      }
    };
    this.#isCounting = true;
    const beganMs = clock.monotonicMs();
    try {
      do {
        const wanted = this.#wanted;
        if (wanted.limits !== this.#counted.limits) await quotas.configure(this.#limits, census);
        else await quotas.recount(census, wanted.owned !== this.#counted.owned);
        this.#counted = wanted;
      } while (this.#counted !== this.#wanted);
    } catch (error) {
      log.warn({ err: errorText(error) }, 'Failed to count the series for series_limits; retrying');
    }
    this.#isCounting = false;
    this.#dueMs = clock.monotonicMs() + restFactor * (clock.monotonicMs() - beganMs);
  }
}
