/**
 * A network between nodes in one process, on virtual time: every envelope takes a random delay, stays in order per pair
 * of nodes, and is refused while the pair is cut.
 */
import { deadlineError, linkLostError } from '../errors.ts';
import { decodeEnvelope, encodeEnvelope, type Request } from '../remote/envelope.ts';
import type { NodeTransport, RequestHandler } from '../remote/node_link.ts';
import type { DeterministicScheduler } from './deterministic_scheduler.ts';

export class MemoryNetwork {
  readonly #scheduler: DeterministicScheduler;
  readonly #delayMsMax: number;
  readonly #handlers: Map<string, RequestHandler> = new Map();
  readonly #cut: Set<string> = new Set();
  /** When the last envelope of a pair arrives, so that the next one doesn't overtake it. */
  readonly #lastDueMs: Map<string, number> = new Map();

  constructor(scheduler: DeterministicScheduler, delayMsMax = 5) {
    this.#scheduler = scheduler;
    this.#delayMsMax = delayMsMax;
  }

  /** The transport of one node. */
  transport(nodeId: string): NodeTransport {
    return {
      request: (to, request) => this.#request(nodeId, to, request),
      onRequest: (handler) => {
        this.#handlers.set(nodeId, handler);
      },
    };
  }

  /** From now on nothing passes from `from` to `to`. */
  cut(from: string, to: string): void {
    this.#cut.add(`${from}>${to}`);
  }

  heal(): void {
    this.#cut.clear();
  }

  #request(from: string, to: string, request: Request): Promise<Uint8Array> {
    const { promise, resolve, reject } = Promise.withResolvers<Uint8Array>();
    const { target, deadlineMs } = request;
    const timer = this.#scheduler.clock.after(deadlineMs, () => reject(deadlineError(target, deadlineMs)));
    const bytes = encodeEnvelope(request);
    const serve = (): void =>
      void this.#handlers
        .get(to)?.(decodeEnvelope(bytes))
        .then(
          (response) => this.#send(to, from, () => resolve(response)),
          (error: unknown) => this.#send(to, from, () => reject(error)),
        );
    if (!this.#send(from, to, serve)) reject(linkLostError(to));
    return promise.finally(() => timer.cancel());
  }

  #send(from: string, to: string, onArrival: () => void): boolean {
    const pair = `${from}>${to}`;
    if (this.#cut.has(pair) || !this.#handlers.has(to)) return false;
    const { clock, random } = this.#scheduler;
    const nowMs = clock.monotonicMs();
    const dueMs = Math.max(
      nowMs + random.next() * this.#delayMsMax,
      (this.#lastDueMs.get(pair) ?? 0) + 0.001,
    );
    this.#lastDueMs.set(pair, dueMs);
    clock.after(dueMs - nowMs, onArrival);
    return true;
  }
}
