/** Translates an AlertmanagerConfig into an alertmanager.yml that, by default, acts only on the alerts of the object's namespace. */
import { httpSettings, proxySettings, type ReadReference, tlsSettings, token } from './http_settings.ts';
import type { ObjectContext } from './job_settings.ts';
import { isObject, type Json, type Spec, snakeCase } from './spec.ts';

const renamed: Readonly<Record<string, string>> = {
  urlSecret: 'url',
  pagerDutyImageConfigs: 'images',
  pagerDutyLinkConfigs: 'links',
  useAWSHTTPClient: 'use_aws_http_client',
};
/** Lists of `{key, value}`, which are maps in alertmanager.yml. */
const pairLists = ['details', 'headers', 'custom_fields'];

async function receiverValue(spec: Spec, field: string, name: string, read: ReadReference): Promise<unknown> {
  const value = spec.value(field);
  if (name === 'http_config') {
    const http = spec.object(field);
    const proxy = await proxySettings(http, read);
    return {
      ...(await httpSettings(http, read)),
      ...proxy,
      proxy_url: http.string('proxyURL') ?? proxy['proxy_url'],
    };
  }
  if (name === 'tls_config') return tlsSettings(spec.object(field), read);
  if (name === 'attributes') return spec.stringMap(field);
  if (pairLists.includes(name))
    return Object.fromEntries(
      spec.objects(field).map((pair) => [pair.requiredString('key'), pair.string('value') ?? '']),
    );
  if (name === 'discord_configs') {
    const configs = await Promise.all(spec.objects(field).map((each) => receiverSettings(each, read)));
    return configs.map(({ api_url, ...rest }) => ({ ...rest, webhook_url: api_url }));
  }
  if (Array.isArray(value) && value.some(isObject))
    return Promise.all(spec.objects(field).map((each) => receiverSettings(each, read)));
  if (!isObject(value)) return value;
  return 'key' in value ? token(spec.object(field), read) : receiverSettings(spec.object(field), read);
}

/** The fields are those of alertmanager.yml in camel case, whose decoders validate them. Credentials refer to Secrets. */
async function receiverSettings(spec: Spec, read: ReadReference): Promise<Json> {
  const settings = new Map<string, unknown>();
  for (const field of spec.fields()) {
    if (!/^[a-z][a-zA-Z0-9]*$/.test(field)) throw spec.error(field, 'unknown field');
    const name = Object.hasOwn(renamed, field) ? String(renamed[field]) : snakeCase(field);
    if (/(^|_)files?$/.test(name))
      throw spec.error(field, "objects cannot read the node's files; use a Secret");
    settings.set(name, (await receiverValue(spec, field, name, read)) ?? settings.get(name));
  }
  return Object.fromEntries(settings);
}

function matchers(spec: Spec, field: string): string[] {
  return spec.objects(field).map((each) => {
    const byFlag = each.boolean('regex') ? '=~' : '=';
    const type = each.string('matchType') ?? byFlag;
    if (!['=', '!=', '=~', '!~'].includes(type)) throw each.error('matchType', 'must be =, !=, =~ or !~');
    const name = each.requiredString('name');
    return `${/^\w+$/.test(name) ? name : JSON.stringify(name)}${type}${JSON.stringify(each.string('value') ?? '')}`;
  });
}

function route(spec: Spec, qualified: (name: string) => string): Json {
  const receiver = spec.string('receiver');
  return {
    ...spec.snakeCased('groupBy', 'groupWait', 'groupInterval', 'repeatInterval', 'continue'),
    receiver: receiver && qualified(receiver),
    matchers: matchers(spec, 'matchers'),
    mute_time_intervals: spec.strings('muteTimeIntervals').map(qualified),
    active_time_intervals: spec.strings('activeTimeIntervals').map(qualified),
    routes: spec.objects('routes').map((child) => route(child, qualified)),
  };
}

function timeInterval(spec: Spec): Json {
  const nonEmpty = (items: unknown[]) => (items.length > 0 ? items : undefined);
  return {
    ...spec.snakeCased('weekdays', 'months', 'years'),
    times: nonEmpty(spec.objects('times').map((each) => each.snakeCased('startTime', 'endTime'))),
    days_of_month: nonEmpty(
      spec
        .objects('daysOfMonth')
        .map((each) => `${each.value('start')}:${each.value('end') ?? each.value('start')}`),
    ),
  };
}

/** The root route and the first receiver only make the file valid. The object's route is the root's child. */
export async function alertmanagerConfig(
  spec: Spec,
  { namespace, name, read, matchesAllAlerts }: ObjectContext,
): Promise<Json> {
  const qualified = (own: string): string => `${namespace}/${name}/${own}`;
  const confined = (source: Spec, field: string): string[] =>
    matchesAllAlerts
      ? matchers(source, field)
      : [
          ...matchers(source, field).filter((matcher) => !/^namespace[=!]/.test(matcher)),
          `namespace="${namespace}"`,
        ];
  const top = spec.object('route');
  if (spec.has('route')) top.requiredString('receiver');
  const receivers = spec.objects('receivers').map(async (each) => ({
    ...(await receiverSettings(each, read)),
    name: qualified(each.requiredString('name')),
  }));
  const resolved = await Promise.all(receivers);
  // Other namespaces' routes and the file's own still have to see the alert.
  const routes = spec.has('route')
    ? [{ ...route(top, qualified), matchers: confined(top, 'matchers'), continue: true }]
    : [];
  return {
    route: { receiver: 'root', routes },
    receivers: [{ name: 'root' }, ...resolved],
    inhibit_rules: spec.objects('inhibitRules').map((each) => ({
      source_matchers: confined(each, 'sourceMatch'),
      target_matchers: confined(each, 'targetMatch'),
      equal: each.strings('equal'),
    })),
    time_intervals: spec.objects('muteTimeIntervals').map((each) => ({
      name: qualified(each.requiredString('name')),
      time_intervals: each.objects('timeIntervals').map(timeInterval),
    })),
  };
}
