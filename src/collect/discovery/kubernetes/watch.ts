/** Mirrors a Kubernetes collection with a paged list and a watch. Subscribers to the same collection share one watch. */
import { addAbortListener } from 'node:events';
import { StringDecoder } from 'node:string_decoder';
import { backoffMs, errorText, parseJsonReply, pause } from '../../../lib/base/index.ts';
import type { TakeChunk } from '../../../lib/http/index.ts';
import { allPages, queryString } from '../api_client.ts';
import { ApiError, hasStatus } from '../errors.ts';
import { ProviderHealth } from '../health.ts';
import type { DiscoveryDeps } from '../refresh.ts';
import { backoff } from '../waiting.ts';
import { type KubernetesAccess, KubernetesClient } from './client.ts';
import { type KubernetesObject, objectKey } from './objects.ts';

const pageSize = 500;
/** Watches are short, so that a dead connection is noticed. Resuming one is cheap. */
const watchSecondsMin = 60;
const watchGraceMs = 15_000;
const watchIntervalMsMin = 1_000;
const eventLengthMax = 16 * 1024 * 1024;
const eventNames: Readonly<Record<string, string>> = { ADDED: 'add', MODIFIED: 'update', DELETED: 'delete' };

export interface KubernetesResource {
  readonly apiVersion: string;
  readonly plural: string;
  /** Absent or empty: all namespaces. */
  readonly namespace?: string | undefined;
  readonly labelSelector?: string | undefined;
  readonly fieldSelector?: string | undefined;
  /** The collection counts as empty while the server does not know the resource. */
  readonly optional?: boolean;
  readonly isMetadataOnly?: boolean;
  /** The `role` label of the event counter. Watches with different roles are not shared. */
  readonly role?: string;
  /** Reduces an object to the fields that `role` reads. */
  compact?(object: KubernetesObject): KubernetesObject;
}

export interface WatchedObjects<T> {
  /** By `namespace/name`, or by name for objects without a namespace. Kept during failures. */
  readonly objects: ReadonlyMap<string, T>;
  /** Whether a list has ever completed. */
  readonly isSynced: boolean;
  readonly error: string | undefined;
  readonly isForbidden: boolean;
  readonly requests: Readonly<Record<'list' | 'watch', { readonly success: number; readonly error: number }>>;
}

/** `key` is undefined after a list, a failure or a recovery. */
type Listener = (key: string | undefined) => void;

interface ListPage {
  readonly metadata?: { readonly resourceVersion?: string; readonly continue?: string };
  readonly items?: KubernetesObject[] | null;
}

interface WatchEvent {
  readonly type: string;
  readonly object: KubernetesObject & { readonly code?: number; readonly message?: string };
}

const watchesByNode = new WeakMap<DiscoveryDeps['metrics'], Map<string, SharedWatch>>();

/** Follows a collection until `signal` is aborted. Failures are reported and retried. */
export function watchKubernetes<T extends KubernetesObject>(
  access: KubernetesAccess,
  resource: KubernetesResource,
  deps: DiscoveryDeps,
  onChange: Listener,
  signal: AbortSignal,
): WatchedObjects<T> {
  const watches = watchesByNode.get(deps.metrics) ?? new Map<string, SharedWatch>();
  watchesByNode.set(deps.metrics, watches);
  const id = JSON.stringify([
    access.apiServer,
    access.kubeconfigFile,
    access.httpClientConfig,
    pathOf(resource, {}),
    resource.optional,
    resource.role,
    resource.isMetadataOnly,
  ]);
  const watch =
    watches.get(id) ??
    new SharedWatch(new KubernetesClient(access, deps, resource.isMetadataOnly), resource, deps);
  watches.set(id, watch);
  const listener: Listener = (key) => {
    if (!signal.aborted) onChange(key);
  };
  watch.listeners.add(listener);
  if (watch.isSynced) queueMicrotask(() => listener(undefined));
  addAbortListener(signal, () => {
    watch.listeners.delete(listener);
    if (watch.listeners.size > 0) return;
    watches.delete(id);
    watch.stop();
  });
  return watch as WatchedObjects<KubernetesObject> as WatchedObjects<T>;
}

function pathOf(resource: KubernetesResource, parameters: Record<string, string>): string {
  const { apiVersion, plural, namespace, labelSelector, fieldSelector } = resource;
  const root = apiVersion.includes('/') ? 'apis' : 'api';
  const scope = namespace ? `/namespaces/${encodeURIComponent(namespace)}` : '';
  return `/${root}/${apiVersion}${scope}/${plural}?${queryString({ labelSelector, fieldSelector, ...parameters })}`;
}

const keyOf = ({ metadata }: KubernetesObject): string => objectKey(metadata.name, metadata.namespace);

class SharedWatch implements WatchedObjects<KubernetesObject> {
  readonly objects = new Map<string, KubernetesObject>();
  readonly listeners = new Set<Listener>();
  readonly requests = { list: { success: 0, error: 0 }, watch: { success: 0, error: 0 } };
  isSynced = false;
  isForbidden = false;
  error: string | undefined;
  readonly #client: KubernetesClient;
  readonly #resource: KubernetesResource;
  readonly #deps: DiscoveryDeps;
  readonly #health: ProviderHealth;
  readonly #stop = new AbortController();
  /** Where the next watch resumes. Undefined: the collection has to be listed first. */
  #resourceVersion: string | undefined;

  constructor(client: KubernetesClient, resource: KubernetesResource, deps: DiscoveryDeps) {
    this.#client = client;
    this.#resource = resource;
    this.#deps = deps;
    this.#health = new ProviderHealth('kubernetes', deps);
    this.#run(this.#stop.signal).catch((error: unknown) => this.#health.fail(error));
  }

  stop(): void {
    this.#stop.abort();
    this.#health.clear();
  }

  async #run(signal: AbortSignal): Promise<void> {
    const { clock, random } = this.#deps;
    for (let failures = 0; !signal.aborted;) {
      try {
        if (this.#resourceVersion === undefined) await this.#list(signal);
        while (!signal.aborted) {
          const nextMs = clock.monotonicMs() + watchIntervalMsMin;
          await this.#watch(signal);
          failures = 0;
          await pause(clock, nextMs - clock.monotonicMs(), signal);
        }
      } catch (error) {
        if (signal.aborted) break;
        const verb = this.#resourceVersion === undefined ? 'list' : 'watch';
        if (!hasStatus(error, 410)) this.requests[verb].error++;
        if (needsList(error)) this.#resourceVersion = undefined;
        if (this.#resource.optional && hasStatus(error, 404)) {
          this.#recovered();
          this.#replace([]);
        } else if (!hasStatus(error, 410) || failures > 1) this.#failed(error);
        await pause(clock, backoffMs(backoff, ++failures, random), signal);
      }
    }
    await this.#client.close();
  }

  async #list(signal: AbortSignal): Promise<void> {
    let resourceVersion = '';
    const objects = await allPages(async (token) => {
      const path = pathOf(this.#resource, { limit: String(pageSize), continue: token });
      const { items, metadata } = await this.#client.get<ListPage>(path, signal);
      if (items === undefined)
        throw new ApiError(0, `the response is not a list of ${this.#resource.plural}`);
      resourceVersion = metadata?.resourceVersion ?? '';
      return { items: (items ?? []).map((item) => this.#compact(item)), next: metadata?.continue };
    });
    this.#resourceVersion = resourceVersion;
    this.requests.list.success++;
    this.#count(this.isSynced ? 'update' : 'add', objects.length);
    this.#replace(objects);
  }

  #replace(objects: readonly KubernetesObject[]): void {
    this.objects.clear();
    for (const object of objects) this.objects.set(keyOf(object), object);
    this.isSynced = true;
    this.#notify(undefined);
  }

  async #watch(signal: AbortSignal): Promise<void> {
    const seconds = watchSecondsMin + this.#deps.random.below(watchSecondsMin);
    const path = pathOf(this.#resource, {
      watch: 'true',
      allowWatchBookmarks: 'true',
      resourceVersion: this.#resourceVersion ?? '',
      timeoutSeconds: String(seconds),
    });
    let hasBegun = false;
    const receive = (): TakeChunk => {
      hasBegun = true;
      this.requests.watch.success++;
      this.#recovered();
      return lineReader((line) => this.#applyLine(line));
    };
    await this.#client.stream(path, seconds * 1000 + watchGraceMs, receive, signal).catch((error: Error) => {
      if (error.cause instanceof ApiError || error.cause instanceof BadEventError) throw error.cause;
      // Load balancers cut long connections. The next watch resumes, and reports it if the server is really down.
      if (!hasBegun) throw error;
    });
  }

  #applyLine(line: string): void {
    try {
      this.#apply(parseJsonReply(line) as WatchEvent);
    } catch (error) {
      if (error instanceof ApiError) throw error;
      throw new BadEventError(`invalid event in the watch of ${this.#resource.plural}: ${errorText(error)}`);
    }
  }

  #apply({ type, object }: WatchEvent): void {
    if (type === 'ERROR')
      throw new ApiError(object.code ?? 0, `watch of ${this.#resource.plural}: ${object.message}`);
    this.#resourceVersion = object.metadata.resourceVersion ?? this.#resourceVersion;
    const event = eventNames[type];
    // A bookmark only advances the resource version.
    if (event === undefined) return;
    const key = keyOf(object);
    if (type === 'DELETED') this.objects.delete(key);
    else this.objects.set(key, this.#compact(object));
    this.#count(event, 1);
    this.#notify(key);
  }

  #compact(object: KubernetesObject): KubernetesObject {
    if ('managedFields' in object.metadata) object.metadata.managedFields = undefined;
    return this.#resource.compact?.(object) ?? object;
  }

  #count(event: string, count: number): void {
    const { role } = this.#resource;
    if (role !== undefined) this.#deps.metrics.providers.kubernetesEvents.inc({ role, event }, count);
  }

  #failed(error: unknown): void {
    this.#deps.metrics.providers.kubernetesFailures.inc();
    this.#health.fail(error);
    this.error = errorText(error);
    this.isForbidden = hasStatus(error, 403);
    this.#notify(undefined);
  }

  #recovered(): void {
    if (this.error === undefined) return;
    this.#health.clear();
    this.error = undefined;
    this.isForbidden = false;
    this.#notify(undefined);
  }

  #notify(key: string | undefined): void {
    for (const listener of this.listeners) listener(key);
  }
}

/** A resumed watch would get the same event again. */
class BadEventError extends Error {}

/** Whether a watch cannot resume after this error. */
function needsList(error: unknown): boolean {
  // 410: the version is too old. 403 to 405: an account or a resource that cannot watch still gets updates by listing.
  if ([410, 403, 404, 405].some((status) => hasStatus(error, status))) return true;
  // "Too large resource version" comes from a server that was restored from a backup.
  return error instanceof BadEventError || errorText(error).includes('Too large resource version');
}

function lineReader(onLine: (line: string) => void): TakeChunk {
  const decoder = new StringDecoder();
  let rest = '';
  return (chunk) => {
    const lines = decoder.write(chunk).split('\n');
    lines[0] = rest + lines[0];
    rest = lines.pop() ?? '';
    if (rest.length > eventLengthMax)
      throw new BadEventError(`a watch event is larger than ${eventLengthMax} bytes`);
    for (const line of lines) if (line.trim() !== '') onLine(line);
    return true;
  };
}
