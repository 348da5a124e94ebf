/** Microsoft Teams workflows: posts an adaptive card. */
import { type Decoder, decode } from '../../../lib/config/index.ts';
import {
  exactlyOne,
  integration,
  type NotifierConfig,
  named,
  type Pending,
  secretUrl,
} from '../config_common.ts';
import { type Notifier, secretValue } from './notifier.ts';

const { field, string } = decode;

export interface MsTeamsV2Config extends NotifierConfig {
  readonly webhookUrl: string;
  readonly webhookUrlFile: string;
  readonly title: string;
  readonly text: string;
}

const msTeamsV2Config: Decoder<Pending<MsTeamsV2Config>> = integration<MsTeamsV2Config>({
  sendResolved: true,
  fields: {
    webhookUrl: field('webhook_url', secretUrl),
    webhookUrlFile: field('webhook_url_file', string),
    title: field('title', string, named('msteamsv2.default.title')),
    text: field('text', string, named('msteamsv2.default.text')),
  },
  check(own, report) {
    exactlyOne(own.webhookUrl, own.webhookUrlFile, 'webhook_url', 'webhook_url_file', report);
  },
});

export const msteamsv2: Notifier<MsTeamsV2Config> = {
  decoder: () => msTeamsV2Config,
  async send(config, notification, http) {
    const block = async (template: string) => ({
      type: 'TextBlock',
      text: await notification.text(template),
      wrap: true,
    });
    const color = notification.isFiring ? 'Attention' : 'Good';
    const content = {
      $schema: 'http://adaptivecards.io/schemas/adaptive-card.json',
      type: 'AdaptiveCard',
      version: '1.2',
      body: [
        { ...(await block(config.title)), weight: 'Bolder', size: 'Medium', style: 'heading', color },
        await block(config.text),
      ],
      msteams: { width: 'full' },
    };
    await http.request({
      url: await secretValue(config.webhookUrl, config.webhookUrlFile, 'webhook_url_file'),
      json: {
        type: 'message',
        attachments: [{ contentType: 'application/vnd.microsoft.card.adaptive', contentUrl: null, content }],
      },
    });
  },
};
