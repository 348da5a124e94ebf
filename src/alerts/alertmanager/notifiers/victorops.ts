/** VictorOps (Splunk On-Call): one entity per group. */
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
import { type Notifier, secretValue } from './notifier.ts';

const { field, string, secret, map } = decode;

export interface VictorOpsConfig extends NotifierConfig {
  readonly apiKey: string;
  readonly apiKeyFile: string;
  /** Ends in a slash. */
  readonly apiUrl: string;
  readonly routingKey: string;
  readonly messageType: string;
  readonly stateMessage: string;
  readonly entityDisplayName: string;
  readonly monitoringTool: string;
  readonly customFields: Readonly<Record<string, string>>;
}

const victorOpsReserved = [
  'routing_key',
  'message_type',
  'state_message',
  'entity_display_name',
  'monitoring_tool',
  'entity_id',
  'entity_state',
];

const victorOpsConfig: Decoder<Pending<VictorOpsConfig>> = integration<VictorOpsConfig>({
  sendResolved: true,
  fields: {
    apiKey: field('api_key', secret),
    apiKeyFile: field('api_key_file', string),
    apiUrl: field('api_url', httpUrl),
    routingKey: field('routing_key', string),
    messageType: field('message_type', string, 'CRITICAL'),
    stateMessage: field('state_message', string, named('victorops.default.state_message')),
    entityDisplayName: field('entity_display_name', string, named('victorops.default.entity_display_name')),
    monitoringTool: field('monitoring_tool', string, named('victorops.default.monitoring_tool')),
    customFields: field('custom_fields', map(string)),
  },
  check(own, report) {
    if (own.routingKey === '') report('missing Routing key in VictorOps config', 'routing_key');
    atMostOne(own.apiKey, own.apiKeyFile, 'api_key & api_key_file', report);
    for (const name of victorOpsReserved) {
      if (!Object.hasOwn(own.customFields, name)) continue;
      report(
        `victorOps config contains custom field ${name} which cannot be used as it conflicts with the fixed/static fields`,
        'custom_fields',
      );
    }
  },
  inherit(own, global, report) {
    const apiUrl = own.apiUrl || global.victoropsApiUrl;
    if (apiUrl === '') report('no global VictorOps URL set', 'api_url');
    const apiKey = own.apiKey || global.victoropsApiKey;
    const apiKeyFile = own.apiKeyFile || global.victoropsApiKeyFile;
    if (apiKey === '' && apiKeyFile === '') report('no global VictorOps API Key set');
    return { ...own, apiUrl: withSlash(apiUrl), apiKey, apiKeyFile };
  },
});

const messageLengthMax = 20_480;

export const victorops: Notifier<VictorOpsConfig> = {
  decoder: () => victorOpsConfig,
  async send(config, notification, http) {
    const key = await secretValue(config.apiKey, config.apiKeyFile, 'api_key_file');
    const url = new URL(config.apiUrl);
    url.pathname += encodeURI(`${key}/${await notification.address(config.routingKey)}`);
    const type = await notification.optional(config.messageType);
    const firingType = type === 'INFO' || type === 'WARNING' ? type : 'CRITICAL';
    await http.request({
      url: url.href,
      json: {
        message_type: notification.isFiring ? firingType : 'RECOVERY',
        entity_id: notification.groupHash,
        state_message: await notification.text(config.stateMessage, messageLengthMax),
        ...(await notification.texts({
          entity_display_name: config.entityDisplayName,
          monitoring_tool: config.monitoringTool,
          ...config.customFields,
        })),
      },
    });
  },
};
