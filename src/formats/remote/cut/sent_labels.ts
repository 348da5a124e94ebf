/** Labels as byte ranges of a request, so that cutting allocates nothing for each series. */

export class SentText {
  view: DataView;
  start = 0;
  end = 0;

  constructor(view: DataView) {
    this.view = view;
  }

  static of(text: string): SentText {
    const bytes = Buffer.from(text);
    const sent = new SentText(new DataView(bytes.buffer, bytes.byteOffset, bytes.length));
    sent.set(0, bytes.length);
    return sent;
  }

  get length(): number {
    return this.end - this.start;
  }

  set(start: number, end: number): void {
    this.start = start;
    this.end = end;
  }

  setTo({ view, start, end }: SentText): void {
    this.view = view;
    this.set(start, end);
  }

  equals(other: SentText): boolean {
    return this.length === other.length && this.isAt(other.view, other.start);
  }

  isAt(other: DataView, offset: number): boolean {
    const { view, start, length } = this;
    if (length < 4) {
      for (let at = 0; at < length; at++)
        if (view.getUint8(start + at) !== other.getUint8(offset + at)) return false;
      return true;
    }
    // From the end, where addresses differ. The last word to be compared overlaps the one before.
    for (let at = length - 4; at > 0; at -= 4)
      if (view.getInt32(start + at, true) !== other.getInt32(offset + at, true)) return false;
    return view.getInt32(start, true) === other.getInt32(offset, true);
  }

  isBefore(other: SentText): boolean {
    const shared = Math.min(this.length, other.length);
    for (let at = 0; at < shared; at++) {
      const difference = this.view.getUint8(this.start + at) - other.view.getUint8(other.start + at);
      if (difference !== 0) return difference < 0;
    }
    return this.length < other.length;
  }
}

export interface SentLabel {
  readonly name: SentText;
  readonly value: SentText;
}

/** The names that every label is compared with, as little-endian words. */
const word = (text: string): number => Buffer.from(text.padEnd(4, '\0')).readInt32LE();
const [jobWord, instWord, anceWord] = [word('job'), word('inst'), word('ance')];
/** Sorting the labels takes quadratic time. A series with more goes to a wrong worker, which passes it on. */
const labelsMax = 128;
/** For each label: the start and end of its name, and of its value. Cutting is synchronous, so all requests of a thread share it. */
const ranges = new Int32Array(4 * labelsMax);

/** The labels of the current series, in the order in which they were sent. A missing label is empty. */
export class SentLabels {
  readonly job: SentText;
  readonly instance: SentText;
  count = 0;
  readonly #request: DataView;
  readonly #labels: SentLabel[] = [];

  constructor(request: DataView) {
    this.#request = request;
    this.job = new SentText(request);
    this.instance = new SentText(request);
  }

  clear(): void {
    this.count = 0;
    this.job.set(0, 0);
    this.instance.set(0, 0);
  }

  get hasTarget(): boolean {
    return this.job.end > 0 && this.instance.end > 0;
  }

  /** Returns whether the label is `job` or `instance`. */
  add(nameStart: number, nameEnd: number, valueStart: number, valueEnd: number): boolean {
    const request = this.#request;
    const nameLength = nameEnd - nameStart;
    // In protobuf, a name never starts at byte 0.
    const isJob = nameLength === 3 && request.getInt32(nameStart - 1, true) >>> 8 === jobWord;
    const isInstance =
      nameLength === 8 &&
      request.getInt32(nameStart, true) === instWord &&
      request.getInt32(nameStart + 4, true) === anceWord;
    if (isJob) this.job.set(valueStart, valueEnd);
    if (isInstance) this.instance.set(valueStart, valueEnd);
    if (this.count < labelsMax) this.#push(nameStart, nameEnd, valueStart, valueEnd);
    return isJob || isInstance;
  }

  #push(nameStart: number, nameEnd: number, valueStart: number, valueEnd: number): void {
    const at = 4 * this.count++;
    ranges[at] = nameStart;
    ranges[at + 1] = nameEnd;
    ranges[at + 2] = valueStart;
    ranges[at + 3] = valueEnd;
  }

  /** Sets `value` to that of the label with this name. */
  find(name: SentText, value: SentText): void {
    const { length } = name;
    value.view = this.#request;
    for (let at = 0; at < 4 * this.count; at += 4) {
      const start = ranges[at] as number;
      if ((ranges[at + 1] as number) - start !== length || !name.isAt(this.#request, start)) continue;
      value.set(ranges[at + 2] as number, ranges[at + 3] as number);
      return;
    }
    value.set(0, 0);
  }

  /** The objects are reused for the next series. */
  at(index: number): SentLabel {
    this.#labels[index] ??= { name: new SentText(this.#request), value: new SentText(this.#request) };
    const label = this.#labels[index];
    label.name.set(ranges[4 * index] as number, ranges[4 * index + 1] as number);
    label.value.set(ranges[4 * index + 2] as number, ranges[4 * index + 3] as number);
    return label;
  }
}
