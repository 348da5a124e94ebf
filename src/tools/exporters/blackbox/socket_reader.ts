/** Reads lines and fixed lengths from a socket, and leaves it usable for a TLS upgrade. */
import type { Socket } from 'node:net';

const lineBytesMax = 64 * 1024;
const events = ['readable', 'end', 'close'];

export class SocketReader {
  readonly socket: Socket;
  #buffered: Buffer = Buffer.alloc(0);

  constructor(socket: Socket) {
    this.socket = socket;
  }

  async bytes(count: number): Promise<Buffer> {
    while (this.#buffered.length < count) {
      if (!(await this.#fill())) throw new Error('the server closed the connection');
    }
    const bytes = this.#buffered.subarray(0, count);
    this.#buffered = this.#buffered.subarray(count);
    return bytes;
  }

  /** Undefined at the end of the stream. */
  async line(): Promise<string | undefined> {
    while (!this.#buffered.includes('\n')) {
      if (this.#buffered.length > lineBytesMax)
        throw new Error(`a line is longer than ${lineBytesMax} bytes`);
      if (!(await this.#fill())) break;
    }
    const length = this.#buffered.indexOf('\n') + 1 || this.#buffered.length;
    return length === 0 ? undefined : (await this.bytes(length)).toString().replace(/\r?\n$/, '');
  }

  async #fill(): Promise<boolean> {
    const { socket } = this;
    for (;;) {
      const chunk: Buffer | null = socket.read();
      if (chunk !== null) {
        this.#buffered = Buffer.concat([this.#buffered, chunk]);
        return true;
      }
      if (socket.errored) throw socket.errored;
      if (!socket.readable) return false;
      const { promise, resolve } = Promise.withResolvers<void>();
      for (const event of events) socket.on(event, resolve);
      await promise;
      for (const event of events) socket.off(event, resolve);
    }
  }
}
