/** Webhook: posts the version 4 message, or a configured payload whose strings are templates. */
import { type Decoder, decode } from '../../../lib/config/index.ts';
import {
  exactlyOne,
  integration,
  type NotifierConfig,
  type Pending,
  templateUrl,
  type ValidateTemplate,
} from '../config_common.ts';
import { type Notifier, secretValue } from './notifier.ts';
import { expandValue } from './structured_value.ts';

const { field, string, uint, goDuration } = decode;

export interface WebhookConfig extends NotifierConfig {
  /** May be a template. Empty when `urlFile` is set. */
  readonly url: string;
  readonly urlFile: string;
  /** 0: all alerts of the group are sent. */
  readonly maxAlerts: number;
  /** 0: no timeout of its own. */
  readonly timeoutMs: number;
  /** The body's own template tree, or undefined for the standard payload. */
  readonly payload: unknown;
}

function webhookConfig(validateTemplate: ValidateTemplate): Decoder<Pending<WebhookConfig>> {
  return integration<WebhookConfig>({
    sendResolved: true,
    fields: {
      url: field('url', templateUrl(validateTemplate)),
      urlFile: field('url_file', string),
      maxAlerts: field('max_alerts', uint),
      timeoutMs: field('timeout', goDuration),
      payload: field('payload', decode.anyValue),
    },
    check: (own, report) => exactlyOne(own.url, own.urlFile, 'url', 'url_file', report),
  });
}

/** Lets a receiver recognise a notification that is repeated after a crash. */
export const idempotencyHeader = 'X-Torchring-Idempotency-Key';

export const webhook: Notifier<WebhookConfig> = {
  decoder: webhookConfig,
  async send(config, notification, http) {
    await http.request({
      url: await notification.address(await secretValue(config.url, config.urlFile, 'url_file')),
      json:
        config.payload === undefined ? notification.payload : await expandValue(config.payload, notification),
      headers: { [idempotencyHeader]: notification.idempotencyKey },
    });
  },
};
