/** POST requests to one remote storage URL, with its headers, credentials and timeout. */

import type { RemoteWriteConfig } from '../formats/remote/index.ts';
import type { Clock } from '../lib/base/index.ts';
import {
  createAwsSigner,
  googleTokens,
  type HttpConnections,
  inRandomOrder,
  type Lookup,
  type OutgoingRequest,
  openDispatcher,
  type Reply,
  requestErrorText,
  send,
  type Tokens,
} from '../lib/http/index.ts';
import { azureMonitorTokens } from './azure_tokens.ts';

type Headers = Readonly<Record<string, string>>;
type Authorize = (headers: Headers, body: Uint8Array, signal: AbortSignal) => Promise<Headers>;

export type EndpointConfig = Pick<
  RemoteWriteConfig,
  'url' | 'remoteTimeoutMs' | 'headers' | 'httpClientConfig'
> &
  Partial<Pick<RemoteWriteConfig, 'sigv4' | 'azuread' | 'googleIam' | 'roundRobinDns'>>;

export interface EndpointDeps {
  readonly clock: Clock;
  readonly version: string;
  /** In place of the thread's resolver. */
  readonly lookup?: Lookup;
}

const poolLimits = { perOriginMax: 64, idleMs: 5 * 60_000, connectTimeoutMs: 30_000 };

export class Endpoint {
  readonly #config: EndpointConfig;
  readonly #clock: Clock;
  readonly #headers: Headers;
  readonly #lookup: Lookup | undefined;
  #pool: Promise<HttpConnections> | undefined;
  #authorize: Authorize | undefined;

  constructor(config: EndpointConfig, { clock, version, lookup }: EndpointDeps) {
    this.#lookup = config.roundRobinDns === true ? inRandomOrder(lookup) : lookup;
    this.#config = config;
    this.#clock = clock;
    this.#headers = {
      ...Object.fromEntries(
        Object.entries(config.headers).map(([name, value]) => [name.toLowerCase(), value]),
      ),
      'user-agent': `Torchring/${version}`,
      'content-encoding': 'snappy',
    };
  }

  /** Rejects with an Error that says why there was no complete response, or with the signal's reason. */
  async post(
    body: Uint8Array,
    headers: Headers,
    receive: OutgoingRequest['receive'],
    signal: AbortSignal,
  ): Promise<Reply> {
    signal.throwIfAborted();
    const { url, remoteTimeoutMs, httpClientConfig } = this.#config;
    const abort = new AbortController();
    const onAbort = (): void => abort.abort(signal.reason);
    signal.addEventListener('abort', onAbort);
    let pool: HttpConnections | undefined;
    const timer = this.#clock.after(remoteTimeoutMs, () => {
      // The connection may be dead without having closed, and HTTP/2 would reuse it.
      pool?.retire();
      abort.abort(new Error('context deadline exceeded'));
    });
    try {
      pool = await this.#openPool();
      this.#authorize ??= await authorizer(this.#config, this.#clock);
      const all = await this.#authorize({ ...this.#headers, ...headers }, body, abort.signal);
      const request = { method: 'POST', url, headers: all, body, receive, signal: abort.signal } as const;
      return await send({ ...request, needsBody: true }, httpClientConfig, pool);
    } catch (cause) {
      signal.throwIfAborted();
      throw new Error(requestErrorText(cause));
    } finally {
      timer.cancel();
      signal.removeEventListener('abort', onAbort);
    }
  }

  close(): void {
    this.#pool?.then((pool) => pool.destroy()).catch(() => undefined);
  }

  /** At the first use, so that a missing TLS file fails requests only until it appears. */
  #openPool(): Promise<HttpConnections> {
    this.#pool ??= openDispatcher(this.#config.httpClientConfig, {
      ...poolLimits,
      lookup: this.#lookup,
    }).catch((error: unknown) => {
      this.#pool = undefined;
      throw error;
    });
    return this.#pool;
  }
}

async function authorizer(
  { url, sigv4, azuread, googleIam }: EndpointConfig,
  clock: Clock,
): Promise<Authorize> {
  if (sigv4 !== undefined) {
    const signer = await createAwsSigner(sigv4, sigv4.serviceName || 'aps', clock);
    return (headers, body, signal) => signer.sign({ method: 'POST', url, headers, body }, signal);
  }
  if (azuread !== undefined) return bearer(azureMonitorTokens(azuread));
  if (googleIam !== undefined) return bearer(googleTokens('monitoring.write', googleIam.credentialsFile));
  return async (headers) => headers;
}

function bearer(tokens: Tokens): Authorize {
  return async (headers, _body, signal) => ({
    ...headers,
    authorization: `Bearer ${await tokens.get(signal)}`,
  });
}
