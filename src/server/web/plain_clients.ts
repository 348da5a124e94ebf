/**
 * A client that sends plain HTTP to a TLS port gets the error message of Go's server instead of a closed connection.
 */
import type { Server, Socket } from 'node:net';

/** How a request begins, as far as Go looks at it. */
const requestStarts: readonly string[] = ['GET /', 'HEAD ', 'POST ', 'PUT /', 'OPTIO'];
const response = 'HTTP/1.0 400 Bad Request\r\n\r\nClient sent an HTTP request to an HTTPS server.\n';

/**
 * Inspects the first bytes of each connection before the server's listeners get it. Call after all listeners are
 * added. A client that sends nothing for `silentMsMax` is disconnected.
 */
export function respondToPlainClients(server: Server, silentMsMax: number): void {
  const accept = server.listeners('connection');
  server.removeAllListeners('connection');
  server.on('connection', (socket: Socket) => {
    const hangUp = (): void => void socket.destroy();
    socket.on('error', hangUp);
    socket.setTimeout(silentMsMax, hangUp);
    socket.once('readable', () => {
      const beginning = socket.read() as Buffer | null;
      // It was closed before it said anything.
      if (beginning === null) return hangUp();
      if (requestStarts.includes(beginning.toString('latin1', 0, 5))) {
        socket.end(response);
        return;
      }
      socket.setTimeout(0);
      socket.off('timeout', hangUp);
      socket.off('error', hangUp);
      socket.unshift(beginning);
      for (const listener of accept) listener.call(server, socket);
    });
  });
}
