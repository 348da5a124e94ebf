/** Finds the line and column of a JSON syntax error. V8 gives none for the most common ones, such as a trailing comma in a list. */

const space = /[ \t\r\n]*/y;
// biome-ignore lint/suspicious/noControlCharactersInRegex: JSON forbids them in strings
const string = /"[^"\\\0-\x1f]*(?:\\(?:["\\/bfnrt]|u[0-9a-fA-F]{4})[^"\\\0-\x1f]*)*"/y;
const literal = /-?(?:0|[1-9]\d*)(?:\.\d+)?(?:[eE][+-]?\d+)?|true|false|null/y;
const colon = /:/y;

/** Like `JSON.parse`, but the message of its SyntaxError begins with the line and column. */
export function parseJson(text: string): unknown {
  try {
    return JSON.parse(text);
  } catch (cause) {
    const scanner = new Scanner(text);
    const problem = scanner.firstProblem();
    if (problem === undefined) throw cause;
    const lines = text.slice(0, scanner.at).split('\n');
    throw new SyntaxError(`line ${lines.length}, column ${(lines.at(-1) ?? '').length + 1}: ${problem}`, {
      cause,
    });
  }
}

class Scanner {
  /** After `firstProblem`, the offset of the problem. */
  at = 0;
  readonly #text: string;

  constructor(text: string) {
    this.#text = text;
  }

  firstProblem(): string | undefined {
    const closers: string[] = [];
    for (;;) {
      if (closers.at(-1) === '}') {
        if (!this.#take(string)) return this.#expected('a field name in double quotes');
        if (!this.#take(colon)) return this.#expected('":"');
      }
      const first = this.#next();
      if (first === '[' || first === '{') {
        this.at++;
        closers.push(first === '[' ? ']' : '}');
        if (this.#next() !== closers.at(-1)) continue;
      } else if (!this.#take(string) && !this.#take(literal)) return this.#expected('a value');
      for (; closers.length > 0 && this.#next() === closers.at(-1); this.at++) closers.pop();
      if (closers.length === 0) return this.#next() === undefined ? undefined : this.#expected('the end');
      const problem = this.#takeComma(closers.at(-1));
      if (problem !== undefined) return problem;
    }
  }

  #takeComma(closer: string | undefined): string | undefined {
    if (this.#next() !== ',') return this.#expected(`"," or "${closer}"`);
    const comma = this.at++;
    if (this.#next() !== closer) return undefined;
    this.at = comma;
    return `JSON allows no comma before "${closer}"`;
  }

  #next(): string | undefined {
    space.lastIndex = this.at;
    space.test(this.#text);
    this.at = space.lastIndex;
    return this.#text[this.at];
  }

  #take(token: RegExp): boolean {
    this.#next();
    token.lastIndex = this.at;
    if (!token.test(this.#text)) return false;
    this.at = token.lastIndex;
    return true;
  }

  #expected(what: string): string {
    const found = this.#next();
    if (found === undefined) return `expected ${what}, but the text ends`;
    if (found !== '"') return `expected ${what}, got ${JSON.stringify(found)}`;
    string.lastIndex = this.at;
    return string.test(this.#text)
      ? `expected ${what}, got a string`
      : 'the string is not closed on its line, or has an invalid escape or a control character';
  }
}
