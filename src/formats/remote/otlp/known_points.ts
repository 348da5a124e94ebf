/**
 * The series of data points, cached by the bytes of their resource, scope, metric, attributes and bounds. It extends a
 * KnownSeries: it counts towards that cache's size, admits nothing once that is full, and is replaced with it.
 */
import { CountList, type Labels } from '../../../lib/model/index.ts';
import type { KnownSeries } from '../known_series.ts';
import type { Admit } from '../write_rules.ts';
import { decodeMetric } from './convert.ts';
import { type Family, familyOf, type OtlpRules } from './family.ts';
import { Part } from './part.ts';
import { targetInfoName } from './target_info.ts';

/** In place of a series whose labels are not valid. */
export const invalidSeries = -1;
/** In place of a series that the sender may not write. */
export const refusedSeries = -2;
/** In place of a series that relabeling drops. */
export const droppedSeries = -3;

/** A family's objects, and its texts for each byte of the metric. */
const familyBytes = { fixed: 300, perByte: 4 } as const;
/** An entry of a list, with its average spare capacity. */
const entryBytes = 12;

interface Refusal {
  readonly labels: Labels;
  readonly reason: string;
}

export class KnownPoints {
  readonly resource: Part;
  readonly scope: Part;
  readonly metric: Part;
  readonly attributes: Part;
  readonly #bounds: Part;
  /** The numbers of the five parts above, or that of the resource alone for its `target_info`. */
  readonly #point: Part;
  readonly #known: KnownSeries;
  readonly #rules: OtlpRules;
  readonly #admit: Admit | undefined;
  /** By the metric's number. */
  readonly #families: Family[] = [];
  #familyBytes = 0;
  /**
   * The series of the cached points, followed by those of the current point if it is not cached. An entry is twice the
   * series' number, plus 1 for `target_info`.
   */
  readonly #series = new CountList();
  /** Where each cached point starts in `#series`, and where the last one ends. */
  readonly #starts = new CountList();
  // The current point.
  #start = 0;
  #end = 0;
  #refusals: Refusal[] = [];

  constructor(known: KnownSeries, seed: number, rules: OtlpRules, admit: Admit | undefined) {
    this.#known = known;
    this.#rules = rules;
    this.#admit = admit;
    this.resource = new Part(seed);
    this.scope = new Part(seed);
    this.metric = new Part(seed);
    this.attributes = new Part(seed);
    this.#bounds = new Part(seed);
    this.#point = new Part(seed);
    this.#starts.push(0);
  }

  /** An estimate. */
  get heldBytes(): number {
    const parts = [this.resource, this.scope, this.metric, this.attributes, this.#bounds, this.#point];
    const listBytes = (this.#series.length + this.#starts.length) * entryBytes;
    return parts.reduce((sum, part) => sum + part.heldBytes, listBytes + this.#familyBytes);
  }

  recognize(part: Part): number {
    return part.recognize(!this.#known.isFull);
  }

  /** Recognizes the metric that was read last. */
  family(): Family {
    const number = this.recognize(this.metric);
    const known = number < 0 ? undefined : this.#families[number];
    if (known !== undefined) return known;
    const family = familyOf(decodeMetric(this.metric.bytes), this.#rules);
    if (number >= 0) {
      this.#families[number] = family;
      this.#familyBytes += familyBytes.fixed + this.metric.key.length * familyBytes.perByte;
    }
    return family;
  }

  /**
   * Makes the point that was read last the current one, given the bounds or quantiles that become labels. If it is not
   * known, `define` must follow.
   */
  findPoint(bounds?: CountList): boolean {
    const { key } = this.#point;
    key.reset();
    // No cached point has the 0 of an unknown part: only a full cache leaves a part unknown.
    key.u32(this.resource.number + 1);
    key.u32(this.scope.number + 1);
    key.u32(this.metric.number + 1);
    key.u32(this.recognize(this.attributes) + 1);
    if (bounds !== undefined) {
      this.#bounds.key.reset();
      for (let i = 0; i < bounds.length; i++) this.#bounds.key.f64(bounds.at(i));
      key.u32(this.recognize(this.#bounds) + 1);
    }
    return this.#find();
  }

  /** The same for the `target_info` of the current resource. */
  findTargetInfo(): boolean {
    this.#point.key.reset();
    this.#point.key.u32(this.resource.number + 1);
    return this.#find();
  }

  #find(): boolean {
    const number = this.#point.recognize(false);
    if (number < 0) return false;
    this.#start = this.#starts.at(number);
    this.#end = this.#starts.at(number + 1);
    return true;
  }

  /** Sets the series of the current point, each undefined if its labels are not valid. */
  define(series: readonly (Labels | undefined)[], mayCache = true): void {
    this.#start = this.#starts.at(this.#starts.length - 1);
    this.#end = this.#start + series.length;
    this.#series.length = this.#start;
    this.#refusals = [];
    for (const [slot, labels] of series.entries()) this.#series.push(this.#entryOf(slot, labels));
    if (!mayCache || this.#known.isFull || this.#refusals.length > 0) return;
    // Dropped points must not crowd out the others.
    if (series.length > 0 && series.every((_, slot) => this.series(slot) === droppedSeries)) return;
    this.#point.recognize(true);
    this.#starts.push(this.#end);
  }

  #entryOf(slot: number, labels: Labels | undefined): number {
    if (labels === undefined) return invalidSeries * 2;
    const admitted = this.#admit?.(labels) ?? labels;
    if (admitted === false) return droppedSeries * 2;
    if (typeof admitted !== 'string')
      return this.#known.intern(admitted) * 2 + (admitted.metricName === targetInfoName ? 1 : 0);
    this.#refusals[slot] = { labels, reason: admitted };
    return refusedSeries * 2;
  }

  get seriesCount(): number {
    return this.#end - this.#start;
  }

  /** The number of a series of the current point, by its index in what `define` was given. */
  series(slot: number): number {
    return this.#series.at(this.#start + slot) >> 1;
  }

  /** Tells apart the points and slots that give one series. -1 if the current point is not cached. */
  source(slot: number): number {
    return this.#start < this.#starts.at(this.#starts.length - 1) ? this.#start + slot : -1;
  }

  isTargetInfo(slot: number): boolean {
    return (this.#series.at(this.#start + slot) & 1) === 1;
  }

  /** Only for a `refusedSeries`. */
  refusal(slot: number): Refusal {
    return this.#refusals[slot] as Refusal;
  }
}
