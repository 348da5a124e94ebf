/** Amazon SNS: publishes to a topic, a mobile endpoint or a phone number through the query API. */
import { errorText } from '../../../lib/base/index.ts';
import { type Decoder, decode, type SigV4Config, sigv4 } from '../../../lib/config/index.ts';
import { type AwsSigner, createAwsSigner } from '../../../lib/http/index.ts';
import { compareBytes } from '../../../lib/model/index.ts';
import { integration, type NotifierConfig, type Pending } from '../config_common.ts';
import { NotifyError } from '../errors.ts';
import { encodeQuery, omitEmpty, truncateBytes } from './encoding.ts';
import type { Notification } from './notification.ts';
import type { Notifier } from './notifier.ts';

const { field, string, bool, map } = decode;

export interface SnsConfig extends NotifierConfig {
  readonly apiUrl: string;
  readonly sigv4: SigV4Config;
  readonly topicArn: string;
  readonly phoneNumber: string;
  readonly targetArn: string;
  readonly subject: string;
  readonly message: string;
  readonly attributes: Readonly<Record<string, string>>;
  readonly useAwsHttpClient: boolean;
}

const snsConfig: Decoder<Pending<SnsConfig>> = integration<SnsConfig>({
  sendResolved: true,
  fields: {
    apiUrl: field('api_url', string),
    sigv4: field('sigv4', sigv4, sigv4.initial()),
    topicArn: field('topic_arn', string),
    phoneNumber: field('phone_number', string),
    targetArn: field('target_arn', string),
    subject: field('subject', string, '{{ template "sns.default.subject" . }}'),
    message: field('message', string, '{{ template "sns.default.message" . }}'),
    attributes: field('attributes', map(string)),
    useAwsHttpClient: field('use_aws_http_client', bool),
  },
  check(own, report) {
    // One of the three, or all of them: Alertmanager's rule as it is.
    if (decode.countSet(own.targetArn, own.topicArn, own.phoneNumber) % 2 === 0) {
      report('must provide either a Target ARN, Topic ARN, or Phone Number for SNS config');
    }
  },
});

const messageBytesMax = 256 * 1024;
const smsBytesMax = 1600;
/** A signer caches temporary credentials. */
const signers = new WeakMap<SnsConfig, AwsSigner>();

async function publishParameters(
  config: SnsConfig,
  notification: Notification,
): Promise<Record<string, string>> {
  const parameters: Record<string, string> = {
    Action: 'Publish',
    Version: '2010-03-31',
    ...omitEmpty({
      TopicArn: await notification.address(config.topicArn),
      PhoneNumber: await notification.address(config.phoneNumber),
      TargetArn: await notification.address(config.targetArn),
      Subject: await notification.optional(config.subject),
    }),
  };
  if (parameters['TopicArn']?.endsWith('.fifo')) {
    parameters['MessageDeduplicationId'] = notification.groupHash;
    parameters['MessageGroupId'] = notification.groupHash;
  }
  const attributes = new Map<string, string>();
  for (const [name, value] of Object.entries(config.attributes)) {
    attributes.set(await notification.address(name), await notification.title(value));
  }
  const message = await notification.text(config.message);
  const bytesMax = config.phoneNumber === '' ? messageBytesMax : smsBytesMax;
  parameters['Message'] = truncateBytes(message, bytesMax, '');
  if (parameters['Message'] !== message) {
    notification.warnTruncated(bytesMax);
    attributes.set('truncated', 'true');
  }
  for (const [index, [name, value]] of [...attributes].sort(([a], [b]) => compareBytes(a, b)).entries()) {
    const entry = `MessageAttributes.entry.${index + 1}`;
    parameters[`${entry}.Name`] = name;
    parameters[`${entry}.Value.DataType`] = 'String';
    parameters[`${entry}.Value.StringValue`] = value;
  }
  return parameters;
}

export const sns: Notifier<SnsConfig> = {
  decoder: () => snsConfig,
  ignoredFields: (config) =>
    config.useAwsHttpClient ? [['use_aws_http_client', 'requests always use http_config']] : [],
  async send(config, notification, http) {
    const signer = signers.get(config) ?? (await createAwsSigner(config.sigv4, 'sns', notification.clock));
    signers.set(config, signer);
    const request = {
      method: 'POST',
      url: (await notification.address(config.apiUrl)) || signer.endpoint,
      headers: { 'content-type': 'application/x-www-form-urlencoded' },
      body: encodeQuery(await publishParameters(config, notification)),
    } as const;
    const headers = await signer.sign(request, notification.signal).catch((cause: unknown) => {
      throw new NotifyError('other', true, `failed to sign the request: ${errorText(cause)}`, {
        cause,
        isUnanswered: true,
      });
    });
    // AWS also reports throttling with status 400.
    await http.request({ ...request, headers, isTemporary: ({ text }) => text.includes('<Code>Throttl') });
  },
};
