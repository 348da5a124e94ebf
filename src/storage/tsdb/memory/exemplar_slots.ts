/**
 * The exemplars of a ring, in columns. As objects and strings, each would live long enough to be copied into the old generation,
 * and then need a full garbage collection.
 */
import { ByteReader, ByteWriter } from '../../../lib/base/index.ts';
import { type BatchExemplar, type Labels, readLabels, writeLabels } from '../../../lib/model/index.ts';

export type StoredExemplar = Omit<BatchExemplar, 'ref'>;

/** In place of a slot. */
export const noSlot = -1;

/** Room for the encoded labels of an exemplar with a trace ID and a span ID. */
const labelBytes = 72;
const scratch = new ByteWriter();

export class ExemplarSlots {
  readonly capacity: number;
  readonly times: Float64Array;
  /** The slots before and after each one in its series' list. */
  readonly older: Int32Array;
  readonly newer: Int32Array;
  readonly #values: Float64Array;
  readonly #labels: Uint8Array;
  /** By slot: the labels that need more than `labelBytes`. */
  readonly #longLabels = new Map<number, Labels>();

  constructor(capacity: number) {
    this.capacity = capacity;
    this.times = new Float64Array(capacity);
    this.older = new Int32Array(capacity);
    this.newer = new Int32Array(capacity);
    this.#values = new Float64Array(capacity);
    this.#labels = new Uint8Array(capacity * labelBytes);
  }

  get(slot: number): StoredExemplar {
    const encoded = this.#labels.subarray(slot * labelBytes, (slot + 1) * labelBytes);
    return {
      labels: this.#longLabels.get(slot) ?? readLabels(new ByteReader(encoded)),
      value: this.#values[slot] as number,
      timestampMs: this.times[slot] as number,
    };
  }

  set(slot: number, { labels, value, timestampMs }: StoredExemplar): void {
    this.times[slot] = timestampMs;
    this.#values[slot] = value;
    scratch.reset();
    writeLabels(scratch, labels);
    const { bytes, length } = scratch;
    if (length > labelBytes) {
      this.#longLabels.set(slot, labels);
      return;
    }
    if (this.#longLabels.size > 0) this.#longLabels.delete(slot);
    const into = this.#labels;
    for (let from = 0, to = slot * labelBytes; from < length;) into[to++] = bytes[from++] as number;
  }

  /**
   * Returns new columns with `capacity` slots, which start with copies of the slots in `kept`. The `older` and `newer`
   * links are renumbered, so every slot that a kept slot links to must be in `kept` too.
   */
  pick(kept: readonly number[], capacity: number): ExemplarSlots {
    const picked = new ExemplarSlots(capacity);
    const placeOf = new Int32Array(this.capacity);
    for (const [place, slot] of kept.entries()) placeOf[slot] = place;
    const moved = (slot: number): number => (slot === noSlot ? noSlot : (placeOf[slot] as number));
    for (const [place, slot] of kept.entries()) {
      picked.times[place] = this.times[slot] as number;
      picked.older[place] = moved(this.older[slot] as number);
      picked.newer[place] = moved(this.newer[slot] as number);
      picked.#values[place] = this.#values[slot] as number;
      picked.#labels.set(
        this.#labels.subarray(slot * labelBytes, (slot + 1) * labelBytes),
        place * labelBytes,
      );
      const long = this.#longLabels.get(slot);
      if (long !== undefined) picked.#longLabels.set(place, long);
    }
    return picked;
  }
}
