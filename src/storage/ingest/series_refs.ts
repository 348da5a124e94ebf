/**
 * The head's references of the series in received batches, by the bytes of their labels. One cache serves all senders, and holds
 * only series that this worker has stored in a shard that it owns. A cached series costs a comparison, and no text.
 */
import { ByteReader, type Clock, systemRandom } from '../../lib/base/index.ts';
import {
  type LabelSets,
  type Labels,
  NumberedLabelSets,
  PieceTable,
  readLabels,
} from '../../lib/model/index.ts';

/** After this long a shard's cache starts anew, without the series that have ended. */
const keptMs = 3_600_000;
/** A reference in its list, with the average spare capacity. */
const refBytes = 12;

export interface FoundSeries {
  readonly series: LabelSets;
  readonly storeRefs: Int32Array;
  /** Caches the references that the store has written into `storeRefs`. */
  remember(): void;
}

/** A piece is a label: two texts, each after its length. A text of over 127 bytes shifts the cuts, which only costs memory. */
function labelEnd(bytes: Uint8Array, start: number, end: number): number {
  const valueAt = start + 1 + (bytes[start] as number);
  return valueAt >= end ? end : Math.min(end, valueAt + 1 + (bytes[valueAt] as number));
}

class ShardRefs {
  readonly keys: PieceTable = new PieceTable(systemRandom().below(2 ** 32), labelEnd);
  readonly refs: number[] = [];
  readonly sinceMs: number;

  constructor(sinceMs: number) {
    this.sinceMs = sinceMs;
  }

  get heldBytes(): number {
    return this.keys.heldBytes + this.refs.length * refBytes;
  }
}

export class SeriesRefs {
  readonly #clock: Clock;
  readonly #budgetBytes: () => number;
  readonly #shards = new Map<number, ShardRefs>();

  constructor(clock: Clock, budgetBytes: () => number) {
    this.#clock = clock;
    this.#budgetBytes = budgetBytes;
  }

  get heldBytes(): number {
    let bytes = 0;
    for (const { heldBytes } of this.#shards.values()) bytes += heldBytes;
    return bytes;
  }

  retain(isOwned: (shard: number) => boolean): void {
    for (const [shard, known] of this.#shards)
      if (!isOwned(shard) || this.#isOld(known)) this.#shards.delete(shard);
  }

  /** `bytes` has a block of `writeLabels` for each series, and must not change. Throws ByteFormatError. */
  find(shard: number, bytes: Uint8Array): FoundSeries {
    const known = this.#refsOf(shard);
    const reader = new ByteReader(bytes);
    const starts: number[] = [];
    const ids: number[] = [];
    /** By start. They are decoded at once, so that damaged bytes fail before anything is appended. */
    const unknown = new Map<number, { labels: Labels; keyStart: number; end: number }>();
    const labelsAt = (start: number): Labels => readLabels(reader.moveTo(bytes, start));
    for (let id = -1; reader.remaining > 0;) {
      const start = reader.skip(reader.varint());
      const end = reader.offset;
      // The key leaves out the number of labels, which follows from the rest.
      reader.seek(start);
      reader.varint();
      const keyStart = reader.offset;
      // Senders keep their order, so a comparison with the next key usually saves the hash.
      const isNext =
        id + 1 < known.keys.size && known.keys.matchEndIn(id + 1, reader.view, keyStart, end) === end;
      id = isNext ? id + 1 : known.keys.find(bytes, keyStart, end);
      if (id < 0) unknown.set(start, { labels: labelsAt(start), keyStart, end });
      starts.push(start);
      ids.push(id);
      reader.seek(end);
    }
    const storeRefs = new Int32Array(ids.map((id) => (id < 0 ? -1 : (known.refs[id] as number))));
    const remember = (): void => {
      // A full cache admits nothing: series come in a cycle, in which eviction would make every lookup a miss.
      const hasRoom = unknown.size > 0 && this.heldBytes < this.#budgetBytes();
      ids.forEach((id, place) => {
        const ref = storeRefs[place] as number;
        if (id >= 0) known.refs[id] = ref;
        const key = hasRoom && ref >= 0 ? unknown.get(starts[place] as number) : undefined;
        // Another batch may have brought the series meanwhile.
        if (key !== undefined && known.keys.find(bytes, key.keyStart, key.end) < 0)
          known.refs[known.keys.add(bytes, key.keyStart, key.end)] = ref;
      });
    };
    const series = new NumberedLabelSets(
      new Uint32Array(starts),
      (start) => unknown.get(start)?.labels ?? labelsAt(start),
    );
    return { series, storeRefs, remember };
  }

  #refsOf(shard: number): ShardRefs {
    const known = this.#shards.get(shard);
    if (known !== undefined && !this.#isOld(known)) return known;
    const empty = new ShardRefs(this.#clock.monotonicMs());
    this.#shards.set(shard, empty);
    return empty;
  }

  #isOld({ sinceMs }: ShardRefs): boolean {
    return this.#clock.monotonicMs() - sinceMs > keptMs;
  }
}
