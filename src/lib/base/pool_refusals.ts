/** Reports the consumers that a full pool has refused, in the status, the log and a metric. */
import type { Clock } from './clock.ts';
import { FairPool } from './fair_pool.ts';
import type { Logger } from './log.ts';
import { Counter, type Registry } from './metrics.ts';
import { type Problem, Problems } from './problems.ts';

const poolTexts = {
  requests: 'concurrent requests (--web.max-connections)',
  request_bodies: 'bytes of request bodies in flight',
  responses: 'unread responses',
  query_queue: 'queued queries (50 times --query.max-concurrency)',
  remote_read_queue: 'queued remote reads',
  silences: 'silences (--silences.max-silences, or their total size)',
  alerts: 'active alerts',
  alerts_per_name: 'alerts of one name (--alerts.per-alertname-limit)',
  alert_groups: 'alert groups',
  pushed_groups: 'pushed metrics (--pushgateway.max-groups, --pushgateway.max-series, or their total size)',
  push_queue: 'queued pushes',
  push_read_queue: 'queued reads of the Pushgateway',
  password_queue: 'queued password checks',
  metadata: 'metric metadata entries per shard',
  live_notifications: 'subscribers to live notifications (--web.max-notifications-subscribers)',
} as const;

export type PoolName = keyof typeof poolTexts;
/** `hasEnded` is for a consumer that knows when it no longer needs the room, which ends the problem early. */
export type OnRefusal = (pool: PoolName, consumer: string, count?: number, hasEnded?: () => boolean) => void;

/** These fill only under load, and their refusals are listed only as long as that lasts. */
const loadPools: readonly PoolName[] = [
  'requests',
  'request_bodies',
  'responses',
  'query_queue',
  'remote_read_queue',
  'push_queue',
];
const listedMs = (pool: PoolName): number => (loadPools.includes(pool) ? 10_000 : 5 * 60_000);
const listedMax = 20;

interface Deps {
  readonly registry: Registry;
  readonly clock: Pick<Clock, 'monotonicMs'>;
  readonly log: Logger;
}

const reporters = new WeakMap<Registry, OnRefusal>();

/** There is one for each registry. */
export function refusalReporter(deps: Deps): OnRefusal {
  const reporter = reporters.get(deps.registry) ?? newReporter(deps);
  reporters.set(deps.registry, reporter);
  return reporter;
}

function newReporter({ registry, clock, log }: Deps): OnRefusal {
  const counter = new Counter({
    name: 'torchring_pool_refusals_total',
    help: 'Requests, alerts and metadata entries that were refused because a shared pool was full.',
    labelNames: ['pool'],
    registers: [registry],
  });
  const lasts = new Map<
    string,
    { readonly untilMs: number; readonly hasEnded?: (() => boolean) | undefined }
  >();
  const listed = new FairPool<string>();
  const isRecent = (message: string): boolean =>
    clock.monotonicMs() < (lasts.get(message)?.untilMs ?? -Infinity);
  Problems.of(registry).watch(() =>
    [...lasts.keys()]
      .filter((message) => isRecent(message) && lasts.get(message)?.hasEnded?.() !== true)
      .map((message): Problem => ({ code: 'pool_full', severity: 'warning', message })),
  );
  return (pool, consumer, count = 1, hasEnded?) => {
    counter.inc({ pool }, count);
    const who =
      consumer === '' ? 'A source without a user or tenant' : JSON.stringify(consumer.slice(0, 200));
    const message = `${who} was refused at the limit of ${poolTexts[pool]}`;
    if (!isRecent(message)) log.warn({ pool, user: consumer }, message);
    lasts.set(message, { untilMs: clock.monotonicMs() + listedMs(pool), hasEnded });
    listed.set(message, pool);
    for (const evicted of listed.evictTo(listedMax)) lasts.delete(evicted);
  };
}
