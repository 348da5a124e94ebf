/**
 * Decides which new series a worker accepts near its memory limit. The memory that is left counts as a reserve of series,
 * and a source may grow by only a share of what is still free, as ports share the buffer of a switch. A source that explodes
 * uses up its share within seconds, and leaves the rest to all others. Growth is net: series that leave the head count
 * against it, so churn is not growth. Nothing is counted while there is enough memory.
 *
 * The reserve is counted in series because resident memory includes the scrape of the exploding target, and does not fall
 * when series leave: the head reuses their memory. But targets, caches and bodies may have taken the reserve's memory, so
 * the reserve also shrinks to an eighth between 92 and 94% of the limit.
 */
import {
  type Clock,
  type MemoryUse,
  marginBytes,
  reclaimRoomFor,
  roomFor,
} from '../../../../lib/base/index.ts';
import { type Labels, metricNameLabel } from '../../../../lib/model/index.ts';
import { slotsMax } from '../../memory/postings.ts';
import { NewValues } from './new_values.ts';
import {
  isReportSeries,
  jobText,
  labelText,
  metricText,
  quoted,
  type Refusal,
  reportedMs,
} from './refusals.ts';

export interface SeriesReserveOptions {
  readonly clock: Clock;
  readonly memory: MemoryUse;
  /** A follower cannot refuse a series, so the owner also rations when one of its followers is short of memory. */
  readonly isFollowerLow?: () => boolean;
  /** How many more series fit once memory is low. */
  readonly series: number;
}

export interface SeriesRequest {
  readonly labels: Labels;
  readonly isRuleResult: boolean;
  /** How many more series the store's head can number. */
  readonly freeSlots: number;
}

/** What an ordinary series takes in the head. */
export const headSeriesBytes = 600;

/** With 8,000 series left in the reserve, a job is refused once it has grown by 8,000, and one of its metrics at 1,000. */
const metricShare = 1 / 8;
/** Each rule may add this share of the whole reserve, even if scrapes and senders have used it up. */
const ruleShare = 1 / 4;
/** While only a follower is short of memory, the owner uses this share of its reserve. The follower also gets series from other owners. */
const followerShare = 1 / 4;
/**
 * The share of the reserve that stays open on a node that is 94% full. Without it, a job that adds one series for its first
 * error would be refused along with the job that explodes, and its alert would never fire.
 */
const lastShare = 1 / 8;
/** With fewer free slots a store is treated as if memory were low. The last ones are kept for rules and report series. */
const freeSlotsLow = slotsMax / 16;
const freeSlotsKept = slotsMax / 64;
/** Growth is forgotten after this long without pressure. A garbage collection often ends the pressure for a moment. */
const calmMs = 10 * 60_000;

class Source {
  growth = 0;
  /** Only of a source that is refused or about to be. */
  values: NewValues | undefined;

  /** Whether it may have another series. */
  fits(labels: Labels, allowance: number): boolean {
    if (this.growth * 2 >= allowance) this.values ??= new NewValues();
    this.values?.add(labels);
    return this.growth < allowance;
  }
}

class Job extends Source {
  readonly metrics = new Map<string, Source>();
  largest = { metric: '', growth: 0 };
}

export class SeriesReserve {
  readonly #options: SeriesReserveOptions;
  readonly #jobs = new Map<string, Job>();
  readonly #rules = new Map<string, Source>();
  /** The series of other shards were accepted by another node, and are not counted. */
  readonly #owned = new Set<number>();
  /** Negative when more series have left than were added. */
  #used = 0;
  /** The series that have left the head, and whose memory no new series has taken yet. */
  #reusable = 0;
  /** When there last was pressure; undefined while nothing is counted. */
  #pressedMs: number | undefined;
  #refused: { readonly refusal: Refusal; readonly atMs: number } | undefined;

  constructor(options: SeriesReserveOptions) {
    this.#options = options;
  }

  get memory(): MemoryUse {
    return this.#options.memory;
  }

  get bytes(): number {
    return this.#options.series * headSeriesBytes;
  }

  /** Whether new series are rationed. May free this thread's caches and garbage first. */
  checkMemoryLow(): boolean {
    return reclaimRoomFor('growth', this.#options.memory) <= 0;
  }

  get isCounting(): boolean {
    return this.#pressedMs !== undefined;
  }

  /** The message of the last refusal, if that was recent. */
  get recentRefusal(): string | undefined {
    const refused = this.#refused;
    if (refused === undefined || this.#options.clock.monotonicMs() - refused.atMs > reportedMs)
      return undefined;
    return refused.refusal();
  }

  setOwned(shard: number, isOwned: boolean): void {
    if (isOwned) this.#owned.add(shard);
    else this.#owned.delete(shard);
  }

  isUnderPressure(freeSlots: number): boolean {
    const { clock, isFollowerLow } = this.#options;
    if (freeSlots < freeSlotsLow || this.checkMemoryLow() || isFollowerLow?.() === true) {
      this.#pressedMs = clock.monotonicMs();
      return true;
    }
    if (this.#pressedMs !== undefined && clock.monotonicMs() - this.#pressedMs > calmMs) {
      this.#pressedMs = undefined;
      this.#used = 0;
      this.#reusable = 0;
      this.#jobs.clear();
      this.#rules.clear();
    }
    return false;
  }

  /** Takes a new series from the reserve, or refuses it. To be called only under pressure. */
  take({ labels, isRuleResult, freeSlots }: SeriesRequest): Refusal | undefined {
    const metric = labels.get(metricNameLabel) ?? '';
    if (isReportSeries(labels)) return undefined;
    const { series, isFollowerLow, memory } = this.#options;
    const isForFollower = isFollowerLow?.() === true && !this.checkMemoryLow();
    const free = Math.min(
      series * (isForFollower ? followerShare : 1) - this.#used,
      this.#seriesThatFit(),
      freeSlots - freeSlotsKept,
    );
    const cause = isRuleResult ? this.#takeForRule(labels, free) : this.#takeForJob(labels, metric, free);
    if (cause === undefined) return undefined;
    memory.noteRefusedSeries?.();
    const limit =
      freeSlots < freeSlotsLow
        ? `a store is close to its limit of ${slotsMax} series`
        : `the node ${isForFollower ? 'of a replica ' : ''}is close to its memory limit`;
    const refusal = (): string => `new series refused because ${limit}: ${cause()}`;
    this.#refused = { refusal, atMs: this.#pressedMs ?? 0 };
    return refusal;
  }

  /** Rules stop at 96%, so sources that grow must leave them half a margin. */
  #seriesThatFit(): number {
    const { series, memory } = this.#options;
    const roomBytes = roomFor('series', memory);
    if (roomBytes >= 0) return Number.POSITIVE_INFINITY;
    return (
      this.#reusable + series * Math.max(lastShare, 1 + (2 * roomBytes) / marginBytes(memory.limitBytes))
    );
  }

  #takeForRule(labels: Labels, free: number): Refusal | undefined {
    const name = ruleOf(labels);
    const rule = this.#rules.get(name) ?? new Source();
    this.#rules.set(name, rule);
    if (!rule.fits(labels, Math.max(free, this.#options.series) * ruleShare))
      return () =>
        `rule ${quoted(name)} grew most${labelText(rule)}. Aggregate that label away, ${addCapacity}`;
    rule.growth += seriesWeight(labels);
    return undefined;
  }

  #takeForJob(labels: Labels, name: string, free: number): Refusal | undefined {
    const jobName = labels.get('job') ?? '';
    const job = this.#jobs.get(jobName) ?? new Job();
    const metric = job.metrics.get(name) ?? new Source();
    if (free <= 0)
      return () =>
        `no room is left for ${metricText(name, jobName)}. Drop series of the largest jobs, ${addCapacity}`;
    if (!metric.fits(labels, free * metricShare))
      return () => `${metricText(name, jobName)} grew most${labelText(metric)}. ${dropMetric}`;
    if (!job.fits(labels, free)) {
      const { metric: largest } = job.largest;
      return () =>
        `${jobText(jobName)} grew most${labelText(job)}, led by metric ${quoted(largest)}. ${dropMetric}`;
    }
    // Only accepted series add entries, so the reserve bounds their number.
    this.#jobs.set(jobName, job);
    job.metrics.set(name, metric);
    const weight = seriesWeight(labels);
    this.#used += weight;
    this.#reusable = Math.max(0, this.#reusable - weight);
    job.growth += weight;
    metric.growth += weight;
    if (metric.growth > job.largest.growth) job.largest = { metric: name, growth: metric.growth };
    return undefined;
  }

  /** A series has left the head. To be called only while `isCounting`. */
  release(shard: number, labels: Labels): void {
    const name = labels.get(metricNameLabel) ?? '';
    if (!this.#owned.has(shard) || isReportSeries(labels)) return;
    const weight = seriesWeight(labels);
    if (shrink(this.#rules, ruleOf(labels), weight)) return;
    this.#used -= weight;
    this.#reusable += weight;
    const jobName = labels.get('job') ?? '';
    const job = this.#jobs.get(jobName);
    if (job === undefined || !shrink(job.metrics, name, weight)) return;
    shrink(this.#jobs, jobName, weight);
    if (job.largest.metric === name) job.largest.growth -= weight;
  }
}

/** False if there is no such source. */
function shrink(sources: Map<string, Source>, name: string, weight: number): boolean {
  const source = sources.get(name);
  if (source === undefined) return false;
  source.growth -= weight;
  if (source.growth <= 0) sources.delete(name);
  return true;
}

/** The labels of an ordinary series take up to twice as much. */
const labelBytesPerWeight = 256;

/** How many ordinary series take as much memory as this one. */
export function seriesWeight({ flat }: Labels): number {
  let bytes = 0;
  for (const text of flat) bytes += text.length;
  return Math.max(1, Math.floor(bytes / labelBytesPerWeight));
}

function ruleOf(labels: Labels): string {
  const metric = labels.get(metricNameLabel) ?? '';
  return metric === 'ALERTS' || metric === 'ALERTS_FOR_STATE' ? (labels.get('alertname') ?? metric) : metric;
}

const addCapacity = 'or add memory or nodes';
const dropMetric = `Drop the metric or the label with metric_relabel_configs or in the sender, ${addCapacity}`;
