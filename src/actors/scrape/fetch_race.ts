/** The attempts of one scrape. Each starts when the previous one fails or is overdue, and the first body wins. */
import { type HttpGet, type HttpResponse, ScrapeError } from '../../collect/scrape/index.ts';
import type { Clock, Timer } from '../../lib/base/index.ts';
import { quoteGo } from '../../lib/model/index.ts';

export interface Attempt {
  /** Undefined for this node. */
  readonly peer: string | undefined;
  /** After this time the next attempt starts beside this one. */
  readonly waitMs: number;
  /** Replaces `waitMs` once the target has accepted the connection. */
  readonly connectedWaitMs?: number;
}

export interface Racer {
  fetch(peer: string | undefined, get: HttpGet): Promise<HttpResponse>;
  succeeded(peer: string | undefined, tookMs: number): void;
  /** Returns whether another node may do better. */
  failed(peer: string | undefined, error: unknown, isConnected: boolean): boolean;
}

/** A timer that is this late shows that the worker is overloaded. More requests would make that worse. */
const busyMs = 250;

/** This node's own attempt outlasts a peer's win, since its outcome decides who fetches next time. */
export class FetchRace {
  readonly #outcome = Promise.withResolvers<HttpResponse | undefined>();
  /** Undefined if all attempts have failed. */
  readonly result: Promise<HttpResponse | undefined> = this.#outcome.promise;
  readonly #attempts: Iterator<Attempt, void>;
  readonly #racer: Racer;
  readonly #get: HttpGet;
  readonly #clock: Clock;
  #endMs: number | undefined;
  #latest: Attempt | undefined;
  #running = 0;
  #isOver = false;
  #overdue: Timer | undefined;
  #peers: AbortController | undefined;

  constructor(attempts: Iterator<Attempt, void>, racer: Racer, get: HttpGet, clock: Clock) {
    this.#attempts = attempts;
    this.#racer = racer;
    this.#get = get;
    this.#clock = clock;
    this.#next();
  }

  #next(): void {
    this.#overdue?.cancel();
    if (this.#isOver) return;
    const { timeoutMs, signal } = this.#get;
    const nowMs = this.#clock.monotonicMs();
    this.#endMs ??= nowMs + timeoutMs;
    const leftMs = Math.round(this.#endMs - nowMs);
    const attempt = leftMs > timeoutMs / 20 && signal?.aborted !== true && this.#attempts.next().value;
    if (attempt) void this.#run(attempt, nowMs, leftMs);
    else if (this.#running === 0) this.#end(undefined);
  }

  async #run(attempt: Attempt, startMs: number, timeoutMs: number): Promise<void> {
    const { peer, waitMs, connectedWaitMs } = attempt;
    let isConnected = false;
    const onConnect = (): void => {
      isConnected = true;
      if (connectedWaitMs !== undefined && this.#latest === attempt)
        this.#nextAt(startMs + connectedWaitMs, busyMs);
    };
    this.#latest = attempt;
    this.#running++;
    const get = {
      ...this.#get,
      timeoutMs,
      onConnect,
      ...(peer !== undefined && { signal: this.#peerSignal(timeoutMs) }),
    };
    const counts = (): boolean => peer === undefined || !this.#isOver;
    const fetched = this.#racer.fetch(peer, get);
    if (!isConnected || connectedWaitMs === undefined) this.#nextAt(startMs + waitMs);
    try {
      const response = await fetched;
      if (counts()) this.#racer.succeeded(peer, this.#clock.monotonicMs() - startMs);
      this.#end(response);
    } catch (error) {
      this.#running--;
      if (!counts()) return;
      if (!this.#racer.failed(peer, error, isConnected)) this.#end(undefined);
      else if (this.#latest === attempt || this.#running === 0) this.#next();
    }
  }

  #nextAt(dueMs: number, lateMsMax = Number.POSITIVE_INFINITY): void {
    const clock = this.#clock;
    this.#overdue?.cancel();
    if (this.#isOver || dueMs >= (this.#endMs ?? 0)) return;
    this.#overdue = clock.after(Math.max(0, dueMs - clock.monotonicMs()), () => {
      if (clock.monotonicMs() - dueMs <= lateMsMax) this.#next();
    });
  }

  /** Aborted when the scrape ends, times out or is cancelled. */
  #peerSignal(leftMs: number): AbortSignal {
    if (this.#peers !== undefined) return this.#peers.signal;
    const { url, signal } = this.#get;
    const peers = new AbortController();
    const abort = (): void =>
      peers.abort(new ScrapeError('timeout', `Get ${quoteGo(url)}: context deadline exceeded`));
    const timer = this.#clock.after(leftMs, abort);
    signal?.addEventListener('abort', abort);
    peers.signal.addEventListener('abort', () => {
      timer.cancel();
      signal?.removeEventListener('abort', abort);
    });
    this.#peers = peers;
    return peers.signal;
  }

  #end(response: HttpResponse | undefined): void {
    if (this.#isOver) response?.release?.();
    this.#isOver = true;
    this.#overdue?.cancel();
    this.#peers?.abort('the scrape has ended');
    this.#outcome.resolve(response);
  }
}
