/** Discord: posts one embed to a webhook. */
import { type Decoder, decode } from '../../../lib/config/index.ts';
import { integration, type NotifierConfig, named, type Pending } from '../config_common.ts';
import { omitEmpty } from './encoding.ts';
import type { Notifier } from './notifier.ts';
import { checkWebhookUrl, type WebhookUrl, webhookUrlFields, webhookUrlOf } from './webhook_url.ts';

const { field, string } = decode;

export interface DiscordConfig extends NotifierConfig, WebhookUrl {
  readonly content: string;
  readonly title: string;
  readonly message: string;
  readonly username: string;
  readonly avatarUrl: string;
}

const discordConfig: Decoder<Pending<DiscordConfig>> = integration<DiscordConfig>({
  sendResolved: true,
  fields: {
    ...webhookUrlFields,
    content: field('content', string),
    title: field('title', string, named('discord.default.title')),
    message: field('message', string, named('discord.default.message')),
    username: field('username', string),
    avatarUrl: field('avatar_url', string),
  },
  check: checkWebhookUrl,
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
      title: await notification.title(config.title, titleLengthMax),
      description: await notification.text(config.message, descriptionLengthMax),
      color: notification.isFiring ? red : green,
    };
    await http.request({
      url: await webhookUrlOf(config),
      json: {
        content: await notification.title(config.content, contentLengthMax),
        embeds: [embed],
        ...omitEmpty({ username: config.username, avatar_url: config.avatarUrl }),
      },
    });
  },
};
