/** How commands ask a running node over its HTTP API, with the credentials and the TLS that it wants. */
import { readFileSync } from 'node:fs';
import { dirname } from 'node:path';
import { decodeFileText, decodeYaml, type HttpClientConfig, httpClient } from '../config/index.ts';
import {
  BodyBeginning,
  type HttpConnections,
  openDispatcher,
  requestErrorText,
  send,
  shownUrl,
} from '../http/index.ts';

/** The node that a command asks, as its options say. */
export interface AskedNode {
  /** Of its Prometheus API. A user and a password in it count where the file gives none. */
  readonly url: string;
  /** The HTTP section of Prometheus' configuration in a file of its own, as promtool takes it. */
  readonly httpConfigFile?: string | undefined;
}

export interface NodeAnswer {
  readonly status: number;
  /** Undefined when the body is no JSON. */
  readonly json: unknown;
  /** The first line of the body. */
  readonly line: string;
}

const connections = { perOriginMax: 1, idleMs: 5_000, connectTimeoutMs: 10_000 };
/** A table of 65,536 shards is some 20 MB. */
const answerBytesMax = 256 * 1024 * 1024;
const lineLengthMax = 200;

export class ApiClient {
  readonly #url: string;
  readonly #config: HttpClientConfig;
  readonly #connections: HttpConnections;

  private constructor(url: string, config: HttpClientConfig, opened: HttpConnections) {
    this.#url = url;
    this.#config = config;
    this.#connections = opened;
  }

  /** Rejects with what is wrong with the file, or with one that it names. To be closed. */
  static async open({ url, httpConfigFile = '' }: AskedNode): Promise<ApiClient> {
    const config = httpConfigFile === '' ? httpClient().initial() : read(httpConfigFile);
    const withScheme = /^[^/]+:\d+(\/|$)/.test(url) ? `http://${url}` : url;
    return new ApiClient(withScheme.replace(/\/$/, ''), config, await openDispatcher(config, connections));
  }

  /** `form`: the body. Rejects with what to tell the user when no answer comes in time. */
  async ask(
    method: 'GET' | 'POST',
    path: string,
    deadlineMs: number,
    form?: URLSearchParams,
  ): Promise<NodeAnswer> {
    const body = new BodyBeginning(answerBytesMax);
    const request = {
      method,
      url: `${this.#url}/api/v1/${path}`,
      headers: form === undefined ? {} : { 'content-type': 'application/x-www-form-urlencoded' },
      signal: AbortSignal.timeout(deadlineMs),
      receive: () => body.take,
      ...(form === undefined ? {} : { body: String(form) }),
    };
    try {
      const { status } = await send(request, this.#config, this.#connections);
      const text = body.bytes.toString('utf8');
      return { status, json: parsed(text), line: text.split('\n', 1)[0]?.slice(0, lineLengthMax) ?? '' };
    } catch (error) {
      const why = request.signal.aborted ? `timed out after ${deadlineMs / 1000} s` : requestErrorText(error);
      throw new Error(`no response from ${shownUrl(this.#url)}: ${why}`, { cause: error });
    }
  }

  close(): Promise<void> {
    return this.#connections.destroy();
  }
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
    // The caller knows better what to say of a server that is none of ours.
    return undefined;
  }
}
