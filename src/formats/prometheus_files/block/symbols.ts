/** The symbol table of an index. It stays on disk; memory holds every 32nd offset and a cache of limited size. */
import { crc32c } from '../../../lib/disk/index.ts';
import { DamageError } from '../errors.ts';
import { FileWindow, type SourceFile } from '../source_file.ts';

const stride = 32;
const cacheSlotsMax = 65_536;
const pieceBytes = 64 * 1024;
const lookupBytes = 2048;
const varintBytesMax = 10;

const window = new FileWindow(pieceBytes);

export class Symbols {
  readonly #file: SourceFile;
  readonly #count: number;
  /** Undefined in version 1 of the index, where a reference is an offset. */
  readonly #offsets: Float64Array | undefined;
  #cachedRefs: number[] = [];
  #cachedTexts: string[] = [];

  constructor(file: SourceFile, offset: number, version: number) {
    this.#file = file;
    const header = window.at(file, offset, 8);
    const length = header.uint32();
    this.#count = header.uint32();
    const end = offset + 4 + length;
    file.require(end, 4);
    let crc = 0;
    for (let at = offset + 4; at < end; at += pieceBytes) {
      const piece = window.at(file, at, Math.min(pieceBytes, end - at));
      crc = crc32c(piece.raw(piece.remaining), crc);
    }
    if (crc !== window.at(file, end, 4).uint32() || this.#count > length) {
      throw new DamageError('checksum mismatch in the symbol table');
    }
    if (version === 1) return;
    this.#offsets = new Float64Array(Math.ceil(this.#count / stride));
    for (let i = 0, at = offset + 8; i < this.#count; i++) {
      if (i % stride === 0) this.#offsets[i / stride] = at;
      at = this.#after(at, pieceBytes);
    }
  }

  get(ref: number): string {
    if (this.#cachedRefs.length === 0) {
      const slots = Math.max(1, Math.min(this.#count, cacheSlotsMax));
      this.#cachedRefs = new Array<number>(slots).fill(-1);
      this.#cachedTexts = new Array<string>(slots).fill('');
    }
    const slot = ref % this.#cachedRefs.length;
    if (this.#cachedRefs[slot] !== ref) {
      this.#cachedTexts[slot] = this.#read(ref);
      this.#cachedRefs[slot] = ref;
    }
    return this.#cachedTexts[slot] as string;
  }

  dropCache(): void {
    this.#cachedRefs = [];
    this.#cachedTexts = [];
  }

  #read(ref: number): string {
    let at = ref;
    if (this.#offsets !== undefined) {
      if (ref >= this.#count) throw new DamageError(`unknown symbol ${ref}`);
      at = this.#offsets[Math.floor(ref / stride)] as number;
      for (let i = ref % stride; i > 0; i--) at = this.#after(at, lookupBytes);
    }
    return window.at(this.#file, at, this.#after(at, lookupBytes) - at, lookupBytes).text();
  }

  /** The offset of the symbol after the one at `at`. */
  #after(at: number, aheadBytes: number): number {
    const length = window.upTo(this.#file, at, varintBytesMax, aheadBytes).uvarint();
    return window.position + length;
  }
}
