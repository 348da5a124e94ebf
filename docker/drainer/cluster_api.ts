/** The calls of `/api/v1/cluster` that the drainer needs. All reject with a message for the log. */
import { createHmac, randomUUID } from 'node:crypto';
import type { ClusterAction, ClusterOverview } from '../../src/server/api/index.ts';

const deadlineMs = 10_000;

/** The image has no sources, so this repeats `signRequest` of src/lib/http/request_signature.ts. */
function signature(secret: string, { pathname, searchParams }: URL): string {
  const [time, nonce] = [String(Math.floor(Date.now() / 1000)), randomUUID()];
  const signed = JSON.stringify([
    'torchring request',
    pathname.slice(pathname.lastIndexOf('/api/v1/')),
    [...searchParams],
    time,
    nonce,
  ]);
  return `${time} ${nonce} ${createHmac('sha256', secret).update(signed).digest('base64url')}`;
}

export class ClusterApi {
  readonly #secret: () => string;
  readonly #url: string;
  readonly #credentials: Readonly<Record<string, string>>;

  /** `token` is that of an admin, if the nodes have an access file. */
  constructor(url: string, secret: () => string, token = '') {
    this.#secret = secret;
    this.#credentials = token === '' ? {} : { authorization: `Bearer ${token}` };
    this.#url = `${url}/api/v1/cluster`;
  }

  async view(): Promise<ClusterOverview> {
    return (JSON.parse(await this.#request('GET', this.#url)) as { data: ClusterOverview }).data;
  }

  async change(action: ClusterAction, id: string): Promise<void> {
    await this.#request('POST', `${this.#url}/${action}?${new URLSearchParams({ id })}`);
  }

  async #request(method: string, url: string): Promise<string> {
    // A connection per request, so that the proxy can choose another node.
    const headers = {
      connection: 'close',
      ...this.#credentials,
      ...(method === 'POST' && { 'torchring-signature': signature(this.#secret(), new URL(url)) }),
    };
    const options = { method, headers, signal: AbortSignal.timeout(deadlineMs) };
    const response = await fetch(url, options).catch((error: Error) => {
      throw new Error(
        `${method} ${url}: ${error.cause instanceof Error ? error.cause.message : error.message}`,
      );
    });
    const text = await response.text();
    if (!response.ok) throw new Error(`${method} ${url}: ${response.status} ${text.trim()}`);
    return text;
  }
}
