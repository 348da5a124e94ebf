/**
 * The `write` request, which carries a part while the cluster has nodes of release 0.8.0. The response is its tally as JSON.
 *
 *     request ID (varint) · ms that it has waited (varint) · the sender's rules (JSON text) · a snappy block of the part
 */
import { ByteReader, ByteWriter, snappyCompress } from '../../../lib/base/index.ts';
import type { Sender } from '../pushed/decoders.ts';
import type { ForwardedPart } from '../pushed/part_codec.ts';
import type { WriteTally } from '../pushed/write_tally.ts';

/** An owner of that release would wait for other requests until a part has waited this long. */
const waitedMs = 200;

export function encodePart08(sender: Sender, part: Uint8Array): Uint8Array {
  const header = new ByteWriter();
  header.varint(0);
  header.varint(waitedMs);
  header.text(sender.key);
  return Buffer.concat([header.finish(), snappyCompress(part)]);
}

/** Such parts have no numbers, and are stored in the order in which they arrive. */
export function decodePart08(payload: Uint8Array): ForwardedPart {
  const reader = new ByteReader(payload);
  reader.varint();
  reader.varint();
  const key = reader.text();
  return { sender: { key, rules: JSON.parse(key) }, isCompressed: true, body: reader.raw(reader.remaining) };
}

/** An entry of that release subtracts `lingeredMs` from the delay that its admission measures. */
export const encodeTally08 = (tally: WriteTally): Uint8Array =>
  Buffer.from(JSON.stringify({ ...tally, lingeredMs: 0 }));

export const decodeTally08 = (response: Uint8Array): WriteTally =>
  JSON.parse(new TextDecoder().decode(response));
