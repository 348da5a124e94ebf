/** Telegram: sends a message through the Bot API. */
import { type Decoder, decode } from '../../../lib/config/index.ts';
import {
  atMostOne,
  httpUrl,
  integration,
  type NotifierConfig,
  named,
  type Pending,
  withSlash,
} from '../config_common.ts';
import { omitEmpty } from './encoding.ts';
import { type Notifier, secretValue } from './notifier.ts';
import type { PostResponse } from './post_client.ts';
import { parseResponse, rejected } from './response.ts';
import { telegramMessage } from './telegram_message.ts';

const { field, string, secret, bool, int } = decode;

export interface TelegramConfig extends NotifierConfig {
  readonly apiUrl: string;
  readonly botToken: string;
  readonly botTokenFile: string;
  readonly chatId: number;
  readonly chatIdFile: string;
  readonly messageThreadId: number;
  readonly message: string;
  readonly disableNotifications: boolean;
  readonly parseMode: string;
  readonly timeoutMs: number | undefined;
}

const telegramConfig: Decoder<Pending<TelegramConfig>> = integration<TelegramConfig>({
  sendResolved: true,
  fields: {
    apiUrl: field('api_url', httpUrl),
    botToken: field('bot_token', secret),
    botTokenFile: field('bot_token_file', string),
    chatId: field('chat_id', int),
    chatIdFile: field('chat_id_file', string),
    messageThreadId: field('message_thread_id', int),
    message: field('message', string, named('telegram.default.message')),
    disableNotifications: field('disable_notifications', bool),
    parseMode: field('parse_mode', string, 'HTML'),
    timeoutMs: field('timeout', decode.optional(decode.goDuration)),
  },
  check(own, report) {
    atMostOne(own.botToken, own.botTokenFile, 'bot_token & bot_token_file', report);
    if (own.chatId === 0 && own.chatIdFile === '') {
      report('missing chat_id or chat_id_file on telegram_config', 'chat_id');
    }
    if (own.chatId !== 0 && own.chatIdFile !== '') {
      report('at most one of chat_id & chat_id_file must be configured', 'chat_id_file');
    }
    if (!['', 'Markdown', 'MarkdownV2', 'HTML'].includes(own.parseMode)) {
      report(
        'unknown parse_mode on telegram_config, must be Markdown, MarkdownV2, HTML or empty string',
        'parse_mode',
      );
    }
  },
  inherit(own, global, report) {
    const apiUrl = own.apiUrl || global.telegramApiUrl;
    if (own.botToken !== '' || own.botTokenFile !== '') return { ...own, apiUrl };
    if (global.telegramBotToken === '' && global.telegramBotTokenFile === '') {
      report('missing bot_token or bot_token_file on telegram_config');
    }
    return { ...own, apiUrl, botToken: global.telegramBotToken, botTokenFile: global.telegramBotTokenFile };
  },
});

function retryAfterMs({ text }: PostResponse): number | undefined {
  const seconds = Number(/"retry_after": *(\d+)/.exec(text)?.[1]);
  return seconds > 0 ? seconds * 1000 : undefined;
}

export const telegram: Notifier<TelegramConfig> = {
  decoder: () => telegramConfig,
  async send(config, notification, http) {
    const token = await secretValue(config.botToken, config.botTokenFile, 'bot_token_file');
    const chatId = await secretValue(String(config.chatId || ''), config.chatIdFile, 'chat_id_file');
    if (!/^-?\d+$/.test(chatId))
      throw new Error(`chat_id_file ${config.chatIdFile} does not contain an integer`);
    const { text, parseMode } = await telegramMessage(config.message, config.parseMode, notification);
    const response = await http.request({
      url: `${withSlash(config.apiUrl)}bot${token}/sendMessage`,
      json: {
        chat_id: chatId,
        text,
        disable_web_page_preview: 'true',
        ...omitEmpty({
          parse_mode: parseMode,
          disable_notification: config.disableNotifications ? 'true' : '',
          message_thread_id: String(config.messageThreadId || ''),
        }),
      },
      isTemporary: () => true,
      retryAfterMs,
    });
    if (parseResponse<{ ok: boolean }>(response).ok !== true) throw rejected(response, { retry: true });
  },
};
