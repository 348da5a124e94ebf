/**
 * One kind of the parts that identify a series, such as resources. It holds the bytes of the part that is being read, and
 * gives equal bytes the same number in all requests.
 */
import { ByteWriter, copyBytes } from '../../../lib/base/index.ts';
import { ByteTable } from '../../../lib/model/index.ts';
import type { ProtoReader } from '../proto_reader.ts';

export class Part {
  readonly key: ByteWriter = new ByteWriter();
  /** Set by `recognize`; -1 if the bytes are not known. */
  number = -1;
  readonly #known: ByteTable;

  constructor(seed: number) {
    this.#known = new ByteTable(seed);
  }

  get heldBytes(): number {
    return this.#known.heldBytes + this.key.bytes.length;
  }

  /** Valid until the next part is read. */
  get bytes(): Uint8Array {
    return this.key.bytes.subarray(0, this.key.length);
  }

  /** Moves the cursor over the value of a field, and appends the field under this tag. */
  takeField(reader: ProtoReader, tag: number, end: number): void {
    const { key } = this;
    const start = reader.at;
    reader.skip(tag, end);
    key.varint(tag);
    const at = key.reserve(reader.at - start);
    copyBytes(reader.view, start, key.view, at, reader.at - start);
  }

  recognize(mayAdd: boolean): number {
    const known = this.#known;
    const { bytes, length } = this.key;
    // Senders keep their order, so a comparison usually saves the hash.
    if (this.#is(this.number + 1)) return ++this.number;
    if (this.#is(this.number)) return this.number;
    this.number = known.find(bytes, 0, length);
    if (this.number < 0 && mayAdd) this.number = known.add(bytes, 0, length);
    return this.number;
  }

  #is(number: number): boolean {
    const { view, length } = this.key;
    return (
      number >= 0 && number < this.#known.size && this.#known.matchEndIn(number, view, 0, length) === length
    );
  }
}
