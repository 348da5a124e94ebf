/** The bucket layout of histograms as bytes, in write batches, WAL records and chunks. docs/formats/histograms.md draws it. */
import { ByteFormatError, type ByteReader, ByteWriter, copyBytes, sameBytes } from '../../base/index.ts';
import type { Span } from './fields.ts';
import { BucketLayout, type LayoutFields } from './layout.ts';

const noBounds = new Float64Array(0);

const body = new ByteWriter();

/** Appends the layout after its length. */
export function writeLayout(out: ByteWriter, fields: LayoutFields): void {
  body.reset();
  body.varsint(fields.schema);
  body.f64(fields.zeroThreshold);
  writeSpans(body, fields.positiveSpans);
  writeSpans(body, fields.negativeSpans);
  body.varint(fields.customValues.length);
  if (fields.customValues.length > 0) body.column(fields.customValues);
  out.varint(body.length);
  const at = out.reserve(body.length);
  copyBytes(body.view, 0, out.view, at, body.length);
}

function writeSpans(out: ByteWriter, spans: readonly Span[]): void {
  out.varint(spans.length);
  for (const { offset, length } of spans) {
    out.varsint(offset);
    out.varint(length);
  }
}

/** Chunks and series often have the same layout, and then share its object and what it has computed. Indexed by a hash. */
const recentMax = 256;
const recentBytesMax = 1024;
const recent = {
  view: new DataView(new ArrayBuffer(recentMax * recentBytesMax)),
  lengths: new Uint16Array(recentMax),
  layouts: new Array<BucketLayout | undefined>(recentMax).fill(undefined),
};

function slotOf(view: DataView, at: number, length: number): number {
  let hash = length;
  for (let i = at + length - 4; i >= at; i -= 4)
    hash = Math.imul(hash ^ (hash >>> 15) ^ view.getInt32(i), 0x9e3779b1);
  return (hash >>> 24) % recentMax;
}

/** Reads a layout of `length` bytes. Throws ByteFormatError. */
export function readLayout(reader: ByteReader, length: number): BucketLayout {
  const { view } = reader;
  const at = reader.skip(length);
  const slot = slotOf(view, at, length);
  const known = recent.lengths[slot] === length ? recent.layouts[slot] : undefined;
  if (known !== undefined && sameBytes(view, at, recent.view, slot * recentBytesMax, length)) return known;
  reader.seek(at);
  const layout = new BucketLayout({
    schema: reader.varsint(),
    zeroThreshold: reader.f64(),
    positiveSpans: readSpans(reader),
    negativeSpans: readSpans(reader),
    customValues: readBounds(reader),
  });
  if (reader.offset !== at + length)
    throw new ByteFormatError(`a bucket layout does not have ${length} bytes`);
  if (length <= recentBytesMax) {
    copyBytes(view, at, recent.view, slot * recentBytesMax, length);
    recent.lengths[slot] = length;
    recent.layouts[slot] = layout;
  }
  return layout;
}

function readSpans(reader: ByteReader): Span[] {
  const spans: Span[] = [];
  for (let left = reader.varint(); left > 0; left--)
    spans.push({ offset: reader.varsint(), length: reader.varint() });
  return spans;
}

function readBounds(reader: ByteReader): Float64Array {
  const count = reader.varint();
  return count === 0 ? noBounds : reader.floats(count);
}
