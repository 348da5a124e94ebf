/** One of the two servers, as far as a comparison uses its HTTP API. */
import { type Clock, errorText } from '../../lib/base/index.ts';
import { shownUrl } from '../../lib/http/index.ts';

export interface Client {
  readonly url: string;
  /** `path` is below /api/v1. Rejects when no response arrives in time. */
  ask(
    method: 'GET' | 'POST',
    path: string,
    deadlineMs: number,
    form?: URLSearchParams,
  ): Promise<{ readonly status: number; readonly json: unknown; readonly line: string }>;
}

export type Pair<T> = readonly [T, T];
export const sideNames: Pair<string> = ['A', 'B'];
export type LabelSet = Readonly<Record<string, string>>;

export const both = <T, U>([a, b]: Pair<T>, act: (one: T) => Promise<U>): Promise<Pair<U>> =>
  Promise.all([act(a), act(b)]);

export interface Reply<T> {
  /** Undefined if the request failed. */
  readonly data: T | undefined;
  readonly error: string;
  readonly warnings: readonly string[];
  readonly ms: number;
}

/** Longer than the default query timeout. */
const deadlineMs = 130_000;
const silentRequestsMax = 5;

export class Server {
  readonly #client: Client;
  readonly #clock: Clock;
  readonly name: string;
  #silentRequests = 0;

  constructor(client: Client, clock: Clock) {
    this.#client = client;
    this.#clock = clock;
    this.name = shownUrl(client.url);
  }

  /** Rejects if the request fails. */
  async get<T>(path: string, parameters: Record<string, string> = {}): Promise<T> {
    const { data, error } = await this.#ask<T>('GET', `${path}?${new URLSearchParams(parameters)}`);
    if (data === undefined) throw new Error(`failed to read ${this.name}/api/v1/${path}: ${error}`);
    return data;
  }

  /** `nocache` keeps Torchring's result cache out of the timings. Rejects only if the server seems to be gone. */
  query<T>(path: 'query' | 'query_range', parameters: Record<string, string>): Promise<Reply<T>> {
    return this.#ask('POST', path, new URLSearchParams({ ...parameters, nocache: '1' }));
  }

  async #ask<T>(method: 'GET' | 'POST', path: string, form?: URLSearchParams): Promise<Reply<T>> {
    const startMs = this.#clock.monotonicMs();
    const ms = (): number => this.#clock.monotonicMs() - startMs;
    try {
      const { status, json, line } = await this.#client.ask(method, path, deadlineMs, form);
      this.#silentRequests = 0;
      const body = (json ?? {}) as { data?: T; error?: string; warnings?: string[] };
      const error = status === 401 ? 'authentication failed: see --http.config.file' : body.error;
      const data = status === 200 ? body.data : undefined;
      return {
        data,
        error: error ?? `HTTP ${status} ${JSON.stringify(line)}`,
        warnings: body.warnings ?? [],
        ms: ms(),
      };
    } catch (error) {
      if (++this.#silentRequests >= silentRequestsMax) throw error;
      return { data: undefined, error: errorText(error), warnings: [], ms: ms() };
    }
  }
}

export const timeParameter = (timeMs: number): string => (timeMs / 1000).toFixed(3);
