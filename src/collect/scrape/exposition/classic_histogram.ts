/**
 * One classic histogram while its series come in, and what it is as a native histogram with custom buckets
 * (Prometheus' convert_classic_histograms_to_nhcb).
 */
import { CountList, customBucketsSchema, FloatHistogram } from '../../../lib/model/index.ts';

/** Buckets of one histogram; far above what any client library makes. */
const bucketsMax = 10_000;
/** Empty buckets in a row that are kept as such where counts are integers. */
const emptyMaxOfIntegers = 2;

const buckets = new CountList();
const customValues = new CountList();

export class ClassicHistogram {
  #bounds: number[] = [];
  /** Cumulative, one per bound. */
  #counts: number[] = [];
  #count = 0;
  #hasCount = false;
  #sum = 0;
  /** Its numbers contradict each other: there is no such histogram. */
  #isBad = false;

  clear(): void {
    this.#bounds.length = 0;
    this.#counts.length = 0;
    this.#count = 0;
    this.#hasCount = false;
    this.#sum = 0;
    this.#isBad = false;
  }

  setSum(sum: number): void {
    this.#sum = sum;
  }

  setCount(count: number): void {
    if (count < 0) this.#isBad = true;
    this.#count = count;
    this.#hasCount = true;
  }

  /** If a bound is given several counts, the first one is kept. */
  setBucket(bound: number, count: number): void {
    const bounds = this.#bounds;
    const counts = this.#counts;
    if (count < 0 || bounds.length >= bucketsMax) this.#isBad = true;
    if (this.#isBad) return;
    let at = bounds.length;
    while (at > 0 && (bounds[at - 1] as number) >= bound) at--;
    if (bounds[at] === bound) return;
    if (at > 0 && count < (counts[at - 1] as number)) this.#isBad = true;
    else if (at < counts.length && count > (counts[at] as number)) this.#isBad = true;
    else if (at === bounds.length) {
      bounds.push(bound);
      counts.push(count);
    } else {
      bounds.splice(at, 0, bound);
      counts.splice(at, 0, count);
    }
  }

  /** Undefined when the numbers contradict each other, or there is only a sum. Its counts and bounds are valid until the next call. */
  native(): FloatHistogram | undefined {
    if (this.#isBad || (!this.#hasCount && this.#counts.length === 0)) return undefined;
    const bounds = this.#bounds;
    const counts = this.#counts;
    const total = this.#hasCount ? this.#count : (counts.at(-1) ?? 0);
    const hasInfinity = bounds.at(-1) === Number.POSITIVE_INFINITY;
    if (Number.isNaN(total) || (hasInfinity && total !== counts.at(-1))) return undefined;
    const isInteger = Number.isInteger(total) && counts.every(Number.isInteger);
    buckets.length = 0;
    customValues.length = 0;
    let below = 0;
    for (let i = 0; i < bounds.length - (hasInfinity ? 1 : 0); i++) {
      customValues.push(bounds[i] as number);
      buckets.push((counts[i] as number) - below);
      below = counts[i] as number;
    }
    buckets.push(total - below);
    const histogram = new FloatHistogram({
      schema: customBucketsSchema,
      count: total,
      sum: this.#sum,
      positiveSpans: [{ offset: 0, length: buckets.length }],
      positiveBuckets: buckets.view(),
      customValues: customValues.view(),
      isInteger,
    });
    if (!histogram.positiveBuckets.includes(0)) return histogram;
    return histogram.compact(isInteger ? emptyMaxOfIntegers : 0);
  }
}
