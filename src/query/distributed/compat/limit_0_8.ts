import type { QueryError } from '../../promql/index.ts';

/** An executor of release 0.8.0 names the limit that a query has exceeded only in its message. */
export function limitFrom0_8(message: string): QueryError['limit'] {
  if (/\(--(query\.max-memory|memory\.limit)\)/.test(message)) return 'memory';
  return message.includes('too many samples') ? 'samples' : undefined;
}
