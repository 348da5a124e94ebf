/** What was written to a virtual cluster, and from when on every complete answer has to have it. */
import {
  type Labels,
  LabelsBuilder,
  type WriteBatch,
  WriteBatchBuilder,
} from '../../../src/lib/model/index.ts';
import type { Series } from '../../replication/client.ts';

export const labelsOf = (instance: string): Labels =>
  new LabelsBuilder().set('__name__', 'ledger').set('job', 'j').set('instance', instance).labels();

/** A sample each of some series, all with one value that no other write has. */
export interface Write {
  readonly batch: WriteBatch;
  readonly value: number;
  /** On the monotonic clock; Infinity: it may be there or not. */
  owedSinceMs: number;
}

export class Ledger {
  /** By instance, then by time. */
  readonly #writes = new Map<string, Map<number, Write>>();
  #values = 0;

  get instances(): readonly string[] {
    return [...this.#writes.keys()];
  }

  next(instances: readonly string[], timeMs: number): Write {
    const builder = new WriteBatchBuilder();
    const value = ++this.#values;
    for (const instance of instances) builder.add(labelsOf(instance), timeMs, value);
    const write = { batch: builder.finish(), value, owedSinceMs: Number.POSITIVE_INFINITY };
    for (const instance of instances)
      this.#writes.set(instance, (this.#writes.get(instance) ?? new Map()).set(timeMs, write));
    return write;
  }

  /** What is wrong with the samples of an instance in an answer that was asked for at `askedMs`: lost, changed, or there twice. */
  faultOfSamples(instance: string, response: readonly Series[], askedMs: number): string | undefined {
    const writes = this.#writes.get(instance) ?? new Map<number, Write>();
    const seen = new Set<number>();
    for (const [seconds, value] of pointsOf(instance, response)) {
      const timeMs = Math.round(seconds * 1000);
      if (seen.has(timeMs)) return `has write ${value} twice`;
      if (writes.get(timeMs)?.value !== Number(value)) return `has ${value} at ${timeMs}, which nobody wrote`;
      seen.add(timeMs);
    }
    for (const [timeMs, { value, owedSinceMs }] of writes)
      if (owedSinceMs < askedMs && !seen.has(timeMs))
        return `lacks write ${value}, owed since ${(owedSinceMs / 1000).toFixed(3)}`;
    return undefined;
  }

  /** The same of an answer that has their number. */
  faultOfCount(instance: string, response: readonly Series[], askedMs: number): string | undefined {
    const writes = [...(this.#writes.get(instance)?.values() ?? [])];
    const owed = writes.filter(({ owedSinceMs }) => owedSinceMs < askedMs).length;
    const count = pointsOf(instance, response).reduce((sum, [, value]) => sum + Number(value), 0);
    if (count >= owed && count <= writes.length) return undefined;
    return `counts ${count} samples of ${writes.length} written and ${owed} acknowledged`;
  }
}

const pointsOf = (instance: string, response: readonly Series[]): Series['values'] =>
  response.filter(({ metric }) => metric['instance'] === instance).flatMap(({ values }) => values);
