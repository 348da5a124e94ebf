/** The HTTP client with which commands call a running node, including credentials and TLS. */
import { readFileSync } from 'node:fs';
import { dirname } from 'node:path';
import { errorText, systemClock } from '../../lib/base/index.ts';
import { decodeFileText, decodeYaml, type HttpClientConfig, httpClient } from '../../lib/config/index.ts';
import {
  BodyBeginning,
  bodyDigest,
  bodyDigestParameter,
  type HttpConnections,
  keyDirectoryHeader,
  openDispatcher,
  requestErrorText,
  send,
  shownUrl,
  signatureHeader,
  signRequest,
} from '../../lib/http/index.ts';
import { signingKeys } from './signing_keys.ts';

/** The node that a command calls. */
export interface QueriedNode {
  /** The base URL of its Prometheus API, or several separated by commas. Credentials in it apply if the file has none. */
  readonly url: string;
  /** The HTTP section of Prometheus' configuration in a file of its own, as promtool takes it. */
  readonly httpConfigFile?: string | undefined;
  /** The cluster secret, which signs requests that change the cluster. */
  readonly secretFile?: string | undefined;
}

export interface NodeRequest {
  readonly method: 'GET' | 'POST' | 'DELETE';
  /** Below the node's URL, with a leading slash. */
  readonly path: string;
  readonly deadlineMs: number;
  readonly headers?: Readonly<Record<string, string>>;
  readonly body?: string | Uint8Array;
  readonly signal?: AbortSignal;
}

export interface NodeResponse {
  readonly status: number;
  /** Undefined when the body is no JSON. */
  readonly json: unknown;
  /** The first line of the body. */
  readonly line: string;
}

const connections = { perOriginMax: 8, idleMs: 5_000, connectTimeoutMs: 10_000 };
/** A table of 65,536 shards is some 20 MB. */
const responseBytesMax = 256 * 1024 * 1024;
const formType = 'application/x-www-form-urlencoded';
const lineLengthMax = 200;
const probeDeadlineMs = 5_000;

/** Splits at commas, except those in a password. Never returns an empty list. */
export function splitUrls(text: string): string[] {
  const urls = text.split(/,(?![^/@]*@)/).filter((url) => url.trim() !== '');
  return urls.length === 0 ? [text] : urls.map((url) => url.trim());
}

interface Response {
  readonly status: number;
  readonly body: Buffer;
  readonly etag: string | undefined;
  /** Set if the node would accept the request with a signature. */
  readonly keyDirectory: string | undefined;
}

export class ApiClient {
  readonly #urls: readonly string[];
  /** Undefined until the first request, and after one that got no response. */
  #chosen: string | undefined;
  readonly #config: HttpClientConfig;
  readonly #connections: HttpConnections;
  readonly #secretFile: string | undefined;
  /** The keys for each URL that has asked for a signature, so that a large body is not sent twice. */
  readonly #keys = new Map<string, readonly string[]>();

  private constructor(
    urls: readonly string[],
    config: HttpClientConfig,
    opened: HttpConnections,
    secretFile: string | undefined,
  ) {
    this.#secretFile = secretFile;
    this.#urls = urls;
    this.#config = config;
    this.#connections = opened;
  }

  /** Rejects if the file, or one that it names, is invalid. The caller closes the client. */
  static async open({ url, httpConfigFile = '', secretFile }: QueriedNode): Promise<ApiClient> {
    const config = httpConfigFile === '' ? httpClient().initial() : read(httpConfigFile);
    const urls = splitUrls(url).map((one) =>
      (/^[^/]+:\d+(\/|$)/.test(one) ? `http://${one}` : one).replace(/\/$/, ''),
    );
    return new ApiClient(urls, config, await openDispatcher(config, connections), secretFile);
  }

  /** `form` is the body. Rejects with a message for the user if no response arrives in time. */
  ask(
    method: 'GET' | 'POST',
    path: string,
    deadlineMs: number,
    form?: URLSearchParams,
  ): Promise<NodeResponse> {
    const content = { headers: { 'content-type': formType }, body: String(form) };
    return this.request({
      method,
      path: `/api/v1/${path}`,
      deadlineMs,
      ...(form === undefined ? {} : content),
    });
  }

  /** Like `ask`, for any path and body. */
  async request(request: NodeRequest): Promise<NodeResponse> {
    const { status, body } = await this.exchange(request);
    const text = body.toString('utf8');
    return { status, json: parsed(text), line: text.split('\n', 1)[0]?.slice(0, lineLengthMax) ?? '' };
  }

  /** Like `request`, for a response of any type. */
  async exchange(request: NodeRequest): Promise<Response> {
    const url = this.#chosen ?? (await this.#choose(request));
    try {
      const known = this.#keys.get(url + request.path);
      if (known !== undefined) return await this.#send(url, signed(request, known));
      const response = await this.#send(url, request);
      const { keyDirectory } = response;
      const keys = keyDirectory === undefined ? [] : signingKeys(this.#secretFile, keyDirectory);
      if (keys.length === 0) return response;
      if (request.body instanceof Uint8Array) this.#keys.set(url + request.path, keys);
      return await this.#send(url, signed(request, keys));
    } catch (error) {
      this.#chosen = undefined;
      // A change may have been applied without a response, so only a read is repeated.
      if (request.method !== 'GET' || request.signal?.aborted) throw error;
      const other = await this.#choose(request);
      if (other === url) throw error;
      return this.#send(other, request);
    }
  }

  /** The first node that is ready, or else the first that responds. */
  async #choose({ signal }: NodeRequest): Promise<string> {
    if (this.#urls.length === 1) return this.url;
    const probe = {
      method: 'GET',
      path: '/-/ready',
      deadlineMs: probeDeadlineMs,
      ...(signal && { signal }),
    } as const;
    const failures: string[] = [];
    let chosen: string | undefined;
    for (const url of this.#urls) {
      const response = await this.#send(url, probe).catch((error) => void failures.push(errorText(error)));
      if (response === undefined) continue;
      if (response.status < 500 || chosen === undefined) chosen = url;
      if (response.status < 500) break;
    }
    if (chosen === undefined) throw new Error(failures.join('; '));
    this.#chosen = chosen;
    return chosen;
  }

  async #send(url: string, asked: NodeRequest): Promise<Response> {
    const { path, deadlineMs, signal, headers = {}, ...rest } = asked;
    const body = new BodyBeginning(responseBytesMax);
    const timeout = AbortSignal.timeout(deadlineMs);
    const request = {
      ...rest,
      url: `${url}${path}`,
      headers,
      signal: signal === undefined ? timeout : AbortSignal.any([timeout, signal]),
      receive: () => body.take,
    };
    try {
      const { status, headers: received } = await send(request, this.#config, this.#connections);
      const isRefused = request.method === 'POST' && (status === 401 || status === 403);
      return {
        status,
        body: body.bytes,
        etag: received['etag']?.toString(),
        keyDirectory: isRefused ? received[keyDirectoryHeader]?.toString() : undefined,
      };
    } catch (error) {
      const why = timeout.aborted ? `timed out after ${deadlineMs / 1000} s` : requestErrorText(error);
      throw new Error(`no response from ${shownUrl(url)}: ${why}`, { cause: error });
    }
  }

  /** That of the node in use: with a scheme, and with the password if it was given one. */
  get url(): string {
    return this.#chosen ?? this.#urls[0] ?? '';
  }

  close(): Promise<void> {
    return this.#connections.destroy();
  }
}

/** A signature covers only the URL, so a form moves there, and so does the digest of a binary body. */
function signed({ body, headers, ...request }: NodeRequest, keys: readonly string[]): NodeRequest {
  const { 'content-type': type, ...others } = headers ?? {};
  const isBinary = body instanceof Uint8Array && type !== formType;
  const added = isBinary
    ? `${bodyDigestParameter}=${bodyDigest(body)}`
    : type === formType
      ? body
      : undefined;
  const path =
    request.path + (added === undefined ? '' : `${request.path.includes('?') ? '&' : '?'}${added}`);
  const signature = { [signatureHeader]: signRequest(keys, path, systemClock.nowMs()) };
  return {
    ...request,
    path,
    ...(isBinary && { body }),
    headers: { ...(isBinary ? headers : others), ...signature },
  };
}

function read(file: string): HttpClientConfig {
  const decoder = httpClient();
  const options = { file, directory: dirname(file) };
  return decodeYaml(decodeFileText(readFileSync(file)), decoder, options, decoder.initial()).value;
}

function parsed(text: string): unknown {
  try {
    return JSON.parse(text);
  } catch {
    // The caller has a better message for a server that is not Torchring.
    return undefined;
  }
}
