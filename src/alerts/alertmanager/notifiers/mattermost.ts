/** Mattermost: posts to an incoming webhook. */
import { type Decoder, decode } from '../../../lib/config/index.ts';
import {
  atMostOne,
  integration,
  type NotifierConfig,
  named,
  type Pending,
  secretUrl,
} from '../config_common.ts';
import { type AttachmentField, attachmentField, expandFields } from './attachment_field.ts';
import { omitEmpty } from './encoding.ts';
import type { Notification } from './notification.ts';
import { type Notifier, secretValue } from './notifier.ts';

const { field, string, bool, list, optional } = decode;

interface MattermostAttachment {
  readonly fallback: string;
  readonly color: string;
  readonly pretext: string;
  readonly text: string;
  readonly authorName: string;
  readonly authorLink: string;
  readonly authorIcon: string;
  readonly title: string;
  readonly titleLink: string;
  readonly fields: readonly AttachmentField[];
  readonly thumbUrl: string;
  readonly footer: string;
  readonly footerIcon: string;
  readonly imageUrl: string;
}

export interface MattermostConfig extends NotifierConfig, MattermostAttachment {
  readonly webhookUrl: string;
  readonly webhookUrlFile: string;
  readonly channel: string;
  readonly username: string;
  readonly iconUrl: string;
  readonly iconEmoji: string;
  readonly attachments: readonly MattermostAttachment[];
  readonly type: string;
  readonly card: string | undefined;
  readonly priority:
    | {
        readonly priority: string;
        readonly requestedAck: boolean;
        readonly persistentNotifications: boolean;
      }
    | undefined;
}

const attachmentFields = {
  fallback: field('fallback', string),
  color: field('color', string),
  pretext: field('pretext', string),
  text: field('text', string),
  authorName: field('author_name', string),
  authorLink: field('author_link', string),
  authorIcon: field('author_icon', string),
  title: field('title', string),
  titleLink: field('title_link', string),
  fields: field('fields', list(attachmentField('Mattermost'))),
  thumbUrl: field('thumb_url', string),
  footer: field('footer', string),
  footerIcon: field('footer_icon', string),
  imageUrl: field('image_url', string),
};

const mattermostPriority = decode.object<NonNullable<MattermostConfig['priority']>>({
  priority: field('priority', string),
  requestedAck: field('requested_ack', bool),
  persistentNotifications: field('persistent_notifications', bool),
});

const mattermostProps = decode.section<{ readonly card: string }, string>(
  { card: field('card', string) },
  ({ card }) => card,
);

const mattermostConfig: Decoder<Pending<MattermostConfig>> = integration<MattermostConfig>({
  sendResolved: true,
  fields: {
    ...attachmentFields,
    webhookUrl: field('webhook_url', secretUrl),
    webhookUrlFile: field('webhook_url_file', string),
    channel: field('channel', string),
    username: field('username', string, named('mattermost.default.username')),
    color: field('color', string, named('mattermost.default.color')),
    text: field('text', string, named('mattermost.default.text')),
    title: field('title', string, named('mattermost.default.title')),
    titleLink: field('title_link', string, named('mattermost.default.titlelink')),
    fallback: field('fallback', string, named('mattermost.default.fallback')),
    iconUrl: field('icon_url', string),
    iconEmoji: field('icon_emoji', string),
    attachments: field('attachments', list(decode.object<MattermostAttachment>(attachmentFields))),
    type: field('type', string),
    card: field('props', optional(mattermostProps)),
    priority: field('priority', optional(mattermostPriority)),
  },
  check(own, report) {
    atMostOne(own.webhookUrl, own.webhookUrlFile, 'webhook_url & webhook_url_file', report);
  },
  inherit(own, global, report) {
    if (own.webhookUrl !== '' || own.webhookUrlFile !== '') return own;
    if (global.mattermostWebhookUrl === '' && global.mattermostWebhookUrlFile === '') {
      report('missing webhook_url or webhook_url_file on mattermost_config');
    }
    return {
      ...own,
      webhookUrl: global.mattermostWebhookUrl,
      webhookUrlFile: global.mattermostWebhookUrlFile,
    };
  },
});

const textLengthMax = 16_383;

async function expandAttachment(
  attachment: MattermostAttachment,
  notification: Notification,
): Promise<object> {
  const { fallback, color, pretext, text, title, footer } = attachment;
  const texts = await notification.texts({
    fallback,
    color,
    pretext,
    footer,
    author_name: attachment.authorName,
    author_link: attachment.authorLink,
    author_icon: attachment.authorIcon,
    title_link: attachment.titleLink,
    thumb_url: attachment.thumbUrl,
    footer_icon: attachment.footerIcon,
    image_url: attachment.imageUrl,
  });
  return omitEmpty({
    ...texts,
    text: await notification.text(text),
    title: await notification.title(title),
    fields: await expandFields(attachment.fields, undefined, notification),
  });
}

/** Drops the options that Mattermost does not allow at the priority. */
async function expandPriority(
  { priority }: MattermostConfig,
  notification: Notification,
): Promise<object | undefined> {
  if (!priority?.priority) return undefined;
  const level = (await notification.optional(priority.priority)).toLowerCase();
  const isRaised = level === 'urgent' || level === 'important';
  return omitEmpty({
    priority: isRaised ? level : 'standard',
    requested_ack: priority.requestedAck && isRaised,
    persistent_notifications: priority.persistentNotifications && level === 'urgent',
  });
}

export const mattermost: Notifier<MattermostConfig> = {
  decoder: () => mattermostConfig,
  async send(config, notification, http) {
    // Without `attachments`, the top-level fields form the only attachment.
    const hasAttachments = config.attachments.length > 0;
    const attachments: readonly MattermostAttachment[] = hasAttachments ? config.attachments : [config];
    const { channel, username, type, card } = config;
    await http.request({
      url: await secretValue(config.webhookUrl, config.webhookUrlFile, 'webhook_url_file'),
      json: omitEmpty({
        text: hasAttachments ? await notification.text(config.text, textLengthMax) : '',
        ...(await notification.texts({
          channel,
          username,
          type,
          icon_url: config.iconUrl,
          icon_emoji: config.iconEmoji,
        })),
        attachments: await Promise.all(attachments.map((each) => expandAttachment(each, notification))),
        props: card ? omitEmpty(await notification.texts({ card })) : undefined,
        priority: await expandPriority(config, notification),
      }),
    });
  },
};
