/** One notification as an integration sees it: its data, and template expansion over that data. */
import { createHash } from 'node:crypto';
import type { Clock, Logger } from '../../../lib/base/index.ts';
import type { AllowedHosts } from '../../../lib/http/index.ts';
import { exceededLimit, type TemplateStruct } from '../../../lib/template/index.ts';
import { type NotificationPayload, notificationPayload, type PayloadInput } from '../payload.ts';
import { truncateCharacters } from './encoding.ts';
import { plainMessage } from './plain_message.ts';
import { templateData } from './template_data.ts';
import type { TemplateExpander } from './templates.ts';

export interface NotificationInput extends PayloadInput {
  readonly integration: string;
  /** The idempotency key. */
  readonly key: string;
}

export interface NotificationContext {
  readonly clock: Clock;
  readonly log: Logger;
  readonly externalUrl: string;
  readonly templates: TemplateExpander;
  readonly signal: AbortSignal;
  readonly receiverData: Record<string, string>;
  /** Set for a team's receiver. */
  readonly allowedHosts?: AllowedHosts | undefined;
  readonly onResponse?: (text: string) => void;
}

export class Notification {
  readonly payload: NotificationPayload;
  readonly idempotencyKey: string;
  readonly clock: Clock;
  readonly signal: AbortSignal;
  /** Kept in the notification log from one notification of an incident to the next. */
  readonly receiverData: Record<string, string>;
  readonly #input: NotificationInput;
  readonly #context: NotificationContext;
  /** Retries reuse the output, which is expensive for large groups. */
  readonly #expanded = new Map<string, string>();
  #data: TemplateStruct | undefined;

  constructor(input: NotificationInput, maxAlerts: number, context: NotificationContext) {
    this.payload = notificationPayload(input, context.externalUrl, maxAlerts);
    this.idempotencyKey = input.key;
    this.clock = context.clock;
    this.signal = context.signal;
    this.receiverData = context.receiverData;
    this.#input = input;
    this.#context = context;
  }

  get allowedHosts(): AllowedHosts | undefined {
    return this.#context.allowedHosts;
  }

  get isFiring(): boolean {
    return this.payload.status === 'firing';
  }

  /** The deduplication key. It equals Alertmanager's, so incidents that are open during a migration still resolve. */
  get groupHash(): string {
    return createHash('sha256').update(this.payload.groupKey).digest('hex');
  }

  async text(template: string, lengthMax: number = Number.POSITIVE_INFINITY): Promise<string> {
    return this.truncate(
      template.includes('{{') ? await this.#expand(template, 'text') : template,
      lengthMax,
    );
  }

  /** Expands every value of a record. */
  async texts<Key extends string>(templates: Readonly<Record<Key, string>>): Promise<Record<Key, string>> {
    const entries: [string, string][] = [];
    for (const [name, template] of Object.entries<string>(templates))
      entries.push([name, await this.text(template)]);
    return Object.fromEntries(entries) as Record<Key, string>;
  }

  /** Values are escaped for their position in the HTML. */
  html(template: string): Promise<string> {
    return this.#expand(template, 'html');
  }

  /** Expands a template as if the group had only `count` alerts, firing ones first. Status and common labels stay. */
  expandFirst(count: number, template: string, format: 'text' | 'html'): Promise<string> {
    const { alerts } = this.#input;
    const firingFirst = alerts.toSorted(
      (a, b) => Number(a.endsAtMs !== undefined) - Number(b.endsAtMs !== undefined),
    );
    const data = templateData(this.payload, firingFirst.slice(0, count));
    return this.#execute(template, format, data);
  }

  truncate(text: string, lengthMax: number): string {
    const truncated = truncateCharacters(text, lengthMax);
    if (truncated !== text) this.warnTruncated(lengthMax);
    return truncated;
  }

  warnTruncated(limit: number): void {
    this.warn("Truncated a notification to the service's size limit", { limit });
  }

  warn(message: string, fields: Readonly<Record<string, unknown>>): void {
    const { receiver, integration, groupKey } = this.#input;
    this.#context.log.warn({ receiver, integration, groupKey, ...fields }, message);
  }

  /** Reports a successful response of the service. */
  onResponse(text: string): void {
    this.#context.onResponse?.(text);
  }

  async #expand(template: string, format: 'text' | 'html'): Promise<string> {
    this.#data ??= templateData(this.payload, this.#input.alerts.slice(0, this.payload.alerts.length));
    const key = format + template;
    const output = this.#expanded.get(key) ?? (await this.#execute(template, format, this.#data));
    this.#expanded.set(key, output);
    return output;
  }

  #execute(template: string, format: 'text' | 'html', data: TemplateStruct): Promise<string> {
    const { routeLabels = {} } = this.payload;
    const routeLabel = (name: string): string =>
      (Object.hasOwn(routeLabels, name) && routeLabels[name]) || '';
    return this.#context.templates
      .expand(template, format, data, this.signal, routeLabel)
      .catch((error: unknown) => {
        const err = exceededLimit(error);
        if (err === undefined) throw error;
        this.warn('A notification template exceeded a limit; sending a plain message instead', { err });
        return plainMessage(this.payload, format, err);
      });
  }
}
