/**
 * The series that a rule wrote last. They get staleness markers when they end. While they stay the same, the rule's batches share
 * one `series` array with its store references, so that neither routing nor appending looks at labels, as for a scrape.
 */
import { endsStep, type Steps } from '../../lib/base/index.ts';
import { type Labels, LabelsIndex } from '../../lib/model/index.ts';
import type { VectorSample } from './types.ts';

export interface NextOutput {
  /** Replaces the current output once the samples are stored. */
  readonly output: RuleOutput;
  /** The series of each sample, and then those that have ended. */
  readonly refs: Uint32Array;
}

export class RuleOutput {
  static readonly none: RuleOutput = new RuleOutput([], new Int32Array(0), 0);

  /** The live series, followed by those that have just ended. */
  readonly series: Labels[];
  readonly storeRefs: Int32Array;
  readonly liveCount: number;

  private constructor(series: Labels[], storeRefs: Int32Array, liveCount: number) {
    this.series = series;
    this.storeRefs = storeRefs;
    this.liveCount = liveCount;
  }

  *next(samples: readonly VectorSample[]): Steps<NextOutput> {
    const isSame = yield* this.#hasSeriesOf(samples);
    return isSame ? { output: this, refs: ascending(samples.length) } : yield* this.#changedTo(samples);
  }

  *#hasSeriesOf(samples: readonly VectorSample[]): Steps<boolean> {
    const { series } = this;
    if (samples.length !== this.liveCount || series.length !== this.liveCount) return false;
    for (let i = 0; i < samples.length; i++) {
      const { labels } = samples[i] as VectorSample;
      if (!labels.equals(series[i] as Labels)) return false;
      // The label cache may have replaced the object. The next comparison is then by identity again.
      series[i] = labels;
      if (endsStep(i)) yield;
    }
    return true;
  }

  *#changedTo(samples: readonly VectorSample[]): Steps<NextOutput> {
    const index = new LabelsIndex();
    const refs = new Uint32Array(samples.length + this.liveCount);
    const storeRefs = new Int32Array(refs.length).fill(-1);
    let count = 0;
    for (const { labels } of samples) {
      refs[count] = index.add(labels);
      if (endsStep(count++)) yield;
    }
    const liveCount = index.size;
    for (let i = 0; i < this.liveCount; i++) {
      const at = index.add(this.series[i] as Labels);
      storeRefs[at] = this.storeRefs[i] as number;
      if (at >= liveCount) refs[count++] = at;
      if (endsStep(i)) yield;
    }
    const output = new RuleOutput(index.keys.slice(), storeRefs.slice(0, index.size), liveCount);
    return { output, refs: refs.slice(0, count) };
  }
}

function ascending(count: number): Uint32Array {
  const numbers = new Uint32Array(count);
  for (let i = 0; i < count; i++) numbers[i] = i;
  return numbers;
}
