/** Microsoft Teams workflows: posts an adaptive card. */
import { type Decoder, decode } from '../../../lib/config/index.ts';
import { integration, type NotifierConfig, named, type Pending } from '../config_common.ts';
import type { Notifier } from './notifier.ts';
import { checkWebhookUrl, type WebhookUrl, webhookUrlFields, webhookUrlOf } from './webhook_url.ts';

const { field, string } = decode;

export interface MsTeamsV2Config extends NotifierConfig, WebhookUrl {
  readonly title: string;
  readonly text: string;
}

const msTeamsV2Config: Decoder<Pending<MsTeamsV2Config>> = integration<MsTeamsV2Config>({
  sendResolved: true,
  fields: {
    ...webhookUrlFields,
    title: field('title', string, named('msteamsv2.default.title')),
    text: field('text', string, named('msteamsv2.default.text')),
  },
  check: checkWebhookUrl,
});

export const msteamsv2: Notifier<MsTeamsV2Config> = {
  decoder: () => msTeamsV2Config,
  async send(config, notification, http) {
    const block = (text: string) => ({ type: 'TextBlock', text, wrap: true });
    const color = notification.isFiring ? 'Attention' : 'Good';
    const content = {
      $schema: 'http://adaptivecards.io/schemas/adaptive-card.json',
      type: 'AdaptiveCard',
      version: '1.2',
      body: [
        {
          ...block(await notification.title(config.title)),
          weight: 'Bolder',
          size: 'Medium',
          style: 'heading',
          color,
        },
        block(await notification.text(config.text)),
      ],
      msteams: { width: 'full' },
    };
    await http.request({
      url: await webhookUrlOf(config),
      json: {
        type: 'message',
        attachments: [{ contentType: 'application/vnd.microsoft.card.adaptive', contentUrl: null, content }],
      },
    });
  },
};
