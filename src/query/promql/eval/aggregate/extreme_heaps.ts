/**
 * The k best values at each step, added column by column. Each step has a heap with the worst kept value at its root,
 * so one comparison rejects most values. The heaps store the values, so columns need not be kept.
 */

import { endsStep, type Steps, sortInSteps } from '../../../../lib/base/index.ts';
import type { Labels } from '../../../../lib/model/index.ts';
import type { Charge } from '../../../../lib/promql/index.ts';
import type { StepSeries } from '../../types.ts';
import { cellBytes } from '../column_bytes.ts';
import { LabelPlace } from '../passing.ts';

/** Initial capacity per step. */
const roomMin = 4;
/** A member's number and its value. */
const placeBytes = 12;

/** A series that has been kept at some step. */
interface Member {
  readonly place: LabelPlace;
  readonly dropName: boolean;
}

export class ExtremeHeaps {
  readonly #sign: 1 | -1;
  /** How many are kept at each step. */
  readonly #limits: Float64Array;
  readonly #limitMax: number;
  readonly #charge: Charge | undefined;
  readonly #members: Member[] = [];
  /** True while members arrive in label order, so that the earlier one wins a tie. */
  #isAscending = true;
  readonly #sizes: Int32Array;
  /** The threshold of each step: the root's value once the heap is full. Until then any value passes. */
  readonly #bars: Float64Array;
  /** Capacity per step, of which the first `#sizes` slots hold members and their values. */
  #room: number;
  #slots: Int32Array;
  #values: Float64Array;

  /** `limits` are whole numbers, 0 or more. NaN is worse than any number, for both signs. */
  constructor(sign: 1 | -1, limits: Float64Array, charge?: Charge) {
    const steps = limits.length;
    this.#sign = sign;
    this.#limits = limits;
    this.#limitMax = limits.reduce((a, b) => Math.max(a, b), 0);
    this.#room = Math.min(this.#limitMax, roomMin);
    this.#charge = charge;
    charge?.(steps * this.#room * placeBytes);
    this.#sizes = new Int32Array(steps);
    this.#bars = new Float64Array(steps).fill(-sign * Number.POSITIVE_INFINITY);
    this.#slots = new Int32Array(steps * this.#room);
    this.#values = new Float64Array(steps * this.#room);
  }

  /** Adds the series' floats; histograms are ignored. */
  add(series: StepSeries): void {
    const { values, present } = series;
    const sign = this.#sign;
    const bars = this.#bars;
    const steps = bars.length;
    let member = -1;
    for (
      let step = nextReached(values, bars, sign, 0);
      step < steps;
      step = nextReached(values, bars, sign, step + 1)
    ) {
      if (present[step] !== 1 || this.#limits[step] === 0) continue;
      if (member < 0) member = this.#join(series);
      this.#offer(step, member, values[step] as number);
    }
  }

  #offer(step: number, member: number, value: number): void {
    const root = step * this.#room;
    if (this.#sizes[step] !== this.#limits[step]) this.#rise(step, member, value);
    else if (this.#isBetter(value, member, this.#values[root] as number, this.#slots[root] as number))
      this.#sink(step, member, value);
    else return;
    if (this.#sizes[step] === this.#limits[step])
      this.#bars[step] = this.#values[step * this.#room] as number;
  }

  #join(series: StepSeries): number {
    const last = this.#members.at(-1);
    if (last !== undefined && !last.place.isBefore(series)) this.#isAscending = false;
    return this.#members.push({ place: new LabelPlace(series), dropName: series.dropName === true }) - 1;
  }

  /** The series kept at the only step, best first. Yields undefined where it may pause. */
  *ranked(): Generator<StepSeries | undefined> {
    const places = Array.from(this.#slots.subarray(0, this.#sizes[0]), (member, i) => ({ member, i }));
    const sorted = yield* sortInSteps(places, (a, b) =>
      this.#isBetter(this.#values[a.i] as number, a.member, this.#values[b.i] as number, b.member) ? -1 : 1,
    );
    for (const { member, i } of sorted)
      yield this.#series(member, Float64Array.of(this.#values[i] as number), Uint8Array.of(1));
  }

  /** The series kept at any step, in insertion order, each present only at the steps where it is kept. */
  *kept(): Steps<StepSeries[]> {
    const steps = this.#sizes.length;
    let count = 0;
    const columns = new Map<number, { values: Float64Array; present: Uint8Array }>();
    for (let step = 0; step < steps; step++) {
      const from = step * this.#room;
      for (let i = from; i < from + (this.#sizes[step] as number); i++) {
        const member = this.#slots[i] as number;
        let column = columns.get(member);
        if (column === undefined) {
          this.#charge?.(steps * cellBytes);
          column = { values: new Float64Array(steps), present: new Uint8Array(steps) };
          columns.set(member, column);
        }
        column.values[step] = this.#values[i] as number;
        column.present[step] = 1;
        if (endsStep(count++)) yield;
      }
    }
    const inOrder = yield* sortInSteps([...columns], (a, b) => a[0] - b[0]);
    return inOrder.map(([member, { values, present }]) => this.#series(member, values, present));
  }

  #series(member: number, values: Float64Array, present: Uint8Array): StepSeries {
    const { place, dropName } = this.#members[member] as Member;
    return { labels: place.labels, values, present, ...(dropName ? { dropName } : {}) };
  }

  #isBetter(x: number, a: number, y: number, b: number): boolean {
    if (x === y) return this.#isEarlier(a, b);
    if (Number.isNaN(x)) return Number.isNaN(y) && this.#isEarlier(a, b);
    return Number.isNaN(y) || this.#sign * x > this.#sign * y;
  }

  #isEarlier(a: number, b: number): boolean {
    return this.#isAscending ? a < b : this.#labels(a).compare(this.#labels(b)) < 0;
  }

  #labels(member: number): Labels {
    return (this.#members[member] as Member).place.labels;
  }

  /** Appends a member and sifts it up past better ones. */
  #rise(step: number, member: number, value: number): void {
    let at = this.#sizes[step] as number;
    if (at === this.#room) this.#grow();
    const slots = this.#slots;
    const values = this.#values;
    const from = step * this.#room;
    this.#sizes[step] = at + 1;
    while (at > 0) {
      const parent = from + ((at - 1) >> 1);
      const above = slots[parent] as number;
      if (!this.#isBetter(values[parent] as number, above, value, member)) break;
      slots[from + at] = above;
      values[from + at] = values[parent] as number;
      at = (at - 1) >> 1;
    }
    slots[from + at] = member;
    values[from + at] = value;
  }

  /** Replaces the root with a member and sifts it down past worse ones. */
  #sink(step: number, member: number, value: number): void {
    const slots = this.#slots;
    const values = this.#values;
    const from = step * this.#room;
    const end = from + (this.#sizes[step] as number);
    let at = from;
    for (;;) {
      let child = from + 2 * (at - from) + 1;
      if (child >= end) break;
      const right = child + 1;
      if (right < end && this.#isBetterAt(child, right)) child = right;
      if (!this.#isBetter(value, member, values[child] as number, slots[child] as number)) break;
      slots[at] = slots[child] as number;
      values[at] = values[child] as number;
      at = child;
    }
    slots[at] = member;
    values[at] = value;
  }

  #isBetterAt(a: number, b: number): boolean {
    const values = this.#values;
    const slots = this.#slots;
    return this.#isBetter(values[a] as number, slots[a] as number, values[b] as number, slots[b] as number);
  }

  #grow(): void {
    const steps = this.#sizes.length;
    const room = Math.min(this.#limitMax, this.#room * 2);
    this.#charge?.(steps * (room - this.#room) * placeBytes);
    const slots = new Int32Array(steps * room);
    const values = new Float64Array(steps * room);
    for (let step = 0; step < steps; step++) {
      const from = step * this.#room;
      slots.set(this.#slots.subarray(from, from + this.#room), step * room);
      values.set(this.#values.subarray(from, from + this.#room), step * room);
    }
    this.#room = room;
    this.#slots = slots;
    this.#values = values;
  }
}

/**
 * The first step from `step` on whose value is NaN or not worse than the threshold. Most series have none. Absent
 * steps may hold any value, and presence is not checked here.
 */
function nextReached(values: Float64Array, bars: Float64Array, sign: 1 | -1, step: number): number {
  const { length } = bars;
  let at = step;
  if (sign === 1) while (at < length && (values[at] as number) < (bars[at] as number)) at++;
  else while (at < length && (values[at] as number) > (bars[at] as number)) at++;
  return at;
}
