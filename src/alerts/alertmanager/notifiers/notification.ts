/**
 * One notification as an integration sees it: its data, and template expansion over that data. A template that fails
 * must not cost the page, so each kind of field has a substitute. Only an address has none.
 */
import { createHash } from 'node:crypto';
import { type Clock, errorText, type Logger } from '../../../lib/base/index.ts';
import type { AllowedHosts } from '../../../lib/http/index.ts';
import type { TemplateStruct } from '../../../lib/template/index.ts';
import { type NotificationPayload, notificationPayload, type PayloadInput } from '../payload.ts';
import { truncateCharacters } from './encoding.ts';
import { plainMessage, plainTitle } from './plain_message.ts';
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
  /** A template failed, and its substitute is sent. */
  readonly onTemplateError?: (error: unknown) => void;
}

type Format = 'text' | 'html';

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
  readonly #expanded = new Map<string, Promise<string>>();
  #data: TemplateStruct | undefined;
  /** A substitute is not written in the markup that the receiver is configured for. */
  hasSubstitute = false;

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

  /** The body of a message. Its substitute lists the alerts. */
  async text(template: string, lengthMax: number = Number.POSITIVE_INFINITY): Promise<string> {
    return this.truncate(await this.#orPlainMessage(this.#expand(template, 'text'), 'text'), lengthMax);
  }

  /** A body whose values are escaped for their position in the HTML. */
  html(template: string): Promise<string> {
    return this.#orPlainMessage(this.#expand(template, 'html'), 'html');
  }

  /** A title or a subject. Its substitute is one line. */
  async title(template: string, lengthMax: number = Number.POSITIVE_INFINITY): Promise<string> {
    const title = await this.#or(this.#expand(template, 'text'), () => plainTitle(this.payload));
    return this.truncate(title, lengthMax);
  }

  /** A field that the message can do without, such as a color or a link. */
  optional(template: string, substitute = ''): Promise<string> {
    return this.#or(this.#expand(template, 'text'), () => substitute);
  }

  /** Expands every value of a record as an optional field. */
  async texts<Key extends string>(templates: Readonly<Record<Key, string>>): Promise<Record<Key, string>> {
    const entries: [string, string][] = [];
    for (const [name, template] of Object.entries<string>(templates))
      entries.push([name, await this.optional(template)]);
    return Object.fromEntries(entries) as Record<Key, string>;
  }

  /** A destination or a key. Rejects if the template fails, which fails the notification. */
  address(template: string): Promise<string> {
    return this.#expand(template, 'text');
  }

  /** Expands a template as if the group had only `count` alerts, firing ones first. Status and common labels stay. */
  expandFirst(count: number, template: string, format: Format): Promise<string> {
    const { alerts } = this.#input;
    const firingFirst = alerts.toSorted(
      (a, b) => Number(a.endsAtMs !== undefined) - Number(b.endsAtMs !== undefined),
    );
    const data = templateData(this.payload, firingFirst.slice(0, count));
    return this.#orPlainMessage(this.#execute(template, format, data), format);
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

  async #expand(template: string, format: Format): Promise<string> {
    if (format === 'text' && !template.includes('{{')) return template;
    this.#data ??= templateData(this.payload, this.#input.alerts.slice(0, this.payload.alerts.length));
    const data = this.#data;
    return this.#expanded.getOrInsertComputed(format + template, () => this.#execute(template, format, data));
  }

  /** A template with a syntax error throws at once, and `async` turns that into a rejection. */
  async #execute(template: string, format: Format, data: TemplateStruct): Promise<string> {
    const { routeLabels = {} } = this.payload;
    const routeLabel = (name: string): string =>
      (Object.hasOwn(routeLabels, name) && routeLabels[name]) || '';
    return this.#context.templates.expand(template, format, data, this.signal, routeLabel);
  }

  #orPlainMessage(output: Promise<string>, format: Format): Promise<string> {
    return this.#or(output, (reason) => plainMessage(this.payload, format, reason));
  }

  #or(output: Promise<string>, substitute: (reason: string) => string): Promise<string> {
    return output.catch((error: unknown) => {
      if (this.signal.aborted) throw error;
      this.hasSubstitute = true;
      this.#context.onTemplateError?.(error);
      return substitute(errorText(error));
    });
  }
}
