/** Clients that speak plain HTTP to a port with TLS are told so, in the words of Go's server, in place of being hung up on. */
import type { Server, Socket } from 'node:net';

/** How a request begins, as far as Go looks at it. */
const requestStarts: readonly string[] = ['GET /', 'HEAD ', 'POST ', 'PUT /', 'OPTIO'];
const answer = 'HTTP/1.0 400 Bad Request\r\n\r\nClient sent an HTTP request to an HTTPS server.\n';

/**
 * Has a look at the first bytes of each connection before the server's listeners get it. To be called when they are all there.
 * Who says nothing for `silentMsMax` is hung up on.
 */
export function answerPlainClients(server: Server, silentMsMax: number): void {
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
        socket.end(answer);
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
