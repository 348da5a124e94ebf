/** The waits that services have asked one integration for. They hold for all its groups, and from one flush to the next. */
import { urlOf } from '../../../lib/http/index.ts';
import { NotifyError, retryAfterMsMax } from '../errors.ts';

const endpointsMax = 1_000;

/** No request was made, because the wait is not over. */
export class ThrottledError extends NotifyError {}

/** A templated URL may lead to several services, so each endpoint has its own wait. */
function endpointOf(url: string): string {
  const { origin, pathname } = urlOf(url);
  return origin + pathname;
}

export class Throttle {
  readonly #waits = new Map<string, { readonly untilMs: number; readonly refusal: NotifyError }>();

  /** Throws ThrottledError while the endpoint's wait lasts. Times are monotonic. */
  check(url: string, nowMs: number): void {
    const wait = this.#waits.get(endpointOf(url));
    if (wait === undefined || wait.untilMs <= nowMs) return;
    const { reason, message } = wait.refusal;
    throw new ThrottledError(reason, true, message, { retryAfterMs: wait.untilMs - nowMs });
  }

  /** Begins the wait that came with a refusal. Returns the refusal with that wait. */
  hold(url: string, { reason, message }: NotifyError, askedMs: number, nowMs: number): NotifyError {
    const retryAfterMs = Math.min(askedMs, retryAfterMsMax);
    const text = `${message} (the service asks to wait; next attempt in ${Math.ceil(retryAfterMs / 1000)} s)`;
    const refusal = new NotifyError(reason, true, text, { retryAfterMs });
    for (const [endpoint, { untilMs }] of this.#waits)
      if (untilMs <= nowMs || this.#waits.size >= endpointsMax) this.#waits.delete(endpoint);
    this.#waits.set(endpointOf(url), { untilMs: nowMs + retryAfterMs, refusal });
    return refusal;
  }
}
