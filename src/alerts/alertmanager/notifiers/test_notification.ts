/** Sends a test notification through every integration of a receiver, once and without retries. */
import { randomUUID } from 'node:crypto';
import { type Clock, errorText, type Logger } from '../../../lib/base/index.ts';
import type { AllowedHosts } from '../../../lib/http/index.ts';
import type { Labels } from '../../../lib/model/index.ts';
import { fingerprint } from '../fingerprint.ts';
import { labelSetText } from '../matchers.ts';
import { notifiersOf, type Receiver } from '../receivers.ts';
import type { AlertmanagerConfig } from '../whole_config.ts';
import { Notification, type NotificationInput } from './notification.ts';
import { createPostClient } from './post_client.ts';
import { ServiceHttp } from './service_http.ts';
import { TeamGuard } from './team_guard.ts';
import { NotificationTemplates } from './templates.ts';

export interface TestNotification {
  readonly labels: Labels;
  readonly annotations: Readonly<Record<string, string>>;
  readonly teamHosts?: AllowedHosts;
  readonly resolved: boolean;
  readonly externalUrl: string;
  readonly clock: Clock;
  readonly log: Logger;
  readonly signal: AbortSignal;
}

export interface TestResult {
  /** For example `slack[0]`. */
  readonly name: string;
  readonly responses: readonly string[];
  readonly error: string | undefined;
}

function testInput(receiver: string, integration: string, test: TestNotification): NotificationInput {
  const { labels, annotations, resolved } = test;
  const nowMs = test.clock.nowMs();
  const alert = {
    fingerprint: fingerprint(labels),
    labels: labels.toRecord(),
    annotations,
    startsAtMs: nowMs,
    endsAtMs: resolved ? nowMs : undefined,
    generatorUrl: test.externalUrl,
  };
  return {
    receiver,
    integration,
    key: randomUUID(),
    reason: resolved ? 'all alerts resolved' : 'first notification',
    // No route has this key, so a test never updates or resolves a real incident.
    groupKey: `test:${labelSetText(labels)}`,
    groupLabels: alert.labels,
    alerts: [alert],
    omitted: 0,
  };
}

/** Returns one promise per integration; they run concurrently and never reject. */
export function sendTestNotification(
  config: AlertmanagerConfig,
  receiver: Receiver,
  test: TestNotification,
): Promise<TestResult>[] {
  const templates = new NotificationTemplates(config.templateFiles ?? [], () => test.clock.nowMs());
  const guard = receiver.team && new TeamGuard(receiver.team, test.clock, test.teamHosts);
  return notifiersOf(receiver).map(async ({ integration, index, notifier, config: settings }) => {
    const responses: string[] = [];
    let templateError: string | undefined;
    const describe = (cause: unknown): string => errorText(guard?.redacted(cause) ?? cause);
    const context = {
      ...test,
      templates: guard?.templates() ?? templates,
      allowedHosts: guard?.allowedHosts,
      receiverData: {},
      onResponse: (text: string) => responses.push(text),
      onTemplateError: (cause: unknown) => {
        templateError ??= `a template failed, so plain text was sent instead: ${describe(cause)}`;
      },
    };
    const notification = new Notification(testInput(receiver.name, integration, test), 0, context);
    const client = createPostClient(settings.httpConfig ?? config.global.httpConfig, guard?.allowedHosts);
    const http = new ServiceHttp(client, notification, settings.timeoutMs ?? 0);
    const error = await notifier.send(settings, notification, http).then(() => templateError, describe);
    await client.close();
    return { name: `${integration}[${index}]`, responses, error };
  });
}
