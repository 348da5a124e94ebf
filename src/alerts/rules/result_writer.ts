/**
 * Writes the results of several rules of a group as one batch. Results scatter over all shards, and a replicated append costs
 * about the same for one sample as for hundreds.
 */
import { type Clock, runPaced } from '../../lib/base/index.ts';
import { type Labels, PackedHistograms, setStaleNaN, type WriteBatch } from '../../lib/model/index.ts';
import { PartialWriteError, ResultsRefusedError } from './errors.ts';
import type { Rule } from './rule.ts';
import { type NextOutput, RuleOutput } from './rule_output.ts';
import type { Appender, VectorSample } from './types.ts';

export interface RuleResult {
  readonly rule: Rule;
  readonly samples: readonly VectorSample[];
}

type Part = RuleResult & NextOutput;
type BatchSeries = Pick<RuleOutput, 'series' | 'storeRefs'>;

export class ResultWriter {
  readonly #append: Appender;
  readonly #clock: Clock;
  readonly #outputs = new Map<Rule, RuleOutput>();
  /** By the first of the outputs. The router caches its split by the `series` array. */
  readonly #joined = new WeakMap<RuleOutput, BatchSeries & { readonly outputs: readonly RuleOutput[] }>();

  constructor(append: Appender, clock: Clock) {
    this.#append = append;
    this.#clock = clock;
  }

  /** Adds staleness markers for the series that a rule no longer has. Returns the errors by rule, and rejects only when aborted. */
  async write(
    results: readonly RuleResult[],
    timestampMs: number,
    signal: AbortSignal,
  ): Promise<ReadonlyMap<Rule, unknown>> {
    const parts: Part[] = [];
    for (const { rule, samples } of results) {
      const last = this.#outputs.get(rule) ?? RuleOutput.none;
      if (samples.length === 0 && last.liveCount === 0) continue;
      parts.push({ rule, samples, ...(await runPaced(last.next(samples), { clock: this.#clock, signal })) });
    }
    const errors = new Map<Rule, unknown>();
    if (parts.length === 0) return errors;
    const failure = await this.#store(parts, timestampMs).catch((error: unknown) => error);
    let end = 0;
    for (const { rule, output, refs } of parts) {
      end += refs.length;
      const error = failure instanceof PartialWriteError ? failure.errorOf(end - refs.length, end) : failure;
      if (error !== undefined) errors.set(rule, error);
      // Beside refused results the others are stored, and need staleness markers when they end.
      if (error === undefined || error instanceof ResultsRefusedError) this.#outputs.set(rule, output);
    }
    return errors;
  }

  async #store(parts: readonly Part[], timestampMs: number): Promise<undefined> {
    const outputs = parts.map(({ output }) => output);
    const { series, storeRefs } = this.#seriesOf(outputs);
    await this.#append({ series, storeRefs, ...columnsOf(parts, timestampMs) });
    // Each rule keeps its references for a batch with other rules.
    let at = 0;
    for (const output of outputs) {
      output.storeRefs.set(storeRefs.subarray(at, at + output.series.length));
      at += output.series.length;
    }
  }

  #seriesOf(outputs: readonly RuleOutput[]): BatchSeries {
    const first = outputs[0] as RuleOutput;
    if (outputs.length === 1) return first;
    const known = this.#joined.get(first);
    if (known?.outputs.length === outputs.length && known.outputs.every((one, i) => one === outputs[i]))
      return known;
    const series = ([] as Labels[]).concat(...outputs.map((output) => output.series));
    const joined = { outputs, series, storeRefs: new Int32Array(series.length) };
    let at = 0;
    for (const { storeRefs } of outputs) {
      joined.storeRefs.set(storeRefs, at);
      at += storeRefs.length;
    }
    this.#joined.set(first, joined);
    return joined;
  }
}

function columnsOf(parts: readonly Part[], timestampMs: number): Omit<WriteBatch, 'series'> {
  const count = parts.reduce((sum, part) => sum + part.refs.length, 0);
  const refs = new Uint32Array(count);
  const values = new Float64Array(count);
  let histograms: (NonNullable<VectorSample['histogram']> | null)[] | undefined;
  let at = 0;
  let firstRef = 0;
  for (const { samples, output, refs: own } of parts) {
    for (let i = 0; i < own.length; i++, at++) {
      refs[at] = firstRef + (own[i] as number);
      const sample = samples[i];
      if (sample === undefined) setStaleNaN(values, at);
      else if (sample.histogram === undefined) values[at] = sample.value;
      else {
        histograms ??= new Array(count).fill(null);
        histograms[at] = sample.histogram;
      }
    }
    firstRef += output.series.length;
  }
  const timestamps = new Float64Array(count).fill(timestampMs);
  return { refs, timestamps, values, ...(histograms && { histograms: PackedHistograms.of(histograms) }) };
}
