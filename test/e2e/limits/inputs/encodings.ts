/** Builds large bodies cheaply, by repeating their encoded parts. */
import { ProtoWriter } from '../../../../src/formats/remote/proto_writer.ts';

export type Part = Uint8Array | string;

export const join = (...parts: Part[]): Buffer => Buffer.concat(parts.map((part) => Buffer.from(part)));

export function repeated(part: Part, count: number): Buffer {
  const bytes = Buffer.from(part);
  return Buffer.alloc(bytes.length * Math.floor(count), bytes);
}

export const times = <T>(count: number, make: (index: number) => T): T[] =>
  Array.from({ length: count }, (_, index) => make(index));

export const each = (count: number, make: (index: number) => Uint8Array): Buffer =>
  Buffer.concat(times(count, make));

const writer = new ProtoWriter();

export function varint(value: number): Buffer {
  writer.reset();
  writer.varint(value);
  return Buffer.from(writer.written);
}

export function delimited(...parts: Part[]): Buffer {
  const content = join(...parts);
  return join(varint(content.length), content);
}

/** A protobuf field that holds a message or a string. */
export const field = (number: number, ...parts: Part[]): Buffer =>
  join(varint(number * 8 + 2), delimited(...parts));

export const integer = (number: number, value: number): Buffer => join(varint(number * 8), varint(value));

export const label = (name: string, value: Part): Buffer => field(1, field(1, name), field(2, value));

export const nested = (depth: number): Buffer => join(repeated('[', depth), repeated(']', depth));

/** A JSON list of `count` equal items. */
export const list = (item: string, count: number): Buffer =>
  join('[', repeated(`${item},`, count - 1), item, ']');

export const fields = (count: number): string => `{${times(count, (i) => `"l${i}":"v"`)}}`;
