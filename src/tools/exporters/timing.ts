/** Deadlines and durations of scrapes. */
import { type ExporterRequest, HttpError } from './exporter.ts';

const scrapeTimeoutDefaultSeconds = 120;
const timerMaxMs = 2 ** 31 - 1;

/** The scraper's timeout, less an offset that leaves time to send the response. */
export function scrapeTimeoutMs({ headers }: ExporterRequest, offsetSeconds: number): number {
  const text = headers['x-prometheus-scrape-timeout-seconds'] ?? '';
  if (!(Number(text) >= 0))
    throw new HttpError(500, `Failed to parse timeout from Prometheus header: ${text}`);
  const seconds = Number(text) || scrapeTimeoutDefaultSeconds;
  return 1000 * (seconds > offsetSeconds ? seconds - offsetSeconds : seconds);
}

/** Stops waiting for `work` after the timeout; it does not cancel it. */
export function withTimeout<T>(work: Promise<T>, timeoutMs: number, message = 'timeout'): Promise<T> {
  return new Promise((resolve, reject) => {
    const timer = setTimeout(() => reject(new Error(message)), Math.min(timeoutMs, timerMaxMs));
    void work.then(resolve, reject).finally(() => clearTimeout(timer));
  });
}

/** Returns a function that gives the seconds since this call. */
export function stopwatch(): () => number {
  const start = process.uptime();
  return () => process.uptime() - start;
}

/** System calls that can hang cannot be cancelled. Callers with the same key share one call and its deadline. */
export class SharedCalls<T> {
  readonly #pending = new Map<string, Promise<T>>();
  readonly #timeoutMs: number;
  readonly #message: string;

  constructor(timeoutMs: number, message: string) {
    this.#timeoutMs = timeoutMs;
    this.#message = message;
  }

  run(key: string, call: () => Promise<T>): Promise<T> {
    const result =
      this.#pending.get(key) ??
      withTimeout(
        call().finally(() => this.#pending.delete(key)),
        this.#timeoutMs,
        this.#message,
      );
    this.#pending.set(key, result);
    return result;
  }
}
