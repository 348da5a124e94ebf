import type { Reply } from './exchange.ts';

/** The wait that a response's `Retry-After` header asks for, as seconds or as a date. Undefined if it asks for none. */
export function retryAfterMs({ headers }: Pick<Reply, 'headers'>, nowMs: number): number | undefined {
  const text = String(headers['retry-after'] ?? '');
  // Discord sends fractions of a second.
  const waitMs = /^\d+(\.\d+)?$/.test(text) ? Number(text) * 1000 : Date.parse(text) - nowMs;
  return waitMs > 0 ? waitMs : undefined;
}
