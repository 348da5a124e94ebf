/** The secret URL of the chat services that take a webhook, which is given inline or in a file. */
import { decode, type Fields, type Report } from '../../../lib/config/index.ts';
import { exactlyOne, secretUrl } from '../config_common.ts';
import { secretValue } from './notifier.ts';

export interface WebhookUrl {
  readonly webhookUrl: string;
  readonly webhookUrlFile: string;
}

export const webhookUrlFields: Fields<WebhookUrl> = {
  webhookUrl: decode.field('webhook_url', secretUrl),
  webhookUrlFile: decode.field('webhook_url_file', decode.string),
};

export const checkWebhookUrl = (own: WebhookUrl, report: Report): void =>
  exactlyOne(own.webhookUrl, own.webhookUrlFile, 'webhook_url', 'webhook_url_file', report);

export const webhookUrlOf = (config: WebhookUrl): Promise<string> =>
  secretValue(config.webhookUrl, config.webhookUrlFile, 'webhook_url_file');
