/** Opsgenie: creates, updates and closes one alert per group. */
import { type Decoder, decode, type Report } from '../../../lib/config/index.ts';
import {
  atMostOne,
  httpUrl,
  integration,
  isTemplated,
  type NotifierConfig,
  type Pending,
  type ValidateTemplate,
  withSlash,
} from '../config_common.ts';
import { omitEmpty } from './encoding.ts';
import type { Notification } from './notification.ts';
import { type Notifier, secretValue } from './notifier.ts';

const { field, string, secret, bool, list, map } = decode;

interface OpsGenieResponder {
  readonly id: string;
  readonly name: string;
  readonly username: string;
  readonly type: string;
}

export interface OpsGenieConfig extends NotifierConfig {
  readonly apiKey: string;
  readonly apiKeyFile: string;
  /** Ends in a slash. */
  readonly apiUrl: string;
  readonly message: string;
  readonly description: string;
  readonly source: string;
  readonly details: Readonly<Record<string, string>>;
  readonly entity: string;
  readonly responders: readonly OpsGenieResponder[];
  readonly actions: string;
  readonly tags: string;
  readonly note: string;
  readonly priority: string;
  readonly updateAlerts: boolean;
}

const responder = decode.object<OpsGenieResponder>({
  id: field('id', string),
  name: field('name', string),
  username: field('username', string),
  type: field('type', string),
});

const responderTypes = ['team', 'teams', 'user', 'escalation', 'schedule'];

function opsGenieConfig(validateTemplate: ValidateTemplate): Decoder<Pending<OpsGenieConfig>> {
  return integration<OpsGenieConfig>({
    sendResolved: true,
    fields: {
      apiKey: field('api_key', secret),
      apiKeyFile: field('api_key_file', string),
      apiUrl: field('api_url', httpUrl),
      message: field('message', string, '{{ template "opsgenie.default.message" . }}'),
      description: field('description', string, '{{ template "opsgenie.default.description" . }}'),
      source: field('source', string, '{{ template "opsgenie.default.source" . }}'),
      details: field('details', map(string)),
      entity: field('entity', string),
      responders: field('responders', list(responder)),
      actions: field('actions', string),
      tags: field('tags', string),
      note: field('note', string),
      priority: field('priority', string),
      updateAlerts: field('update_alerts', bool),
    },
    check(own, report) {
      atMostOne(own.apiKey, own.apiKeyFile, 'api_key & api_key_file', report);
      for (const item of own.responders) checkResponder(item, validateTemplate, report);
    },
    inherit(own, global, report) {
      const apiUrl = own.apiUrl || global.opsgenieApiUrl;
      if (apiUrl === '') report('no global OpsGenie URL set', 'api_url');
      const apiKey = own.apiKey || global.opsgenieApiKey;
      const apiKeyFile = own.apiKeyFile || global.opsgenieApiKeyFile;
      if (apiKey === '' && apiKeyFile === '') {
        report('no global OpsGenie API Key set either inline or in a file');
      }
      return { ...own, apiUrl: withSlash(apiUrl), apiKey, apiKeyFile };
    },
  });
}

function checkResponder(item: OpsGenieResponder, validateTemplate: ValidateTemplate, report: Report): void {
  if (item.id === '' && item.username === '' && item.name === '') {
    report(
      'opsGenieConfig responder has to have at least one of id, username or name specified',
      'responders',
    );
  }
  if (isTemplated(item.type)) {
    const problem = validateTemplate(item.type);
    if (problem !== undefined) {
      report(`opsGenieConfig responder type contains invalid template syntax: ${problem}`, 'responders');
    }
  } else if (!responderTypes.includes(item.type.toLowerCase())) {
    report(
      `opsGenieConfig responder type "${item.type}" does not match valid options ${responderTypes.join(', ')}`,
      'responders',
    );
  }
}

const messageLengthMax = 130;

const splitList = (text: string): string[] =>
  text
    .trim()
    .split(',')
    .filter((item) => item !== '');

async function responders(config: OpsGenieConfig, notification: Notification): Promise<object[]> {
  const expanded = await Promise.all(config.responders.map((item) => notification.texts(item)));
  return expanded.flatMap((item): object[] => {
    if (item.type === 'teams') return splitList(item.name).map((name) => ({ name, type: 'team' }));
    const present = omitEmpty(item);
    return Object.keys(present).length === 0 ? [] : [{ ...present, type: item.type }];
  });
}

export const opsgenie: Notifier<OpsGenieConfig> = {
  decoder: opsGenieConfig,
  async send(config, notification, http) {
    const key = await notification.address(
      await secretValue(config.apiKey, config.apiKeyFile, 'api_key_file'),
    );
    const call = (method: 'POST' | 'PUT', path: string, json: object) =>
      http.request({
        method,
        url: `${config.apiUrl}v2/alerts${path}`,
        json,
        headers: { authorization: `GenieKey ${key}` },
      });
    const alias = notification.groupHash;
    const source = await notification.optional(config.source);
    if (!notification.isFiring) {
      await call('POST', `/${alias}/close?identifierType=alias`, { source });
      return;
    }
    const message = await notification.title(config.message, messageLengthMax);
    const description = await notification.text(config.description);
    await call('POST', '', {
      alias,
      message,
      source,
      details: { ...notification.payload.commonLabels, ...(await notification.texts(config.details)) },
      ...omitEmpty({
        description,
        responders: await responders(config, notification),
        tags: splitList(await notification.optional(config.tags)),
        actions: splitList(await notification.optional(config.actions)),
        ...(await notification.texts({
          note: config.note,
          priority: config.priority,
          entity: config.entity,
        })),
      }),
    });
    if (!config.updateAlerts) return;
    await call('PUT', `/${alias}/message?identifierType=alias`, omitEmpty({ message }));
    await call('PUT', `/${alias}/description?identifierType=alias`, omitEmpty({ description }));
  },
};
