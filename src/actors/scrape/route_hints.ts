/** Remembers which peer reaches a host and its network, so that the host's neighbours need no search. */
import { isIP } from 'node:net';

const hintsMax = 10_000;

/** The host, then its /24, its /112 or its parent domain. */
const keysOf = (host: string): string[] => [host, host.replace(isIP(host) === 0 ? /^[^.]*/ : /[^.:]*$/, '*')];

export class RouteHints {
  readonly #peers = new Map<string, string>();

  peerFor(host: string): string | undefined {
    return keysOf(host)
      .map((key) => this.#peers.get(key))
      .find((peer) => peer !== undefined);
  }

  /** `peer` is undefined if this node reaches the host itself. */
  note(host: string, peer: string | undefined): void {
    for (const key of keysOf(host)) {
      this.#peers.delete(key);
      if (peer !== undefined) this.#peers.set(key, peer);
      if (this.#peers.size > hintsMax) this.#peers.delete(this.#peers.keys().next().value as string);
    }
  }
}
