/** PagerDuty: Events API v2 with a routing key, v1 with a service key. */
import { type Decoder, decode } from '../../../lib/config/index.ts';
import { atMostOne, httpUrl, integration, type NotifierConfig, type Pending } from '../config_common.ts';
import { encodeJson, omitEmpty } from './encoding.ts';
import type { Notification } from './notification.ts';
import { type Notifier, secretValue } from './notifier.ts';
import { expandValues } from './structured_value.ts';

const { field, string, secret, goDuration, list, map } = decode;

export interface PagerdutyConfig extends NotifierConfig {
  readonly serviceKey: string;
  readonly serviceKeyFile: string;
  readonly routingKey: string;
  readonly routingKeyFile: string;
  readonly url: string;
  readonly client: string;
  readonly clientUrl: string;
  readonly description: string;
  readonly details: Readonly<Record<string, unknown>>;
  readonly images: readonly { readonly src: string; readonly alt: string; readonly href: string }[];
  readonly links: readonly { readonly href: string; readonly text: string }[];
  readonly source: string;
  readonly severity: string;
  readonly class: string;
  readonly component: string;
  readonly group: string;
  readonly timeoutMs: number;
}

const pagerdutyDetails: Readonly<Record<string, unknown>> = {
  firing: '{{ .Alerts.Firing | toJson }}',
  resolved: '{{ .Alerts.Resolved | toJson }}',
  num_firing: '{{ .Alerts.Firing | len }}',
  num_resolved: '{{ .Alerts.Resolved | len }}',
};

const pagerdutyImage = decode.object<PagerdutyConfig['images'][number]>({
  src: field('src', string),
  alt: field('alt', string),
  href: field('href', string),
});

const pagerdutyLink = decode.object<PagerdutyConfig['links'][number]>({
  href: field('href', string),
  text: field('text', string),
});

const pagerdutyConfig: Decoder<Pending<PagerdutyConfig>> = integration<PagerdutyConfig>({
  sendResolved: true,
  fields: {
    serviceKey: field('service_key', secret),
    serviceKeyFile: field('service_key_file', string),
    routingKey: field('routing_key', secret),
    routingKeyFile: field('routing_key_file', string),
    url: field('url', httpUrl),
    client: field('client', string, '{{ template "pagerduty.default.client" . }}'),
    clientUrl: field('client_url', string, '{{ template "pagerduty.default.clientURL" . }}'),
    description: field('description', string, '{{ template "pagerduty.default.description" .}}'),
    details: field('details', map(decode.anyValue)),
    images: field('images', list(pagerdutyImage)),
    links: field('links', list(pagerdutyLink)),
    source: field('source', string),
    severity: field('severity', string),
    class: field('class', string),
    component: field('component', string),
    group: field('group', string),
    timeoutMs: field('timeout', goDuration),
  },
  check(own, report) {
    if (decode.countSet(own.routingKey, own.serviceKey, own.routingKeyFile, own.serviceKeyFile) === 0) {
      report('missing service or routing key in PagerDuty config');
    }
    atMostOne(own.routingKey, own.routingKeyFile, 'routing_key & routing_key_file', report);
    atMostOne(own.serviceKey, own.serviceKeyFile, 'service_key & service_key_file', report);
  },
  inherit(own, global, report) {
    const url = own.url || global.pagerdutyUrl;
    if (url === '') report('no global PagerDuty URL set', 'url');
    return {
      ...own,
      url,
      source: own.source || own.client,
      details: { ...pagerdutyDetails, ...own.details },
    };
  },
});

const v1Url = 'https://events.pagerduty.com/generic/2010-04-15/create_event.json';
const eventBytesMax = 512_000;
const summaryLengthMax = 1024;
const removedDetails = {
  error: 'Custom details have been removed because the original event exceeds the maximum size of 512KB',
};

const usesV1 = (config: PagerdutyConfig): boolean => config.serviceKey !== '' || config.serviceKeyFile !== '';

async function integrationKey(
  inline: string,
  file: string,
  name: string,
  notification: Notification,
): Promise<string> {
  const key = await notification.address(await secretValue(inline, file, `${name}_file`));
  if (key === '') throw new Error(`${name} is empty`);
  return key;
}

async function client(config: PagerdutyConfig, notification: Notification): Promise<object> {
  return omitEmpty(await notification.texts({ client: config.client, client_url: config.clientUrl }));
}

async function v1Event(
  config: PagerdutyConfig,
  details: object,
  notification: Notification,
): Promise<object> {
  return {
    service_key: await integrationKey(config.serviceKey, config.serviceKeyFile, 'service_key', notification),
    incident_key: notification.groupHash,
    event_type: notification.isFiring ? 'trigger' : 'resolve',
    ...omitEmpty({ description: await notification.title(config.description, summaryLengthMax) }),
    ...(notification.isFiring ? await client(config, notification) : {}),
    details,
    // Alertmanager sends these v2 fields in v1 events too.
    event_action: '',
    payload: null,
  };
}

async function v2Event(
  config: PagerdutyConfig,
  details: object,
  notification: Notification,
): Promise<object> {
  const images = await Promise.all(config.images.map((image) => notification.texts(image)));
  const links = await Promise.all(config.links.map((link) => notification.texts(link)));
  return {
    routing_key: await integrationKey(config.routingKey, config.routingKeyFile, 'routing_key', notification),
    dedup_key: notification.groupHash,
    event_action: notification.isFiring ? 'trigger' : 'resolve',
    payload: {
      summary: await notification.title(config.description, summaryLengthMax),
      source: await notification.optional(config.source, 'Alertmanager'),
      severity: await notification.optional(config.severity || 'error', 'error'),
      ...omitEmpty(
        await notification.texts({ class: config.class, component: config.component, group: config.group }),
      ),
      custom_details: details,
    },
    ...(await client(config, notification)),
    ...omitEmpty({
      images: images.filter(({ src }) => src !== ''),
      links: links.filter(({ href }) => href !== ''),
    }),
  };
}

export const pagerduty: Notifier<PagerdutyConfig> = {
  decoder: () => pagerdutyConfig,
  ignoredFields(config) {
    if (!usesV1(config)) return [];
    const { routingKey, routingKeyFile, severity, component, group, images, links } = config;
    const v2Only = omitEmpty({
      routing_key: routingKey,
      routing_key_file: routingKeyFile,
      class: config.class,
      severity,
      component,
      group,
      images,
      links,
    });
    return Object.keys(v2Only).map((name) => [name, 'service_key selects the Events API v1']);
  },
  async send(config, notification, http) {
    const event = usesV1(config) ? v1Event : v2Event;
    let json = await event(config, await expandValues(config.details, notification), notification);
    if (Buffer.byteLength(encodeJson(json)) > eventBytesMax) {
      notification.warnTruncated(eventBytesMax);
      json = await event(config, removedDetails, notification);
    }
    // The v1 API reports its rate limit with status 403.
    await http.request(
      usesV1(config)
        ? { url: v1Url, json, isTemporary: ({ status }) => status === 403 }
        : { url: config.url, json },
    );
  },
};
