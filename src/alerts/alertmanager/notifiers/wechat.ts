/** WeChat Work: fetches an access token and sends a message with it. */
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
import { encodeQuery, omitEmpty } from './encoding.ts';
import { type Notifier, secretValue } from './notifier.ts';
import { parseResponse, rejected } from './response.ts';

const { field, string, secret } = decode;

export interface WechatConfig extends NotifierConfig {
  readonly apiSecret: string;
  readonly apiSecretFile: string;
  readonly corpId: string;
  readonly message: string;
  /** Ends in a slash. */
  readonly apiUrl: string;
  readonly toUser: string;
  readonly toParty: string;
  readonly toTag: string;
  readonly agentId: string;
  /** text or markdown. */
  readonly messageType: string;
}

const wechatConfig: Decoder<Pending<WechatConfig>> = integration<WechatConfig>({
  sendResolved: false,
  fields: {
    apiSecret: field('api_secret', secret),
    apiSecretFile: field('api_secret_file', string),
    corpId: field('corp_id', string),
    message: field('message', string, named('wechat.default.message')),
    apiUrl: field('api_url', httpUrl),
    toUser: field('to_user', string, named('wechat.default.to_user')),
    toParty: field('to_party', string, named('wechat.default.to_party')),
    toTag: field('to_tag', string, named('wechat.default.to_tag')),
    agentId: field('agent_id', string, named('wechat.default.agent_id')),
    messageType: field('message_type', string),
  },
  check(own, report) {
    if (!['', 'text', 'markdown'].includes(own.messageType)) {
      report(
        `weChat message type "${own.messageType}" does not match valid options text, markdown`,
        'message_type',
      );
    }
    atMostOne(own.apiSecret, own.apiSecretFile, 'api_secret & api_secret_file', report);
  },
  inherit(own, global, report) {
    const apiUrl = own.apiUrl || global.wechatApiUrl;
    if (apiUrl === '') report('no global Wechat URL set');
    const noOwnSecret = own.apiSecret === '' && own.apiSecretFile === '';
    const apiSecret = noOwnSecret ? global.wechatApiSecret : own.apiSecret;
    const apiSecretFile = noOwnSecret ? global.wechatApiSecretFile : own.apiSecretFile;
    if (apiSecret === '' && apiSecretFile === '') {
      report('no global Wechat Api Secret set either inline or in a file');
    }
    const corpId = own.corpId || global.wechatApiCorpId;
    if (corpId === '') report('no global Wechat CorpID set');
    const messageType = own.messageType || 'text';
    return { ...own, apiUrl: withSlash(apiUrl), apiSecret, apiSecretFile, corpId, messageType };
  },
});

const tokenLifetimeMs = 2 * 3_600_000;
const tokenExpiredCode = 42_001;
const tokens = new WeakMap<WechatConfig, { readonly value: string; readonly expiresAtMs: number }>();

export const wechat: Notifier<WechatConfig> = {
  decoder: () => wechatConfig,
  async send(config, notification, http) {
    const nowMs = notification.clock.nowMs();
    let token = tokens.get(config);
    if (token === undefined || token.expiresAtMs < nowMs) {
      const corpsecret = await secretValue(config.apiSecret, config.apiSecretFile, 'api_secret_file');
      const query = encodeQuery({
        corpsecret: await notification.address(corpsecret),
        corpid: await notification.address(config.corpId),
      });
      const response = await http.request({
        method: 'GET',
        url: `${config.apiUrl}gettoken?${query}`,
        hasSecretResponse: true,
      });
      const value = parseResponse<{ access_token: string }>(response).access_token;
      if (!value) throw rejected(response);
      token = { value, expiresAtMs: nowMs + tokenLifetimeMs };
      tokens.set(config, token);
    }
    const response = await http.request({
      url: `${config.apiUrl}message/send?${encodeQuery({ access_token: token.value })}`,
      json: {
        ...omitEmpty({
          ...(await notification.texts({
            touser: config.toUser,
            toparty: config.toParty,
            totag: config.toTag,
          })),
          agentid: await notification.address(config.agentId),
        }),
        safe: '0',
        msgtype: config.messageType,
        text: { content: '' },
        markdown: { content: '' },
        [config.messageType]: { content: await notification.text(config.message) },
      },
      isTemporary: () => true,
    });
    const { errcode = 0 } = parseResponse<{ errcode: number }>(response);
    if (errcode === tokenExpiredCode) tokens.delete(config);
    if (errcode !== 0) throw rejected(response, { retry: errcode === tokenExpiredCode });
  },
};
