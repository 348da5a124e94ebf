/** A pipe carries the channel's packets between two threads, in order: over a MessagePort, a gRPC stream, or several of them spliced. */
import type { MessagePort } from 'node:worker_threads';
import type { CodedError } from '../../base/index.ts';
import { codedError, TransportError, transportErrorCodes } from '../errors.ts';

export interface Pipe {
  /** Takes ownership of the packet's memory. Does nothing once the pipe is closed. */
  send(packet: Uint8Array): void;
  /** Packets that arrive before this call are lost. `onClose` runs once, unless this end closed the pipe. */
  listen(onPacket: (packet: Uint8Array) => void, onClose: (error: CodedError) => void): void;
  /** The other end receives the error where the transport can carry it. */
  close(error: CodedError): void;
}

/** Creates two connected ports. The simulator supplies virtual ones. */
export type OpenPorts = () => { readonly port1: MessagePort; readonly port2: MessagePort };

export const openMessagePorts: OpenPorts = () => new MessageChannel();

export const closedError = (reason: string): TransportError =>
  new TransportError(transportErrorCodes.unavailable, reason);

/** The state that all transports share. A transport calls `received` and `lost`. */
export class TransportPipe implements Pipe {
  readonly #transport: Pick<Pipe, 'send' | 'close'>;
  #onPacket: ((packet: Uint8Array) => void) | undefined;
  #onClose: ((error: CodedError) => void) | undefined;
  #isClosed = false;
  #lostWith: CodedError | undefined;

  constructor(transport: Pick<Pipe, 'send' | 'close'>) {
    this.#transport = transport;
  }

  send(packet: Uint8Array): void {
    if (!this.#isClosed) this.#transport.send(packet);
  }

  listen(onPacket: (packet: Uint8Array) => void, onClose: (error: CodedError) => void): void {
    this.#onPacket = onPacket;
    this.#onClose = onClose;
    const error = this.#lostWith;
    if (error !== undefined) queueMicrotask(() => onClose(error));
  }

  close(error: CodedError): void {
    if (this.#isClosed) return;
    this.#isClosed = true;
    this.#transport.close(error);
  }

  received(packet: Uint8Array): void {
    if (!this.#isClosed) this.#onPacket?.(packet);
  }

  lost(error: CodedError): void {
    if (this.#isClosed) return;
    this.close(error);
    this.#lostWith = error;
    this.#onClose?.(error);
  }
}

export function portPipe(port: MessagePort): TransportPipe {
  const pipe = new TransportPipe({
    send: (packet) => {
      // A small packet shares its buffer with others.
      const own = packet.length === packet.buffer.byteLength ? packet : new Uint8Array(packet);
      port.postMessage(own, [own.buffer as ArrayBuffer]);
    },
    close: ({ code, message }) => {
      port.postMessage({ code, message });
      port.close();
    },
  });
  port.on('message', (value: Uint8Array | Pick<CodedError, 'code' | 'message'>) => {
    if (value instanceof Uint8Array) pipe.received(value);
    else pipe.lost(new TransportError(value.code, value.message));
  });
  port.on('close', () => pipe.lost(closedError('the thread at the other end has stopped')));
  return pipe;
}

/** A pipe that runs `check` before each incoming packet, and closes if that throws. */
export function checkedPipe(pipe: Pipe, check: () => void): Pipe {
  const checked = new TransportPipe(pipe);
  const onPacket = (packet: Uint8Array): void => {
    try {
      check();
    } catch (error) {
      checked.lost(codedError(error));
    }
    checked.received(packet);
  };
  pipe.listen(onPacket, (error) => checked.lost(error));
  return checked;
}

/** Passes the packets of each pipe on to the other without reading them, until either closes. */
export function splice(a: Pipe, b: Pipe): void {
  a.listen(b.send.bind(b), b.close.bind(b));
  b.listen(a.send.bind(a), a.close.bind(a));
}
