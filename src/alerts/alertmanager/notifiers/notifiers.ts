/**
 * Executes the dispatcher's `notify` effects: finds the integration, retries with backoff until the deadline, and
 * updates metrics. Never rejects; the outcome goes back to the dispatcher.
 */
import {
  type Backoff,
  backoffMs,
  type Clock,
  errorText,
  type Logger,
  nextTurn,
  type Problem,
  pause,
  type Random,
} from '../../../lib/base/index.ts';
import type { AllowedHosts } from '../../../lib/http/index.ts';
import type { AlertmanagerConfig } from '../config.ts';
import type { NotifyFailure, NotifyRequest } from '../effects.ts';
import { type FailureReason, type NotifyError, toNotifyError } from '../errors.ts';
import type { AlertmanagerMetrics } from '../metrics.ts';
import {
  type ConfiguredNotifier,
  notifiersByName,
  notifiersOf,
  type Receiver,
  settingsDigest,
} from '../receivers.ts';
import { Attempts } from './attempts.ts';
import { Deadline } from './deadline.ts';
import { Notification } from './notification.ts';
import { createPostClient, type PostClient } from './post_client.ts';
import { expandRouteLabels } from './route_labels.ts';
import { here, Senders } from './senders.ts';
import { ServiceHttp } from './service_http.ts';
import { TeamGuard } from './team_guard.ts';
import { NotificationTemplates } from './templates.ts';

const backoff: Backoff = { firstMs: 500, factor: 1.5, maxMs: 60_000, jitter: [0.5, 1.5] };
/** Longer than the default `group_interval`. */
const templateFailureListedMs = 15 * 60_000;
const reasonLengthMax = 500;

/** The other nodes, which make the next attempt when one fails. */
export interface NotifyPeers {
  list(): readonly string[];
  /** Runs `Notifiers.attempt` on the peer. */
  attempt(
    peer: string,
    request: NotifyRequest,
    signal: AbortSignal,
    receiverData: Record<string, string>,
  ): Promise<boolean>;
}

export interface NotifiersDeps {
  /** Where the receivers of teams may connect. Default: nowhere. */
  readonly teamHosts?: AllowedHosts | undefined;
  readonly peers?: NotifyPeers | undefined;
  readonly clock: Clock;
  readonly random: Random;
  readonly log: Logger;
  readonly externalUrl: string;
  readonly metrics?: AlertmanagerMetrics;
}

export interface Retries {
  readonly onRetry: (message: string) => void;
  /** Lets the attempt in flight finish, and starts no other. */
  readonly stop: AbortSignal;
}

/** Each target has its own connections, so one that hangs delays no other. */
interface Target extends ConfiguredNotifier {
  readonly guard: TeamGuard | undefined;
  /** Undefined for a team's receiver: admins are paged on Alertmanager's metrics, and cannot repair it. */
  readonly metrics: AlertmanagerMetrics | undefined;
  readonly client: PostClient;
  readonly senders: Senders;
  readonly settings: string;
  /** The turn of the last retry that fell due. */
  retryTurn: Promise<void>;
  /** The latest failure of one of its templates. */
  templateFailure?: { readonly reason: string; readonly atMs: number };
}

/** One notification, from its first attempt to its outcome. It outlives a reload. */
interface Delivery {
  readonly request: NotifyRequest;
  readonly signal: AbortSignal;
  readonly receiverData: Record<string, string>;
  readonly retries: Retries | undefined;
  readonly deadline: Deadline;
  failedAttempts: number;
  lastError?: NotifyError;
}

/** The integrations of one configuration; closed when it is replaced. */
export class Notifiers {
  readonly #deps: NotifiersDeps;
  readonly #targets: ReadonlyMap<string, readonly Target[]>;
  readonly #templates: NotificationTemplates;
  readonly #closed = new AbortController();
  #activeCount = 0;
  /** Shared across reloads, so that a long retry keeps none of the configurations in between in memory. */
  readonly #newest: { notifiers: Notifiers };

  /** Unchanged integrations keep the retries, waits and detours that they have in `replaced`. */
  constructor(config: AlertmanagerConfig, deps: NotifiersDeps, replaced?: Notifiers) {
    this.#deps = deps;
    this.#templates = new NotificationTemplates(config.templateFiles ?? [], () => deps.clock.nowMs());
    const teams = new Set(config.receivers.flatMap(({ team }) => team ?? []));
    const guards = new Map(
      Array.from(teams, (team) => [team, new TeamGuard(team, deps.clock, deps.teamHosts)]),
    );
    const target = ({ name, team }: Receiver, each: ConfiguredNotifier): Target => {
      const guard = team && guards.get(team);
      const settings = settingsDigest(each.config);
      const before =
        replaced === undefined
          ? undefined
          : replaced.#targets.get(name)?.find((one) => one.settings === settings);
      return {
        ...each,
        settings,
        guard,
        metrics: team ? undefined : deps.metrics,
        client: createPostClient(each.config.httpConfig ?? config.global.httpConfig, guard?.allowedHosts),
        retryTurn: Promise.resolve(),
        senders: before?.senders ?? new Senders(() => deps.peers?.list() ?? [], deps.clock),
      };
    };
    this.#targets = new Map(
      config.receivers.map((receiver) => [
        receiver.name,
        notifiersOf(receiver).map((each) => target(receiver, each)),
      ]),
    );
    if (deps.metrics !== undefined) initializeMetrics(deps.metrics);
    this.#newest = replaced === undefined ? { notifiers: this } : replaced.#newest;
    this.#newest.notifiers = this;
  }

  /**
   * Stops retries, or passes them to the replacement. Requests in flight finish first: the service may have accepted
   * them, and would get them twice.
   */
  async close(): Promise<void> {
    this.#closed.abort();
    if (this.#activeCount > 0) return;
    await Promise.all([...this.#targets.values()].flat().map((target) => target.client.close()));
  }

  /** Whether the configuration has this intent's integration, unchanged. */
  has({ receiver, integration, settings }: NotifyRequest['intent']): boolean {
    const targets = this.#targets.get(receiver) ?? [];
    return targets.some((each) => each.integration === integration && each.settings === settings);
  }

  /**
   * Resolves with undefined if the notification was delivered. The result is `contextCanceled`, which is not
   * counted as a failure, when `signal` is aborted, when a retry is due after `retries.stop` or a `close` without a
   * replacement, or when a reload has changed or removed the integration.
   */
  async notify(
    request: NotifyRequest,
    signal: AbortSignal,
    receiverData: Record<string, string> = {},
    retries?: Retries,
  ): Promise<NotifyFailure | undefined> {
    const { clock, log } = this.#deps;
    const { integration, receiver, groupKey } = request.intent;
    const target = this.#targetOf(request.intent);
    if (target === undefined) {
      const message = `receiver ${JSON.stringify(receiver)} has no such ${integration} integration on this node`;
      log.warn({ receiver, integration, groupKey }, `Dropped a notification: ${message}`);
      return { reason: 'contextCanceled', message };
    }
    target.metrics?.notifications.inc({ integration });
    const deadline = new Deadline(clock, request.deadlineMs - clock.nowMs());
    const delivery: Delivery = { request, signal, receiverData, retries, deadline, failedAttempts: 0 };
    const failure = await this.#deliver(target, delivery).finally(() => deadline.cancel());
    if (failure === undefined) {
      this.#countOutcome(target, undefined);
      return undefined;
    }
    const late = deadline.retries.aborted && failure.reason === 'other';
    const reason = signal.aborted ? 'contextCanceled' : late ? 'contextDeadlineExceeded' : failure.reason;
    if (reason !== 'contextCanceled') this.#countOutcome(target, reason);
    return { reason, message: `${integration}: ${failure.message}` };
  }

  async #deliver(target: Target, delivery: Delivery): Promise<NotifyFailure | undefined> {
    const { clock, log } = this.#deps;
    const { request, signal, receiverData, retries, deadline } = delivery;
    const { integration, receiver, groupKey } = request.intent;
    const ended = new AbortController();
    let failure: NotifyFailure | undefined;
    this.#activeCount++;
    try {
      const cancelled = AbortSignal.any([signal, ended.signal]);
      const limited = AbortSignal.any([cancelled, deadline.requests]);
      const expired = AbortSignal.any([cancelled, deadline.retries]);
      const stop = AbortSignal.any([this.#closed.signal, retries?.stop ?? signal]);
      const send = await this.#sender(target, request, { signal: limited, cancelled }, receiverData);
      const attemptOn = async (node: string): Promise<boolean> =>
        node === here
          ? send().then(() => true)
          : (this.#deps.peers?.attempt(node, request, limited, receiverData) ?? false);
      const failed = (error: NotifyError): void => {
        const attempt = ++delivery.failedAttempts;
        if (error.retryAfterMs !== undefined) deadline.outlast(error.retryAfterMs);
        log.warn(
          { receiver, integration, groupKey, attempt, err: error.message },
          'notify attempt failed, will retry later',
        );
        retries?.onRetry(`${integration}: ${error.message}`);
      };
      const terms = {
        senders: target.senders,
        clock,
        signal: expired,
        stop: retries?.stop,
        onOverdue: failed,
      };
      const attempts = new Attempts((node) => deadline.allow(attemptOn(node)), terms);
      failure = await this.#retry(target, delivery, attempts, expired, stop, failed);
    } finally {
      ended.abort();
      this.#activeCount--;
      if (this.#closed.signal.aborted) await this.close();
    }
    if (failure?.reason !== 'contextCanceled' || signal.aborted || retries?.stop.aborted) return failure;
    // If a reload has changed the integration, the dispatcher flushes the group again instead.
    const newest = this.#newest.notifiers;
    const unchanged = newest.has(request.intent) ? newest.#targetOf(request.intent) : undefined;
    if (newest === this || newest.#closed.signal.aborted || unchanged === undefined) return failure;
    return newest.#deliver(unchanged, delivery);
  }

  #countOutcome({ guard, metrics, integration }: Target, reason: FailureReason | undefined): void {
    if (guard) this.#deps.metrics?.teamNotifications.inc({ outcome: reason ? 'failed' : 'delivered' });
    if (reason) metrics?.notificationsFailed.inc({ integration, reason });
  }

  /** One attempt for the leader. Resolves with false if this node lacks the integration. Rejects with NotifyError. */
  async attempt(
    request: NotifyRequest,
    signal: AbortSignal,
    receiverData: Record<string, string>,
  ): Promise<boolean> {
    const target = this.#targetOf(request.intent);
    if (target === undefined) return false;
    this.#activeCount++;
    try {
      const send = await this.#sender(target, request, { signal, cancelled: signal }, receiverData);
      await send();
      return true;
    } catch (error) {
      throw toNotifyError(error);
    } finally {
      this.#activeCount--;
      if (this.#closed.signal.aborted) await this.close();
    }
  }

  /** The integrations that a peer reaches and this node does not, and those whose templates fail. */
  problems(nodeId: string): Problem[] {
    const oldestMs = this.#deps.clock.monotonicMs() - templateFailureListedMs;
    const problems: Problem[] = [];
    for (const [receiver, targets] of this.#targets) {
      for (const {
        integration,
        index,
        senders: { detour },
        templateFailure,
      } of targets) {
        const name = `the receiver ${receiver} (${integration}[${index}])`;
        if (detour !== undefined) {
          const message = `${nodeId} failed to reach ${name}, so ${detour.peer} sent its notifications: ${detour.failure}`;
          problems.push({ code: 'destination_unreachable', severity: 'warning', message });
        }
        if (templateFailure !== undefined && templateFailure.atMs >= oldestMs) {
          const message = `A template of ${name} failed, so plain text was sent instead: ${templateFailure.reason}`;
          problems.push({ code: 'template_failing', severity: 'warning', message });
        }
      }
    }
    return problems;
  }

  async #retry(
    target: Target,
    delivery: Delivery,
    attempts: Attempts,
    signal: AbortSignal,
    stop: AbortSignal,
    failed: (error: NotifyError) => void,
  ): Promise<NotifyFailure | undefined> {
    const { clock, random } = this.#deps;
    let failures = 1;
    let last: NotifyError | undefined;
    for (;;) {
      // An attempt follows each wait, so that a group which is always refused cannot keep the others waiting.
      const refusal = last?.retryAfterMs === undefined ? target.senders.refusal : undefined;
      try {
        signal.throwIfAborted();
        if (refusal !== undefined) throw refusal;
        await attempts.next();
        return undefined;
      } catch (error) {
        // The deadline may have cut this attempt short, so the previous response is the more useful error.
        const problem = toNotifyError(error);
        last = signal.aborted ? (delivery.lastError ?? problem) : problem;
        delivery.lastError = last;
        if (!last.retry || signal.aborted)
          return (await attempts.finish()) ? undefined : { reason: last.reason, message: last.message };
        failed(last);
      }
      const waitMs = Math.max(backoffMs(backoff, failures, random), last.retryAfterMs ?? 0);
      // The deadline or a shutdown may end the pause early; the loop condition handles both.
      await pause(clock, waitMs, AbortSignal.any([signal, stop, attempts.delivered]));
      // Thousands of retries may fall due together, and Raft must run between them.
      target.retryTurn = target.retryTurn.then(() => nextTurn(clock));
      await target.retryTurn;
      if (attempts.delivered.aborted) return undefined;
      if (stop.aborted && !signal.aborted) return { reason: 'contextCanceled', message: last.message };
      if (last.retryAfterMs === undefined) failures++;
    }
  }

  #targetOf({
    integration,
    receiver,
    settings,
    position,
    index,
  }: NotifyRequest['intent']): Target | undefined {
    const ofKind = this.#targets.get(receiver)?.filter((each) => each.integration === integration) ?? [];
    // A reload may have reordered the integrations since the intent was made.
    return ofKind.find((each) => each.settings === settings) ?? ofKind[position ?? index];
  }

  /** Returns the function that makes one attempt. */
  async #sender(
    target: Target,
    { intent, alerts, omitted }: NotifyRequest,
    { signal, cancelled }: { readonly signal: AbortSignal; readonly cancelled: AbortSignal },
    receiverData: Record<string, string>,
  ): Promise<() => Promise<void>> {
    const { clock, log } = this.#deps;
    const { notifier, config, client, guard, metrics } = target;
    const { integration, receiver, groupKey, routeLabelTemplates } = intent;
    const templates = guard?.templates() ?? this.#templates;
    const onTemplateError = (error: unknown): void => {
      const err = errorText(guard?.redacted(error) ?? error).slice(0, reasonLengthMax);
      target.templateFailure = { reason: err, atMs: clock.monotonicMs() };
      log.warn(
        { receiver, integration, groupKey, err },
        'A notification template failed; sending plain text instead',
      );
    };
    const context = {
      ...this.#deps,
      templates,
      allowedHosts: guard?.allowedHosts,
      signal,
      receiverData,
      onTemplateError,
    };
    const group = { ...intent, alerts, omitted };
    const onError = (label: string, err: string): void =>
      log.warn({ receiver, groupKey, label, err }, 'Failed to expand a route label; sending without it');
    const routeLabels =
      routeLabelTemplates && (await expandRouteLabels(routeLabelTemplates, group, { ...context, onError }));
    const notification = new Notification({ ...group, routeLabels }, config.maxAlerts ?? 0, context);
    const http = new ServiceHttp(client, notification, config.timeoutMs ?? 0);
    return async () => {
      const startMs = clock.monotonicMs();
      try {
        await notifier.send(config, notification, http);
      } catch (error) {
        if (!cancelled.aborted) metrics?.requestsFailed.inc({ integration });
        throw guard?.redacted(error) ?? error;
      } finally {
        metrics?.requests.inc({ integration });
        metrics?.latency.observe({ integration }, (clock.monotonicMs() - startMs) / 1000);
      }
    };
  }
}

const failureReasons: readonly FailureReason[] = [
  'authError',
  'rateLimited',
  'clientError',
  'serverError',
  'contextCanceled',
  'contextDeadlineExceeded',
  'other',
];
const initialized = new WeakSet<AlertmanagerMetrics>();

/** The series start at zero, so that `rate()` sees the first failure. */
function initializeMetrics(metrics: AlertmanagerMetrics): void {
  if (initialized.has(metrics)) return;
  initialized.add(metrics);
  for (const outcome of ['delivered', 'failed']) metrics.teamNotifications.inc({ outcome }, 0);
  for (const integration of notifiersByName.keys()) {
    for (const counter of [metrics.notifications, metrics.requests, metrics.requestsFailed])
      counter.inc({ integration }, 0);
    for (const reason of failureReasons) metrics.notificationsFailed.inc({ integration, reason }, 0);
    metrics.latency.zero({ integration });
  }
}
