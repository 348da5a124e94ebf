/** Blocking queries against Consul's HTTP API. */
import { backoffMs, parseJsonReply, pause } from '../../../lib/base/index.ts';
import { readSecret } from '../../../lib/http/index.ts';
import { ApiClient, queryString } from '../api_client.ts';
import type { ConsulSdConfig } from '../config/registries.ts';
import { ProviderHealth } from '../health.ts';
import type { DiscoveryDeps } from '../refresh.ts';
import { backoff } from '../waiting.ts';

const waitMs = 120_000;
/** Consul adds up to a sixteenth to the wait. */
const timeoutMs = waitMs + 15_000;
const intervalMsMin = 50;

interface BlockingQuery {
  /** The `call` label of the duration metric. */
  readonly call: 'services' | 'service';
  readonly path: string;
  readonly filter: string;
  readonly tags?: readonly string[];
}

export class ConsulClient {
  /** From the configuration, or else from the agent. Known before the first result. */
  datacenter: string;
  readonly #config: ConsulSdConfig;
  readonly #deps: DiscoveryDeps;
  readonly #api: ApiClient;
  readonly #root: string;

  constructor(config: ConsulSdConfig, deps: DiscoveryDeps) {
    const { server, scheme, pathPrefix } = config;
    const socketPath = /^unix:\/\/(.+)/.exec(server)?.[1];
    const url = server.includes('://') ? server : `${scheme}://${server}`;
    const parts = [socketPath ? 'http://localhost' : url, pathPrefix, 'v1'];
    this.#root = parts.flatMap((part) => part.replace(/^\/|\/$/g, '') || []).join('/');
    this.#api = new ApiClient(config.httpClientConfig, deps, socketPath);
    this.#config = config;
    this.#deps = deps;
    this.datacenter = config.datacenter;
  }

  /** Calls `onResult` with each new result, at most once per refresh interval, until `signal` is aborted. */
  async follow<T>(query: BlockingQuery, onResult: (result: T) => void, signal: AbortSignal): Promise<void> {
    const { clock, random, metrics } = this.#deps;
    const health = new ProviderHealth('consul', this.#deps);
    let index = 0;
    for (let failures = 0; !signal.aborted;) {
      const startedMs = clock.monotonicMs();
      try {
        const headers = await this.#credentials();
        this.datacenter ||= (
          await this.#api.json<{ Config: { Datacenter: string } }>(
            { url: `${this.#root}/agent/self`, headers },
            signal,
          )
        ).Config.Datacenter;
        const response = await this.#api.request(
          { url: this.#url(query, index), headers, timeoutMs },
          signal,
        );
        const tookMs = clock.monotonicMs() - startedMs;
        metrics.providers.consulDuration.observe({ endpoint: 'catalog', call: query.call }, tookMs / 1000);
        signal.throwIfAborted();
        onResult(parseJsonReply(response.text) as T);
        const latest = Number(response.headers['x-consul-index']) || 1;
        // The index goes backwards when Consul is restored from a snapshot.
        index = latest < index ? 0 : latest;
        failures = 0;
        health.clear();
        await pause(clock, Math.max(intervalMsMin, this.#config.refreshIntervalMs - tookMs), signal);
      } catch (error) {
        if (signal.aborted) break;
        // A restarted server may be below the last index, and would hold the query for the whole wait.
        index = 0;
        metrics.providers.consulFailures.inc();
        health.fail(error);
        await pause(clock, backoffMs(backoff, ++failures, random), signal);
      }
    }
    health.clear();
  }

  close(): Promise<void> {
    return this.#api.close();
  }

  #url({ path, filter, tags }: BlockingQuery, index: number): string {
    const { datacenter, namespace, partition, nodeMeta, allowStale } = this.#config;
    const query = queryString({
      dc: datacenter,
      ns: namespace || process.env['CONSUL_NAMESPACE'],
      partition: partition || process.env['CONSUL_PARTITION'],
      filter,
      tag: tags,
      'node-meta': Object.entries(nodeMeta).map((pair) => pair.join(':')),
      index: index > 0 ? String(index) : undefined,
      wait: `${waitMs}ms`,
    });
    return `${this.#root}/${path}?${query}${allowStale ? '&stale=' : ''}`;
  }

  async #credentials(): Promise<Record<string, string>> {
    const { username, password } = this.#config;
    const { CONSUL_HTTP_TOKEN: variable, CONSUL_HTTP_TOKEN_FILE: file } = process.env;
    const token = this.#config.token || (file ? await readSecret(file, 'the Consul token') : variable);
    const headers: Record<string, string> = token ? { 'x-consul-token': token } : {};
    if (username || password)
      headers['authorization'] = `Basic ${Buffer.from(`${username}:${password}`).toString('base64')}`;
    return headers;
  }
}
