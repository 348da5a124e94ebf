/** Microsoft Teams connectors: posts a message card. */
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

export interface MsTeamsConfig extends NotifierConfig {
  readonly webhookUrl: string;
  readonly webhookUrlFile: string;
  readonly title: string;
  readonly summary: string;
  readonly text: string;
}

const msTeamsConfig: Decoder<Pending<MsTeamsConfig>> = integration<MsTeamsConfig>({
  sendResolved: true,
  fields: {
    webhookUrl: field('webhook_url', secretUrl),
    webhookUrlFile: field('webhook_url_file', string),
    title: field('title', string, named('msteams.default.title')),
    summary: field('summary', string, named('msteams.default.summary')),
    text: field('text', string, named('msteams.default.text')),
  },
  check(own, report) {
    exactlyOne(own.webhookUrl, own.webhookUrlFile, 'webhook_url', 'webhook_url_file', report);
  },
});

const red = '8C1A1A';
const green = '2DC72D';

export const msteams: Notifier<MsTeamsConfig> = {
  decoder: () => msTeamsConfig,
  async send({ webhookUrl, webhookUrlFile, title, summary, text }, notification, http) {
    await http.request({
      url: await secretValue(webhookUrl, webhookUrlFile, 'webhook_url_file'),
      json: {
        '@context': 'http://schema.org/extensions',
        type: 'MessageCard',
        ...(await notification.texts({ title, summary, text })),
        themeColor: notification.isFiring ? red : green,
      },
    });
  },
};
