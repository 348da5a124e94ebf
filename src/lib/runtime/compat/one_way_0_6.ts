/**
 * Release 0.6.0 sends each envelope one way. The reply is another envelope, to the request's origin and with its ID:
 * type 5 with the actor's kind and a payload, type 6 with the outcome of an offer or a release, or type 7 with an error's code and message.
 */
import { ByteReader, ByteWriter, type CodedError } from '../../base/index.ts';
import type { OnOk } from '../ask.ts';
import { linkLostError, remoteError } from '../errors.ts';
import { type Request, readRequest, typeCodeOf, writeRequest } from '../remote/envelope.ts';
import type { NodeTransport, RequestHandler } from '../remote/node_link.ts';
import { PendingReplies } from '../remote/pending.ts';
import type { ActorSystem } from '../system.ts';

const replyTypes = { ok: 5, offered: 6, fail: 7 } as const;

/** Resolves when the node has taken the bytes. */
type Deliver = (nodeId: string, envelope: Uint8Array) => Promise<unknown>;

function envelopeOf(type: number, id: number, writeBody: (into: ByteWriter) => void): Uint8Array {
  const writer = new ByteWriter();
  writer.u8(1);
  writer.u8(type);
  writer.varint(id);
  writeBody(writer);
  return writer.finish();
}

export class OneWayTransport implements NodeTransport {
  readonly #pending: PendingReplies;
  readonly #deliver: Deliver;
  #handler: RequestHandler | undefined;

  constructor(system: ActorSystem, selfNodeId: string, deliver: Deliver) {
    this.#pending = new PendingReplies(system.deadlines);
    // A forwarded request can return to its origin.
    this.#deliver = async (nodeId, bytes) =>
      nodeId === selfNodeId ? this.receive(bytes) : deliver(nodeId, bytes);
  }

  onRequest(handler: RequestHandler): void {
    this.#handler = handler;
  }

  request(nodeId: string, request: Request): Promise<Uint8Array> {
    const send = (id: number): Promise<unknown> =>
      this.#deliver(
        nodeId,
        envelopeOf(typeCodeOf(request), id, (into) => writeRequest(into, request)),
      );
    if (request.type === 'tell') return send(0).then(() => new Uint8Array());
    return new Promise((resolve, reject) => {
      const id = this.#pending.open(request.target, request.deadlineMs, resolve as OnOk, reject, nodeId);
      if (id !== undefined) send(id).catch((cause) => this.#pending.fail(id, linkLostError(nodeId, cause)));
    });
  }

  nodeLost(nodeId: string): void {
    this.#pending.failPeer(nodeId, linkLostError(nodeId));
  }

  /** Throws for bytes that are no envelope. */
  receive(bytes: Uint8Array): void {
    const reader = new ByteReader(bytes.subarray(1));
    const [type, id] = [reader.u8(), reader.varint()];
    if (type === replyTypes.ok) {
      reader.text();
      this.#pending.ok(id, reader.block());
    } else if (type === replyTypes.offered) this.#pending.ok(id, reader.raw(1));
    else if (type === replyTypes.fail) this.#pending.fail(id, remoteError(reader.text(), reader.text()));
    else this.#serve(id, readRequest(reader, type));
  }

  #serve(id: number, request: Request): void {
    const response = this.#handler?.(request);
    if (request.type === 'tell') return;
    const ok = (payload: Uint8Array): Uint8Array =>
      request.type === 'ask'
        ? envelopeOf(replyTypes.ok, id, (into) => {
            into.text(request.kind);
            into.block(payload);
          })
        : envelopeOf(replyTypes.offered, id, (into) => into.raw(payload));
    const fail = ({ code, message }: CodedError): Uint8Array =>
      envelopeOf(replyTypes.fail, id, (into) => {
        into.text(code);
        into.text(message);
      });
    response
      ?.then(ok, fail)
      .then((reply) => this.#deliver(request.origin, reply))
      // The request then ends at its deadline.
      .catch(() => undefined);
  }
}
