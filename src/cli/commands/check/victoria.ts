/** Explains what the files of vmagent and vmalert have and Prometheus' files do not, and names our equivalent. */
import {
  type ConfigError,
  type ConfigProblem,
  decodeYamlDocuments,
  formatProblem,
  type ScalarNode,
  type YamlNode,
} from '../../../lib/config/index.ts';
import { metricsqlHint } from '../../../lib/promql/index.ts';

const remove = (why: string): string => `Remove it: ${why}.`;
const noEquivalent = 'Torchring has no equivalent.';
const inEachJob = 'Repeat these rules at the start of each job, for example with a YAML anchor.';
const proxyHeader = 'Set Proxy-Authorization in proxy_connect_header.';

/** By a pattern for the end of the field's path, in which list indexes are left out. */
const vmagentFields: Readonly<Record<string, string>> = {
  'global.(metric_)?relabel_configs': inEachJob,
  'scrape_configs.series_limit':
    'Use sample_limit, which fails the whole scrape, or series limits in the policy file.',
  '(global|scrape_configs).max_scrape_size': 'Use body_size_limit.',
  'scrape_configs.stream_parse': remove('the parser needs no such setting'),
  'scrape_configs.scrape_(align_interval|offset)': remove(
    'each target has a fixed offset within its interval, as in Prometheus',
  ),
  'scrape_configs.no_stale_markers': remove('staleness markers are always written, as in Prometheus'),
  'scrape_configs.disable_compression': 'Use enable_compression: false.',
  'scrape_configs.disable_keepalive': remove('connections to targets are kept open, as in Prometheus'),
  'oauth2.headers': noEquivalent,
  '(scrape_configs|_sd_configs).headers': 'Use http_headers, as in http_headers: {X-Name: {values: [text]}}.',
  '.proxy_headers': 'Use proxy_connect_header.',
  '.proxy_basic_auth': 'Put the user and password into proxy_url.',
  '.proxy_(authorization|bearer_token|bearer_token_file)': proxyHeader,
  '.proxy_(oauth2|tls_config)': noEquivalent,
  '.consulagent_sd_configs':
    'Use consul_sd_configs with the address of the local agent, and keep its node by __meta_consul_node.',
  '.yandexcloud_sd_configs':
    'Write the targets to a file for file_sd_configs, or serve them for http_sd_configs.',
  'ec2_sd_configs.(sts_endpoint|az_filters)': noEquivalent,
  'relabel_configs.if': 'Put the labels of the selector into source_labels, and their values into regex.',
  'relabel_configs.(match|labels)': 'Use one replace rule on __name__ for each label.',
};

const vmalertFields: Readonly<Record<string, string>> = {
  'groups.type': 'Remove it if it is "prometheus". Graphite and VictoriaLogs rules cannot run here.',
  'groups.concurrency': 'Remove it, and divide a slow group into several, which run in parallel.',
  'groups.eval_delay': 'Use query_offset.',
  'groups.eval_alignment': 'Use align_evaluation_time_on_interval.',
  'groups.eval_offset':
    'Use align_evaluation_time_on_interval: true, which evaluates at the start of each interval.',
  'groups.params': 'Remove it. In place of extra_label and extra_filters, add matchers to the expressions.',
  'groups.headers': remove('rules read from the cluster itself. A group of a tenant names it in tenant'),
  'groups.notifier_headers': 'Use http_headers under alerting.alertmanagers in prometheus.yml.',
  '(groups|rules).debug': 'Remove it. "torchring rules preview" shows what a rule would do.',
  'rules.update_entries_limit': remove('the history of an alert is in the series ALERTS'),
};

const onName = (action: string): string => `Use action: ${action} with source_labels: [__name__].`;
const relabelActions: Readonly<Record<string, string>> = {
  keep_metrics: onName('keep'),
  drop_metrics: onName('drop'),
  keep_if_equal: 'Use action: keepequal, with the second label as target_label.',
  drop_if_equal: 'Use action: dropequal, with the second label as target_label.',
  keep_if_contains: noEquivalent,
  drop_if_contains: noEquivalent,
  replace_all: 'Use one replace rule for each occurrence.',
  labelmap_all: 'Use one labelmap rule for each occurrence.',
  graphite: 'Use one replace rule on __name__ for each label.',
};

const templateNames: Readonly<Record<string, string>> = {
  $expr: 'Write the expression out.',
  $activeAt: 'Receivers have the start of the alert in .StartsAt.',
  $for: 'Write the duration out.',
  $alertID: noEquivalent,
  $groupID: noEquivalent,
  $isPartial: noEquivalent,
  quotesEscape: 'Use printf "%q", which adds the quotes too.',
  jsonEscape: 'Use printf "%q".',
  crlfEscape: 'Use reReplaceAll.',
  htmlEscape: 'Use html.',
  queryEscape: 'Use urlquery.',
  pathEscape: 'Use urlquery.',
};

/** Adds a line below each problem that comes from VictoriaMetrics, and then lists all problems. `text` is that of the error's file. */
export function explainVictoria(error: ConfigError, text: string): void {
  const scalars = scalarsOf(text);
  const hints = error.problems.map((problem) => hintFor(problem, scalars));
  if (hints.every((hint) => hint === undefined)) return;
  const lines = error.problems.flatMap((problem, i) => [
    formatProblem(error.file, problem),
    ...(hints[i] ? [`  ${hints[i]}`] : []),
  ]);
  error.message = lines.join('\n');
}

/** For what is valid in both programs, but has another meaning in vmagent or vmalert. */
export function victoriaWarnings(text: string, file: string): string[] {
  if (!/%\{|replacement.*\{\{/.test(text)) return [];
  return scalarsOf(text).flatMap(({ field, node }) => {
    const warning = (message: string): string => formatProblem(file, { ...node, field, message });
    const variable = /%\{[A-Z_][A-Z0-9_]*\}/.exec(node.text)?.[0];
    // The text may be a secret, so only the variable is shown.
    if (variable !== undefined)
      return warning(
        `VictoriaMetrics replaces ${variable} with an environment variable, but Torchring takes it literally`,
      );
    if (/relabel_configs\[\d+\]\.replacement$/.test(field) && /\{\{\w+\}\}/.test(node.text))
      return warning(
        'vmagent replaces {{name}} with a label, but Torchring takes it literally; use source_labels and $1',
      );
    return [];
  });
}

function hintFor({ field, line, message }: ConfigProblem, scalars: readonly Scalar[]): string | undefined {
  const path = field.replace(/\[\d+\]/g, '');
  const named = (table: Readonly<Record<string, string>>, name = ''): string | undefined =>
    Object.hasOwn(table, name) ? table[name] : undefined;
  const from = (what: string, advice: string | undefined): string | undefined =>
    advice && `This is ${what}. ${advice}`;
  if (message.startsWith('unknown field')) {
    const adviceIn = (table: Readonly<Record<string, string>>): string | undefined =>
      Object.entries(table).find(([end]) => new RegExp(`${end.replaceAll('.', '\\.')}$`).test(path))?.[1];
    return (
      from('a field of vmagent', adviceIn(vmagentFields)) ??
      from('a field of vmalert', adviceIn(vmalertFields))
    );
  }
  if (path.endsWith('relabel_configs.action'))
    return from('an action of vmagent', named(relabelActions, /"(\w+)"/.exec(message)?.[1]));
  if (path.endsWith('relabel_configs.regex') && message.endsWith('got a list'))
    return 'Only vmagent allows a list here. Join its entries with |.';
  if (/"[^"]*\/[^"]*" is not a valid hostname/.test(message))
    return 'Only vmagent allows a URL as a target. Use scheme and metrics_path, or the labels __scheme__ and __metrics_path__.';
  if (message.startsWith('unknown unit "."'))
    return 'Only VictoriaMetrics allows a fraction here. Write 1h30m for 1.5h.';
  if (path.endsWith('.expr')) {
    const expr = scalars.find((scalar) => scalar.field === field && scalar.node.line === line);
    return metricsqlHint(expr?.node.text ?? '', message);
  }
  const name = /(?:undefined variable|function) "(\$?\w+)"/.exec(message)?.[1];
  return from("part of vmalert's templates", named(templateNames, name));
}

interface Scalar {
  readonly field: string;
  readonly node: ScalarNode;
}

/** None if the text is not valid YAML. */
function scalarsOf(text: string): Scalar[] {
  const scalars: Scalar[] = [];
  const seen = new Set<YamlNode>();
  const visit = (node: YamlNode, field: string): void => {
    if (node.kind === 'scalar') return void scalars.push({ field, node });
    // Aliases can repeat a list or mapping without bounds.
    if (seen.has(node)) return;
    seen.add(node);
    if (node.kind === 'list') for (const [i, item] of node.items.entries()) visit(item, `${field}[${i}]`);
    else
      for (const { key, value } of node.entries)
        visit(value, field === '' ? key.text : `${field}.${key.text}`);
  };
  try {
    decodeYamlDocuments(text, { zero: undefined, decode: (root) => visit(root, '') }, { file: '' });
  } catch {
    // The check reports the syntax error.
  }
  return scalars;
}
