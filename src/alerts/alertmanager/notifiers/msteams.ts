/** Microsoft Teams connectors: posts a message card. */
import { type Decoder, decode } from '../../../lib/config/index.ts';
import { integration, type NotifierConfig, named, type Pending } from '../config_common.ts';
import type { Notifier } from './notifier.ts';
import { checkWebhookUrl, type WebhookUrl, webhookUrlFields, webhookUrlOf } from './webhook_url.ts';

const { field, string } = decode;

export interface MsTeamsConfig extends NotifierConfig, WebhookUrl {
  readonly title: string;
  readonly summary: string;
  readonly text: string;
}

const msTeamsConfig: Decoder<Pending<MsTeamsConfig>> = integration<MsTeamsConfig>({
  sendResolved: true,
  fields: {
    ...webhookUrlFields,
    title: field('title', string, named('msteams.default.title')),
    summary: field('summary', string, named('msteams.default.summary')),
    text: field('text', string, named('msteams.default.text')),
  },
  check: checkWebhookUrl,
});

const red = '8C1A1A';
const green = '2DC72D';

export const msteams: Notifier<MsTeamsConfig> = {
  decoder: () => msTeamsConfig,
  async send(config, notification, http) {
    const { title, summary, text } = config;
    await http.request({
      url: await webhookUrlOf(config),
      json: {
        '@context': 'http://schema.org/extensions',
        type: 'MessageCard',
        title: await notification.title(title),
        summary: await notification.title(summary),
        text: await notification.text(text),
        themeColor: notification.isFiring ? red : green,
      },
    });
  },
};
