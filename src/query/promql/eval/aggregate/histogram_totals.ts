/** The histograms of a group: the total and the annotations of each step. */

import { readSteps, writeSteps } from '../../../../formats/series/index.ts';
import { ByteFormatError, type ByteReader, type ByteWriter } from '../../../../lib/base/index.ts';
import {
  type HistogramColumn,
  HistogramRow,
  HistogramTotal,
  type Labels,
} from '../../../../lib/model/index.ts';
import type { Charge } from '../../../../lib/promql/index.ts';
import type { StepSeries } from '../../types.ts';
import type { ReadContext } from './group_state.ts';
import { HistogramFirsts } from './histogram_firsts.ts';

export interface StepTotal {
  readonly total: HistogramTotal;
  readonly firsts: HistogramFirsts;
}

/** The objects of a step's total, without its buckets. */
const totalOverheadBytes = 2_000;
const row = new HistogramRow();

export class HistogramTotals {
  readonly at: (StepTotal | undefined)[];

  constructor(steps: number) {
    this.at = new Array<StepTotal | undefined>(steps).fill(undefined);
  }

  add({ labels, present }: StepSeries, histograms: HistogramColumn, charge?: Charge): void {
    // Neighbouring steps mostly have the same first series, so one comparison serves many.
    let rival: Labels | undefined;
    let wins = false;
    const precedes = (other: Labels): boolean => {
      if (other !== rival) wins = labels.compare(other) < 0;
      rival = other;
      return wins;
    };
    for (let i = 0; i < histograms.length; i++) {
      if (present[i] !== 1 || !histograms.has(i)) continue;
      let step = this.at[i];
      if (step === undefined) {
        charge?.(totalOverheadBytes + histograms.sizeAt(i) * 48);
        step = { total: new HistogramTotal(), firsts: new HistogramFirsts() };
        this.at[i] = step;
      }
      step.total.add(histograms.row(i, row));
      step.firsts.add(labels, row.layout, precedes);
    }
  }

  merge(other: HistogramTotals): void {
    for (const [i, step] of other.at.entries()) {
      const own = this.at[i];
      if (own === undefined) this.at[i] = step;
      else if (step !== undefined) {
        own.total.merge(step.total);
        own.firsts.merge(step.firsts);
      }
    }
  }

  /** The distinct label sets in each step's `firsts`, in the order in which `write` refers to them. */
  labels(): Labels[] {
    return [...this.#labelRefs().keys()];
  }

  #labelRefs(): Map<Labels, number> {
    const refs = new Map<Labels, number>();
    for (const step of this.at) {
      if (step === undefined) continue;
      const { exponential, custom, other } = step.firsts;
      for (const labels of [exponential, custom?.labels, other]) {
        if (labels !== undefined && !refs.has(labels)) refs.set(labels, refs.size);
      }
    }
    return refs;
  }

  /**
   * Writes the varint count of `labels()`; the steps with histograms; then per step: the first exponential, custom and
   * other series, each as 1 + its index or 0 for none; the custom bounds, if any; and the total.
   */
  write(writer: ByteWriter): void {
    const refs = this.#labelRefs();
    const refOf = (labels: Labels | undefined): number =>
      labels === undefined ? 0 : 1 + (refs.get(labels) ?? 0);
    writer.varint(refs.size);
    writeSteps(
      writer,
      Uint8Array.from(this.at, (step) => (step === undefined ? 0 : 1)),
    );
    for (const step of this.at) {
      if (step === undefined) continue;
      const { exponential, custom, other } = step.firsts;
      for (const labels of [exponential, custom?.labels, other]) writer.varint(refOf(labels));
      if (custom !== undefined) {
        writer.varint(custom.bounds.length);
        writer.column(custom.bounds);
      }
      step.total.write(writer);
    }
  }

  /** Throws ByteFormatError. */
  static read({ reader, steps, claim, nextLabels }: ReadContext): HistogramTotals {
    claim(1);
    const read = new HistogramTotals(steps);
    const count = reader.varint();
    const sets: Labels[] = [];
    for (let i = 0; i < count; i++) sets.push(nextLabels());
    for (const [i, present] of readSteps(reader, steps).entries()) {
      if (present !== 1) continue;
      const firsts = readFirsts(reader, sets);
      const total = HistogramTotal.read(reader);
      const isSound =
        total.count > 0 &&
        total.isIncompatible === (firsts.exponential !== undefined && firsts.custom !== undefined);
      if (!isSound) throw new ByteFormatError('the histograms of a step contradict themselves');
      read.at[i] = { total, firsts };
    }
    return read;
  }
}

function readFirsts(reader: ByteReader, sets: readonly Labels[]): HistogramFirsts {
  const labelsAt = (): Labels | undefined => {
    const ref = reader.varint();
    if (ref > sets.length) throw new ByteFormatError('the first series of a step has no labels');
    return sets[ref - 1];
  };
  const firsts = new HistogramFirsts();
  firsts.exponential = labelsAt();
  const labels = labelsAt();
  firsts.other = labelsAt();
  if (labels !== undefined) firsts.custom = { labels, bounds: reader.floats(reader.varint()) };
  return firsts;
}
