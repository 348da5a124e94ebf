/**
 * Printing of values as Go's package fmt does: the default form (%v) that actions write, and Printf's verbs.
 * Everything goes through a bounded text, since nested values can print exponentially large.
 */
import { TemplateLimitError, TemplateValueError } from './errors.ts';
import { formatGeneral } from './go_float.ts';
import { bytesOf, byteType, integerOf } from './integer.ts';
import {
  type CallContext,
  TemplateList,
  TemplateMap,
  TemplateStruct,
  type TemplateValue,
  typeName,
} from './value.ts';
import { formatBytes, formatFloat, formatInteger, formatText, pad, type Verb } from './verbs.ts';

/** Deepest value that is printed. */
const printDepthMax = 50;

/** A text that refuses to grow beyond a length. */
export class BoundedText {
  readonly #parts: string[] = [];
  readonly lengthMax: number;
  #length = 0;

  constructor(lengthMax: number) {
    this.lengthMax = lengthMax;
  }

  add(text: string): void {
    this.#length += text.length;
    if (this.#length > this.lengthMax) {
      throw new TemplateLimitError(`output exceeds ${this.lengthMax} characters`);
    }
    this.#parts.push(text);
  }

  toString(): string {
    return this.#parts.join('');
  }
}

/** String methods are ours and cheap; they need no budget. */
const unlimitedCall: CallContext = { charge: () => undefined, textLengthMax: 1 << 20, signal: undefined };

/** The output of the value's `String` or `GoString` method, if it has one and the verb takes a text. */
function ownText(value: Extract<TemplateValue, object>, spec: Verb): string | undefined {
  const isGo = spec.style === 'go';
  if (!'vsqxX'.includes(spec.verb)) return undefined;
  const text = value.method(isGo ? 'GoString' : 'String')?.call([], unlimitedCall);
  return typeof text === 'string' ? formatText(text, isGo ? { ...spec, verb: 's' } : spec) : undefined;
}

function scalarText(value: TemplateValue, spec: Verb): string | undefined {
  if (typeof value === 'string') return formatText(value, spec);
  if (typeof value === 'number') return formatFloat(value, spec);
  if (typeof value === 'boolean') return 'tv'.includes(spec.verb) ? pad(String(value), spec) : undefined;
  if (value === null) return spec.verb === 'v' ? pad('<nil>', spec) : undefined;
  const bytes = 'sqxX'.includes(spec.verb) ? bytesOf(value) : undefined;
  if (bytes !== undefined)
    return 'sq'.includes(spec.verb) ? formatText(bytes.toString(), spec) : formatBytes(bytes, spec);
  const integer = integerOf(value);
  if (integer === undefined) return undefined;
  const isHex = spec.style === 'go' && spec.verb === 'v' && typeName(value) === byteType;
  return formatInteger(integer, isHex ? { ...spec, verb: 'x', flags: `${spec.flags}#` } : spec);
}

type Collection = TemplateList | TemplateMap | TemplateStruct;

const isCollection = (value: TemplateValue): value is Collection =>
  value instanceof TemplateList || value instanceof TemplateMap || value instanceof TemplateStruct;

/** `isRaw`: within the note about a wrong verb, Go calls no `String` method, and a month is a number. */
function addValue(out: BoundedText, value: TemplateValue, spec: Verb, depth: number, isRaw: boolean): void {
  if (depth > printDepthMax)
    throw new TemplateValueError(`value is nested deeper than ${printDepthMax} levels`);
  if (value === null && depth > 0) {
    out.add(spec.style === 'go' ? 'interface {}(nil)' : '<nil>');
    return;
  }
  const isObject = value !== null && typeof value === 'object';
  // Go would print the private fields of a time.
  const usesMethod = isObject && (!isRaw || (!isCollection(value) && integerOf(value) === undefined));
  const text = (usesMethod ? ownText(value, spec) : undefined) ?? scalarText(value, spec);
  if (text !== undefined) out.add(text);
  else if (isCollection(value) && !'wp'.includes(spec.verb)) addCollection(out, value, spec, depth, isRaw);
  else if (value === null) out.add(`%!${spec.verb}(<nil>)`);
  else if (spec.verb === 'v') out.add(`(${typeName(value)})(${formatValue(value, out.lengthMax)})`);
  else {
    out.add(`%!${spec.verb}(${typeName(value)}=`);
    addValue(out, value, { ...spec, verb: 'v' }, depth, true);
    out.add(')');
  }
}

function addCollection(out: BoundedText, value: Collection, spec: Verb, depth: number, isRaw: boolean): void {
  const isGo = spec.style === 'go';
  const isStruct = value instanceof TemplateStruct;
  const name = depth === 0 && bytesOf(value) !== undefined ? '[]byte' : value.typeName.replace(/^\*/, '');
  out.add(isGo ? `${name}{` : isStruct ? '{' : value instanceof TemplateMap ? 'map[' : '[');
  let count = 0;
  const add = (item: TemplateValue, key?: string): void => {
    if (count++ > 0) out.add(isGo ? ', ' : ' ');
    if (key !== undefined) {
      if (isStruct) out.add(key);
      else addValue(out, key, spec, depth + 1, isRaw);
      out.add(':');
    }
    addValue(out, item, spec, depth + 1, isRaw);
  };
  if (value instanceof TemplateList) for (const item of value.items) add(item);
  else if (value instanceof TemplateMap) for (const key of value.sortedKeys()) add(value.get(key), key);
  else for (const [field, item] of value.fields) add(item, spec.style && field);
  out.add(isGo || isStruct ? '}' : ']');
}

/** One argument of Printf. */
export function addFormatted(out: BoundedText, value: TemplateValue, spec: Verb): void {
  if (spec.verb === 'T') {
    out.add(
      value === null ? pad('<nil>', spec) : (formatText(typeName(value), { ...spec, verb: 's' }) ?? ''),
    );
    return;
  }
  if (value instanceof TemplateStruct && value.typeName.startsWith('*')) out.add('&');
  addValue(out, value, spec, 0, false);
}

const defaultVerb: Verb = { verb: 'v', flags: '' };

/** `%v`. */
export function formatValue(value: TemplateValue, lengthMax: number): string {
  if (typeof value === 'string') return value;
  if (typeof value === 'number') return formatGeneral(value, -1);
  const out = new BoundedText(lengthMax);
  addValue(out, value, defaultVerb, 0, false);
  return out.toString();
}

/** What an action writes: like %v, but an absent value reads `<no value>`. */
export function formatOutput(value: TemplateValue, lengthMax: number): string {
  return value === null ? '<no value>' : formatValue(value, lengthMax);
}

/** fmt.Sprint: blanks between operands when neither is a string. */
export function sprint(args: readonly TemplateValue[], lengthMax: number): string {
  const out = new BoundedText(lengthMax);
  for (const [i, arg] of args.entries()) {
    if (i > 0 && typeof arg !== 'string' && typeof args[i - 1] !== 'string') out.add(' ');
    out.add(formatValue(arg, lengthMax));
  }
  return out.toString();
}

/** fmt.Sprintln. */
export function sprintln(args: readonly TemplateValue[], lengthMax: number): string {
  const out = new BoundedText(lengthMax);
  for (const [i, arg] of args.entries()) out.add((i > 0 ? ' ' : '') + formatValue(arg, lengthMax));
  out.add('\n');
  return out.toString();
}
