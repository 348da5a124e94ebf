/** Go's fmt.Sprintf: reads a format's flags, widths, precisions and indexes, with Go's notes for mistakes. */
import { addFormatted, BoundedText, formatValue } from './format.ts';
import { integerOf } from './integer.ts';
import { type TemplateValue, typeName } from './value.ts';
import type { Verb } from './verbs.ts';

/** The largest width or precision, as in Go. */
const numberMax = 1_000_000;

const patterns = { flags: /[-+# 0]*/y, digits: /\d*/y, index: /\[(?:[^\]]*\])?/y, verb: /./suy } as const;

class Printf {
  readonly #format: string;
  readonly #args: readonly TemplateValue[];
  readonly #out: BoundedText;
  #at = 0;
  #nextArg = 0;
  #isReordered = false;
  #hasBadIndex = false;

  constructor(format: string, args: readonly TemplateValue[], lengthMax: number) {
    this.#format = format;
    this.#args = args;
    this.#out = new BoundedText(lengthMax);
  }

  run(): string {
    const out = this.#out;
    for (
      let percent = this.#format.indexOf('%');
      percent >= 0;
      percent = this.#format.indexOf('%', this.#at)
    ) {
      out.add(this.#format.slice(this.#at, percent));
      this.#at = percent + 1;
      const spec = this.#verb();
      if (spec.verb === '') out.add('%!(NOVERB)');
      else if (spec.verb === '%') out.add('%');
      else if (this.#hasBadIndex) out.add(`%!${spec.verb}(BADINDEX)`);
      else if (this.#nextArg >= this.#args.length) out.add(`%!${spec.verb}(MISSING)`);
      else addFormatted(out, this.#args[this.#nextArg++] ?? null, spec);
    }
    out.add(this.#format.slice(this.#at));
    if (this.#isReordered || this.#nextArg >= this.#args.length) return out.toString();
    for (const [i, arg] of this.#args.slice(this.#nextArg).entries()) {
      out.add(i === 0 ? '%!(EXTRA ' : ', ');
      out.add((arg === null ? '' : `${typeName(arg)}=`) + formatValue(arg, out.lengthMax));
    }
    out.add(')');
    return out.toString();
  }

  #take(pattern: RegExp): string {
    pattern.lastIndex = this.#at;
    const text = pattern.exec(this.#format)?.[0] ?? '';
    this.#at += text.length;
    return text;
  }

  #takes(char: string): boolean {
    if (this.#format[this.#at] !== char) return false;
    this.#at++;
    return true;
  }

  /** Reads `[n]`, which selects the next argument. Returns whether there was a number in brackets. */
  #index(): boolean {
    const text = this.#take(patterns.index);
    if (text === '') return false;
    const position = /^\[\d{1,7}\]$/.test(text) ? Number(text.slice(1, -1)) : undefined;
    this.#isReordered = true;
    if (position !== undefined && position >= 1 && position <= this.#args.length)
      this.#nextArg = position - 1;
    else this.#hasBadIndex = true;
    return position !== undefined;
  }

  /** A number that is far too large takes the rest of the format with it. */
  #number(): number | undefined {
    const digits = this.#take(patterns.digits);
    if (Number(digits.slice(0, -1)) <= numberMax) return digits === '' ? undefined : Number(digits);
    this.#at = this.#format.length;
    return undefined;
  }

  /** The argument of a `*`. */
  #star(min: number, note: string): number | undefined {
    const value = this.#nextArg < this.#args.length ? integerOf(this.#args[this.#nextArg++]) : undefined;
    if (value !== undefined && value >= min && value <= numberMax) return Number(value);
    this.#out.add(note);
    return undefined;
  }

  #verb(): Verb {
    this.#hasBadIndex = false;
    let flags = this.#take(patterns.flags);
    let isAfterIndex = this.#index();
    let width: number | undefined;
    let precision: number | undefined;
    if (this.#takes('*')) {
      width = this.#star(-numberMax, '%!(BADWIDTH)');
      if (width !== undefined && width < 0) [width, flags] = [-width, `${flags}-`];
      isAfterIndex = false;
    } else width = this.#number();
    if (isAfterIndex && width !== undefined) this.#hasBadIndex = true;
    if (this.#at + 1 < this.#format.length && this.#takes('.')) {
      if (isAfterIndex) this.#hasBadIndex = true;
      isAfterIndex = this.#index();
      if (this.#takes('*')) [precision, isAfterIndex] = [this.#star(0, '%!(BADPREC)'), false];
      else precision = this.#number() ?? 0;
    }
    if (!isAfterIndex) this.#index();
    const verb = this.#take(patterns.verb);
    if (verb !== 'v' && verb !== 'w') return { verb, flags, width, precision };
    const style = flags.includes('#') ? 'go' : flags.includes('+') ? 'fields' : undefined;
    return { verb, flags: flags.replace(/[#+]/g, ''), width, precision, style };
  }
}

export function sprintf(format: string, args: readonly TemplateValue[], lengthMax: number): string {
  return new Printf(format, args, lengthMax).run();
}
