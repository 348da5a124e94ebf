/**
 * The sum of histograms that share one scale: schema and zero threshold, or custom bounds. Nothing has to be brought
 * to a common form, so such sums can be made of parts in any order. Everything is held times 2^-32, which loses no bit and
 * lets four thousand million histograms of the largest counts be added before a mean of them is taken.
 */
import { ByteFormatError, type ByteReader, type ByteWriter } from '../../base/index.ts';
import { isCustomSchema, isExponentialSchema, sameBounds } from './bounds.ts';
import { BucketLayout, type BucketScale, HistogramCell, negativeKey } from './layout.ts';
import { commonScale, type KeepsHidden, regrouping } from './reconcile.ts';
import { type HistogramRow, RowBuilder } from './row.ts';

const factor = 2 ** -32;
const { Buckets } = HistogramCell;

/** Where the cells of rows of `source` go in a sum over `target`, once that is widened to `union`. */
interface Alignment {
  readonly source: BucketLayout;
  readonly target: BucketLayout;
  readonly union: BucketLayout;
  /** Cells that are neighbours in both: how many, and where the first one goes. */
  readonly stretches: readonly { readonly length: number; readonly at: number }[];
}

/** The sums of neighbouring steps mostly have the same buckets, so one alignment serves a series' whole run. */
let lastAlignment: Alignment | undefined;

function align(source: BucketLayout, target: BucketLayout): Alignment {
  const last = lastAlignment;
  if (last?.source === source && (last.target === target || last.target.fits(target))) return last;
  const union = target.union(source);
  lastAlignment = { source, target, union, stretches: stretchesIn(source, union) };
  return lastAlignment;
}

function stretchesIn({ keys }: BucketLayout, { keys: all }: BucketLayout): Alignment['stretches'] {
  let last: { length: number; at: number } = { length: Buckets, at: 0 };
  const stretches = [last];
  for (let i = 0, at = 0; i < keys.length; i++, at++) {
    while ((all[at] as number) < (keys[i] as number)) at++;
    if (last.at + last.length === Buckets + at) last.length++;
    else {
      last = { length: 1, at: Buckets + at };
      stretches.push(last);
    }
  }
  return stretches;
}

/** Visits each cell of a layout with its place in a wider one. */
function eachCell(stretches: Alignment['stretches'], visit: (cell: number, wide: number) => void): void {
  let cell = 0;
  for (const { length, at } of stretches) for (let i = 0; i < length; i++) visit(cell++, at + i);
}

/** Adds to the sum in `pairs[at]`, and what the rounding loses to the next element: Knuth's TwoSum. */
function addToPair(pairs: Float64Array, at: number, value: number): void {
  const before = pairs[at] as number;
  const after = before + value;
  const moved = after - before;
  pairs[at] = after;
  pairs[at + 1] = (pairs[at + 1] as number) + (before - (after - moved) + (value - moved));
}

/** No addition here gives -0, so it marks a bucket of the layout that none of the histograms had. */
const unused = -0;

export class LayoutSum {
  layout: BucketLayout;
  /** For each cell its sum, and what rounding has lost of it. */
  #pairs: Float64Array;

  constructor(layout: BucketLayout) {
    this.layout = layout;
    this.#pairs = new Float64Array(layout.width * 2);
    for (let i = Buckets; i < layout.width; i++) this.#pairs[i * 2] = unused;
  }

  add({ layout, cells, offset, isCompact }: HistogramRow): void {
    const stretches = this.#stretchesFor(layout);
    const pairs = this.#pairs;
    for (let k = 0, i = offset; k < stretches.length; k++) {
      const { length, at } = stretches[k] as Alignment['stretches'][number];
      for (let to = at * 2, end = i + length; i < end; i++, to += 2) {
        const count = cells[i] as number;
        if (count !== 0 || !isCompact) addToPair(pairs, to, count * factor + 0);
      }
    }
  }

  /** Adds a sum of the same scale. */
  merge(other: LayoutSum): void {
    eachCell(this.#stretchesFor(other.layout), (cell, own) => this.#addCell(own, other, cell));
  }

  /** A new sum of both, at their common scale. */
  reconciledWith(other: LayoutSum): LayoutSum {
    const scale = commonScale(this.scaledSum(new RowBuilder()), other.scaledSum(new RowBuilder()));
    const sum = this.#used().#atScale(scale, () => true);
    sum.merge(other.#used().#atScale(scale));
    return sum;
  }

  #atScale(scale: BucketScale, keepsHidden?: KeepsHidden): LayoutSum {
    const { layout, targets } = regrouping(this.layout, scale, keepsHidden);
    const sum = new LayoutSum(layout);
    for (const [cell, target] of targets.entries()) {
      const isDropped = target < 0 || (layout.usesCustomBuckets && this.#sum(cell) + this.#lost(cell) === 0);
      if (!isDropped) sum.#addCell(target, this, cell);
    }
    return sum;
  }

  #addCell(own: number, other: LayoutSum, cell: number): void {
    addToPair(this.#pairs, own * 2, other.#sum(cell));
    this.#pairs[own * 2 + 1] = this.#lost(own) + other.#lost(cell);
  }

  /** What was added, times 2^-32. With `keepsLayout`, buckets that no histogram had may be there, empty. */
  scaledSum(builder: RowBuilder, keepsLayout = false): HistogramRow {
    const sum = keepsLayout ? this : this.#used();
    const row = builder.begin(sum.layout, 0);
    for (let i = 0; i < sum.layout.width; i++) row.cells[i] = sum.#sum(i) + sum.#lost(i);
    return row;
  }

  #sum(cell: number): number {
    return this.#pairs[cell * 2] as number;
  }

  /** An infinite sum has lost nothing. */
  #lost(cell: number): number {
    return Math.abs(this.#sum(cell)) === Number.POSITIVE_INFINITY ? 0 : (this.#pairs[cell * 2 + 1] as number);
  }

  #set(cell: number, sum: number, lost: number): void {
    this.#pairs[cell * 2] = sum;
    this.#pairs[cell * 2 + 1] = lost;
  }

  /** Widens the sum to the buckets of `source`. */
  #stretchesFor(source: BucketLayout): Alignment['stretches'] {
    const { union, stretches } = align(source, this.layout);
    if (union.width > this.layout.width) this.#widen(union);
    this.layout = union;
    return stretches;
  }

  #widen(union: BucketLayout): void {
    const wider = new LayoutSum(union);
    eachCell(stretchesIn(this.layout, union), (own, cell) =>
      wider.#set(cell, this.#sum(own), this.#lost(own)),
    );
    this.#pairs = wider.#pairs;
  }

  /** Without the buckets that no histogram had. */
  #used(): LayoutSum {
    const { layout } = this;
    const keys = layout.keys.filter((_, i) => !Object.is(this.#sum(Buckets + i), unused));
    if (keys.length === layout.keys.length) return this;
    const used = new LayoutSum(BucketLayout.ofKeys(layout, keys));
    eachCell(stretchesIn(used.layout, layout), (cell, own) =>
      used.#set(cell, this.#sum(own), this.#lost(own)),
    );
    return used;
  }

  /**
   *     schema; custom bounds or zero threshold; 1 if anything was lost to rounding, else 0;
   *     totals, positive side, negative side: each a column of values and, if so, one of what was lost
   */
  write(writer: ByteWriter): void {
    const { schema, zeroThreshold, customValues } = this.layout;
    writer.varsint(schema);
    if (isCustomSchema(schema)) {
      writer.varint(customValues.length);
      writer.column(customValues);
    } else writer.f64(zeroThreshold);
    const sum = this.#used();
    const { keys, positiveCount, width } = sum.layout;
    let hasLost = false;
    for (let i = 0; i < width && !hasLost; i++) hasLost = sum.#lost(i) !== 0;
    const writeCells = (from: number, to: number): void => {
      const sums: number[] = [];
      for (let i = from; i < to; i++) sums.push(sum.#sum(i));
      writeScaled(writer, sums);
      for (let i = from; hasLost && i < to; i++) writer.f64(sum.#lost(i));
    };
    writer.u8(hasLost ? 1 : 0);
    writeCells(0, Buckets);
    writeIndices(writer, keys.slice(0, positiveCount), 0);
    writeCells(Buckets, Buckets + positiveCount);
    writeIndices(writer, keys.slice(positiveCount), negativeKey);
    writeCells(Buckets + positiveCount, width);
  }

  /** Throws ByteFormatError. */
  static read(reader: ByteReader): LayoutSum {
    const scale = readLayout(reader);
    const hasLost = reader.u8() === 1;
    const keys: number[] = [];
    const sums: number[] = [];
    const lost: number[] = [];
    const readCells = (count: number): void => {
      readScaled(reader, count, sums);
      for (let i = 0; hasLost && i < count; i++) lost.push(reader.f64());
    };
    readCells(Buckets);
    readCells(readIndices(reader, 0, keys));
    readCells(readIndices(reader, negativeKey, keys));
    const read = new LayoutSum(BucketLayout.ofKeys(scale, keys));
    for (let i = 0; i < sums.length; i++) read.#set(i, sums[i] as number, hasLost ? (lost[i] as number) : 0);
    return read;
  }
}

/** A fixed order: exponential ones by resolution and zero bucket, custom ones by their bounds. 0 for the same layout. */
export function compareLayouts(a: BucketScale, b: BucketScale): number {
  if (a.schema !== b.schema) return a.schema - b.schema;
  if (!isCustomSchema(a.schema)) return a.zeroThreshold - b.zeroThreshold;
  if (sameBounds(a.customValues, b.customValues)) return 0;
  for (const [i, bound] of a.customValues.entries()) {
    const other = b.customValues[i];
    if (other === undefined) return 1;
    if (bound !== other) return bound < other ? -1 : 1;
  }
  return -1;
}

function readLayout(reader: ByteReader): BucketScale {
  const schema = reader.varsint();
  if (isCustomSchema(schema)) {
    const customValues = reader.floats(reader.varint());
    checkBounds(customValues);
    return { schema, zeroThreshold: 0, customValues };
  }
  if (!isExponentialSchema(schema)) throw new ByteFormatError(`${schema} is no schema of a histogram`);
  const zeroThreshold = reader.f64();
  if (!(zeroThreshold >= 0 && zeroThreshold < Number.POSITIVE_INFINITY)) {
    throw new ByteFormatError(`${zeroThreshold} is no zero threshold`);
  }
  return { schema, zeroThreshold, customValues: new Float64Array(0) };
}

/** Throws ByteFormatError unless ascending. */
export function checkBounds(bounds: Float64Array): void {
  for (let i = 0; i < bounds.length; i++) {
    if (Number.isNaN(bounds[i]) || (i > 0 && !((bounds[i - 1] as number) < (bounds[i] as number)))) {
      throw new ByteFormatError('the bounds of a histogram are not ascending');
    }
  }
}

function writeIndices(writer: ByteWriter, indices: readonly number[], base: number): void {
  writer.varint(indices.length);
  for (const [i, index] of indices.entries()) {
    if (i === 0) writer.varsint(index - base);
    else writer.varint(index - (indices[i - 1] as number) - 1);
  }
}

const indexMax = 2 ** 31 - 1;

/** Returns how many keys it added. They ascend, since each is told by how many were left out before it. */
function readIndices(reader: ByteReader, base: number, keys: number[]): number {
  const count = reader.varint();
  if (count > reader.remaining) throw new ByteFormatError(`${count} buckets in ${reader.remaining} bytes`);
  let index = 0;
  for (let i = 0; i < count; i++) {
    index = i === 0 ? reader.varsint() : index + 1 + reader.varint();
    if (Math.abs(index) > indexMax) throw new ByteFormatError(`${index} is no index of a bucket`);
    keys.push(base + index);
  }
  return count;
}

const scaledTags = { floats: 0, integers: 1 } as const;
const integerMax = 2 ** 48;

/** Mostly the values are whole numbers times the factor. */
function writeScaled(writer: ByteWriter, values: readonly number[]): void {
  const whole = (value: number): boolean => {
    const count = value / factor;
    return Number.isInteger(count) && count >= 0 && count <= integerMax && !Object.is(count, -0);
  };
  if (values.every(whole)) {
    writer.u8(scaledTags.integers);
    for (const value of values) writer.varint(value / factor);
    return;
  }
  writer.u8(scaledTags.floats);
  for (const value of values) writer.f64(value);
}

function readScaled(reader: ByteReader, count: number, values: number[]): void {
  const tag = reader.u8();
  if (tag !== scaledTags.floats && tag !== scaledTags.integers)
    throw new ByteFormatError(`a histogram's counts have the unknown tag ${tag}`);
  for (let i = 0; i < count; i++)
    values.push(tag === scaledTags.floats ? reader.f64() : reader.varint() * factor);
}

/** Undoes the factor, after dividing, so that a mean of the largest counts does not overflow. */
export function unscale(builder: RowBuilder, divisor: number): HistogramRow {
  if (divisor !== 1) builder.divide(divisor);
  return builder.scale(1 / factor);
}
