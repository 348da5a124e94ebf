/** A standby's held samples are acknowledged, so they must outlast a failed append, but not a deletion. */
import { type Labels, matchesAll } from '../../../lib/model/index.ts';
import type { DeletedRange, DeletionCursor } from '../../tsdb/index.ts';
import { newSample, type Sample } from './sample.ts';

export interface HeldSample {
  readonly sender: string;
  readonly sample: Sample;
  /** The last deletion that is known to spare the sample. */
  readonly deletion: DeletionCursor;
}

export const isInRanges = (ranges: readonly DeletedRange[], labels: Labels, timeMs: number): boolean =>
  ranges.some((one) => one.fromMs <= timeMs && timeMs <= one.toMs && matchesAll(one.matchers, labels));

export function isDeleted({ sample: { timeMs }, deletion }: HeldSample, labels: Labels): boolean {
  for (let one = deletion.next; one !== undefined; one = one.next)
    if (isInRanges([one], labels, timeMs)) return true;
  return false;
}

/** The held samples that one batch stores or covers. In columns, since a healthy pair has one for each stored sample. */
export class ReleasedSamples {
  readonly #deletion: DeletionCursor;
  readonly #refs: number[] = [];
  readonly #senders: string[] = [];
  readonly #times: number[] = [];
  readonly #values: number[] = [];
  /** By position, the samples that are more than a time and a value. */
  readonly #special = new Map<number, Sample>();

  constructor(deletion: DeletionCursor) {
    this.#deletion = deletion;
  }

  /** `ref` is the place of the series in the batch. */
  add(ref: number, sender: string, sample: Sample): void {
    if (sample.isStale || sample.histogram !== null || sample.startMs !== 0)
      this.#special.set(this.#refs.length, { ...sample });
    this.#refs.push(ref);
    this.#senders.push(sender);
    this.#times.push(sample.timeMs);
    this.#values.push(sample.value);
  }

  list(): (HeldSample & { readonly ref: number })[] {
    return this.#refs.map((ref, at) => ({
      ref,
      sender: this.#senders[at] as string,
      sample: this.#special.get(at) ?? {
        ...newSample(),
        timeMs: this.#times[at] as number,
        value: this.#values[at] as number,
      },
      deletion: this.#deletion,
    }));
  }

  hasDeleted(labelsAt: (ref: number) => Labels): boolean {
    return this.#deletion.next !== undefined && this.list().some((one) => isDeleted(one, labelsAt(one.ref)));
  }
}
