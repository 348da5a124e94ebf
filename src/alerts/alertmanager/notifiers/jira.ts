/** Jira: keeps one issue per group, found by its `ALERT{hash}` label, and moves it through transitions. */
import { type Decoder, decode, type Scope, type YamlNode } from '../../../lib/config/index.ts';
import { compareBytes, quoteGo } from '../../../lib/model/index.ts';
import { httpUrl, integration, type NotifierConfig, type Pending, withSlash } from '../config_common.ts';
import { omitEmpty } from './encoding.ts';
import type { Notification } from './notification.ts';
import type { Notifier } from './notifier.ts';
import { parseResponse } from './response.ts';
import { expandValues } from './structured_value.ts';

const { field, string, bool, duration, list, optional, map } = decode;

interface JiraField {
  readonly template: string;
  /** Whether later notifications may change the field. */
  readonly enableUpdate: boolean;
}

export interface JiraConfig extends NotifierConfig {
  readonly apiUrl: string;
  /** auto, cloud or datacenter. */
  readonly apiType: string;
  readonly project: string;
  readonly summary: JiraField;
  readonly description: JiraField;
  readonly labels: readonly string[];
  readonly priority: string;
  readonly issueType: string;
  readonly reopenTransition: string;
  readonly resolveTransition: string;
  readonly wontFixResolution: string;
  readonly reopenDurationMs: number;
  readonly fields: Readonly<Record<string, unknown>>;
}

const jiraFieldObject = decode.section<
  { readonly template: string; readonly enableUpdate: boolean | undefined },
  JiraField
>(
  { template: field('template', string), enableUpdate: field('enable_update', optional(bool)) },
  ({ template, enableUpdate }) => ({ template, enableUpdate: enableUpdate ?? true }),
);

/** A template, or a section with the template in it. */
const jiraField: Decoder<JiraField> = {
  zero: jiraFieldObject.zero,
  decode: (node: YamlNode, scope: Scope) =>
    node.kind === 'scalar'
      ? { template: string.decode(node, scope), enableUpdate: true }
      : jiraFieldObject.decode(node, scope),
};

function jiraTemplate(name: string): JiraField {
  return { template: `{{ template "jira.default.${name}" . }}`, enableUpdate: true };
}

const jiraConfig: Decoder<Pending<JiraConfig>> = integration<JiraConfig>({
  sendResolved: true,
  fields: {
    apiUrl: field('api_url', httpUrl),
    apiType: field('api_type', string, 'auto'),
    project: field('project', string),
    summary: field('summary', jiraField, jiraTemplate('summary')),
    description: field('description', jiraField, jiraTemplate('description')),
    labels: field('labels', list(string)),
    priority: field('priority', string, '{{ template "jira.default.priority" . }}'),
    issueType: field('issue_type', string),
    reopenTransition: field('reopen_transition', string),
    resolveTransition: field('resolve_transition', string),
    wontFixResolution: field('wont_fix_resolution', string),
    reopenDurationMs: field('reopen_duration', duration),
    fields: field('fields', map(decode.anyValue)),
  },
  check(own, report) {
    if (own.project === '') report('missing project in jira_config', 'project');
    if (own.issueType === '') report('missing issue_type in jira_config', 'issue_type');
    if (!['auto', 'cloud', 'datacenter'].includes(own.apiType)) {
      report('unknown api_type on jira_config, must be auto, cloud or datacenter', 'api_type');
    }
  },
  inherit(own, global, report) {
    const apiUrl = own.apiUrl || global.jiraApiUrl;
    if (apiUrl === '') report('no global Jira Cloud URL set', 'api_url');
    return { ...own, apiUrl };
  },
});

const summaryLengthMax = 255;
const descriptionLengthMax = 32_767;

interface Issue {
  readonly key: string;
  readonly fields?: { readonly status?: { readonly statusCategory?: { readonly key?: string } } };
}

const groupLabel = (notification: Notification): string => `ALERT{${notification.groupHash}}`;

function searchUrl({ apiUrl, apiType }: JiraConfig): string {
  const isCloud = apiType === 'auto' ? new URL(apiUrl).host.endsWith('atlassian.net') : apiType === 'cloud';
  const url = `${withSlash(apiUrl)}search`;
  return isCloud ? `${url.replace('/rest/api/2/', '/rest/api/3/')}/jql` : url;
}

async function searchQuery(config: JiraConfig, notification: Notification): Promise<string> {
  const reopenMinutes = Math.trunc(config.reopenDurationMs / 60_000);
  const mayReopen = notification.isFiring && config.reopenTransition !== '' && reopenMinutes > 0;
  const conditions = [
    mayReopen
      ? `(resolutiondate is EMPTY OR resolutiondate >= -${reopenMinutes}m)`
      : 'statusCategory != Done',
    `project=${quoteGo(await notification.address(config.project))}`,
    `labels=${quoteGo(groupLabel(notification))}`,
  ];
  if (config.wontFixResolution !== '') {
    conditions.unshift(`(resolution is EMPTY or resolution != ${quoteGo(config.wontFixResolution)})`);
  }
  return `${conditions.join(' and ')} order by status ASC,resolutiondate DESC`;
}

async function description(config: JiraConfig, notification: Notification): Promise<unknown> {
  const text = await notification.text(config.description.template, descriptionLengthMax);
  if (!withSlash(config.apiUrl).endsWith('/3/')) return text || undefined;
  try {
    return text.trim() === '' ? undefined : JSON.parse(text);
  } catch (cause) {
    if (notification.hasSubstitute)
      return { type: 'doc', version: 1, content: [{ type: 'paragraph', content: [{ type: 'text', text }] }] };
    throw new Error('API v3 requires a description in Atlassian Document Format (JSON)', { cause });
  }
}

async function issueFields(
  config: JiraConfig,
  notification: Notification,
  { isNew }: { isNew: boolean },
): Promise<object> {
  const labels = await Promise.all(config.labels.map((label) => notification.optional(label)));
  const priority = await notification.optional(config.priority);
  const summary = await notification.title(config.summary.template, summaryLengthMax);
  return {
    project: { key: await notification.address(config.project) },
    issuetype: omitEmpty({ name: await notification.address(config.issueType) }),
    summary: isNew || config.summary.enableUpdate ? summary : undefined,
    description:
      isNew || config.description.enableUpdate ? await description(config, notification) : undefined,
    labels: [...labels.filter((label) => label !== ''), groupLabel(notification)].sort(compareBytes),
    priority: priority === '' ? undefined : { name: priority },
    ...(await expandValues(config.fields, notification)),
  };
}

/** Empty when the issue is already in the right state. */
function neededTransition(config: JiraConfig, issue: Issue, isFiring: boolean): string {
  const status = issue.fields?.status;
  if (!status) return '';
  if (status.statusCategory?.key === 'done') return isFiring ? config.reopenTransition : '';
  return isFiring ? '' : config.resolveTransition;
}

export const jira: Notifier<JiraConfig> = {
  decoder: () => jiraConfig,
  async send(config, notification, http) {
    const headers = { 'content-type': 'application/json', 'accept-language': 'en' };
    const call = (method: 'GET' | 'POST' | 'PUT', url: string, json?: object) =>
      http.request({ method, url, json, headers });
    const search = { fields: ['status'], jql: await searchQuery(config, notification), maxResults: 2 };
    const issue = parseResponse<{ issues: Issue[] }>(await call('POST', searchUrl(config), search))
      .issues?.[0];
    const issuesUrl = `${withSlash(config.apiUrl)}issue`;
    const fields = await issueFields(config, notification, { isNew: issue === undefined });
    if (issue === undefined) {
      if (notification.isFiring) await call('POST', issuesUrl, { fields });
      return;
    }
    const issueUrl = `${issuesUrl}/${encodeURIComponent(issue.key)}`;
    await call('PUT', issueUrl, { fields });
    const name = neededTransition(config, issue, notification.isFiring);
    if (name === '') return;
    const { transitions } = parseResponse<{ transitions: { id: string; name: string }[] }>(
      await call('GET', `${issueUrl}/transitions`),
    );
    const id = transitions?.find((transition) => transition.name === name)?.id;
    if (id === undefined) throw new Error(`issue ${issue.key} has no transition "${name}"`);
    await call('POST', `${issueUrl}/transitions`, { transition: { id } });
  },
};
