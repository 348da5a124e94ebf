/** Go's integer types other than `int`. They compare and format as numbers, and some print as text. */
import { TemplateValueError } from './errors.ts';
import {
  type TemplateFunction,
  TemplateList,
  type TemplateValue,
  templateFunction,
  typeName,
} from './value.ts';

export class TemplateInteger {
  readonly typeName: string;
  readonly value: bigint;
  readonly #text: string | undefined;

  constructor(typeName: string, value: bigint | number, text?: string) {
    this.typeName = typeName;
    this.value = BigInt(value);
    this.#text = text;
  }

  method(name: string): TemplateFunction | undefined {
    const text = this.#text;
    return name === 'String' && text !== undefined ? templateFunction(0, 0, () => text) : undefined;
  }
}

export const int64 = (value: bigint): TemplateInteger =>
  new TemplateInteger('int64', BigInt.asIntN(64, value));

export const byteType = 'uint8';
const bytesType = '[]uint8';

export const byteList = (bytes: Uint8Array): TemplateList =>
  new TemplateList(
    Array.from(bytes, (byte) => new TemplateInteger(byteType, byte)),
    { typeName: bytesType },
  );

/** Undefined for any other value than a `[]byte`. */
export function bytesOf(value: TemplateValue): Buffer | undefined {
  if (!(value instanceof TemplateList) || value.typeName !== bytesType) return undefined;
  return Buffer.from(value.items.map((item) => Number(integerOf(item))));
}

/** Undefined for any other value than an integer. */
export function integerOf(value: TemplateValue | undefined): bigint | undefined {
  if (value instanceof TemplateInteger) return value.value;
  return typeof value === 'bigint' ? value : undefined;
}

/** An integer of any type, or a constant such as `28800e9`. */
export function integerArg(args: readonly TemplateValue[], index: number): bigint {
  const value = args[index] ?? null;
  const integer = typeof value === 'number' && Number.isInteger(value) ? BigInt(value) : integerOf(value);
  if (integer !== undefined && integer === BigInt.asIntN(64, integer)) return integer;
  throw new TemplateValueError(`wrong type for value; expected an integer; got ${typeName(value)}`);
}
