/** Checks who calls a listener, and logs the callers that it refuses. */
import type { Server, Socket } from 'node:net';
import type { Clock, Logger } from '../base/index.ts';
import { type ClusterIdentity, fromHeader, refusalOf, secretProof } from './identity.ts';
import { LogThrottle } from './throttled_log.ts';

const strangerText = 'refused a call from a node that does not belong to this cluster';

export class Gate {
  readonly #identity: ClusterIdentity;
  readonly #proof: string;
  readonly #log: Logger;
  readonly #throttle: LogThrottle;

  constructor(identity: ClusterIdentity, deps: { readonly clock: Clock; readonly log: Logger }) {
    this.#identity = identity;
    this.#proof = secretProof(identity);
    this.#log = deps.log;
    this.#throttle = new LogThrottle(deps.clock);
  }

  /** Why the caller at `peer`, a host and port, is refused. Undefined if it is admitted. */
  refusalOf(peer: string, headerOf: (name: string) => string): string | undefined {
    const reason = refusalOf(this.#identity, this.#proof, headerOf);
    if (reason !== undefined && this.#throttle.allows(`${peer.replace(/:\d+$/, '')} ${reason}`))
      this.#log.warn({ peer, from: headerOf(fromHeader), reason }, strangerText);
    return reason;
  }

  /** A peer that fails the TLS handshake never makes a call. */
  logTlsFailures(server: Server): void {
    // Node forgets the remote address of a closed connection.
    const peers = new WeakMap<Socket, string>();
    server.prependListener('connection', (socket: Socket) => peers.set(socket, socket.remoteAddress ?? ''));
    server.on('tlsClientError', (error: Error & { reason?: string }, { _parent }: { _parent?: Socket }) => {
      const peer = (_parent && peers.get(_parent)) ?? '';
      if (!this.#throttle.allows(`tls ${peer}`)) return;
      // Prefer OpenSSL's reason: the message includes its source location.
      this.#log.warn({ peer, reason: `TLS: ${error.reason ?? error.message}` }, strangerText);
    });
  }
}
