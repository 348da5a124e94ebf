/** Webex: posts a Markdown message to a room. */
import { type Decoder, decode } from '../../../lib/config/index.ts';
import { httpUrl, integration, type NotifierConfig, named, type Pending } from '../config_common.ts';
import { omitEmpty, truncateBytes } from './encoding.ts';
import type { Notifier } from './notifier.ts';

const { field, string } = decode;

export interface WebexConfig extends NotifierConfig {
  readonly apiUrl: string;
  readonly message: string;
  readonly roomId: string;
}

const webexConfig: Decoder<Pending<WebexConfig>> = integration<WebexConfig>({
  sendResolved: true,
  fields: {
    apiUrl: field('api_url', httpUrl),
    message: field('message', string, named('webex.default.message')),
    roomId: field('room_id', string),
  },
  check(own, report) {
    if (own.roomId === '') report('missing room_id on webex_config', 'room_id');
    if (own.httpConfig?.authorization === undefined) {
      report('missing webex_configs.http_config.authorization', 'http_config');
    }
  },
  inherit(own, global, report) {
    const apiUrl = own.apiUrl || global.webexApiUrl;
    if (apiUrl === '') report('no global Webex URL set');
    return { ...own, apiUrl };
  },
});

const messageBytesMax = 7439;

export const webex: Notifier<WebexConfig> = {
  decoder: () => webexConfig,
  async send(config, notification, http) {
    const message = await notification.text(config.message);
    const markdown = truncateBytes(message, messageBytesMax, '…');
    if (markdown !== message) notification.warnTruncated(messageBytesMax);
    const roomId = await notification.address(config.roomId);
    await http.request({ url: config.apiUrl, json: { markdown, ...omitEmpty({ roomId }) } });
  },
};
