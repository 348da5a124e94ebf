/**
 * Faults in the head of an HTTP/1 response that Go accepts and even Node's lenient parser rejects: extra blanks
 * before the status code, blanks in a header name, and a Content-Length repeated with the same value. They are
 * overwritten in place, before the parser sees the bytes. A line that is split between two reads is left as it is.
 */
const lineFeed = 0x0a;

export class HeadRepair {
  readonly #dropsIdentity: boolean;
  /** The first bytes of the line that the last read left incomplete. */
  #partial = '';
  #isDone = false;
  #contentLength: string | undefined;

  /** `dropsIdentity` also hides `Transfer-Encoding: identity`, which means no encoding and which Go refuses. */
  constructor(dropsIdentity = false) {
    this.#dropsIdentity = dropsIdentity;
  }

  /** To be called with each read of one response. */
  apply(bytes: Buffer): void {
    for (let at = 0; !this.#isDone;) {
      const end = bytes.indexOf(lineFeed, at);
      if (end < 0) {
        this.#partial = (this.#partial + bytes.toString('latin1', at, at + 2)).slice(0, 2);
        return;
      }
      const line = this.#partial + bytes.toString('latin1', at, end);
      const repaired = this.#partial === '' ? this.#repair(line) : line;
      if (repaired !== line) bytes.write(repaired, at, 'latin1');
      this.#isDone = line === '' || line === '\r';
      this.#partial = '';
      at = end + 1;
    }
  }

  /** Keeps the line's length. */
  #repair(line: string): string {
    if (line.startsWith('HTTP/')) return line.replace(/^(\S+ )( +)(\d{3})/, '$1$3$2');
    if (this.#dropsIdentity && /^transfer-encoding:\s*identity\s*$/i.test(line)) return `_${line.slice(1)}`;
    const length = /^content-length:\s*(\d+)\s*$/i.exec(line)?.[1];
    if (length === undefined) return line.replace(/^[\w-]+ [\w -]*:/, (name) => name.replaceAll(' ', '_'));
    if (length === this.#contentLength) return `_${line.slice(1)}`;
    this.#contentLength = length;
    return line;
  }
}
