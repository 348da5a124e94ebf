/** Checks the signatures with which commands prove that they can read the cluster secret or the data directory. */
import { timingSafeEqual } from 'node:crypto';
import type { IncomingMessage } from 'node:http';
import type { Clock } from '../../lib/base/index.ts';
import { requestMac, signatureHeader } from '../../lib/http/index.ts';
import { Denial } from './denial.ts';

const validMs = 60_000;
const macsMax = 4;

export interface SigningKey {
  /** The user's name in the audit log. */
  readonly name: string;
  readonly key: string;
}

export class Signatures {
  readonly #keys: readonly SigningKey[];
  readonly #clock: Pick<Clock, 'nowMs'>;
  /** When each accepted nonce expires. Only a key's holder can add one. */
  readonly #used = new Map<string, number>();

  constructor(keys: readonly SigningKey[], clock: Pick<Clock, 'nowMs'>) {
    this.#keys = keys.filter(({ key }) => key !== '');
    this.#clock = clock;
  }

  /** The name of the key that signed the request, or undefined if it has no signature. Throws Denial for a bad one. */
  signerOf(
    { url = '', headers }: Pick<IncomingMessage, 'url' | 'headers'>,
    takesBody = false,
  ): string | undefined {
    const signature = headers[signatureHeader];
    if (signature === undefined) return undefined;
    // A form could override the signed parameters.
    const type = headers['content-type'];
    if (type !== undefined && !(takesBody && type === 'application/octet-stream'))
      throw new Denial(400, 'a signed request must have its parameters in the URL, and no Content-Type');
    const [time = '', nonce = '', ...macs] = String(signature).split(' ', 2 + macsMax);
    const given = macs.map((mac) => Buffer.from(mac));
    const signer = this.#keys.find(({ key }) => {
      const wanted = Buffer.from(requestMac(key, url, time, nonce));
      return given.some((mac) => mac.length === wanted.length && timingSafeEqual(mac, wanted));
    });
    if (signer === undefined)
      throw new Denial(
        403,
        "the request is signed with neither this cluster's secret nor this node's admin key",
      );
    this.#useOnce(nonce, Number(time) * 1000);
    return signer.name;
  }

  #useOnce(nonce: string, signedMs: number): void {
    const nowMs = this.#clock.nowMs();
    const offMs = Math.abs(nowMs - signedMs);
    if (!(offMs <= validMs))
      throw new Denial(
        403,
        `the signature's time is ${Math.round(offMs / 1000)} s from this node's clock; correct the clocks, or run the command on the node`,
      );
    // A restore signs hundreds of requests a second, and the oldest nonces come first.
    for (const [used, untilMs] of this.#used) {
      if (untilMs >= nowMs) break;
      this.#used.delete(used);
    }
    if (this.#used.has(nonce)) throw new Denial(403, 'the signature has already been used');
    this.#used.set(nonce, signedMs + validMs);
  }
}
