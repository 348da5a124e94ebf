/**
 * Handles requests that Node's parser refuses and Go's accepts: non-ASCII characters in a URL, as curl sends them,
 * and lines without a carriage return, as shell scripts do. They are rewritten and passed to the server as a separate
 * connection that ends with the response.
 */
import type { Server } from 'node:http';
import { Duplex } from 'node:stream';

const mendable: ReadonlySet<unknown> = new Set(['HPE_INVALID_URL', 'HPE_INVALID_VERSION']);

interface ParserError extends Error {
  readonly code: string;
  /** What the parser was given when it failed: a Buffer. */
  readonly rawPacket: unknown;
}

/**
 * Rewrites a request that has no body and arrived in one piece into a form that the parser accepts. Undefined for
 * anything else.
 */
export function mendedRequest({ code, rawPacket }: ParserError): Buffer | undefined {
  if (!mendable.has(code) || !Buffer.isBuffer(rawPacket)) return undefined;
  const text = rawPacket.toString('latin1');
  const end = /\r?\n\r?\n$/.exec(text);
  if (end === null || !/^(GET|HEAD) [\x21-\x7e\x80-\xff]+ HTTP\/1\.[01]\r?\n/.test(text)) return undefined;
  const [first = '', ...headers] = text.slice(0, end.index).split(/\r?\n/);
  const url = first.replace(/[\x80-\xff]/g, (byte) => `%${byte.charCodeAt(0).toString(16)}`);
  const kept = headers.filter((line) => !/^connection:/i.test(line));
  return Buffer.from(`${[url, ...kept, 'Connection: close'].join('\r\n')}\r\n\r\n`, 'latin1');
}

/** Passes `request` to the server and sends its response to `socket`. */
export function respondInstead(server: Server, socket: Duplex, request: Buffer): void {
  const connection = new Duplex({
    read: () => undefined,
    write: (chunk, encoding, done) => void socket.write(chunk, encoding, done),
    final: (done) => void socket.end(done),
  });
  socket.on('close', () => connection.destroy());
  const { remoteAddress, remotePort } = socket as { remoteAddress?: string; remotePort?: number };
  Object.assign(connection, { remoteAddress, remotePort });
  server.emit('connection', connection);
  connection.push(request);
}
