/** Both ends of the request with which a target's owner has a peer fetch the body. See docs/formats/channel.md. */
import {
  type BodyRoom,
  type HttpGet,
  type HttpResponse,
  headersOf,
  ScrapeError,
  type Target,
  testConnection,
  unpackFetched,
} from '../../collect/scrape/index.ts';
import { type Clock, CodedError } from '../../lib/base/index.ts';
import { callThread, fromJson, type Thread, toJson } from '../../lib/calls/index.ts';
import { isMachineLocal } from '../../lib/http/index.ts';
import { fromFlat } from '../../lib/model/index.ts';
import type { ClusterView, PeerChannel } from '../../storage/shards/index.ts';
import { findTargetCall, nameOf, sharedHostOf, type TargetName } from '../discovery/target_names.ts';
import type { ScrapePool } from './scrape_pool.ts';

export const fetchKind = 'fetch';
/** How long a worker uses the targets that it has looked up. */
const foundMs = 60_000;
/** The owner waits this much longer than the peer, to tell a target's timeout from a peer that has failed. */
const returnMs = 1_000;

interface FetchRequest {
  readonly name: TargetName;
  readonly timeoutMs: number;
  /** The peer only connects, and responds with an empty object if it can. */
  readonly isConnectionTest?: boolean | undefined;
}

type FetchFailure = Pick<ScrapeError, 'code' | 'message' | 'status'> & { readonly isConnected: boolean };
type FetchOutcome = Pick<HttpResponse, 'contentType' | 'encoding'> | FetchFailure;

const errorOf = ({ code, message, status }: FetchFailure): ScrapeError =>
  new ScrapeError(code, message, { status });

export interface FetchDeps {
  readonly peers: Pick<PeerChannel, 'execute'>;
  readonly control: Thread;
  readonly version: string;
  readonly clock: Clock;
}

interface Deps extends FetchDeps {
  readonly view: ClusterView;
  readonly room: BodyRoom;
  readonly poolOf: (job: string) => ScrapePool | undefined;
}

export class PeerFetches {
  readonly #deps: Deps;
  /** Caches targets by job and by the hash of their labels, so that a fetch needs no call to the control thread. */
  readonly #found = new WeakMap<
    ScrapePool,
    { readonly untilMs: number; readonly targets: Map<string, Target> }
  >();
  #peers: { readonly state: unknown; readonly ids: readonly string[] } | undefined;
  #servingUntilMs = Number.NEGATIVE_INFINITY;

  constructor(deps: Deps) {
    this.#deps = deps;
  }

  /** The live nodes that can fetch. A witness has neither workers nor shards. */
  get peers(): readonly string[] {
    const { view } = this.#deps;
    if (this.#peers?.state === view.state) return this.#peers.ids;
    const hasWorkers = (id: string): boolean =>
      Boolean(view.listenersOf(id)?.ports.length) ||
      view.table.shards.some(({ replicas }) => replicas.includes(id));
    const ids = view.live.filter((id) => id !== view.self && hasWorkers(id));
    this.#peers = { state: view.state, ids };
    return ids;
  }

  /** Whether this worker fetches a target for another node. */
  get isServing(): boolean {
    return this.#deps.clock.monotonicMs() < this.#servingUntilMs;
  }

  /** Rejects with a ScrapeError if the peer has tried the target, and with another error if it could not. */
  async fetch(nodeId: string, job: string, target: Target, get: HttpGet): Promise<HttpResponse> {
    const [outcome, body] = await this.#request(nodeId, job, target, get);
    if (!('code' in outcome) || outcome.isConnected) get.onConnect?.(undefined);
    if ('code' in outcome) throw errorOf(outcome);
    const { signal = new AbortController().signal } = get;
    return unpackFetched({ ...outcome, body }, { ...get, signal }, this.#deps.room);
  }

  /** Resolves when the peer has connected to the target. Rejects as `fetch` does. */
  async connect(nodeId: string, job: string, target: Target, test: HttpGet): Promise<void> {
    const [outcome] = await this.#request(nodeId, job, target, { ...test, isConnectionTest: true });
    if ('code' in outcome) throw errorOf(outcome);
  }

  async #request(
    nodeId: string,
    job: string,
    target: Target,
    get: HttpGet,
  ): Promise<[FetchOutcome, Uint8Array]> {
    const { view, peers, clock } = this.#deps;
    const { timeoutMs, isConnectionTest, signal } = get;
    const shards = view.table.shards.length;
    const name = nameOf(job, target, shards);
    const payload = toJson({ name, timeoutMs, isConnectionTest } satisfies FetchRequest);
    const deadlineMs = timeoutMs + returnMs;
    const request = { nodeId, kind: fetchKind, shards: [name[1] % shards], payload, deadlineMs };
    const ended = new AbortController();
    const end = (): void => ended.abort(new CodedError('unavailable', `no response within ${deadlineMs} ms`));
    const timer = clock.after(deadlineMs, end);
    signal?.addEventListener('abort', end);
    try {
      const [header = new Uint8Array(), body = new Uint8Array()] = await peers.execute(request, ended);
      return [fromJson(header), body];
    } finally {
      timer.cancel();
      signal?.removeEventListener('abort', end);
    }
  }

  async serve(payload: Uint8Array, signal: AbortSignal): Promise<Uint8Array[]> {
    const { view, version, clock, poolOf } = this.#deps;
    const { name, timeoutMs, isConnectionTest }: FetchRequest = fromJson(payload);
    const pool = poolOf(name[0]);
    const target = pool && (await this.#find(pool, name));
    if (pool === undefined || target === undefined)
      throw new CodedError('not_found', `${view.self} has not discovered this target`);
    const { config, client } = pool;
    const ticket = pool.admission.enterForPeer();
    let isConnected = false;
    try {
      const get: HttpGet = {
        url: target.url,
        headers: headersOf({ config, target, version, clusterId: view.clusterId }),
        timeoutMs: Math.min(timeoutMs, target.timeoutMs),
        bodyBytesMax: config.bodySizeLimitBytes,
        keepsEncoding: true,
        ticket,
        signal,
        onConnect: (address) => {
          // On this machine, such an address belongs to another service than the one that the owner means.
          if (address !== undefined && isMachineLocal(address))
            throw new Error(`${address} is local to ${view.self}`);
          isConnected = true;
        },
      };
      if (isConnectionTest) return await testConnection(client, get).then(() => [toJson({})]);
      const { body, release, ...outcome } = await client.get(get);
      // The body's buffer may be reused after `release`.
      const copy = new Uint8Array(body);
      release?.();
      this.#servingUntilMs = Math.max(this.#servingUntilMs, clock.monotonicMs() + 2 * target.intervalMs);
      return [toJson(outcome satisfies FetchOutcome), copy];
    } catch (error) {
      if (!(error instanceof ScrapeError)) throw error;
      // A reload has closed the client, which says nothing about the target.
      const isReloaded = poolOf(name[0]) !== pool;
      if (isReloaded && isConnected) throw new CodedError('unavailable', `${view.self} has reloaded the job`);
      if (isReloaded) return this.serve(payload, signal);
      const { code, message, status } = error;
      return [toJson({ code, message, status, isConnected } satisfies FetchOutcome)];
    } finally {
      ticket.leave();
    }
  }

  async #find(pool: ScrapePool, name: TargetName): Promise<Target | undefined> {
    const { clock, control } = this.#deps;
    const [, , hash] = name;
    let found = this.#found.get(pool);
    if (found === undefined || found.untilMs < clock.monotonicMs()) {
      found = { untilMs: clock.monotonicMs() + foundMs, targets: new Map() };
      this.#found.set(pool, found);
    }
    if (!found.targets.has(hash)) {
      const discovered = await callThread(control, findTargetCall, name);
      const target = discovered && pool.targetOf(fromFlat(discovered));
      if (target !== undefined && String(target.labels.hash()) === hash && sharedHostOf(target) !== undefined)
        found.targets.set(hash, target);
    }
    return found.targets.get(hash);
  }
}
