/** What the cutters of all protocols share. A part is a valid request of the same protocol, with some of the series. */
import { ProtoWriter } from '../proto_writer.ts';
import type { SentLabels, SentText } from './sent_labels.ts';

/** The part that the receiving worker decodes itself. It also has whatever belongs to no series. */
export const ownPart = 0;

/** Gives each series the number of its part. */
export interface PartChoice {
  /** Undefined if other labels matter too. */
  ofTarget(job: SentText, instance: SentText): number | undefined;
  ofSeries(labels: SentLabels): number;
}

/** By the number of the part. The bytes are valid until the next request is cut, and may be those of the request itself. */
export type Parts = ReadonlyMap<number, Uint8Array>;

/** Up to this length, copying in a loop is faster than creating a view. */
const loopBytesMax = 256;
const keptBytesMax = 4 << 20;
/** Cutting is synchronous, so all requests of a thread share it. */
let writer = new ProtoWriter();

/** The byte ranges of a request that belong to each part. */
export class PartRanges {
  /** By part: start, end, start, end... */
  readonly #ranges: (number[] | undefined)[] = [];

  add(part: number, start: number, end: number): void {
    const ranges = this.#ranges[part];
    if (ranges === undefined) this.#ranges[part] = [start, end];
    else if (ranges[ranges.length - 1] === start) ranges[ranges.length - 1] = end;
    else ranges.push(start, end);
  }

  /** By default, a part is its ranges, joined. */
  finish(request: Uint8Array, write?: typeof copyRanges): Parts {
    const used = this.#ranges.flatMap((ranges, part) => (ranges === undefined ? [] : { part, ranges }));
    if (used.length <= 1) return new Map([[used[0]?.part ?? ownPart, request]]);
    const parts = new Map<number, Uint8Array>();
    writer.reset();
    for (const { part, ranges } of used) {
      if (write === undefined && ranges.length === 2) parts.set(part, request.subarray(ranges[0], ranges[1]));
      else {
        const start = writer.length;
        (write ?? copyRanges)(writer, ranges, request);
        parts.set(part, writer.written.subarray(start));
      }
    }
    if (writer.length > keptBytesMax) writer = new ProtoWriter();
    return parts;
  }
}

function copyRanges(into: ProtoWriter, ranges: readonly number[], request: Uint8Array): void {
  const view = new DataView(request.buffer, request.byteOffset, request.length);
  for (let at = 0; at < ranges.length; at += 2) {
    const start = ranges[at] as number;
    const end = ranges[at + 1] as number;
    if (end - start <= loopBytesMax) into.copyFrom(view, start, end);
    else into.raw(request.subarray(start, end));
  }
}
