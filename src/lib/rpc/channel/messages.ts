/** The messages of the channel, and the header of a request. See docs/formats/channel.md. */
import { ByteReader, ByteWriter } from '../../base/index.ts';
import type { Backdating } from '../../model/index.ts';
import { codedError, TransportError } from '../errors.ts';

export const messageTypes = {
  request: 0,
  cancel: 1,
  ping: 2,
  response: 3,
  compressedResponse: 4,
  failure: 5,
  pong: 6,
} as const;

/** The kinds of requests that the transport's own layers know. Other modules define theirs. */
export const requestKinds = {
  /** To a worker: batches for the shards that it owns. */
  appends: 'appends',
  /** To a worker: an undecoded part of a client's request. */
  part: 'part',
  /** To a worker: WAL records and blocks for replicas. */
  replicate: 'replicate',
  /** To a worker: compares the stamps of replicas. */
  probe: 'probe',
  /** To a control thread: a call, as JSON. */
  call: 'call',
  /** To a control thread: a message for one of its actors. */
  actor: 'actor',
  /** To a worker: returns the payload. */
  echo: 'echo',
  /** To a control thread: does nothing. */
  ping: 'ping',
  /** To a control thread: the sender is about to acknowledge writes without a quorum. */
  noteUnlisted: 'note_unlisted',
} as const;

export interface ChannelRequest {
  readonly kind: string;
  /** Empty for a control thread. */
  readonly shards: readonly number[];
  readonly payload: Uint8Array;
  readonly deadlineMs: number;
  /** Sent at once and in order, ahead of other large messages. */
  readonly isUrgent?: boolean;
  /** The sender has an alternative, so the request fails with `peer_silent` if the node hangs. */
  readonly isReplaceable?: boolean;
  /** The sender has a quorum and uses the committed shard table. */
  readonly hasQuorum?: boolean;
  /** The sender's shard table was made without a quorum. */
  readonly isProvisional?: boolean;
  /** Set on replication requests under such a table. The receiver persists it before it responds. */
  readonly backdating?: Backdating | undefined;
  /** The number of the last deletion that the sender knows. A read waits until it is applied. */
  readonly lastDeletion?: number;
  /** The number of splits that `shards` reflect. Default 0. */
  readonly splits?: number;
  /** The sender's span, as in W3C Trace Context. */
  readonly traceparent?: string | undefined;
  /** Not sent. Called when a chunked response begins to arrive. If it throws, the request fails with that error. */
  readonly onLargeResponse?: ((bytes: number) => void) | undefined;
}

const flags = {
  urgent: 1,
  replaceable: 2,
  quorum: 4,
  provisional: 8,
  zstd: 16,
  deletion: 32,
  splits: 64,
  backdating: 128,
} as const;

const scratch = new ByteWriter();

/** Valid until the next call. */
export function encodeHeader(request: ChannelRequest, wantsZstd: boolean): Uint8Array {
  scratch.reset();
  scratch.u8(
    (request.isUrgent ? flags.urgent : 0) |
      (request.isReplaceable ? flags.replaceable : 0) |
      (request.hasQuorum ? flags.quorum : 0) |
      (request.isProvisional ? flags.provisional : 0) |
      (request.lastDeletion ? flags.deletion : 0) |
      (request.splits ? flags.splits : 0) |
      (request.backdating ? flags.backdating : 0) |
      (wantsZstd ? flags.zstd : 0),
  );
  scratch.text(request.kind);
  scratch.varint(Math.ceil(request.deadlineMs));
  scratch.text(request.traceparent ?? '');
  scratch.varint(request.shards.length);
  for (const shard of request.shards) scratch.varint(shard);
  if (request.lastDeletion) scratch.varint(request.lastDeletion);
  if (request.splits) scratch.varint(request.splits);
  if (request.backdating) {
    scratch.varint(Math.ceil(request.backdating.untilMs));
    scratch.varint(Math.ceil(request.backdating.ageMs));
  }
  return scratch.bytes.subarray(0, scratch.length);
}

/** Throws on bytes that are not a request. */
export function decodeRequest(
  parts: readonly Uint8Array[],
): ChannelRequest & { readonly wantsZstd: boolean } {
  const [header, payload] = parts;
  if (header === undefined || payload === undefined) throw new Error('a request needs two parts');
  const reader = new ByteReader(header);
  const bits = reader.u8();
  const kind = reader.text();
  const deadlineMs = reader.varint();
  const traceparent = reader.text() || undefined;
  const shards: number[] = [];
  for (let left = reader.varint(); left > 0; left--) shards.push(reader.varint());
  return {
    kind,
    shards,
    payload,
    deadlineMs,
    traceparent,
    isUrgent: (bits & flags.urgent) !== 0,
    isReplaceable: (bits & flags.replaceable) !== 0,
    hasQuorum: (bits & flags.quorum) !== 0,
    isProvisional: (bits & flags.provisional) !== 0,
    lastDeletion: (bits & flags.deletion) === 0 ? 0 : reader.varint(),
    splits: (bits & flags.splits) === 0 ? 0 : reader.varint(),
    backdating:
      (bits & flags.backdating) === 0 ? undefined : { untilMs: reader.varint(), ageMs: reader.varint() },
    wantsZstd: (bits & flags.zstd) !== 0,
  };
}

export function encodeFailure(error: unknown): Uint8Array[] {
  const { code, message } = codedError(error);
  return [code, message].map((text) => new TextEncoder().encode(text));
}

export function decodeFailure([code, message]: readonly Uint8Array[]): TransportError {
  const decoder = new TextDecoder();
  return new TransportError(decoder.decode(code), decoder.decode(message));
}
