/**
 * The wire format of a `part` request, with which the entry worker forwards a part to its owner:
 *
 *     entry · own · previous (varints, see PartNumber) · the sender's rules (JSON text) · is compressed (u8) · the part
 *
 * A compressed part is a snappy block. The response is a PartResponse as JSON.
 */
import { ByteReader, ByteWriter } from '../../../lib/base/index.ts';
import type { MissingLabels, Sender } from './decoders.ts';
import type { PartNumber } from './part_order.ts';
import type { WriteTally } from './write_tally.ts';

export interface ForwardedPart {
  readonly number: PartNumber;
  readonly sender: Sender;
  readonly isCompressed: boolean;
  readonly body: Uint8Array;
}

export type PartResponse = (WriteTally | MissingLabels) & {
  /**
   * The key for the fingerprints in later parts, in hex. Absent while the owner wants labels (see
   * `Decoders.offeredKey`).
   */
  readonly key?: string | undefined;
};

const header = new ByteWriter();

export function encodePart({ number, sender, isCompressed, body }: ForwardedPart): Uint8Array {
  header.reset();
  header.varint(number.entry);
  header.varint(number.own);
  header.varint(number.previous);
  header.text(sender.key);
  header.u8(Number(isCompressed));
  return Buffer.concat([header.bytes.subarray(0, header.length), body]);
}

export function decodePart(payload: Uint8Array): ForwardedPart {
  const reader = new ByteReader(payload);
  const number = { entry: reader.varint(), own: reader.varint(), previous: reader.varint() };
  const key = reader.text();
  const isCompressed = reader.u8() === 1;
  return {
    number,
    sender: { key, rules: JSON.parse(key) },
    isCompressed,
    body: reader.raw(reader.remaining),
  };
}

const utf8 = new TextDecoder();

export const encodeResponse = (response: PartResponse): Uint8Array => Buffer.from(JSON.stringify(response));
export const decodeResponse = (response: Uint8Array): PartResponse => JSON.parse(utf8.decode(response));
