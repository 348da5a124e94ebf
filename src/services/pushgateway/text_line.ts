/** The tokens of one line of the text format. Error messages are those that Pushgateway's users know. */
import { parseFloatText, quoteGo } from '../../lib/model/index.ts';
import { PushError } from './errors.ts';

export class TextLine {
  readonly #text: string;
  readonly #number: number;
  #at = 0;

  constructor(text: string, number: number) {
    this.#text = text;
    this.#number = number;
  }

  get next(): string {
    return this.#text[this.#at] ?? '\n';
  }

  get isAtEnd(): boolean {
    return this.#at >= this.#text.length;
  }

  fail(reason: string): never {
    throw new PushError(400, `text format parsing error in line ${this.#number}: ${reason}`);
  }

  #match(pattern: RegExp): string {
    pattern.lastIndex = this.#at;
    const text = pattern.exec(this.#text)?.[0] ?? '';
    this.#at += text.length;
    return text;
  }

  /** Returns whether there were any. */
  skipBlanks(): boolean {
    return this.#match(/[ \t]*/y) !== '';
  }

  /** Skips blanks, and then `char` if it follows. */
  take(char: string): boolean {
    this.skipBlanks();
    if (this.next !== char) return false;
    this.#at++;
    return true;
  }

  word(): string {
    this.skipBlanks();
    return this.#match(/[^ \t]*/y);
  }

  rest(): string {
    return this.#match(/.*/sy);
  }

  metricName(): string {
    return this.#name(/[a-zA-Z_:][\w:]*/y, 'metric name');
  }

  labelName(): string {
    return this.#name(/[a-zA-Z_]\w*/y, 'label name');
  }

  /** As in Pushgateway, a name can begin without quotes and end in them, such as `app_"a.b"`. */
  #name(unquoted: RegExp, what: string): string {
    this.skipBlanks();
    const start = this.#match(unquoted);
    return this.#match(/"/y) === '' ? start : start + this.quoted(what);
  }

  /** Reads from after the opening quote. */
  quoted(what: string): string {
    const start = this.#at;
    while (!this.isAtEnd && this.next !== '"') this.#at += this.next === '\\' ? 2 : 1;
    const text = this.unescape(this.#text.slice(start, this.#at));
    if (!this.take('"')) this.fail(`${what} ${quoteGo(text)} contains unescaped new-line`);
    return text;
  }

  unescape(text: string): string {
    return text.replace(/\\(.?)/gs, (sequence, char: string) => {
      if (char === '\\' || char === '"') return char;
      return char === 'n' ? '\n' : this.fail(`invalid escape sequence '${sequence}'`);
    });
  }

  float(text: string, what: string): number {
    const value = /[pP_]/.test(text) ? undefined : parseFloatText(text);
    return value ?? this.fail(`expected float as ${what}, got ${quoteGo(text)}`);
  }
}
