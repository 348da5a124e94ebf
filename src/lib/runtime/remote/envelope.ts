/**
 * A message to an actor on another node.
 *
 * ```
 * version u8 = 2 | type u8 (tell 1, ask 2, offer 3, release 4) |
 * origin text | kind text | target text | virtual u8 | hops varint | deadlineMs varint | version varint | payload block
 * ```
 * text and block are length-prefixed (varint). The response to an ask is the reply's payload, and that to an offer or a release
 * is one byte: 0 queued, 1 stopped.
 */
import { ByteReader, ByteWriter } from '../../base/index.ts';
import { deadlineMsMax } from '../deadlines.ts';
import { envelopeError } from '../errors.ts';

const envelopeVersion = 2;

/** Times that a message may be sent on because nodes don't yet agree on the placement. */
export const hopsMax = 4;

const requestTypes = ['tell', 'ask', 'offer', 'release'] as const;
export type RequestType = (typeof requestTypes)[number];

export interface Request {
  readonly type: RequestType;
  /** The node that sent or forwarded it. */
  readonly origin: string;
  readonly kind: string;
  /** A path, or the key of a virtual actor. */
  readonly target: string;
  readonly virtual: boolean;
  readonly hops: number;
  readonly deadlineMs: number;
  /** The version of the placement by which the sender chose this node; 0 for an actor with a path. */
  readonly version: number;
  readonly payload: Uint8Array;
}

export function encodeEnvelope(request: Request): Uint8Array<ArrayBuffer> {
  const writer = new ByteWriter();
  writer.u8(envelopeVersion);
  writer.u8(requestTypes.indexOf(request.type) + 1);
  writer.text(request.origin);
  writer.text(request.kind);
  writer.text(request.target);
  writer.u8(request.virtual ? 1 : 0);
  writer.varint(request.hops);
  writer.varint(Math.ceil(request.deadlineMs));
  writer.varint(request.version);
  writer.block(request.payload);
  return writer.finish();
}

/** Throws `actor_envelope` for bytes that are no envelope of this version. */
export function decodeEnvelope(bytes: Uint8Array): Request {
  try {
    return readEnvelope(new ByteReader(bytes));
  } catch (cause) {
    throw envelopeError('an envelope from another node is malformed', cause);
  }
}

function readEnvelope(reader: ByteReader): Request {
  const version = reader.u8();
  if (version !== envelopeVersion) throw envelopeError(`envelope version ${version} is unknown`);
  const envelope = readRequest(reader, reader.u8());
  if (reader.remaining > 0) throw envelopeError(`${reader.remaining} bytes follow the envelope`);
  return envelope;
}

function readRequest(reader: ByteReader, code: number): Request {
  const type = requestTypes[code - 1];
  if (type === undefined) throw envelopeError(`envelope type ${code} is unknown`);
  const request: Request = {
    type,
    origin: reader.text(),
    kind: reader.text(),
    target: reader.text(),
    virtual: reader.u8() === 1,
    hops: reader.varint(),
    deadlineMs: reader.varint(),
    version: reader.varint(),
    payload: reader.block(),
  };
  const timed = type === 'tell' || (request.deadlineMs > 0 && request.deadlineMs <= deadlineMsMax);
  if (!timed) throw envelopeError(`deadline of ${request.deadlineMs} ms is out of range`);
  return request;
}
