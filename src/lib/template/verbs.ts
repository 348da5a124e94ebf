/** The verbs of Go's package fmt for integers, floats and strings. Each function returns undefined for another type's verb. */
import { quoteGo } from '../model/index.ts';
import {
  type FloatFormatter,
  formatBinary,
  formatExponential,
  formatFixed,
  formatGeneral,
  formatHexadecimal,
} from './go_float.ts';

export interface Verb {
  readonly verb: string;
  /** Any of `+-# 0`. With `%v`, `+` and `#` are `style` instead. */
  readonly flags: string;
  readonly width?: number | undefined;
  readonly precision?: number | undefined;
  /** `%+v` names the fields of structs, and `%#v` prints Go's syntax. */
  readonly style?: 'fields' | 'go' | undefined;
}

const fillsZeros = ({ flags }: Verb): boolean => flags.includes('0') && !flags.includes('-');

export function pad(text: string, spec: Verb, filler: string = fillsZeros(spec) ? '0' : ' '): string {
  if (spec.width === undefined) return text;
  const padding = filler.repeat(Math.max(0, spec.width - [...text].length));
  return spec.flags.includes('-') ? text + padding : padding + text;
}

const signOf = (isNegative: boolean, { flags }: Verb): string =>
  isNegative ? '-' : flags.includes('+') ? '+' : flags.includes(' ') ? ' ' : '';

const hex = (code: number | bigint, count: number): string => code.toString(16).padStart(count, '0');

function quote(text: string, { flags }: Verb): string {
  if (!flags.includes('+')) return quoteGo(text);
  return quoteGo(text).replace(/[^\0-\x7f]/gu, (char) => {
    const code = char.codePointAt(0) ?? 0;
    return code > 0xffff ? `\\U${hex(code, 8)}` : `\\u${hex(code, 4)}`;
  });
}

const bases: Readonly<Record<string, readonly [radix: number, prefix: string]>> = {
  d: [10, ''],
  v: [10, ''],
  x: [16, '0x'],
  X: [16, '0x'],
  o: [8, '0'],
  O: [8, '0'],
  b: [2, '0b'],
};

function formatCharacter(value: bigint, spec: Verb): string | undefined {
  const isValid = value >= 0n && value <= 0x10ffffn;
  const char = isValid ? String.fromCodePoint(Number(value)).toWellFormed() : '\ufffd';
  if (spec.verb === 'c') return pad(char, spec);
  if (spec.verb === 'q') {
    const escaped = char === '"' ? char : quote(char, spec).slice(1, -1).replace("'", "\\'");
    return pad(`'${escaped}'`, spec);
  }
  if (spec.verb !== 'U') return undefined;
  const isShown =
    spec.flags.includes('#') && char.codePointAt(0) === Number(value) && /[^\p{C}\p{Z}]| /u.test(char);
  const digits = hex(BigInt.asUintN(64, value), Math.max(4, spec.precision ?? 0)).toUpperCase();
  return pad(`U+${digits}${isShown ? ` '${char}'` : ''}`, spec, ' ');
}

export function formatInteger(value: bigint, spec: Verb): string | undefined {
  const base = bases[spec.verb];
  if (base === undefined) return formatCharacter(value, spec);
  if (spec.precision === 0 && value === 0n) return pad('', spec, ' ');
  const sign = signOf(value < 0n, spec);
  const count = spec.precision ?? (fillsZeros(spec) ? (spec.width ?? 0) - sign.length : 0);
  const digits = (value < 0n ? -value : value).toString(base[0]).padStart(count, '0');
  const hasPrefix = spec.flags.includes('#') && !(base[0] === 8 && digits.startsWith('0'));
  const text = sign + (spec.verb === 'O' ? '0o' : '') + (hasPrefix ? base[1] : '') + digits;
  return pad(spec.verb === 'X' ? text.toUpperCase() : text, spec, ' ');
}

const floatFormats: Readonly<Record<string, readonly [format: FloatFormatter, precision: number]>> = {
  v: [formatGeneral, -1],
  g: [formatGeneral, -1],
  G: [formatGeneral, -1],
  e: [formatExponential, 6],
  E: [formatExponential, 6],
  f: [formatFixed, 6],
  F: [formatFixed, 6],
  x: [formatHexadecimal, -1],
  X: [formatHexadecimal, -1],
  b: [formatBinary, -1],
};

/** With `#` there is always a point, and `%g` and `%x` keep their trailing zeros. */
function withPoint(text: string, { verb, precision = 6 }: Verb): string {
  const at = text.search(/[xX]/.test(verb) ? /p|$/ : /e|$/);
  const head = text.slice(0, at);
  const significant = head === '0' ? 1 : head.replace('.', '').replace(/^0+/, '').length;
  const zeros = 'vgGx'.includes(verb) ? '0'.repeat(Math.max(0, precision - significant)) : '';
  return `${head}${head.includes('.') ? '' : '.'}${zeros}${text.slice(at)}`;
}

export function formatFloat(value: number, spec: Verb): string | undefined {
  const { verb, flags } = spec;
  const format = floatFormats[verb];
  if (format === undefined) return undefined;
  const sign = signOf(value < 0 || Object.is(value, -0), spec);
  if (Number.isNaN(value)) return pad(`${sign}NaN`, spec, ' ');
  if (!Number.isFinite(value)) return pad(`${sign || '+'}Inf`, spec, ' ');
  let text = format[0](Math.abs(value), spec.precision ?? format[1]);
  if (flags.includes('#') && verb !== 'b') text = withPoint(text, spec);
  if (verb < 'a') text = text.toUpperCase();
  return fillsZeros(spec)
    ? sign + text.padStart((spec.width ?? 0) - sign.length, '0')
    : pad(sign + text, spec);
}

/** `%x` and `%X`. The precision counts bytes. */
export function formatBytes(bytes: Buffer, spec: Verb): string {
  const digits = bytes.subarray(0, spec.precision).toString('hex');
  const prefix = spec.flags.includes('#') && digits !== '' ? '0x' : '';
  const text = prefix + (spec.flags.includes(' ') ? digits.replace(/..(?!$)/g, `$& ${prefix}`) : digits);
  return pad(spec.verb === 'X' ? text.toUpperCase() : text, spec);
}

export function formatText(value: string, spec: Verb): string | undefined {
  const { verb, precision } = spec;
  // A format may cut the same long text many times.
  const start = precision === undefined ? value : value.slice(0, 2 * precision);
  if (verb === 'x' || verb === 'X') return formatBytes(Buffer.from(start), spec);
  const text = precision === undefined ? value : [...start].slice(0, precision).join('');
  if (verb === 's' || (verb === 'v' && spec.style !== 'go')) return pad(text, spec);
  if (verb !== 'q' && verb !== 'v') return undefined;
  const isRaw = spec.flags.includes('#') && !/[`\ufeff]|[^\t -~\u0080-\u{10ffff}]/u.test(text);
  return pad(isRaw ? `\`${text}\`` : quote(text, spec), spec);
}
