/** A pipe over a TCP or TLS connection. Each packet follows its length; see docs/formats/channel.md. */
import type { Duplex } from 'node:stream';
import { errorText, u32At } from '../../base/index.ts';
import { messageBytesMax } from '../limits.ts';
import { closedError, TransportPipe } from './pipe.ts';

const headerBytes = 4;
/** Added to the length of the last message, which is the reason for closing. */
const reasonFlag = 2 ** 31;
/** Up to this size, copying a packet behind its header costs less than a second write. */
const copiedBytesMax = 32 << 10;

/** The caller must listen within the current task. Closing drops what the system has not taken yet. */
export function socketPipe(socket: Duplex, peer: string): TransportPipe {
  const pipe = new TransportPipe({
    send: (packet) => write(socket, packet.length, packet),
    close: ({ message }) => {
      socket.removeAllListeners('data');
      const reason = Buffer.from(message);
      if (socket.writable) write(socket, reasonFlag + reason.length, reason);
      // Waiting for the write would keep the connection to a peer that has stopped reading.
      setImmediate(() => socket.destroy());
    },
  });
  const lose = (reason: string): void => pipe.lost(closedError(`stream with ${peer}: ${reason}`));
  const reader = new PacketReader(pipe, lose);
  socket.on('data', (chunk: Buffer) => reader.read(chunk));
  skipReadQueue(socket);
  socket.on('error', (error) => lose(errorText(error)));
  for (const event of ['end', 'close']) socket.on(event, () => lose('the peer closed the connection'));
  return pipe;
}

/** A stream schedules another read after each chunk, which a socket does not need. Chunks that are already queued go first. */
function skipReadQueue(socket: Duplex): void {
  const push = socket.push.bind(socket);
  socket.push = (chunk: Buffer | null) =>
    chunk !== null && socket.readableLength === 0 ? socket.emit('data', chunk) : push(chunk);
}

function write(socket: Duplex, header: number, bytes: Uint8Array): void {
  const isCopied = bytes.length <= copiedBytesMax;
  const start = Buffer.allocUnsafe(headerBytes + (isCopied ? bytes.length : 0));
  start.writeUInt32LE(header);
  if (isCopied) start.set(bytes, headerBytes);
  socket.write(start);
  if (!isCopied) socket.write(bytes);
}

class PacketReader {
  readonly #pipe: TransportPipe;
  readonly #lose: (reason: string) => void;
  /** A header or a message that spans several chunks. */
  #partial: Uint8Array | undefined;
  #filled = 0;
  /** Undefined while a header is being read. */
  #header: number | undefined;

  constructor(pipe: TransportPipe, lose: (reason: string) => void) {
    this.#pipe = pipe;
    this.#lose = lose;
  }

  read({ buffer, byteOffset, length }: Uint8Array): void {
    for (let at = 0; ; ) {
      const wanted = this.#header === undefined ? headerBytes : this.#header & ~reasonFlag;
      if (wanted > messageBytesMax) this.#lose(`a packet of ${wanted} bytes exceeds ${messageBytesMax}`);
      if (wanted > messageBytesMax || (at === length && wanted > 0)) return;
      const piece = new Uint8Array(buffer, byteOffset + at, Math.min(wanted - this.#filled, length - at));
      at += piece.length;
      const whole = piece.length === wanted ? piece : this.#join(piece, wanted);
      if (whole !== undefined) this.#take(whole);
    }
  }

  /** Returns the bytes once all have arrived. */
  #join(piece: Uint8Array, wanted: number): Uint8Array | undefined {
    const whole = this.#partial ?? Buffer.allocUnsafe(wanted);
    whole.set(piece, this.#filled);
    this.#filled = (this.#filled + piece.length) % wanted;
    this.#partial = this.#filled === 0 ? undefined : whole;
    return this.#filled === 0 ? whole : undefined;
  }

  #take(bytes: Uint8Array): void {
    const header = this.#header;
    this.#header = header === undefined ? u32At(bytes, 0) : undefined;
    if (header === undefined) return;
    if (header < reasonFlag) this.#pipe.received(bytes);
    else this.#lose(new TextDecoder().decode(bytes));
  }
}
