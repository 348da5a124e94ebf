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

/** Neighbouring chunks and series mostly have one layout, and then share its object. */
const last = {
  view: new DataView(new ArrayBuffer(1024)),
  length: 0,
  layout: undefined as BucketLayout | undefined,
};

/** Reads a layout of `length` bytes. Throws ByteFormatError. */
export function readLayout(reader: ByteReader, length: number): BucketLayout {
  const { view } = reader;
  const at = reader.skip(length);
  if (last.layout !== undefined && length === last.length && sameBytes(view, at, last.view, 0, length))
    return last.layout;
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
  if (length <= last.view.byteLength) {
    copyBytes(view, at, last.view, 0, length);
    last.length = length;
    last.layout = layout;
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
