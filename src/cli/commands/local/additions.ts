/** `--scrape` and `--notify`: each adds an entry to a file that lacks it, and keeps the other settings and the comments. */
import { InvalidArgumentError } from 'commander';
import { type Document, isSeq, parseDocument, visit } from 'yaml';
import { linkedSettings, linkedTemplateFile } from '../../../alerts/alertmanager/index.ts';
import type { AppTarget } from './layout.ts';

export function parseScrape(text: string): AppTarget {
  const [, job = 'app', address = ''] = /^(?:([\w.-]+)=)?(.*)$/s.exec(text) ?? [];
  const withHost = address.replace(/^:?(?=\d+(\/|$))/, 'localhost:');
  const url = URL.parse(withHost.includes('://') ? withHost : `http://${withHost}`);
  if (url === null || !/^https?:$/.test(url.protocol) || url.host.includes(','))
    throw new InvalidArgumentError(
      'It must be like localhost:8080 or shop=https://shop.example.com/metrics.',
    );
  if (url.username || url.password)
    throw new InvalidArgumentError('Set credentials with basic_auth in prometheus.yml.');
  const labels = {
    ...(url.protocol === 'https:' && { __scheme__: 'https' }),
    ...(!['/', '/metrics'].includes(url.pathname) && { __metrics_path__: url.pathname }),
    ...Object.fromEntries([...url.searchParams].map(([name, value]) => [`__param_${name}`, value])),
  };
  return { job, address: url.host, labels };
}

export function parseNotify(text: string): string {
  if (/^https?:\/\/\S+$/.test(text) && URL.canParse(text)) return text;
  throw new InvalidArgumentError('It must be the http:// or https:// URL of a Slack or other webhook.');
}

type Path = readonly (string | number)[];

function append(document: Document, path: Path, item: unknown): void {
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
  document.addIn(path, node);
}

/** The failsafe schema keeps values such as 01 and 1.10 as they were written. */
function read(text: string): Document {
  const document = parseDocument(text, { schema: 'failsafe', customTags: ['null', 'bool'] });
  const [error] = document.errors;
  if (error) throw new Error(`line ${error.linePos?.[0].line} is not valid YAML`);
  return document;
}

const format = { lineWidth: 0, flowCollectionPadding: false };

interface Job {
  readonly job_name?: string;
  readonly static_configs?: readonly { targets?: string[]; labels?: Record<string, string> }[];
}

export function withTarget(text: string, { job, address, labels }: AppTarget): string {
  const document = read(text);
  const jobs: readonly Job[] = document.toJS()?.scrape_configs ?? [];
  // The user may have renamed the job, or moved the scheme and path into it.
  const known = jobs.flatMap((one) =>
    job === 'app' || one.job_name === job ? (one.static_configs ?? []) : [],
  );
  const namesakes = known.filter(({ targets }) => targets?.includes(address));
  if (namesakes.length > 0) {
    if (Object.values(labels).every((value) => JSON.stringify(jobs).includes(JSON.stringify(value))))
      return text;
    throw new Error(`it has ${address} with another URL; edit that target, or name a new job with JOB=`);
  }
  const group = { targets: [address], ...(Object.keys(labels).length > 0 && { labels }) };
  const at = jobs.findIndex((one) => one.job_name === job);
  if (at < 0) append(document, ['scrape_configs'], { job_name: job, static_configs: [group] });
  else append(document, ['scrape_configs', at, 'static_configs'], group);
  return document.toString(format);
}

/** Adds the URL to the receiver of the top route. */
export function withReceiver(text: string, url: string): string {
  const document = read(text);
  const config = document.toJS();
  if (JSON.stringify(config).includes(JSON.stringify(url))) return text;
  const receivers: readonly { name?: string }[] = config?.receivers ?? [];
  const at = receivers.findIndex(({ name }) => name === config.route?.receiver);
  if (at < 0) throw new Error('the top route has no receiver');
  // Slack's workflow triggers are on the same host, but take plain JSON.
  const isSlack = /^https:\/\/hooks\.slack(-gov)?\.com\/(?!triggers|workflows)/i.test(url);
  const [list, settings] = isSlack
    ? ['slack_configs', { api_url: url, send_resolved: true, ...linkedSettings.slack }]
    : ['webhook_configs', { url, ...linkedSettings.webhook }];
  append(document, ['receivers', at, list], settings);
  if (!config.templates?.includes(linkedTemplateFile)) append(document, ['templates'], linkedTemplateFile);
  return document.toString(format);
}
