/**
 * Decides which node sends a target its one request of each interval. Other nodes only test whether they can connect.
 * See docs/design/health.md.
 */
import {
  type HttpClient,
  type HttpGet,
  type HttpResponse,
  isSkipped,
  isUnanswered,
  ScrapeError,
  testConnection,
} from '../../collect/scrape/index.ts';
import { type Clock, CodedError, errorText } from '../../lib/base/index.ts';
import { quoteGo } from '../../lib/model/index.ts';
import { type Attempt, type Connecting, type Fetcher, raceToConnect, type Winner } from './connect_race.ts';
import type { RouteHints } from './route_hints.ts';

/** How long a node may connect before the next one starts: one that may succeed, and one that will probably fail. */
const headStartMs = { untried: 1_000, unlikely: 100 } as const;
/** How long the nodes may take to connect once the scrape's own time is used up. */
const overtimeMs = 2_000;
/** A target that fails at random rarely refuses this node so many connections in a row while it serves a peer. */
const confirmations = 4;
const ownTestIntervalMs = 60_000;
/** While the target responds with errors, a node that has failed before retries once in this many scrapes. */
const retrySpacing = 10;
/** Peers leave a dead target alone in one of this many scrapes, so that they add less than one connection to each. */
const quietSpacing = 3;
/** The search for a node that the target accepts delays an `up` of 0 by this much at most, or by one interval. */
const searchMsMax = 5 * 60_000;
const self = undefined;

export interface RouteDeps {
  readonly nodeId: string;
  readonly host: string;
  readonly intervalMs: number;
  /** Spreads the targets over the peers, and their retries over the scrapes. */
  readonly seed: number;
  /** Set if the target has moved to this node, and the cluster has scraped it before. Empty after a restart. */
  readonly formerOwner: string | undefined;
  /** The `pinned` node of the target's previous route. */
  readonly pinned: string | undefined;
  readonly onPinChange: () => void;
  readonly client: Pick<HttpClient, 'get'>;
  readonly peers: () => readonly string[];
  /** Rejects with a ScrapeError if the peer has tried the target, after a call of `onConnect` if it had connected. */
  readonly fetchAt: (peer: string, get: HttpGet) => Promise<HttpResponse>;
  readonly connectAt: (peer: string, get: HttpGet) => Promise<unknown>;
  readonly hints: RouteHints;
  readonly clock: Clock;
}

/** Describes a target that a peer fetches. */
export interface Detour {
  readonly peer: string;
  readonly reason: string;
  /** The peer succeeds, and this node has failed to connect several times. */
  readonly isConfirmed: boolean;
  /** This node has reached the target before. */
  readonly isLost: boolean;
}

interface Failure {
  readonly error: unknown;
  /** The request may have reached the target. */
  readonly isSent: boolean;
}

const hasStatus = (error: unknown, ...statuses: number[]): boolean =>
  error instanceof ScrapeError && statuses.includes(error.status ?? 0);
/** An address filter responds with 403, and a node's proxy with 407. */
const isDenial = (error: unknown): boolean => hasStatus(error, 403, 407);
/** A gateway error can come from the proxy or sidecar of one node. */
const mayDependOnNode = (error: unknown): boolean =>
  isUnanswered(error) || isDenial(error) || hasStatus(error, 502, 503, 504);
/** Nodes reload and discover at different times. */
const isUnknownAtPeer = (error: unknown): boolean =>
  error instanceof CodedError && error.code === 'not_found';

const timeoutOf = ({ url }: HttpGet): ScrapeError =>
  new ScrapeError('timeout', `Get ${quoteGo(url)}: context deadline exceeded`);

export class TargetRoute {
  /** The node that took over from one whose requests failed. It stays while it works, since only a scrape could test another. */
  pinned: string | undefined;
  readonly #deps: RouteDeps;
  /** The node that sends the next request, unless it fails. */
  #fetcher: Fetcher;
  #hasFetched = false;
  /** The cluster has lost a way that may have worked: the target has moved, or its fetcher has stopped. */
  #isDisplaced: boolean;
  /** The nodes that have failed since the last body, the most recent last. */
  #failures: Map<Fetcher, Failure> | undefined;
  /** The scrapes since the last body. */
  #misses = 0;
  /** The state of this node's own route while a peer fetches. */
  readonly #own = { error: '', failedTests: 0, testedMs: 0, hasReached: false };

  constructor(deps: RouteDeps) {
    this.#deps = deps;
    this.#isDisplaced = deps.formerOwner !== undefined;
    this.pinned = deps.pinned;
    this.#fetcher = deps.pinned === deps.nodeId ? self : deps.pinned;
  }

  get detour(): Detour | undefined {
    if (this.#fetcher === self) return undefined;
    const { error, failedTests, hasReached } = this.#own;
    return {
      peer: this.#fetcher,
      reason: error || 'an earlier request from another node failed',
      isConfirmed: this.#misses === 0 && failedTests >= confirmations,
      isLost: hasReached,
    };
  }

  /** As `HttpClient.get`. Rejects with ScrapeError `route_lost` if the failure says nothing about the target. */
  async get(get: HttpGet): Promise<HttpResponse> {
    const { peers, client } = this.#deps;
    if (this.#fetcher === self && peers().length === 0) return client.get(get);
    const sent = await this.#send(get);
    if (sent !== undefined && 'result' in sent) {
      this.#succeeded(sent.node, get);
      return sent.result;
    }
    if (isSkipped(sent?.error)) throw sent?.error;
    this.#misses++;
    if (sent === undefined) throw this.#connectError(get);
    this.#noteFailure(sent.node, sent.error, true);
    throw await this.#judge(sent.node, sent.error, get);
  }

  get #isFetcherGone(): boolean {
    return this.#fetcher !== self && !this.#deps.peers().includes(this.#fetcher);
  }

  /** Resolves with undefined if no node could send the request. */
  async #send(get: HttpGet): Promise<Winner<HttpResponse> | undefined> {
    const { client, connectAt, fetchAt, clock } = this.#deps;
    const endMs = clock.monotonicMs() + get.timeoutMs;
    const attempts = this.#attempts(get.timeoutMs);
    const fetcher = this.#fetcher;
    const servedLastScrape = this.#hasFetched && this.#misses === 0;
    if (fetcher !== self && servedLastScrape && !this.#isFetcherGone) {
      // The first attempt is this same peer, which must not get a second try in the race below.
      attempts.next();
      const sent = await this.#fetchUntested(fetcher, get);
      if (sent !== undefined) return sent;
    }
    // The winner gets the whole timeout, so that the search does not make a slow target fail.
    const start = async (node: Fetcher, { onConnect, timeoutMs }: Connecting): Promise<HttpResponse> => {
      if (node === self) return client.get({ ...get, onConnect });
      await connectAt(node, { ...get, timeoutMs });
      onConnect?.(undefined);
      return fetchAt(node, get);
    };
    const onLoser = (node: Fetcher, error: unknown): void =>
      this.#noteFailure(node, error ?? timeoutOf(get), false);
    const timeoutMs = Math.max(endMs - clock.monotonicMs(), Math.min(overtimeMs, get.timeoutMs));
    return raceToConnect({ attempts, timeoutMs, start, onLoser, signal: get.signal }, clock);
  }

  /** A peer that served the last scrape fetches without a connection test, which saves a round trip. Resolves with undefined if the peer has sent nothing. */
  async #fetchUntested(node: string, get: HttpGet): Promise<Winner<HttpResponse> | undefined> {
    let isConnected = false;
    const onConnect = (): void => {
      isConnected = true;
    };
    try {
      return { node, result: await this.#deps.fetchAt(node, { ...get, onConnect }) };
    } catch (error) {
      // A peer that does not report back may have sent the request.
      if (isConnected || !(isUnanswered(error) || isUnknownAtPeer(error))) return { node, error };
      this.#noteFailure(node, error, false);
      return undefined;
    }
  }

  /** The nodes in the order in which they try to connect. A healthy target costs only the first step. */
  *#attempts(timeoutMs: number): Generator<Attempt, void> {
    const { peers, hints, host, seed } = this.#deps;
    const usual = this.#isFetcherGone ? self : this.#fetcher;
    const stepMs = Math.min(headStartMs.untried, timeoutMs / (2 * peers().length + 1));
    const ahead = this.#aheadOf(usual);
    for (const node of ahead) yield { node, headStartMs: stepMs };
    const isFirst = !this.#hasFetched && this.#misses === 0;
    const isUnlikely = isFirst && this.pinned === undefined && hints.peerFor(host) !== undefined;
    yield { node: usual, headStartMs: isUnlikely ? Math.min(headStartMs.unlikely, stepMs) : stepMs };
    // Each node tries a dead target once. After that they take turns.
    let mayRetry = (seed + this.#misses) % quietSpacing !== 0;
    for (const node of this.#othersThan(usual)) {
      const hasFailedToConnect = this.#failures?.get(node)?.isSent === false;
      if (ahead.includes(node) || (hasFailedToConnect && !mayRetry)) continue;
      if (hasFailedToConnect) mayRetry = false;
      yield { node, headStartMs: stepMs };
    }
  }

  /** A node whose requests fail after connecting would win every race, so the returned nodes start ahead of it. */
  #aheadOf(usual: Fetcher): Fetcher[] {
    const failure = this.#failures?.get(usual);
    if (failure?.isSent !== true) return [];
    // Any error can be a peer's own, such as a 401 for a secret file that only the owner has renewed.
    if (usual === self && !mayDependOnNode(failure.error)) return [];
    // The usual node keeps every second request, so that a peer with a bad route hides a recovery for one scrape at most.
    if (!isDenial(failure.error) && this.#misses % 2 === 1) return [];
    const others = this.#othersThan(usual);
    if (this.#misses % retrySpacing === 0) return others.slice(0, 1);
    return others.filter((node) => this.#failures?.has(node) !== true);
  }

  /** The nodes that have not failed come first, and then those whose failure is oldest. */
  #othersThan(excluded: Fetcher): Fetcher[] {
    const { peers, hints, host, seed, formerOwner } = this.#deps;
    const all = peers();
    const likely = [this.#fetcher, hints.peerFor(host), formerOwner].filter((id) => id && all.includes(id));
    const rotated = all.map((_, i) => all[(seed + i) % all.length]);
    const nodes = [...new Set([self, ...likely, ...rotated])].filter((node) => node !== excluded);
    const failed = [...(this.#failures?.keys() ?? [])].filter((node) => nodes.includes(node));
    return [...nodes.filter((node) => !failed.includes(node)), ...failed];
  }

  #noteFailure(node: Fetcher, error: unknown, isSent: boolean): void {
    this.#failures ??= new Map();
    this.#failures.delete(node);
    this.#failures.set(node, { error, isSent });
    const isPeersFault = !(error instanceof ScrapeError);
    if (node === self) this.#own.error = errorText(error);
    else if (node === this.#fetcher && isPeersFault) this.#isDisplaced = true;
  }

  #succeeded(node: Fetcher, get: HttpGet): void {
    const { hints, host, onPinChange } = this.#deps;
    if (node !== this.#fetcher || !this.#hasFetched || this.#misses > 0) hints.note(host, node);
    const before = this.pinned;
    this.pinned = this.#pinAfter(node);
    if (this.pinned !== before) onPinChange();
    this.#fetcher = node;
    this.#hasFetched = true;
    this.#isDisplaced = false;
    this.#failures = undefined;
    this.#misses = 0;
    if (node === self) this.#own.hasReached = true;
    if (node === self || node === this.pinned) this.#own.failedTests = 0;
    else void this.#testOwnRoute(get);
  }

  #pinAfter(succeeded: Fetcher): string | undefined {
    const isOwn = this.pinned === this.#deps.nodeId;
    // A pin on this node stays for the target's next owner.
    if (succeeded === self) return isOwn ? this.pinned : undefined;
    const isPeerPinned = this.pinned !== undefined && !isOwn;
    const hasOwnRequestFailed = this.#failures?.get(self)?.isSent === true;
    return isPeerPinned || hasOwnRequestFailed ? succeeded : this.pinned;
  }

  /** This node could not connect. Once it can, it fetches again. Never rejects. */
  async #testOwnRoute({ url, headers, timeoutMs }: HttpGet): Promise<void> {
    const { client, clock, hints, host } = this.#deps;
    const own = this.#own;
    if (own.failedTests >= confirmations && clock.monotonicMs() - own.testedMs < ownTestIntervalMs) return;
    own.testedMs = clock.monotonicMs();
    try {
      await testConnection(client, { url, headers, timeoutMs, bodyBytesMax: 0 });
      own.failedTests = 0;
      this.#fetcher = self;
      hints.note(host, self);
    } catch (error) {
      own.error = errorText(error);
      own.failedTests++;
    }
  }

  /** The error of a scrape whose request has failed. It is the target's result, unless the route is shown to be at fault. */
  async #judge(node: Fetcher, error: unknown, get: HttpGet): Promise<ScrapeError> {
    const text = errorText(error);
    // Only the first failure in a row may be skipped, so that a fault of the cluster cannot hide a dead target.
    const isFirst = this.#misses === 1;
    if (!(error instanceof ScrapeError))
      return new ScrapeError(isFirst ? 'route_lost' : 'request', `failed to fetch through ${node}: ${text}`);
    if (isDenial(error) && this.#isSearching)
      return new ScrapeError('route_lost', `${text}; another node sends the next request`);
    if (!isFirst || !isUnanswered(error)) return error;
    // The route is at fault only if another node can connect now and this one cannot.
    const connected = await this.#firstToConnect(node, get);
    if (connected === undefined || connected.node === node) return error;
    this.#noteFailure(node, error, false);
    this.#fetcher = connected.node;
    return new ScrapeError(
      'route_lost',
      `${text}; the route was lost, and another node sends the next request`,
    );
  }

  /** A target that accepts only some nodes must not be called down because the cluster has changed. */
  get #isSearching(): boolean {
    const { intervalMs, peers } = this.#deps;
    return (
      (this.#isDisplaced || this.#isFetcherGone) &&
      this.#misses * intervalMs <= Math.max(searchMsMax, intervalMs) &&
      [self, ...peers()].some((node) => this.#failures?.has(node) !== true)
    );
  }

  /** A hanging target and a lost route both leave a connection silent. Only a new connection tells them apart. */
  #firstToConnect(suspect: Fetcher, get: HttpGet): Promise<Winner<unknown> | undefined> {
    const { client, connectAt, clock } = this.#deps;
    const { url, headers, signal } = get;
    const attempts = [
      { node: suspect, headStartMs: headStartMs.untried },
      ...this.#othersThan(suspect).map((node) => ({ node, headStartMs: 0 })),
    ].values();
    const start = (node: Fetcher, { timeoutMs }: Connecting): Promise<unknown> => {
      const test = { url, headers, timeoutMs, bodyBytesMax: 0 };
      return node === self ? testConnection(client, test) : connectAt(node, test);
    };
    return raceToConnect({ attempts, timeoutMs: overtimeMs, start, signal }, clock);
  }

  /** The error of the node that is most likely to have a route to the target. */
  #connectError(get: HttpGet): ScrapeError {
    const fetcher = this.#fetcher;
    const errorOf = (node: Fetcher): unknown => this.#failures?.get(node)?.error ?? timeoutOf(get);
    const error = this.#isFetcherGone ? 'the node is down' : errorOf(fetcher);
    if (error instanceof ScrapeError) return error;
    const own = errorOf(self);
    const detour = fetcher === self ? '' : `; failed to fetch through ${fetcher}: ${errorText(error)}`;
    return new ScrapeError(own instanceof ScrapeError ? own.code : 'request', errorText(own) + detour);
  }
}
