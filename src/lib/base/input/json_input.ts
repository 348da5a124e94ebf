/** Checks a JSON text against the limits of an input. `JSON.parse` has none, and makes 64 bytes of two. */
import { InputBudget, InputLimitError } from './input_budget.ts';

/** Whatever walks the value recurses. OTLP's deepest attribute needs about half of this. */
const depthMax = 500;
/** The memory of a list or an object, and of an item or a field without its characters. */
const bytesOf = { container: 64, item: 32, field: 64 } as const;

export interface JsonLimits {
  /** How many times the caller builds objects of that size, `JSON.parse` included. */
  readonly copies?: number;
  /** The items and fields of the whole text. */
  readonly valuesMax?: number;
  /** The fields of one object. */
  readonly fieldsMax?: number;
}

/** The fields so far of the object that is open at each depth. */
const fields = new Int32Array(depthMax + 1);

/** Reads the first value of a text, which need not be valid. Throws InputLimitError. */
export function checkJson(text: string, budget: InputBudget, limits: JsonLimits = {}): void {
  const { copies = 1, valuesMax = Infinity, fieldsMax = Infinity } = limits;
  const refuse = (reason: string): never => {
    throw new InputLimitError(`${budget.subject} ${reason}`);
  };
  let [depth, containers, commas, colons] = [0, 0, 0, 0];
  for (let at = 0; at < text.length; at++) {
    const code = text.charCodeAt(at);
    if (code === 0x22) at = stringEnd(text, at);
    else if (code === 0x2c) commas++;
    else if (code === 0x3a) {
      colons++;
      fields[depth] = (fields[depth] as number) + 1;
      if ((fields[depth] as number) > fieldsMax) refuse(`has an object with more than ${fieldsMax} fields`);
    } else if (code === 0x5b || code === 0x7b) {
      containers++;
      if (++depth > depthMax) refuse(`is nested more than ${depthMax} levels deep`);
      fields[depth] = 0;
    } else if ((code === 0x5d || code === 0x7d) && --depth <= 0) break;
  }
  if (commas + containers > valuesMax) refuse(`has more than ${valuesMax} values`);
  const objectBytes = containers * bytesOf.container + commas * bytesOf.item + colons * bytesOf.field;
  budget.take(2 * text.length + copies * objectBytes);
}

/** The offset of the quote that closes the string at `start`, or the end of the text. */
function stringEnd(text: string, start: number): number {
  for (let at = text.indexOf('"', start + 1); at >= 0; at = text.indexOf('"', at + 1)) {
    let first = at;
    while (text.charCodeAt(first - 1) === 0x5c) first--;
    if ((at - first) % 2 === 0) return at;
  }
  return text.length;
}

/** `JSON.parse` for another program's reply. Throws InputLimitError or SyntaxError. */
export function parseJsonReply(text: string): unknown {
  checkJson(text, new InputBudget('the response'));
  return JSON.parse(text);
}
