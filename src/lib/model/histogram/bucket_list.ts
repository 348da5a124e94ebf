/** The buckets of one row after the other, in ascending order of value. Their bounds are computed once for a layout. */
import { bucketBound } from './bounds.ts';
import { type BucketLayout, HistogramCell, negativeKey } from './layout.ts';
import { HistogramRow } from './row.ts';

const { Zero, Buckets } = HistogramCell;

/** Has the same buckets as `FloatHistogram.allBuckets`. */
export class BucketList {
  row: HistogramRow = new HistogramRow();
  length = 0;
  hasNegative = false;
  hasPositive = false;
  /** The cell of each bucket in its row. */
  cells: Int32Array = new Int32Array(0);
  #layout: BucketLayout | undefined;
  /** The lower and the upper bound of each cell; NaN until it is needed. */
  #bounds = new Float64Array(0);

  load(row: HistogramRow): this {
    const { layout, cells: counts, offset, isCompact } = row;
    if (layout !== this.#layout) this.#forgetBounds(layout);
    const { cells } = this;
    const firstNegative = Buckets + layout.positiveCount;
    let length = 0;
    for (let cell = layout.width - 1; cell >= firstNegative; cell--)
      if (!isCompact || counts[offset + cell] !== 0) cells[length++] = cell;
    this.hasNegative = length > 0;
    if (row.zeroCount > 0) cells[length++] = Zero;
    const others = length;
    for (let cell: number = Buckets; cell < firstNegative; cell++)
      if (!isCompact || counts[offset + cell] !== 0) cells[length++] = cell;
    this.hasPositive = length > others;
    this.length = length;
    this.row = row;
    return this;
  }

  count(bucket: number): number {
    return this.row.cells[this.row.offset + (this.cells[bucket] as number)] as number;
  }

  lower(bucket: number): number {
    return this.#bounds[this.#boundsAt(bucket)] as number;
  }

  upper(bucket: number): number {
    return this.#bounds[this.#boundsAt(bucket) + 1] as number;
  }

  includesLower(bucket: number): boolean {
    const cell = this.cells[bucket] as number;
    const { usesCustomBuckets, keys } = this.row.layout;
    return cell === Zero || (usesCustomBuckets ? keys[cell - Buckets] === 0 : this.lower(bucket) < 0);
  }

  includesUpper(bucket: number): boolean {
    return this.cells[bucket] === Zero || this.row.layout.usesCustomBuckets || this.upper(bucket) > 0;
  }

  #forgetBounds(layout: BucketLayout): void {
    this.#layout = layout;
    if (this.cells.length < layout.width) {
      this.cells = new Int32Array(layout.width);
      this.#bounds = new Float64Array(layout.width * 2);
    }
    this.#bounds.fill(Number.NaN, 0, layout.width * 2);
  }

  #boundsAt(bucket: number): number {
    const cell = this.cells[bucket] as number;
    if (Number.isNaN(this.#bounds[cell * 2])) this.#findBounds(cell);
    return cell * 2;
  }

  #findBounds(cell: number): void {
    const { schema, zeroThreshold, customValues, keys, positiveCount } = this.row.layout;
    const isNegative = cell >= Buckets + positiveCount;
    let inner = -zeroThreshold;
    let outer = zeroThreshold;
    if (cell !== Zero) {
      const index = (keys[cell - Buckets] as number) - (isNegative ? negativeKey : 0);
      inner = bucketBound(index - 1, schema, customValues);
      outer = bucketBound(index, schema, customValues);
      if (inner > 0 && inner < zeroThreshold) inner = zeroThreshold;
    }
    this.#bounds[cell * 2] = isNegative ? -outer : inner;
    this.#bounds[cell * 2 + 1] = isNegative ? -inner : outer;
  }
}
