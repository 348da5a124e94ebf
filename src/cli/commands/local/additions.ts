/** `--scrape`, `--notify` and `--heartbeat`: each adds an entry to a file that lacks it, and keeps the other settings and the comments. */

import { isDeepStrictEqual } from 'node:util';
import { InvalidArgumentError } from 'commander';
import { type Document, isSeq, parseDocument, visit, type YAMLSeq } from 'yaml';
import { linkedSettings, linkedTemplateFile } from '../../../alerts/alertmanager/index.ts';
import { parseUrl } from '../../../lib/http/index.ts';
import { heartbeatLabel } from '../../../lib/model/index.ts';
import type { AppTarget } from './layout.ts';

export function parseScrape(text: string): AppTarget {
  const [, job = 'app', address = ''] = /^(?:([\w.-]+)=)?(.*)$/s.exec(text) ?? [];
  const withHost = address.replace(/^:?(?=\d+(\/|$))/, 'localhost:');
  const url = parseUrl(withHost.includes('://') ? withHost : `http://${withHost}`);
  if (url === null || !/^https?:$/.test(url.protocol) || url.host.includes(','))
    throw new InvalidArgumentError(
      'It must be like localhost:8080 or shop=https://shop.example.com/metrics.',
    );
  if (url.username || url.password)
    throw new InvalidArgumentError('Set credentials with basic_auth in prometheus.yml.');
  if (url.pathname === '/') url.pathname = '/metrics';
  return { job, url };
}

export function parseWebhookUrl(text: string): string {
  if (/^https?:\/\/\S+$/.test(text) && parseUrl(text) !== null) return text;
  throw new InvalidArgumentError('It must be an http:// or https:// URL.');
}

type Path = readonly (string | number)[];

function add(document: Document, path: Path, item: unknown, place: 'first' | 'last' = 'last'): void {
  if (!isSeq(document.getIn(path))) {
    if (document.getIn(path)) throw new Error(`${path.at(-1)} is not a plain list`);
    document.setIn(path, document.createNode([]));
  }
  const node = document.createNode(item);
  visit(node, {
    Seq(_, list) {
      list.flow = list.toJSON().every((one) => typeof one === 'string');
    },
  });
  const { items } = document.getIn(path) as YAMLSeq;
  items.splice(place === 'first' ? 0 : items.length, 0, node);
}

/** The failsafe schema keeps values such as 01 and 1.10 as they were written. */
function read(text: string): Document {
  const document = parseDocument(text, { schema: 'failsafe', customTags: ['null', 'bool'] });
  const [error] = document.errors;
  if (error) throw new Error(`line ${error.linePos?.[0].line} is not valid YAML`);
  return document;
}

const format = { lineWidth: 0, flowCollectionPadding: false };

type Labels = Readonly<Record<string, string>>;
type Params = Readonly<Record<string, readonly string[]>>;

interface Job {
  readonly job_name?: string;
  readonly scheme?: string;
  readonly metrics_path?: string;
  readonly params?: Params;
  readonly static_configs?: readonly { targets?: string[]; labels?: Labels }[];
}

const paramPrefix = '__param_';

/** The parts of a target's URL besides its address. A label takes precedence over the job's setting. */
function requestOf(job: Job, labels: Labels): object {
  const params = { ...job.params };
  for (const [label, value] of Object.entries(labels)) {
    const name = label.slice(paramPrefix.length);
    if (label.startsWith(paramPrefix)) params[name] = [value, ...(job.params?.[name]?.slice(1) ?? [])];
  }
  return {
    scheme: labels['__scheme__'] ?? job.scheme ?? 'http',
    path: labels['__metrics_path__'] ?? job.metrics_path ?? '/metrics',
    params,
  };
}

const hasRepeats = ({ params }: Job): boolean =>
  Object.values(params ?? {}).some((values) => values.length > 1);

/** A label holds one value, so a repeated parameter needs the settings of a job. */
function settingsOf({ protocol, pathname, searchParams }: URL): { settings: Job; labels: Labels } {
  const labels = {
    ...(protocol === 'https:' && { __scheme__: 'https' }),
    ...(pathname !== '/metrics' && { __metrics_path__: pathname }),
  };
  const params = Object.fromEntries(
    [...searchParams.keys()].map((name) => [name, searchParams.getAll(name)]),
  );
  if (hasRepeats({ params })) return { settings: { params }, labels };
  const paramLabels = [...searchParams].map(([name, value]) => [paramPrefix + name, value]);
  return { settings: {}, labels: { ...labels, ...Object.fromEntries(paramLabels) } };
}

function unusedName(wanted: string, used: readonly (string | undefined)[]): string {
  let name = wanted;
  for (let number = 2; used.includes(name); number++) name = `${wanted}-${number}`;
  return name;
}

export function withTarget(text: string, { job, url }: AppTarget): string {
  const document = read(text);
  const jobs: readonly Job[] = document.toJS()?.scrape_configs ?? [];
  const { settings, labels } = settingsOf(url);
  // `url.host` would lack the zone of an IPv6 address.
  const address = url.hostname + (url.port && `:${url.port}`);
  const atAddress = jobs.flatMap((config) =>
    (config.static_configs ?? [])
      .filter(({ targets }) => targets?.includes(address))
      .map((group) => ({ config, own: group.labels ?? {} })),
  );
  const inJob = atAddress.filter(({ config, own }) => (own['job'] ?? config.job_name) === job);
  const isWanted = (config: Job, own: Labels) =>
    isDeepStrictEqual(requestOf(config, own), requestOf(settings, labels));
  // The user may have renamed the job, or given it a scheme or path of its own.
  const isKnown = (job === 'app' ? atAddress : inJob).some(
    ({ config, own }) => isWanted(config, own) || (!hasRepeats(config) && isWanted({}, own)),
  );
  if (isKnown) return text;
  const at = jobs.findIndex((one) => one.job_name === job && !hasRepeats(one) && !hasRepeats(settings));
  const name =
    at < 0
      ? unusedName(
          job,
          jobs.map((one) => one.job_name),
        )
      : job;
  // Two targets with the same job and instance would write the same series. The parameters stay out: they may be secret.
  const instance = unusedName(
    address + url.pathname,
    inJob.map(({ own }) => own['instance']),
  );
  const all = { ...labels, ...(name !== job && { job }), ...(inJob.length > 0 && { instance }) };
  const group = { targets: [address], ...(Object.keys(all).length > 0 && { labels: all }) };
  if (at < 0) add(document, ['scrape_configs'], { job_name: name, ...settings, static_configs: [group] });
  else add(document, ['scrape_configs', at, 'static_configs'], group);
  return document.toString(format);
}

/** Slack's workflow triggers are on the same host, but take plain JSON. */
const slackUrl = /^https:\/\/hooks\.slack(-gov)?\.com\/(?!triggers|workflows)/i;
/** With the suffix /slack, Discord takes the `text` of a plain webhook. */
const discordUrl = /^https:\/\/(\w+\.)?discord(app)?\.com\/api\/(v\d+\/)?webhooks\/(?![^?]*\/slack(\?|$))/i;
const googleChatUrl = /^https:\/\/chat\.googleapis\.com\//i;
const teamsUrl =
  /^https:\/\/[\w.-]+\.(logic\.azure\.(com|us)|api\.powerplatform\.com|webhook\.office\.com)(:443)?\//i;

function integrationFor(url: string): [list: string, settings: object] {
  if (slackUrl.test(url))
    return ['slack_configs', { api_url: url, send_resolved: true, ...linkedSettings.slack }];
  if (discordUrl.test(url)) return ['discord_configs', { webhook_url: url, ...linkedSettings.discord }];
  if (teamsUrl.test(url)) return ['msteamsv2_configs', { webhook_url: url, ...linkedSettings.teams }];
  return ['webhook_configs', { url, ...linkedSettings[googleChatUrl.test(url) ? 'googlechat' : 'webhook'] }];
}

interface Receiver {
  readonly name?: string;
  readonly webhook_configs?: readonly { url?: string }[];
}

/** Adds the URL to the receiver of the top route. */
export function withReceiver(text: string, url: string): string {
  const document = read(text);
  const config = document.toJS();
  if (JSON.stringify(config).includes(JSON.stringify(url))) return text;
  const receivers: readonly Receiver[] = config?.receivers ?? [];
  const at = receivers.findIndex(({ name }) => name === config.route?.receiver);
  if (at < 0) throw new Error('the top route has no receiver');
  const [list, settings] = integrationFor(url);
  add(document, ['receivers', at, list], settings);
  if (!config.templates?.includes(linkedTemplateFile)) add(document, ['templates'], linkedTemplateFile);
  return document.toString(format);
}

/**
 * Converts generated plain webhooks for Discord and Google Chat, which refuse them. A Teams workflow may have
 * been built to read that JSON, so it stays.
 */
export function withServiceFormats(text: string): string {
  if (!/discord|chat\.googleapis/i.test(text) || parseDocument(text).errors.length > 0) return text;
  const document = read(text);
  const receivers: readonly Receiver[] = document.toJS()?.receivers ?? [];
  let isChanged = false;
  for (const [at, { webhook_configs }] of receivers.entries()) {
    const path = ['receivers', at, 'webhook_configs'];
    if (!webhook_configs || !isSeq(document.getIn(path))) continue;
    for (const [index, { url = '', ...settings }] of [...webhook_configs.entries()].reverse()) {
      const isRefused = discordUrl.test(url) || googleChatUrl.test(url);
      if (!isRefused || !isDeepStrictEqual(settings, linkedSettings.webhook)) continue;
      const [list, converted] = integrationFor(url);
      document.deleteIn([...path, index]);
      add(document, ['receivers', at, list], converted);
      isChanged = true;
    }
  }
  return isChanged ? document.toString(format) : text;
}

const heartbeatReceiver = 'torchring-heartbeat';

/** Adds a receiver for the heartbeat alert, with a route ahead of all others so that the alert pages nobody. A new URL replaces the old one. */
export function withHeartbeat(text: string, url: string): string {
  const document = read(text);
  const config = document.toJS();
  const receivers: readonly Receiver[] = config?.receivers ?? [];
  if (
    receivers.some(
      (one) => one.name !== heartbeatReceiver && JSON.stringify(one).includes(JSON.stringify(url)),
    )
  )
    throw new Error(
      'that URL also gets your alerts; use that of a service that expects a request every minute',
    );
  const at = receivers.findIndex(({ name }) => name === heartbeatReceiver);
  const webhook = { url, send_resolved: false };
  if (at < 0) add(document, ['receivers'], { name: heartbeatReceiver, webhook_configs: [webhook] });
  else if (receivers[at]?.webhook_configs?.[0]?.url)
    document.setIn(['receivers', at, 'webhook_configs', 0, 'url'], url);
  else add(document, ['receivers', at, 'webhook_configs'], webhook, 'first');
  const routes: readonly { receiver?: string }[] = config?.route?.routes ?? [];
  if (!routes.some(({ receiver }) => receiver === heartbeatReceiver)) {
    const route = {
      matchers: [`${heartbeatLabel.name}="${heartbeatLabel.value}"`],
      receiver: heartbeatReceiver,
      group_wait: '0s',
      group_interval: '30s',
      repeat_interval: '50s',
    };
    add(document, ['route', 'routes'], route, 'first');
  }
  return document.toString(format);
}
