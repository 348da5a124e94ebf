/** Writes version 2 of a block's index (tsdb/docs/format/index.md), without the label indices that no reader uses. */
import { ByteWriter } from '../../../lib/base/index.ts';
import { compareBytes, type Labels } from '../../../lib/model/index.ts';
import { OutputFile, writeChecksum, writeUint32, written } from './output_file.ts';

const magic = 0xbaaad700;
const seriesAlignment = 16;

export class IndexWriter {
  readonly #file: OutputFile;
  readonly #symbols: ReadonlyMap<string, number>;
  /** Series IDs by label name and value. The empty pair lists all series. */
  readonly #postings = new Map<string, Map<string, number[]>>();
  readonly #symbolsOffset: number;
  readonly #seriesOffset: number;
  readonly #body = new ByteWriter();

  constructor(path: string, symbols: Iterable<string>) {
    const sorted = ['', ...symbols].sort(compareBytes);
    this.#symbols = new Map(sorted.map((symbol, ref) => [symbol, ref]));
    this.#file = new OutputFile(path);
    writeUint32(this.#file.writer(), magic);
    this.#file.writer().u8(2);
    writeUint32(this.#body, sorted.length);
    for (const symbol of sorted) this.#body.text(symbol);
    this.#symbolsOffset = this.#writeSection();
    this.#seriesOffset = this.#file.position;
  }

  /** Series must be added in the order of their labels. */
  add(labels: Labels, writeChunkList: (writer: ByteWriter) => void): void {
    this.#file.align(seriesAlignment);
    const id = this.#file.position / seriesAlignment;
    this.#post('', '', id);
    for (const [name, value] of labels) this.#post(name, value, id);
    this.#body.varint(labels.size);
    for (const symbol of labels.flat) this.#body.varint(this.#symbols.get(symbol) as number);
    writeChunkList(this.#body);
    this.#file.writer().varint(this.#body.length);
    this.#writeBody();
  }

  close(): void {
    const body = this.#body;
    const seriesEnd = this.#file.position;
    const table = new ByteWriter();
    let entries = 0;
    for (const [name, values] of byKey(this.#postings)) {
      for (const [value, ids] of byKey(values)) {
        this.#file.align(4);
        writeUint32(body, ids.length);
        for (const id of ids) writeUint32(body, id);
        table.varint(2);
        table.text(name);
        table.text(value);
        table.varint(this.#writeSection());
        entries++;
      }
    }
    writeUint32(body, entries);
    body.raw(written(table));
    const tableOffset = this.#writeSection();
    for (const offset of [
      this.#symbolsOffset,
      this.#seriesOffset,
      seriesEnd,
      tableOffset,
      seriesEnd,
      tableOffset,
    ]) {
      writeUint32(body, offset / 2 ** 32);
      writeUint32(body, offset % 2 ** 32);
    }
    this.#writeBody();
    this.#file.close();
  }

  #post(name: string, value: string, id: number): void {
    const values = this.#postings.get(name) ?? new Map<string, number[]>();
    this.#postings.set(name, values);
    const ids = values.get(value);
    if (ids === undefined) values.set(value, [id]);
    else ids.push(id);
  }

  /** Writes the body with its length before it, and returns the offset. */
  #writeSection(): number {
    const offset = this.#file.position;
    writeUint32(this.#file.writer(), this.#body.length);
    this.#writeBody();
    return offset;
  }

  #writeBody(): void {
    writeChecksum(this.#body, 0);
    this.#file.writer().raw(written(this.#body));
    this.#body.reset();
  }
}

function byKey<T>(map: ReadonlyMap<string, T>): [string, T][] {
  return [...map].sort(([a], [b]) => compareBytes(a, b));
}
