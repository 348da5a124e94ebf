import { decodeUtf8 } from '../../../lib/model/index.ts';
import type { TextSource } from './sink.ts';

/** The length of a span ID. */
const idBytesMin = 16;

/** The label names and values of the exemplars in one body. IDs bypass the cache, from which they would evict the labels of series. */
export class ExemplarTexts implements TextSource {
  readonly #body: Buffer;
  readonly #cache: TextSource;

  constructor(body: Uint8Array, cache: TextSource) {
    this.#body = Buffer.from(body.buffer, body.byteOffset, body.length);
    this.#cache = cache;
  }

  text(body: Uint8Array, start: number, end: number): string | undefined {
    if (end - start < idBytesMin) return this.#cache.text(body, start, end);
    const text = this.#body.toString('utf8', start, end);
    // U+FFFD may stand for invalid bytes.
    return text.includes('\ufffd') ? decodeUtf8(body, start, end) : text;
  }
}
