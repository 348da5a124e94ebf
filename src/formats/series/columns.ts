/**
 * Columns of one element per step on the wire: which steps have a value, and the values of those steps alone.
 *
 *     steps:   0 none · 1 all · 2 one bit per step · 3 varint count, then varints of how many are left out before each
 *     numbers: 0 all zero · 1 one 64-bit float for all · 2 64-bit floats · 3 varints
 */
import { ByteFormatError, type ByteReader, type ByteWriter } from '../../lib/base/index.ts';
import { byteColumn, everyStep, floatColumn } from './short_columns.ts';

const stepTags = { none: 0, all: 1, bits: 2, list: 3 } as const;
const numberTags = { zero: 0, constant: 1, floats: 2, integers: 3 } as const;

/** Whole numbers up to here take less as varints than as floats. */
const integerMax = 2 ** 48;

/** `present` holds 1 or 0. */
export function writeSteps(writer: ByteWriter, present: Uint8Array): void {
  let count = 0;
  for (let i = 0; i < present.length; i++) count += present[i] as number;
  if (count === 0) writer.u8(stepTags.none);
  else if (count === present.length) writer.u8(stepTags.all);
  else if (count < present.length / 8) {
    writer.u8(stepTags.list);
    writer.varint(count);
    let next = 0;
    for (let i = 0; i < present.length; i++) {
      if (present[i] !== 1) continue;
      writer.varint(i - next);
      next = i + 1;
    }
  } else {
    writer.u8(stepTags.bits);
    const bits = new Uint8Array(Math.ceil(present.length / 8));
    for (let i = 0; i < present.length; i++) {
      if (present[i] === 1) bits[i >> 3] = (bits[i >> 3] as number) | (1 << (i & 7));
    }
    writer.raw(bits);
  }
}

/** A `present` column without any step. */
export const noSteps: Uint8Array = new Uint8Array(0);

/** Throws ByteFormatError. */
export function readSteps(reader: ByteReader, steps: number): Uint8Array {
  return stepsOfTag(reader.u8(), reader, steps);
}

/** As readSteps, but the column is read-only and may be `noSteps`. */
export function readSharedSteps(reader: ByteReader, steps: number): Uint8Array {
  const tag = reader.u8();
  if (tag === stepTags.none) return noSteps;
  return tag === stepTags.all ? everyStep(steps) : stepsOfTag(tag, reader, steps);
}

function stepsOfTag(tag: number, reader: ByteReader, steps: number): Uint8Array {
  const present = byteColumn(steps);
  switch (tag) {
    case stepTags.none:
      return present;
    case stepTags.all:
      if (steps !== 1) return present.fill(1);
      present[0] = 1;
      return present;
    case stepTags.bits: {
      const bits = reader.raw(Math.ceil(steps / 8));
      for (let i = 0; i < steps; i++) present[i] = ((bits[i >> 3] as number) >> (i & 7)) & 1;
      return present;
    }
    case stepTags.list: {
      let next = 0;
      for (let left = reader.varint(); left > 0; left--) {
        const at = next + reader.varint();
        if (at >= steps) throw new ByteFormatError('a step is beyond the last one');
        present[at] = 1;
        next = at + 1;
      }
      return present;
    }
    default:
      throw new ByteFormatError(`steps have the unknown tag ${tag}`);
  }
}

/** The values of the steps where `present` is 1. The first step is at `values[at]`. */
export function writeNumbers(writer: ByteWriter, values: Float64Array, present: Uint8Array, at = 0): void {
  const { length } = present;
  let from = 0;
  while (from < length && present[from] !== 1) from++;
  const first = from < length ? (values[at + from] as number) : 0;
  let isConstant = true;
  let areIntegers = true;
  for (let i = from; i < length && (isConstant || areIntegers); i++) {
    if (present[i] !== 1) continue;
    // Object.is keeps -0 apart from 0; NaN payloads mean nothing here.
    isConstant &&= Object.is(values[at + i], first);
    areIntegers &&= isSmallInteger(values[at + i] as number);
  }
  if (isConstant) {
    writer.u8(Object.is(first, 0) ? numberTags.zero : numberTags.constant);
    if (!Object.is(first, 0)) writer.f64(first);
    return;
  }
  writer.u8(areIntegers ? numberTags.integers : numberTags.floats);
  for (let i = from; i < length; i++) {
    if (present[i] !== 1) continue;
    if (areIntegers) writer.varint(values[at + i] as number);
    else writer.f64(values[at + i] as number);
  }
}

function isSmallInteger(value: number): boolean {
  return Number.isInteger(value) && value >= 0 && value <= integerMax && !Object.is(value, -0);
}

/** One element per step, 0 where `present` is 0. Throws ByteFormatError. */
export function readNumbers(reader: ByteReader, present: Uint8Array): Float64Array {
  const values = floatColumn(present.length);
  readNumbersInto(reader, present, values, 0);
  return values;
}

/** The same into zeroed elements from `values[at]` on. */
export function readNumbersInto(
  reader: ByteReader,
  present: Uint8Array,
  values: Float64Array,
  at: number,
): void {
  const tag = reader.u8();
  if (tag === numberTags.zero) return;
  const constant = tag === numberTags.constant ? reader.f64() : 0;
  for (let i = 0; i < present.length; i++) {
    if (present[i] !== 1) continue;
    if (tag === numberTags.constant) values[at + i] = constant;
    else if (tag === numberTags.floats) values[at + i] = reader.f64();
    else if (tag === numberTags.integers) values[at + i] = reader.varint();
    else throw new ByteFormatError(`numbers have the unknown tag ${tag}`);
  }
}
