/** The notifiers of one receiver, configured from YAML, with retry pauses that take no time. */
import type { TestContext } from 'node:test';
import { type Clock, Registry, seededRandom, silentLogger, systemClock } from '../../../lib/base/index.ts';
import { parseAlertmanagerConfig } from '../config.ts';
import type { NotifyFailure, NotifyRequest } from '../effects.ts';
import { createAlertmanagerMetrics } from '../metrics.ts';
import { overdueMs } from '../notifiers/attempts.ts';
import { Notifiers } from '../notifiers/notifiers.ts';

export const deadlineMs = 120_000;

/** Time passes only in pauses, which end at once. */
function pausingClock(): Clock {
  let nowMs = 0;
  return {
    nowMs: () => 0,
    monotonicMs: () => nowMs,
    after: (delayMs, run) =>
      delayMs >= deadlineMs || delayMs === overdueMs
        ? systemClock.after(Math.max(delayMs, deadlineMs), run)
        : systemClock.after(0, () => {
            nowMs += delayMs;
            run();
          }),
  };
}

/** The labels of one alert. */
type Labels = Record<string, string>;

export interface TestReceiver {
  readonly notifiers: Notifiers;
  readonly registry: Registry;
  readonly clock: Clock;
  /** The errors of attempts that were retried. */
  readonly retried: string[];
  onRetry?: () => void;
  /** If set, notifications share it, as those of one incident do. */
  receiverData?: Record<string, string>;
  notify(
    integration: string,
    labels?: Labels | readonly Labels[],
    signal?: AbortSignal,
  ): Promise<NotifyFailure | undefined>;
}

function request(integration: string, labelSets: readonly Labels[]): NotifyRequest {
  const alerts = labelSets.map((labels) => ({
    fingerprint: 'f',
    labels,
    annotations: {},
    startsAtMs: 0,
    endsAtMs: undefined,
    generatorUrl: '',
  }));
  const target = { receiver: 'team', integration, index: 0, groupKey: '{}:{}', groupLabels: {} };
  const content = { firing: ['f'], resolved: [], alerts, alertsOmitted: 0 };
  const times = { createdAtMs: 0, groupIntervalMs: 1, repeatIntervalMs: 1 };
  return {
    alerts,
    omitted: 0,
    deadlineMs,
    intent: { key: 'key', reason: 'first notification', ...target, ...content, ...times },
  };
}

/** `integrations` is YAML in flow style, such as `slack_configs: [{...}]`. */
export function testReceiver(
  context: TestContext,
  integrations: string,
  global = '{}',
  peer?: TestReceiver,
  clock: Clock = pausingClock(),
): TestReceiver {
  const config = parseAlertmanagerConfig(
    `global: ${global}\nroute: {receiver: team}\nreceivers: [{name: team, ${integrations}}]`,
    { file: 'test.yml' },
  );
  const registry = new Registry();
  const notifiers = new Notifiers(config, {
    peers: peer && { list: () => ['peer'], attempt: (_, ...attempt) => peer.notifiers.attempt(...attempt) },
    clock,
    random: seededRandom(1),
    log: silentLogger,
    externalUrl: 'http://monitor.test',
    metrics: createAlertmanagerMetrics(registry),
  });
  context.after(() => notifiers.close());
  const retried: string[] = [];
  const onRetry = (message: string): void => {
    retried.push(message);
    receiver.onRetry?.();
  };
  const receiver: TestReceiver = {
    notifiers,
    registry,
    clock,
    retried,
    notify: (integration, labels = { alertname: 'A' }, signal = context.signal) =>
      notifiers.notify(request(integration, [labels].flat()), signal, receiver.receiverData ?? {}, {
        onRetry,
        stop: signal,
      }),
  };
  return receiver;
}
