/** The alerts of one route that share their group labels, and the time of their next flush. */
import type { Labels } from '../../lib/model/index.ts';
import { isResolved, type StoredAlert } from './alert.ts';
import { labelSetText } from './matchers.ts';
import type { RouteNode } from './route.ts';

/** A flush whose notifications are under way. */
interface Flush {
  /** The resolved alerts that the flush reports, as they were when it began. */
  readonly resolved: ReadonlyMap<string, StoredAlert>;
  /** Keys of notifications without outcome. */
  readonly waiting: Set<string>;
  failed: boolean;
}

export class AggregationGroup {
  readonly id: string;
  readonly route: RouteNode;
  readonly labels: Labels;
  /** Route key and group labels: the group's key in the notification log. */
  readonly key: string;
  readonly alerts: Map<string, StoredAlert> = new Map();
  nextFlushMs: number;
  hasFlushed = false;
  /** The error of each integration whose last attempt failed. */
  errors: Map<string, string> | undefined;
  #flushes: Flush[] = [];

  constructor(route: RouteNode, labels: Labels, nextFlushMs: number) {
    this.id = groupId(route, labels);
    this.route = route;
    this.labels = labels;
    this.key = groupKey(route, labels);
    this.nextFlushMs = nextFlushMs;
  }

  /** Takes over the state that the same group had before a reload. */
  inherit(before: AggregationGroup, nowMs: number): void {
    this.nextFlushMs = before.nextFlushMs;
    this.hasFlushed = before.hasFlushed;
    this.errors = before.errors;
    this.#flushes = before.#flushes;
    for (const [fingerprint, alert] of before.alerts) {
      // A firing alert that now takes another route gets no updates here, and would seem to resolve.
      if (!this.alerts.has(fingerprint) && isResolved(alert, nowMs)) this.alerts.set(fingerprint, alert);
    }
  }

  /**
   * Begins a flush, which ends at once if no notification is pending. `incomplete`: an integration could not be
   * notified now, so resolved alerts stay for the next flush.
   */
  beginFlush(waiting: readonly string[], incomplete: boolean, nowMs: number): void {
    this.hasFlushed = true;
    const resolved = new Map([...this.alerts].filter(([, alert]) => isResolved(alert, nowMs)));
    const flush: Flush = { resolved, waiting: new Set(waiting), failed: incomplete };
    if (waiting.length > 0) this.#flushes.push(flush);
    else if (!incomplete) this.#finish(flush);
  }

  /** A notification ended. Resolved alerts leave the group once every integration has been notified of them. */
  conclude(key: string, delivered: boolean): void {
    for (const flush of this.#flushes) {
      if (!flush.waiting.delete(key)) continue;
      if (!delivered) flush.failed = true;
      if (flush.waiting.size === 0 && !flush.failed) this.#finish(flush);
    }
    this.#flushes = this.#flushes.filter((flush) => flush.waiting.size > 0);
  }

  #finish(flush: Flush): void {
    for (const [fingerprint, alert] of flush.resolved) {
      // It may have fired again meanwhile.
      if (this.alerts.get(fingerprint) === alert) this.alerts.delete(fingerprint);
    }
  }

  get idle(): boolean {
    return this.alerts.size === 0 && this.#flushes.length === 0;
  }
}

export function groupId(route: RouteNode, labels: Labels): string {
  return `${route.id}\n${labels.key()}`;
}

export function groupKey(route: RouteNode, labels: Labels): string {
  return `${route.key}:${labelSetText(labels)}`;
}
