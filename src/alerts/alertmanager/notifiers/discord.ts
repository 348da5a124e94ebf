/** Discord: posts one embed to a webhook. */
import { type Decoder, decode } from '../../../lib/config/index.ts';
import {
  exactlyOne,
  integration,
  type NotifierConfig,
  named,
  type Pending,
  secretUrl,
} from '../config_common.ts';
import { omitEmpty } from './encoding.ts';
import { type Notifier, secretValue } from './notifier.ts';

const { field, string } = decode;

export interface DiscordConfig extends NotifierConfig {
  readonly webhookUrl: string;
  readonly webhookUrlFile: string;
  readonly content: string;
  readonly title: string;
  readonly message: string;
  readonly username: string;
  readonly avatarUrl: string;
}

const discordConfig: Decoder<Pending<DiscordConfig>> = integration<DiscordConfig>({
  sendResolved: true,
  fields: {
    webhookUrl: field('webhook_url', secretUrl),
    webhookUrlFile: field('webhook_url_file', string),
    content: field('content', string),
    title: field('title', string, named('discord.default.title')),
    message: field('message', string, named('discord.default.message')),
    username: field('username', string),
    avatarUrl: field('avatar_url', string),
  },
  check(own, report) {
    exactlyOne(own.webhookUrl, own.webhookUrlFile, 'webhook_url', 'webhook_url_file', report);
  },
});

const contentLengthMax = 2000;
const titleLengthMax = 256;
const descriptionLengthMax = 4096;
const red = 0x992d22;
const green = 0x2ecc71;

export const discord: Notifier<DiscordConfig> = {
  decoder: () => discordConfig,
  async send(config, notification, http) {
    const embed = {
      title: await notification.text(config.title, titleLengthMax),
      description: await notification.text(config.message, descriptionLengthMax),
      color: notification.isFiring ? red : green,
    };
    await http.request({
      url: await secretValue(config.webhookUrl, config.webhookUrlFile, 'webhook_url_file'),
      json: {
        content: await notification.text(config.content, contentLengthMax),
        embeds: [embed],
        ...omitEmpty({ username: config.username, avatar_url: config.avatarUrl }),
      },
    });
  },
};
