/**
 * Tells refused clients when to return. Each refusal costs the upload of a body, so thousands of senders that all returned
 * after two seconds would leave no time for the work. Their returns are spread out instead.
 */
import type { FastifyInstance, FastifyReply, FastifyRequest } from 'fastify';
import type { Clock } from '../../lib/base/index.ts';

declare module 'fastify' {
  interface FastifyInstance {
    nextRetrySeconds?: (request: FastifyRequest) => number;
  }
}

export const retryAfterSeconds = 2;
const retryAfterSecondsMax = 30;
const smallBodyBytesMax = 8_192;
/** Between two returns. */
const spacingMs = { small: 10, large: 100 } as const;

/** Large requests are counted separately, so that a backlog delays no small writes from its address. */
export const sizeOf = ({ headers }: FastifyRequest): keyof typeof spacingMs =>
  Number(headers['content-length']) > smallBodyBytesMax ? 'large' : 'small';

export function spreadRetries(app: FastifyInstance, clock: Clock): void {
  const lastReturnMs = { small: 0, large: 0 };
  app.decorate('nextRetrySeconds', (request: FastifyRequest): number => {
    const [size, nowMs] = [sizeOf(request), clock.monotonicMs()];
    const wanted = (lastReturnMs[size] + spacingMs[size] - nowMs) / 1000;
    const seconds = Math.max(retryAfterSeconds, Math.min(retryAfterSecondsMax, wanted));
    lastReturnMs[size] = nowMs + seconds * 1000;
    return Math.floor(seconds);
  });
}

/** For a request that is refused because of the load. */
export const withRetryTime = (reply: FastifyReply): FastifyReply =>
  reply.header('retry-after', reply.server.nextRetrySeconds?.(reply.request) ?? retryAfterSeconds);
