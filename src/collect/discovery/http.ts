/**
 * Targets behind a URL: a JSON list of groups, asked for again at an interval
 * (prometheus.io/docs/prometheus/latest/http_sd). An answer that is not one keeps the last good targets.
 */
import { gunzipInput, InputBudget } from '../../lib/base/index.ts';
import {
  BodyBeginning,
  type HttpConnections,
  openDispatcher,
  type Reply,
  requestErrorText,
  send,
  shownUrl,
  statusText,
} from '../../lib/http/index.ts';
import type { HttpSdConfig } from './config/basic.ts';
import { BadTargetsError, HttpDiscoveryError } from './errors.ts';
import { type GroupList, readGroupList } from './group_list.ts';
import { type DiscoveryDeps, runRefreshLoop } from './refresh.ts';
import type { Discovery, Publish, TargetGroup } from './target_group.ts';

const urlLabel = '__meta_url';
/** An answer beyond this is refused; 100,000 targets with ten labels each are some 30 MB. */
const bodyBytesMax = 64 * 1024 * 1024;
/** The deadline of a refresh cuts off connecting too. */
const connections = { perOriginMax: 1, idleMs: 5 * 60_000, connectTimeoutMs: 60_000 };
const jsonType = /^application\/json(;\s*charset=("utf-8"|utf-8))?$/i;

export function createHttpDiscovery(config: HttpSdConfig, deps: DiscoveryDeps): Discovery {
  return {
    async start(publish, signal) {
      const run = new HttpDiscovery(config, deps);
      try {
        await run.loop(publish, signal);
      } finally {
        await run.close();
      }
    },
  };
}

class HttpDiscovery {
  readonly #config: HttpSdConfig;
  readonly #deps: DiscoveryDeps;
  /** Opened by the first refresh that finds its TLS files. */
  #connections: HttpConnections | undefined;
  #last: GroupList | undefined;

  constructor(config: HttpSdConfig, deps: DiscoveryDeps) {
    this.#config = config;
    this.#deps = deps;
  }

  loop(publish: Publish, signal: AbortSignal): Promise<void> {
    const { refreshIntervalMs } = this.#config;
    return runRefreshLoop(
      { mechanism: 'http', intervalMs: refreshIntervalMs, refresh: (stop) => this.#refresh(stop) },
      this.#deps,
      publish,
      signal,
    );
  }

  async close(): Promise<void> {
    await this.#connections?.destroy();
  }

  async #refresh(stop: AbortSignal): Promise<readonly TargetGroup[]> {
    const { url, refreshIntervalMs } = this.#config;
    const controller = new AbortController();
    let isLate = false;
    const timer = this.#deps.clock.after(refreshIntervalMs, () => {
      isLate = true;
      controller.abort();
    });
    try {
      return await this.#fetch(AbortSignal.any([stop, controller.signal]));
    } catch (cause) {
      if (!stop.aborted) this.#deps.metrics.httpFailures.inc();
      if (cause instanceof HttpDiscoveryError || cause instanceof BadTargetsError) throw cause;
      const reason = isLate ? 'context deadline exceeded' : requestErrorText(cause);
      throw new HttpDiscoveryError(`Get "${shownUrl(url)}": ${reason}`, { cause });
    } finally {
      timer.cancel();
    }
  }

  async #fetch(signal: AbortSignal): Promise<readonly TargetGroup[]> {
    const { url, refreshIntervalMs, httpClientConfig } = this.#config;
    this.#connections ??= await openDispatcher(httpClientConfig, connections);
    const headers = {
      'user-agent': `Torchring/${this.#deps.version}`,
      accept: 'application/json',
      'accept-encoding': 'gzip',
      'x-prometheus-refresh-interval-seconds': String(refreshIntervalMs / 1000),
    };
    const body = new BodyBeginning(bodyBytesMax, new InputBudget('the response'));
    const request = { method: 'GET', url, headers, signal, receive: () => body.take } as const;
    const response = await send(request, httpClientConfig, this.#connections);
    if (response.status !== 200) {
      throw new HttpDiscoveryError(`server returned HTTP status ${statusText(response.status)}`);
    }
    const contentType = String(response.headers['content-type'] ?? '');
    if (!jsonType.test(contentType.trim())) {
      throw new HttpDiscoveryError(`unsupported content type ${JSON.stringify(contentType)}`);
    }
    if (body.isCut) throw tooLarge();
    const text = (await unpacked(body.bytes, response)).toString('utf8');
    this.#last = await readGroupList(
      text,
      { source: url, label: urlLabel, syntax: 'json', last: this.#last },
      this.#deps.clock,
    );
    return this.#last.groups;
  }
}

const tooLarge = (): HttpDiscoveryError =>
  new HttpDiscoveryError(`the response is larger than ${bodyBytesMax} bytes`);

async function unpacked(raw: Buffer, { headers }: Reply): Promise<Buffer> {
  if (headers['content-encoding'] !== 'gzip') return raw;
  const plain = await gunzipInput(raw, 'the response', bodyBytesMax);
  if (plain === undefined) throw tooLarge();
  return plain;
}
