/** The pages of one rule: what Prometheus sends, and how Alertmanager groups and repeats it. It shares no code with the product. */
import { minuteMs, type Route } from './day.ts';
import type { Evaluation, Timelines } from './reference.ts';

export interface SentAlert {
  readonly key: string;
  readonly startsAtMs: number;
  /** Undefined while it fires. */
  readonly endsAtMs?: number | undefined;
}

export interface ExpectedPage {
  readonly atMs: number;
  readonly alerts: readonly SentAlert[];
}

const resendDelayMs = minuteMs;
const resolvedRetentionMs = 15 * minuteMs;

type Post = readonly [timeMs: number, alert: SentAlert];

/** Renewals of a firing alert change nothing, and are left out. */
function postsOf(key: string, timelines: Timelines, evaluations: readonly Evaluation[]): Post[] {
  const posts: Post[] = [];
  let last: Post | undefined;
  const post = (timeMs: number, alert: SentAlert): void => {
    last = [timeMs, alert];
    posts.push(last);
  };
  for (const [i, { timeMs }] of evaluations.entries()) {
    const state = timelines.get(key)?.[i]?.[0];
    const [sentMs = 0, alert] = last ?? [];
    const wasFiring = alert !== undefined && alert.endsAtMs === undefined;
    if (state === 'firing') {
      if (!wasFiring) post(timeMs, { key, startsAtMs: timeMs });
    } else if (wasFiring) post(timeMs, { ...alert, endsAtMs: timeMs });
    else if (state === 'pending' || timeMs - (alert?.endsAtMs ?? 0) > resolvedRetentionMs) last = undefined;
    else if (alert !== undefined && timeMs - sentMs > resendDelayMs) post(timeMs, alert);
  }
  return posts;
}

function pagesOfGroup(route: Route, posts: readonly Post[], endMs: number): ExpectedPage[] {
  const pages: ExpectedPage[] = [];
  const group = new Map<string, SentAlert>();
  let logged = { firing: new Set<string>(), resolved: new Set<string>(), atMs: 0 };
  let flushMs = 0;
  const flush = (): void => {
    const alerts = [...group.values()];
    const firing = new Set(alerts.filter(({ endsAtMs }) => endsAtMs === undefined).map(({ key }) => key));
    const resolved = new Set([...group.keys()].filter((key) => !firing.has(key)));
    const hasNews = alerts.some(({ key }) => !(firing.has(key) ? logged.firing : logged.resolved).has(key));
    const isRepeatDue = flushMs - logged.atMs > route.repeatIntervalMs;
    if (firing.size === 0 ? logged.firing.size > 0 : hasNews || isRepeatDue) {
      pages.push({ atMs: flushMs, alerts });
      logged = { firing, resolved, atMs: flushMs };
    }
    for (const key of resolved) group.delete(key);
    flushMs += route.groupIntervalMs;
  };
  for (const [timeMs, alert] of posts) {
    while (group.size > 0 && flushMs < timeMs) flush();
    const isOld = alert.startsAtMs + route.groupWaitMs < timeMs;
    if (group.size === 0) flushMs = isOld ? timeMs : timeMs + route.groupWaitMs;
    group.set(alert.key, alert);
  }
  while (group.size > 0 && flushMs < endMs) flush();
  return pages;
}

/**
 * By group, which is an alert's key, or empty if the rule is grouped. Each state of the timelines must be certain.
 *
 * `repeatsResolved` is the one intended difference. Prometheus resends a resolved alert for 15 minutes, and Alertmanager
 * puts it into its group again, which can page its end again. Torchring pages the end of an incident once.
 */
export function expectedPages(
  route: Route,
  timelines: Timelines,
  evaluations: readonly Evaluation[],
  { endMs, repeatsResolved }: { readonly endMs: number; readonly repeatsResolved: boolean },
): Map<string, ExpectedPage[]> {
  const posts = [...timelines.keys()]
    .flatMap((key) => postsOf(key, timelines, evaluations))
    .filter(([timeMs, { endsAtMs = timeMs }]) => repeatsResolved || endsAtMs === timeMs);
  const groups = Map.groupBy(
    posts.sort(([a], [b]) => a - b),
    ([, { key }]) => (route.isGrouped ? '' : key),
  );
  return new Map([...groups].map(([group, own]) => [group, pagesOfGroup(route, own, endMs)]));
}
