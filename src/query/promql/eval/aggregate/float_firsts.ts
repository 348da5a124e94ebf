/**
 * Finds the first series of a group, in label order, that has a float at each step. Annotations need it when the input
 * also has histograms.
 */

import { byteColumn, everyStep, readSharedSteps, writeSteps } from '../../../../formats/series/index.ts';
import { ByteFormatError, type ByteWriter } from '../../../../lib/base/index.ts';
import type { Labels } from '../../../../lib/model/index.ts';
import type { StepSeries } from '../../types.ts';
import { LabelPlace } from '../passing.ts';
import { endStepOf, firstStepOf, isWhole } from '../values.ts';
import type { ReadContext } from './group_state.ts';

export class FloatFirsts {
  readonly #steps: number;
  /** The first of the series that have a float at every step. No later series counts. */
  #whole: LabelPlace | undefined;
  /** The first series of each step. Undefined as long as that is `#whole` everywhere. */
  #firsts: (LabelPlace | undefined)[] | undefined;

  constructor(steps: number) {
    this.#steps = steps;
  }

  /** The series' columns are not kept. */
  add(series: StepSeries): void {
    if (this.#whole?.isBefore(series) !== true) this.#claim(new LabelPlace(series), floatSteps(series));
  }

  /** Makes a series the first at those of its steps that no earlier series has. */
  #claim(place: LabelPlace, present: Uint8Array): void {
    if (isWhole(present)) {
      if (this.#whole === undefined || place.compare(this.#whole) < 0) this.#whole = place;
      if (this.#firsts === undefined) return;
    }
    this.#firsts ??= new Array<LabelPlace | undefined>(this.#steps).fill(this.#whole);
    const firsts = this.#firsts;
    // Neighbouring steps mostly have the same first series, so one comparison serves many.
    let rival: LabelPlace | undefined;
    let wins = true;
    for (let step = firstStepOf(present), end = endStepOf(present); step < end; step++) {
      if (present[step] !== 1) continue;
      if (firsts[step] !== rival) {
        rival = firsts[step];
        wins = rival === undefined || place.compare(rival) < 0;
      }
      if (wins) firsts[step] = place;
    }
  }

  merge(other: FloatFirsts): void {
    for (const place of other.#members()) this.#claim(place, other.#stepsOf(place));
  }

  /** The first labels of each step, undefined where there is no float. */
  bySteps(): (Labels | undefined)[] {
    return Array.from({ length: this.#steps }, (_, step) => (this.#firsts?.[step] ?? this.#whole)?.labels);
  }

  /** In the order of `write`. */
  labels(): Labels[] {
    return this.#members().map(({ labels }) => labels);
  }

  /** The series that are the first at some step, in label order. */
  #members(): LabelPlace[] {
    if (this.#firsts === undefined) return this.#whole === undefined ? [] : [this.#whole];
    const changes = this.#firsts.filter((place, step, all) => step === 0 || place !== all[step - 1]);
    return [...new Set(changes)].filter((place) => place !== undefined).sort((a, b) => a.compare(b));
  }

  #stepsOf(member: LabelPlace): Uint8Array {
    const firsts = this.#firsts;
    if (firsts === undefined) return everyStep(this.#steps);
    const present = byteColumn(this.#steps);
    for (let step = 0; step < firsts.length; step++) if (firsts[step] === member) present[step] = 1;
    return present;
  }

  /** varint members, per member the steps at which it is the first. */
  write(writer: ByteWriter): void {
    const members = this.#members();
    writer.varint(members.length);
    for (const member of members) writeSteps(writer, this.#stepsOf(member));
  }

  /** Fills an empty state. Throws ByteFormatError. */
  read({ reader, steps, claim, nextLabels }: ReadContext): void {
    const count = reader.varint();
    if (count > steps) throw new ByteFormatError(`${count} series are the first of ${steps} steps`);
    for (let i = 0; i < count; i++) {
      claim(1);
      this.#claim(new LabelPlace({ labels: nextLabels() }), readSharedSteps(reader, steps));
    }
  }
}

function floatSteps({ present, histograms }: StepSeries): Uint8Array {
  return histograms === undefined
    ? present
    : present.map((bit, i) => (bit === 1 && !histograms.has(i) ? 1 : 0));
}
