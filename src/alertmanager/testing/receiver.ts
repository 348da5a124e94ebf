/** The notifiers of one receiver, configured from YAML, with retry pauses that take no time. */
import type { TestContext } from 'node:test';
import { type Clock, Registry, seededRandom, silentLogger, systemClock } from '../../base/index.ts';
import { parseAlertmanagerConfig } from '../config.ts';
import type { NotifyFailure, NotifyRequest } from '../effects.ts';
import { createAlertmanagerMetrics } from '../metrics.ts';
import { Notifiers } from '../notifiers/notifiers.ts';

const deadlineMs = 120_000;
const clock: Clock = {
  nowMs: () => 0,
  monotonicMs: () => 0,
  after: (delayMs, run) => systemClock.after(delayMs === deadlineMs ? delayMs : 0, run),
};

export interface TestReceiver {
  readonly notifiers: Notifiers;
  readonly registry: Registry;
  /** The errors of attempts that were retried. */
  readonly retried: string[];
  notify(
    integration: string,
    labels?: Record<string, string>,
    signal?: AbortSignal,
  ): Promise<NotifyFailure | undefined>;
}

function request(integration: string, labels: Record<string, string>): NotifyRequest {
  const alerts = [
    { fingerprint: 'f', labels, annotations: {}, startsAtMs: 0, endsAtMs: undefined, generatorUrl: '' },
  ];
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
export function testReceiver(context: TestContext, integrations: string): TestReceiver {
  const config = parseAlertmanagerConfig(
    `route: {receiver: team}\nreceivers: [{name: team, ${integrations}}]`,
    { file: 'test.yml' },
  );
  const registry = new Registry();
  const notifiers = new Notifiers(config, {
    clock,
    random: seededRandom(1),
    log: silentLogger,
    externalUrl: 'http://monitor.test',
    metrics: createAlertmanagerMetrics(registry),
  });
  context.after(() => notifiers.close());
  const retried: string[] = [];
  return {
    notifiers,
    registry,
    retried,
    notify: (integration, labels = { alertname: 'A' }, signal = context.signal) =>
      notifiers.notify(
        request(integration, labels),
        signal,
        {},
        { onRetry: (message) => retried.push(message), stop: signal },
      ),
  };
}
