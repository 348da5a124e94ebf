/** Slack: incoming webhooks and the chat API, which can also update an incident's first message or reply to it. */
import { type Decoder, decode } from '../../../lib/config/index.ts';
import {
  atMostOne,
  httpUrl,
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
import { parseResponse, rejected } from './response.ts';
import type { ServiceHttp } from './service_http.ts';

const { field, string, secret, bool, goDuration, list, optional } = decode;

interface SlackConfirmation {
  readonly text: string;
  readonly title: string;
  readonly okText: string;
  readonly dismissText: string;
}

interface SlackAction {
  readonly type: string;
  readonly text: string;
  readonly url: string;
  readonly style: string;
  readonly name: string;
  readonly value: string;
  readonly confirm: SlackConfirmation | undefined;
}

export interface SlackConfig extends NotifierConfig {
  readonly apiUrl: string;
  readonly apiUrlFile: string;
  readonly appToken: string;
  readonly appTokenFile: string;
  readonly appUrl: string;
  readonly channel: string;
  readonly username: string;
  readonly color: string;
  readonly title: string;
  readonly titleLink: string;
  readonly pretext: string;
  readonly text: string;
  readonly messageText: string;
  readonly fields: readonly AttachmentField[];
  readonly shortFields: boolean;
  readonly footer: string;
  readonly fallback: string;
  readonly callbackId: string;
  readonly iconEmoji: string;
  readonly iconUrl: string;
  readonly imageUrl: string;
  readonly thumbUrl: string;
  readonly linkNames: boolean;
  readonly mrkdwnIn: readonly string[];
  readonly actions: readonly SlackAction[];
  readonly updateMessage: boolean;
  readonly postUpdatesToThread: boolean | undefined;
  readonly timeoutMs: number;
}

const slackConfirmation = decode.object<SlackConfirmation>(
  {
    text: field('text', string),
    title: field('title', string),
    okText: field('ok_text', string),
    dismissText: field('dismiss_text', string),
  },
  ({ text }, report) => {
    if (text === '') report('missing text in Slack confirmation configuration', 'text');
  },
);

const slackAction = decode.section<SlackAction, SlackAction>(
  {
    type: field('type', string),
    text: field('text', string),
    url: field('url', string),
    style: field('style', string),
    name: field('name', string),
    value: field('value', string),
    confirm: field('confirm', optional(slackConfirmation)),
  },
  (action, report) => {
    if (action.type === '') report('missing type in Slack action configuration', 'type');
    if (action.text === '') report('missing text in Slack action configuration', 'text');
    if (action.url === '' && action.name === '') {
      report('missing name or url in Slack action configuration', 'url');
    }
    return action.url === '' ? action : { ...action, name: '', value: '', confirm: undefined };
  },
);

const slackPostUrl = 'https://slack.com/api/chat.postMessage';

const slackConfig: Decoder<Pending<SlackConfig>> = integration<SlackConfig>({
  sendResolved: false,
  fields: {
    apiUrl: field('api_url', secretUrl),
    apiUrlFile: field('api_url_file', string),
    appToken: field('app_token', secret),
    appTokenFile: field('app_token_file', string),
    appUrl: field('app_url', httpUrl),
    channel: field('channel', string),
    username: field('username', string, named('slack.default.username')),
    color: field('color', string, named('slack.default.color')),
    title: field('title', string, named('slack.default.title')),
    titleLink: field('title_link', string, named('slack.default.titlelink')),
    pretext: field('pretext', string, named('slack.default.pretext')),
    text: field('text', string, named('slack.default.text')),
    messageText: field('message_text', string),
    fields: field('fields', list(attachmentField('Slack'))),
    shortFields: field('short_fields', bool),
    footer: field('footer', string, named('slack.default.footer')),
    fallback: field('fallback', string, named('slack.default.fallback')),
    callbackId: field('callback_id', string, named('slack.default.callbackid')),
    iconEmoji: field('icon_emoji', string, named('slack.default.iconemoji')),
    iconUrl: field('icon_url', string, named('slack.default.iconurl')),
    imageUrl: field('image_url', string),
    thumbUrl: field('thumb_url', string),
    linkNames: field('link_names', bool),
    mrkdwnIn: field('mrkdwn_in', list(string)),
    actions: field('actions', list(slackAction)),
    updateMessage: field('update_message', bool),
    postUpdatesToThread: field('post_updates_to_thread', optional(bool)),
    timeoutMs: field('timeout', goDuration),
  },
  check(own, report) {
    atMostOne(own.apiUrl, own.apiUrlFile, 'api_url & api_url_file', report);
    atMostOne(own.appToken, own.appTokenFile, 'app_token & app_token_file', report);
    atMostOne(
      own.apiUrl + own.apiUrlFile,
      own.appToken + own.appTokenFile,
      'api_url/api_url_file & app_token/app_token_file',
      report,
    );
  },
  inherit(own, global, report) {
    const appUrl = own.appUrl || global.slackAppUrl;
    if (appUrl === '') report('no global Slack App URL set');
    const authorized = own.httpConfig?.authorization !== undefined;
    const noOwnToken = decode.countSet(own.appToken, own.appTokenFile, own.apiUrl) === 0 && !authorized;
    const appToken = noOwnToken ? global.slackAppToken : own.appToken;
    const appTokenFile = noOwnToken ? global.slackAppTokenFile : own.appTokenFile;
    const noOwnUrl = own.apiUrl === '' && own.apiUrlFile === '';
    const apiUrl = noOwnUrl ? global.slackApiUrl : own.apiUrl;
    const apiUrlFile = noOwnUrl ? global.slackApiUrlFile : own.apiUrlFile;
    if (decode.countSet(apiUrl, apiUrlFile, appToken, appTokenFile) === 0) {
      report('no Slack API URL nor App token set either inline or in a file');
    }
    const hasToken = appToken !== '' || appTokenFile !== '';
    if ((own.updateMessage || own.postUpdatesToThread) && (hasToken ? appUrl : apiUrl) !== slackPostUrl) {
      const name = own.updateMessage ? 'update_message' : 'post_updates_to_thread';
      report(`${name} can only be used with bot tokens. api_url must be set to ${slackPostUrl}`, name);
    }
    if (!hasToken) return { ...own, appUrl, apiUrl, apiUrlFile };
    const httpConfig = own.httpConfig ?? global.httpConfig;
    if (httpConfig.authorization !== undefined) {
      report("http authorization can't be set when using Slack App tokens", 'http_config');
    }
    return {
      ...own,
      appUrl,
      appToken,
      appTokenFile,
      apiUrl: appUrl,
      apiUrlFile,
      httpConfig: {
        ...httpConfig,
        authorization: {
          type: 'Bearer',
          credentials: appToken,
          credentialsFile: appTokenFile,
          credentialsRef: '',
        },
      },
    };
  },
});

const slackUpdateUrl = 'https://slack.com/api/chat.update';
const titleLengthMax = 1024;

async function expandAction(
  { confirm, ...action }: SlackAction,
  notification: Notification,
): Promise<object> {
  const expanded = omitEmpty(await notification.texts(action));
  if (confirm === undefined) return expanded;
  const { title, text, okText, dismissText } = confirm;
  const dialog = await notification.texts({ title, text, ok_text: okText, dismiss_text: dismissText });
  return { ...expanded, confirm: omitEmpty(dialog) };
}

async function attachment(config: SlackConfig, notification: Notification): Promise<object> {
  const { text, fallback, footer, pretext, color } = config;
  return {
    text: await notification.text(text),
    fallback: await notification.title(fallback),
    ...(await notification.texts({ footer, callback_id: config.callbackId })),
    ...omitEmpty({
      title: await notification.title(config.title, titleLengthMax),
      ...(await notification.texts({
        pretext,
        color,
        title_link: config.titleLink,
        image_url: config.imageUrl,
        thumb_url: config.thumbUrl,
      })),
      fields: await expandFields(config.fields, config.shortFields, notification),
      actions: await Promise.all(config.actions.map((action) => expandAction(action, notification))),
    }),
    mrkdwn_in: config.mrkdwnIn.length > 0 ? config.mrkdwnIn : ['fallback', 'pretext', 'text'],
  };
}

/** Resolves with the message's identifiers, which only the chat API returns. */
async function post(http: ServiceHttp, url: string, json: object): Promise<Record<string, string>> {
  const response = await http.request({ url, json });
  // Slack reports most errors with status 200.
  if (!response.contentType.startsWith('application/json')) {
    if (response.text !== 'ok') throw rejected(response);
    return {};
  }
  const { ok, ts, channel } = parseResponse<{ ok: boolean; ts: string; channel: string }>(response);
  if (ok !== true) throw rejected(response);
  return ts && channel ? { threadTs: ts, channelId: channel } : {};
}

export const slack: Notifier<SlackConfig> = {
  decoder: () => slackConfig,
  async send(config, notification, http) {
    const message = omitEmpty({
      ...(await notification.texts({
        channel: config.channel,
        username: config.username,
        icon_emoji: config.iconEmoji,
        icon_url: config.iconUrl,
        text: config.messageText,
      })),
      link_names: config.linkNames,
      attachments: [await attachment(config, notification)],
    });
    const { updateMessage, postUpdatesToThread } = config;
    const { receiverData } = notification;
    const url = await secretValue(config.apiUrl, config.apiUrlFile, 'api_url_file');
    if (!updateMessage && !postUpdatesToThread) return void (await post(http, url, message));
    const isFirst = receiverData['threadTs'] === undefined;
    if (isFirst) Object.assign(receiverData, await post(http, url, message));
    const { threadTs: ts, channelId: channel } = receiverData;
    if (ts === undefined) return;
    if (updateMessage && !isFirst) await post(http, slackUpdateUrl, { ...message, channel, ts });
    // Updates overwrite the first message, so the thread gets a copy of it.
    if (postUpdatesToThread && (updateMessage || !isFirst))
      await post(http, url, { ...message, channel, thread_ts: ts });
  },
};
