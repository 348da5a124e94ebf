/** The writes that the cluster acknowledged, for comparison with its query results. */
import { LabelsBuilder, type WriteBatch, WriteBatchBuilder } from '../../../src/lib/model/index.ts';
import type { Series } from './client.ts';

/** Each sender has so many series, of as many shards as chance gives. */
const seriesPerSender = 12;

interface Written {
  readonly value: number;
  /** Undefined: it may be there or not. */
  acknowledged: Acknowledgement | undefined;
}

interface Acknowledgement {
  /** The node that acknowledged it. */
  readonly by: string;
  readonly atMs: number;
}

export class Ledger {
  /** By series, then by time: values are all different. */
  readonly #written = new Map<string, Map<number, Written>>();
  #values = 0;
  #acknowledged = 0;

  get acknowledged(): number {
    return this.#acknowledged;
  }

  /** One sample for each series of a sender; until `acknowledge` they may be there or not. */
  next(
    sender: string,
    timeMs: number,
  ): { readonly batch: WriteBatch; readonly acknowledge: (by: string) => void } {
    const builder = new WriteBatchBuilder();
    const samples: Written[] = [];
    for (let i = 0; i < seriesPerSender; i++) {
      const instance = `${sender}-${i}`;
      const labels = new LabelsBuilder()
        .set('__name__', 'ledger')
        .set('job', 'ledger')
        .set('instance', instance);
      const sample: Written = { value: ++this.#values, acknowledged: undefined };
      builder.add(labels.labels(), timeMs, sample.value);
      const known = this.#written.get(instance) ?? new Map<number, Written>();
      known.set(timeMs, sample);
      this.#written.set(instance, known);
      samples.push(sample);
    }
    const acknowledge = (by: string): void => {
      const acknowledged = { by, atMs: Date.now() };
      for (const sample of samples) sample.acknowledged = acknowledged;
      this.#acknowledged += samples.length;
    };
    return { batch: builder.finish(), acknowledge };
  }

  /** The samples that a result must contain now, except those that these nodes have acknowledged since those times. */
  expected(but?: ReadonlyMap<string, number>): ReadonlyMap<string, ReadonlySet<number>> {
    const expected = new Map<string, ReadonlySet<number>>();
    for (const [instance, samples] of this.#written) {
      const times = new Set<number>();
      for (const [time, { acknowledged }] of samples) {
        if (acknowledged === undefined) continue;
        const { by, atMs } = acknowledged;
        // An earlier write may also have waited until the node acknowledged it alone.
        if (atMs < (but?.get(by) ?? Number.POSITIVE_INFINITY)) times.add(time);
      }
      expected.set(instance, times);
    }
    return expected;
  }

  /**
   * What is wrong with a result, in words; empty when all that was expected is there, once, and nothing that was
   * never written.
   */
  faults(response: readonly Series[], expected: ReadonlyMap<string, ReadonlySet<number>>): string[] {
    const faults: string[] = [];
    const seen = new Map<string, Set<number>>();
    for (const { metric, values } of response) {
      const instance = metric['instance'] ?? '';
      if (seen.has(instance)) faults.push(`${instance} is there twice`);
      const times = new Set<number>();
      seen.set(instance, times);
      for (const [seconds, value] of values) {
        const timeMs = Math.round(seconds * 1000);
        if (times.has(timeMs)) faults.push(`${instance} has ${timeMs} twice`);
        times.add(timeMs);
        if (this.#written.get(instance)?.get(timeMs)?.value !== Number(value))
          faults.push(`${instance} has ${value} at ${timeMs}, which was never written`);
      }
    }
    for (const [instance, times] of expected) {
      const missing = [...times].filter((time) => seen.get(instance)?.has(time) !== true);
      if (missing.length === 0) continue;
      const first = Math.min(...missing);
      const { by = '', atMs = 0 } = this.#written.get(instance)?.get(first)?.acknowledged ?? {};
      const shown = `the first of ${new Date(first).toISOString()}, acknowledged by ${by} at ${new Date(atMs).toISOString()}`;
      faults.push(`${instance} lacks ${missing.length} of ${times.size} samples, ${shown}`);
    }
    return faults;
  }
}
