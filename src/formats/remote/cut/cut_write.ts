/** Cuts a remote write 1.0 request. Of most series it only finds `job` and `instance`. */
import { knownFields } from '../known_fields.ts';
import { ProtoReader } from '../proto_reader.ts';
import { requestMetadata, requestSeries, seriesLabel } from '../write_fields.ts';
import { ownPart, type PartChoice, PartRanges, type Parts } from './parts.ts';
import { SentLabels, SentText } from './sent_labels.ts';

/** A label's tag and length, and those of its name, and the name. */
const labelBytesMin = 5;

/** Throws RemoteRequestError: `message_malformed`. */
export function cutWrite(request: Uint8Array, choice: PartChoice): Parts {
  const reader = new ProtoReader(request);
  const chooser = new PartChooser(reader, choice);
  const ranges = new PartRanges();
  for (const end = reader.length; reader.at < end;) {
    const start = reader.at;
    const tag = reader.tag(end);
    let part = ownPart;
    if (tag === requestSeries) {
      const seriesEnd = reader.window(end);
      part = chooser.partOf(reader.at, seriesEnd);
      reader.seek(seriesEnd);
    } else if (tag === requestMetadata) reader.skip(tag, end);
    else reader.skipUnknown(tag, end, knownFields.writeRequest);
    ranges.add(part, start, reader.at);
  }
  return ranges.finish(request);
}

/**
 * Reads the labels of series, whose decoder checks them. Labels in an unusual encoding are misread or missed. Such a series may go
 * to a wrong worker, which passes it on.
 */
class PartChooser {
  readonly #bytes: Uint8Array;
  readonly #view: DataView;
  readonly #choice: PartChoice;
  readonly #labels: SentLabels;
  /** The label fields from `instance` to `job`, or the reverse, if they alone have placed the last series. Otherwise empty. */
  readonly #target: SentText;
  #targetPart = ownPart;

  constructor({ bytes, view }: ProtoReader, choice: PartChoice) {
    this.#bytes = bytes;
    this.#view = view;
    this.#choice = choice;
    this.#labels = new SentLabels(view);
    this.#target = new SentText(view);
  }

  partOf(start: number, end: number): number {
    // Adjacent series usually come from one target.
    return this.#target.length > 0 && this.#hasLastTarget(start, end)
      ? this.#targetPart
      : this.#choose(start, end);
  }

  #hasLastTarget(start: number, end: number): boolean {
    const view = this.#view;
    const target = this.#target;
    const targetHead = view.getInt32(target.start, true);
    for (let at = start, last = end - target.length; at <= last;) {
      // A label's tag and length, and more.
      const head = view.getInt32(at, true);
      if (head === targetHead && target.isAt(view, at)) return true;
      if ((head & 0xff) !== seriesLabel) break;
      at +=
        (head & 0x8000) === 0 ? 2 + ((head >> 8) & 0x7f) : 3 + ((head >> 8) & 0x7f) + ((head >> 9) & 0x7f80);
    }
    return false;
  }

  #choose(start: number, end: number): number {
    const bytes = this.#bytes;
    const labels = this.#labels;
    const choice = this.#choice;
    let needsTarget = true;
    let targetStart = end;
    labels.clear();
    this.#target.set(0, 0);
    for (let at = start; at + labelBytesMin <= end && bytes[at] === seriesLabel;) {
      const labelStart = at;
      const low = bytes[at + 1] as number;
      const nameStart = at + 4 + (low >> 7);
      at = nameStart - 2 + (low < 0x80 ? low : (low & 0x7f) + ((bytes[at + 2] as number) << 7));
      const nameEnd = nameStart + (bytes[nameStart - 1] as number);
      if (nameEnd + 2 >= at || at > end) continue;
      const valueStart = nameEnd + 2 + ((bytes[nameEnd + 1] as number) >> 7);
      if (!labels.add(nameStart, nameEnd, valueStart, at)) continue;
      targetStart = Math.min(targetStart, labelStart);
      if (!needsTarget || !labels.hasTarget) continue;
      const part = choice.ofTarget(labels.job, labels.instance);
      needsTarget = false;
      if (part === undefined) continue;
      this.#target.set(targetStart, at);
      this.#targetPart = part;
      return part;
    }
    return (
      (needsTarget ? choice.ofTarget(labels.job, labels.instance) : undefined) ?? choice.ofSeries(labels)
    );
  }
}
