/** Rocket.Chat: posts one attachment through the REST API. */
import { type Decoder, decode } from '../../../lib/config/index.ts';
import {
  httpUrl,
  integration,
  type NotifierConfig,
  named,
  type Pending,
  withSlash,
} from '../config_common.ts';
import { type AttachmentField, expandFields } from './attachment_field.ts';
import { omitEmpty } from './encoding.ts';
import type { Notification } from './notification.ts';
import { type Notifier, secretValue } from './notifier.ts';
import { parseResponse, rejected } from './response.ts';

const { field, string, secret, bool, list, optional } = decode;

interface RocketchatAction {
  readonly type: string;
  readonly text: string;
  readonly url: string;
  readonly imageUrl: string;
  readonly isWebView: boolean;
  readonly webviewHeightRatio: string;
  readonly msg: string;
  readonly msgInChatWindow: boolean;
  readonly msgProcessingType: string;
}

export interface RocketchatConfig extends NotifierConfig {
  readonly apiUrl: string;
  readonly tokenId: string | undefined;
  readonly tokenIdFile: string;
  readonly token: string | undefined;
  readonly tokenFile: string;
  readonly channel: string;
  readonly color: string;
  readonly title: string;
  readonly titleLink: string;
  readonly text: string;
  readonly messageText: string | undefined;
  readonly fields: readonly AttachmentField[];
  readonly shortFields: boolean;
  readonly emoji: string;
  readonly iconUrl: string;
  readonly imageUrl: string;
  readonly thumbUrl: string;
  readonly linkNames: boolean;
  readonly actions: readonly RocketchatAction[];
}

// Alertmanager gives these two no YAML names of their own: the library lowercases the Go field's name.
const rocketchatField = decode.object<AttachmentField>({
  short: field('short', optional(bool)),
  title: field('title', string),
  value: field('value', string),
});

const rocketchatAction = decode.object<RocketchatAction>({
  type: field('type', string),
  text: field('text', string),
  url: field('url', string),
  imageUrl: field('imageurl', string),
  isWebView: field('iswebview', bool),
  webviewHeightRatio: field('webviewheightratio', string),
  msg: field('msg', string),
  msgInChatWindow: field('msginchatwindow', bool),
  msgProcessingType: field('msgprocessingtype', string),
});

const rocketchatConfig: Decoder<Pending<RocketchatConfig>> = integration<RocketchatConfig>({
  sendResolved: false,
  fields: {
    apiUrl: field('api_url', httpUrl),
    tokenId: field('token_id', optional(secret)),
    tokenIdFile: field('token_id_file', string),
    token: field('token', optional(secret)),
    tokenFile: field('token_file', string),
    channel: field('channel', string),
    color: field('color', string, '{{ if eq .Status "firing" }}red{{ else }}green{{ end }}'),
    title: field('title', string, named('rocketchat.default.title')),
    titleLink: field('title_link', string, named('rocketchat.default.titlelink')),
    text: field('text', string, named('rocketchat.default.text')),
    messageText: field('message_text', optional(string)),
    fields: field('fields', list(rocketchatField)),
    shortFields: field('short_fields', bool),
    emoji: field('emoji', string, named('rocketchat.default.emoji')),
    iconUrl: field('icon_url', string, named('rocketchat.default.iconurl')),
    imageUrl: field('image_url', string),
    thumbUrl: field('thumb_url', string),
    linkNames: field('link_names', bool),
    actions: field('actions', list(rocketchatAction)),
  },
  check(own, report) {
    if (own.token !== undefined && own.tokenFile !== '') {
      report('at most one of token & token_file must be configured', 'token_file');
    }
    if (own.tokenId !== undefined && own.tokenIdFile !== '') {
      report('at most one of token_id & token_id_file must be configured', 'token_id_file');
    }
  },
  inherit(own, global, report) {
    const tokenId = own.tokenId ?? global.rocketchatTokenId;
    const tokenIdFile = own.tokenIdFile || global.rocketchatTokenIdFile;
    const token = own.token ?? global.rocketchatToken;
    const tokenFile = own.tokenFile || global.rocketchatTokenFile;
    if (tokenId === undefined && tokenIdFile === '') {
      report('no global Rocketchat TokenID set either inline or in a file');
    }
    if (token === undefined && tokenFile === '') {
      report('no global Rocketchat Token set either inline or in a file');
    }
    const apiUrl = own.apiUrl || global.rocketchatApiUrl;
    return { ...own, apiUrl, tokenId, tokenIdFile, token, tokenFile };
  },
});

const titleLengthMax = 1024;

async function attachment(config: RocketchatConfig, notification: Notification): Promise<object> {
  const button = async ({ text, url, msg }: RocketchatAction) => ({
    type: 'button',
    ...omitEmpty(await notification.texts({ text, url, msg })),
    is_webview: false,
    msg_in_chat_window: false,
  });
  return omitEmpty({
    title: await notification.title(config.title, titleLengthMax),
    text: await notification.text(config.text),
    ...(await notification.texts({
      title_link: config.titleLink,
      image_url: config.imageUrl,
      thumb_url: config.thumbUrl,
      color: config.color,
    })),
    fields: await expandFields(config.fields, config.shortFields, notification),
    actions: await Promise.all(config.actions.map(button)),
  });
}

export const rocketchat: Notifier<RocketchatConfig> = {
  decoder: () => rocketchatConfig,
  ignoredFields: (config) => (config.linkNames ? [['link_names', 'it is not sent to Rocket.Chat']] : []),
  async send(config, notification, http) {
    // With a token from `global` and a file from the receiver, or the reverse, Alertmanager uses the file.
    const fileFirst = (inline: string | undefined, file: string, name: string) =>
      secretValue(file === '' ? (inline ?? '') : '', file, name);
    const response = await http.request({
      url: `${withSlash(config.apiUrl)}api/v1/chat.postMessage`,
      headers: {
        'x-auth-token': await fileFirst(config.token, config.tokenFile, 'token_file'),
        'x-user-id': await fileFirst(config.tokenId, config.tokenIdFile, 'token_id_file'),
      },
      json: {
        ...omitEmpty(
          await notification.texts({
            channel: config.channel,
            emoji: config.emoji,
            avatar: config.iconUrl,
            text: config.messageText ?? '',
          }),
        ),
        attachments: [await attachment(config, notification)],
      },
    });
    if (parseResponse<{ success: boolean }>(response).success !== true) throw rejected(response);
  },
};
