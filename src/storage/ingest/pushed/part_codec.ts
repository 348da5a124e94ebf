/**
 * The payload of a `write` request, whose response is a WriteTally as JSON:
 *
 *     two unused varints · the sender's rules (JSON text) · a snappy block of the part
 */
import { ByteReader, ByteWriter } from '../../../lib/base/index.ts';
import { tallyFields08 } from '../compat/parts_0_8.ts';
import type { Sender } from './decoders.ts';
import type { WriteTally } from './write_tally.ts';

export interface ForwardedPart {
  readonly sender: Sender;
  readonly body: Uint8Array;
}

const header = new ByteWriter();

export function encodePart({ sender, body }: ForwardedPart): Uint8Array {
  header.reset();
  header.varint(0);
  header.varint(0);
  header.text(sender.key);
  return Buffer.concat([header.bytes.subarray(0, header.length), body]);
}

export function decodePart(payload: Uint8Array): ForwardedPart {
  const reader = new ByteReader(payload);
  reader.varint();
  reader.varint();
  const key = reader.text();
  return { sender: { key, rules: JSON.parse(key) }, body: reader.raw(reader.remaining) };
}

const utf8 = new TextDecoder();

export const encodeTally = (tally: WriteTally): Uint8Array =>
  Buffer.from(JSON.stringify({ ...tally, ...tallyFields08 }));
export const decodeTally = (response: Uint8Array): WriteTally => JSON.parse(utf8.decode(response));
