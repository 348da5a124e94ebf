/** Pushover: sends a message as query parameters. */
import { type Decoder, decode } from '../../../lib/config/index.ts';
import { exactlyOne, integration, type NotifierConfig, type Pending } from '../config_common.ts';
import { encodeQuery, omitEmpty } from './encoding.ts';
import { type Notifier, secretValue } from './notifier.ts';

const { field, string, secret, bool, goDurationText } = decode;

export interface PushoverConfig extends NotifierConfig {
  readonly userKey: string;
  readonly userKeyFile: string;
  readonly token: string;
  readonly tokenFile: string;
  readonly title: string;
  readonly message: string;
  readonly url: string;
  readonly urlTitle: string;
  readonly device: string;
  readonly sound: string;
  readonly priority: string;
  readonly retryMs: number;
  readonly expireMs: number;
  readonly ttlMs: number;
  readonly html: boolean;
  readonly monospace: boolean;
}

const minuteMs = 60_000;

const pushoverConfig: Decoder<Pending<PushoverConfig>> = integration<PushoverConfig>({
  sendResolved: true,
  fields: {
    userKey: field('user_key', secret),
    userKeyFile: field('user_key_file', string),
    token: field('token', secret),
    tokenFile: field('token_file', string),
    title: field('title', string, '{{ template "pushover.default.title" . }}'),
    message: field('message', string, '{{ template "pushover.default.message" . }}'),
    url: field('url', string, '{{ template "pushover.default.url" . }}'),
    urlTitle: field('url_title', string),
    device: field('device', string),
    sound: field('sound', string),
    priority: field('priority', string, '{{ if eq .Status "firing" }}2{{ else }}0{{ end }}'),
    retryMs: field('retry', goDurationText, minuteMs),
    expireMs: field('expire', goDurationText, 60 * minuteMs),
    ttlMs: field('ttl', goDurationText),
    html: field('html', bool),
    monospace: field('monospace', bool),
  },
  check(own, report) {
    exactlyOne(own.userKey, own.userKeyFile, 'user_key', 'user_key_file', report);
    exactlyOne(own.token, own.tokenFile, 'token', 'token_file', report);
    if (own.html && own.monospace) {
      report('at most one of monospace & html must be configured', 'monospace');
    }
  },
});

const apiUrl = 'https://api.pushover.net/1/messages.json';
const titleLengthMax = 250;
const messageLengthMax = 1024;
const urlLengthMax = 512;

const seconds = (ms: number): string => String(Math.trunc(ms / 1000));

export const pushover: Notifier<PushoverConfig> = {
  decoder: () => pushoverConfig,
  async send(config, notification, http) {
    const message = await (config.html
      ? notification.html(config.message)
      : notification.text(config.message));
    const query = encodeQuery({
      token: await notification.address(await secretValue(config.token, config.tokenFile, 'token_file')),
      user: await notification.address(
        await secretValue(config.userKey, config.userKeyFile, 'user_key_file'),
      ),
      ...(await notification.texts({
        url_title: config.urlTitle,
        priority: config.priority,
        device: config.device,
        sound: config.sound,
      })),
      title: await notification.title(config.title, titleLengthMax),
      // Pushover rejects an empty message.
      message: notification.truncate(message, messageLengthMax).trim() || '(no details)',
      url: notification.truncate(await notification.optional(config.url), urlLengthMax),
      retry: seconds(config.retryMs),
      expire: seconds(config.expireMs),
      ...omitEmpty({
        html: config.html ? '1' : '',
        monospace: config.monospace ? '1' : '',
        ttl: config.ttlMs >= 1000 ? seconds(config.ttlMs) : '',
      }),
    });
    await http.request({ url: `${apiUrl}?${query}`, headers: { 'content-type': 'text/plain' } });
  },
};
