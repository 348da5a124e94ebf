/** Decides which nodes try to fetch one target, and remembers which one got through. See docs/design/health.md. */
import {
  type HttpClient,
  type HttpGet,
  type HttpResponse,
  isUnanswered,
  ScrapeError,
} from '../../collect/scrape/index.ts';
import { type Clock, errorText } from '../../lib/base/index.ts';
import { type Attempt, FetchRace, type Racer } from './fetch_race.ts';
import type { RouteHints } from './route_hints.ts';

/** How long a node gets before the next one starts: one that may succeed, and one that will probably fail. */
const headStartMs = { untried: 1_000, unlikely: 100 } as const;
/** A target that fails at random rarely fails this node and serves a peer so often in a row. */
const confirmations = 4;
const ownRetryMs = 60_000;
/** A target that accepts connections and then times out may be overloaded. It gets one more request in so many scrapes. */
const strainedScrapes = 10;
const self = undefined;

export interface RouteDeps {
  readonly host: string;
  /** Spreads the targets over the peers, and their retries over the scrapes. */
  readonly seed: number;
  readonly client: Pick<HttpClient, 'get'>;
  readonly peers: () => readonly string[];
  readonly fetchAt: (peer: string, get: HttpGet & { readonly signal: AbortSignal }) => Promise<HttpResponse>;
  readonly hints: RouteHints;
  readonly clock: Clock;
}

/** A peer fetches the target. */
export interface Detour {
  readonly peer: string;
  /** This node's own error. */
  readonly reason: string;
  /** The peer succeeds, and this node has failed several times. */
  readonly isConfirmed: boolean;
  /** This node has reached the target before. */
  readonly isLost: boolean;
}

interface Failure {
  readonly error: ScrapeError;
  readonly isStrained: boolean;
}

/** Statuses that may depend on who asks: those of an address filter, and those of a node's proxy or sidecar. */
const isDenial = ({ message }: ScrapeError): boolean => /^server returned HTTP status 40[37]/.test(message);
const isGatewayError = ({ message }: ScrapeError): boolean =>
  /^server returned HTTP status 50[234]/.test(message);

export class TargetRoute implements Racer {
  readonly #deps: RouteDeps;
  /** Who fetched the last body, and how long that took. */
  #fetcher: string | undefined = self;
  #tookMs: number | undefined;
  /** The nodes that have failed since the last body, the most recent last. */
  #failures: Map<string | undefined, Failure> | undefined;
  /** Why the fetcher could not be asked in this scrape. */
  #fetcherError: string | undefined;
  #scrapes: number;
  readonly #own = { error: '', failures: 0, triedMs: 0, isRunning: false, hasReached: false };

  constructor(deps: RouteDeps) {
    this.#deps = deps;
    this.#scrapes = deps.seed;
  }

  get detour(): Detour | undefined {
    if (this.#fetcher === self) return undefined;
    const { error, failures, hasReached } = this.#own;
    return {
      peer: this.#fetcher,
      reason: error || 'no response yet',
      isConfirmed:
        failures >= confirmations &&
        this.#failures?.has(this.#fetcher) !== true &&
        this.#fetcherError === undefined,
      isLost: hasReached,
    };
  }

  /** As `HttpClient.get`. */
  async get(get: HttpGet): Promise<HttpResponse> {
    const { peers, client, clock } = this.#deps;
    if (this.#fetcher === self && peers().length === 0) return client.get(get);
    this.#scrapes++;
    const isGone = this.#fetcher !== self && !peers().includes(this.#fetcher);
    this.#fetcherError = isGone ? 'the node is down' : undefined;
    const attempts = this.#attempts(isGone ? self : this.#fetcher, get.timeoutMs);
    const response = await new FetchRace(attempts, this, get, clock).result;
    if (response === undefined) throw this.#error();
    return response;
  }

  /** Lazy, so a healthy target costs only the first step. */
  *#attempts(first: string | undefined, timeoutMs: number): Generator<Attempt, void> {
    const failure = this.#failures?.get(first);
    const briefMs = Math.min(headStartMs.unlikely, timeoutMs / 20);
    const stepMs = Math.min(headStartMs.untried, timeoutMs / (2 * this.#deps.peers().length + 1));
    // A route that begins to drop packets leaves its connections open.
    const overdueMs = Math.max(timeoutMs / 2, 4 * (this.#tookMs ?? timeoutMs));
    // An error status can end the scrape before the alternatives, so this node cannot wait for its turn among them.
    const retriesOwn = first !== self && !isUnanswered(failure?.error) && this.#isOwnRetryDue();
    if (retriesOwn) yield { peer: self, waitMs: briefMs };
    if (failure !== undefined || this.#isProbablyRemote()) yield { peer: first, waitMs: briefMs };
    else if (first === self) yield { peer: self, waitMs: stepMs, connectedWaitMs: overdueMs };
    else yield { peer: first, waitMs: overdueMs };
    const others = [...(retriesOwn || this.#own.isRunning ? [] : [self]), ...this.#peersInOrder()];
    for (const peer of this.#alternatives(
      others.filter((node) => node !== first),
      failure,
    ))
      yield { peer, waitMs: stepMs };
  }

  #isOwnRetryDue(): boolean {
    const { isRunning, failures, triedMs } = this.#own;
    return !isRunning && (failures < confirmations || this.#deps.clock.monotonicMs() - triedMs >= ownRetryMs);
  }

  #isProbablyRemote(): boolean {
    return this.#tookMs === undefined && this.#deps.hints.peerFor(this.#deps.host) !== undefined;
  }

  #peersInOrder(): string[] {
    const { peers, hints, host, seed } = this.#deps;
    const [all, hint] = [peers(), hints.peerFor(host)];
    const rotated = all.map((_, i) => all[(seed + i) % all.length] as string);
    return rotated.sort((a, b) => Number(b === hint) - Number(a === hint));
  }

  /** Each node tries a failing target once. After that they take turns, at less than one attempt per scrape. */
  #alternatives(nodes: (string | undefined)[], ofFirst: Failure | undefined): (string | undefined)[] {
    const untried = nodes.filter((node) => this.#failures?.has(node) !== true);
    // Unless the first node connects, a further request is the only one that the target gets.
    const isTurn = ofFirst?.isStrained ? this.#scrapes % strainedScrapes === 0 : this.#scrapes % 3 !== 0;
    const tried = [...(this.#failures?.keys() ?? [])].filter((node) => nodes.includes(node));
    return [...untried, ...tried.slice(0, isTurn && ofFirst !== undefined ? 1 : 0)];
  }

  fetch(peer: string | undefined, get: HttpGet): Promise<HttpResponse> {
    const { client, fetchAt, clock } = this.#deps;
    if (peer !== self) return fetchAt(peer, get as Parameters<typeof fetchAt>[1]);
    this.#own.isRunning = true;
    this.#own.triedMs = clock.monotonicMs();
    return client.get(get);
  }

  succeeded(peer: string | undefined, tookMs: number): void {
    if (peer !== this.#fetcher || this.#tookMs === undefined) this.#deps.hints.note(this.#deps.host, peer);
    this.#fetcher = peer;
    this.#tookMs = tookMs;
    this.#failures = undefined;
    this.#fetcherError = undefined;
    if (peer === self)
      Object.assign(this.#own, { error: '', failures: 0, isRunning: false, hasReached: true });
  }

  failed(peer: string | undefined, cause: unknown, isConnected: boolean): boolean {
    if (peer !== self && !(cause instanceof ScrapeError)) {
      if (peer === this.#fetcher) this.#fetcherError = errorText(cause);
      return true;
    }
    const error =
      cause instanceof ScrapeError ? cause : new ScrapeError('request', errorText(cause), { cause });
    if (peer === self)
      Object.assign(this.#own, { error: error.message, failures: this.#own.failures + 1, isRunning: false });
    this.#failures ??= new Map();
    const isRepeated = this.#failures.delete(peer);
    this.#failures.set(peer, { error, isStrained: isConnected && error.code === 'timeout' });
    // A second request must not hide a target's occasional 503.
    return (
      peer !== this.#fetcher ||
      isUnanswered(error) ||
      isDenial(error) ||
      (isRepeated && isGatewayError(error))
    );
  }

  /** The error of the node that is most likely to have a route to the target. */
  #error(): ScrapeError {
    const errorOf = (node: string | undefined): ScrapeError =>
      this.#failures?.get(node)?.error ?? new ScrapeError('timeout', 'context deadline exceeded');
    if (this.#fetcherError !== undefined) {
      const { code, message } = errorOf(self);
      return new ScrapeError(
        code,
        `${message}; failed to fetch through ${this.#fetcher}: ${this.#fetcherError}`,
      );
    }
    const error = errorOf(this.#fetcher);
    if (this.#tookMs !== undefined || !isUnanswered(error)) return error;
    return [...(this.#failures?.values() ?? [])].find((one) => !isUnanswered(one.error))?.error ?? error;
  }
}
