/**
 * Finds the first series of a group, in label order, that has a float at each step. Needed only for annotations on
 * input that also has histograms, so series are collected and searched on demand.
 */
import { ByteFormatError, type ByteWriter } from '../../../../lib/base/index.ts';
import type { Labels } from '../../../../lib/model/index.ts';
import { readSharedSteps, writeSteps } from '../../codec/columns.ts';
import type { StepSeries } from '../../types.ts';
import { LabelPlace } from '../passing.ts';
import { everyStep } from '../short_columns.ts';
import { isWhole } from '../values.ts';
import type { ReadContext } from './group_state.ts';

interface Member {
  readonly labels: Labels;
  /** The step that `present` starts at: a short-lived series costs by its life, not by the query's range. */
  readonly from: number;
  /** The steps at which it has a float. */
  readonly present: Uint8Array;
}

/** Sparse members are looked through when there are so many, or twice as many as were left the last time. */
const pruneMin = 64;

export class FloatFirsts {
  readonly #steps: number;
  #members: Member[] = [];
  #pruneAt = pruneMin;
  #isPruned = true;
  /** The first of the series that have a float at every step: mostly the only one that counts. */
  #whole: LabelPlace | undefined;

  constructor(steps: number) {
    this.#steps = steps;
  }

  /** The series' columns are not kept. */
  add(series: StepSeries): void {
    const { present, histograms } = series;
    if (this.#whole?.isBefore(series) === true) return;
    this.#isPruned = false;
    if (histograms === undefined && isWhole(present)) this.#whole = new LabelPlace(series);
    else this.#keep(memberOf(series.labels, floatSteps(present, histograms)));
  }

  #keep(member: Member): void {
    this.#members.push(member);
    if (this.#members.length < this.#pruneAt) return;
    this.#prune();
    this.#pruneAt = Math.max(pruneMin, this.#members.length * 2);
  }

  merge(other: FloatFirsts): void {
    if (other.#whole !== undefined) other.#prune();
    for (const member of other.#members) {
      this.#isPruned = false;
      this.#keep(member);
    }
  }

  /** The first labels of each step, undefined where there is no float. */
  bySteps(): (Labels | undefined)[] {
    this.#prune();
    const firsts = new Array<Labels | undefined>(this.#steps).fill(undefined);
    for (const { labels, from, present } of this.#members) {
      for (let i = 0; i < present.length; i++) if (present[i] === 1) firsts[from + i] = labels;
    }
    return firsts;
  }

  /** In the order in which `write` tells of them. */
  labels(): Labels[] {
    this.#prune();
    return this.#members.map(({ labels }) => labels);
  }

  /** Leaves each member the steps at which it is the first; mostly one has them all. */
  #prune(): void {
    if (this.#isPruned) return;
    this.#isPruned = true;
    if (this.#whole !== undefined) {
      const whole = { labels: this.#whole.labels, from: 0, present: everyStep(this.#steps) };
      this.#members = this.#members.length === 0 ? [whole] : [...this.#members, whole];
    }
    if (this.#members.length === 1 && this.#whole !== undefined) return;
    const kept: Member[] = [];
    const isTaken = new Uint8Array(this.#steps);
    let left = this.#steps;
    for (const { labels, from, present } of inLabelOrder(this.#members)) {
      if (left === 0) break;
      let own: Uint8Array | undefined;
      for (let i = 0; i < present.length; i++) {
        if (present[i] !== 1 || isTaken[from + i] === 1) continue;
        own ??= new Uint8Array(present.length);
        own[i] = 1;
        isTaken[from + i] = 1;
        left--;
      }
      if (own !== undefined) kept.push({ labels, from, present: own });
    }
    this.#members = kept;
  }

  /** varint members, per member the steps at which it is the first. */
  write(writer: ByteWriter): void {
    this.#prune();
    writer.varint(this.#members.length);
    for (const { from, present } of this.#members) {
      if (present.length === this.#steps) {
        writeSteps(writer, present);
        continue;
      }
      const allSteps = new Uint8Array(this.#steps);
      allSteps.set(present, from);
      writeSteps(writer, allSteps);
    }
  }

  /** Fills an empty state. Throws ByteFormatError. */
  read({ reader, steps, claim, nextLabels }: ReadContext): void {
    const count = reader.varint();
    if (count > steps) throw new ByteFormatError(`${count} series are the first of ${steps} steps`);
    this.#members = new Array<Member>(count);
    for (let i = 0; i < count; i++) {
      claim(1);
      this.#members[i] = { labels: nextLabels(), from: 0, present: readSharedSteps(reader, steps) };
    }
    this.#isPruned = false;
  }
}

function memberOf(labels: Labels, present: Uint8Array): Member {
  const from = Math.max(0, present.indexOf(1));
  return { labels, from, present: present.slice(from, present.lastIndexOf(1) + 1) };
}

function floatSteps(present: Uint8Array, histograms: StepSeries['histograms']): Uint8Array {
  return histograms === undefined
    ? present
    : present.map((bit, i) => (bit === 1 && histograms[i] === null ? 1 : 0));
}

/** Mostly they come in it. */
function inLabelOrder(members: readonly Member[]): readonly Member[] {
  const isAscending = members.every(
    ({ labels }, i) => i === 0 || (members[i - 1] as Member).labels.compare(labels) <= 0,
  );
  return isAscending ? members : members.toSorted((a, b) => a.labels.compare(b.labels));
}
