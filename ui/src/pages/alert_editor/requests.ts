/** The editor's requests to the rules API and the preview. */

import { keepPreviousData, useQuery } from '@tanstack/react-query';
import { get, postAs, postJson, request, requestWithHeaders, tenantHeaders } from '../../api/client.ts';
import type { RuleGroup } from '../../api/types.ts';
import {
  type GroupConfig,
  groupConfigOf,
  nameOf,
  type RuleConfig,
  recordingRulesFor,
  withRule,
} from './draft.ts';
import type { Preview } from './preview.ts';

/** Where a rule is, or will be, stored. */
export interface Place {
  namespace: string;
  group: GroupConfig;
  tenant?: string;
}

export interface Original extends Place {
  source: NonNullable<RuleGroup['source']>;
  rule: RuleConfig;
}

/** The history that the editor looks at, in seconds. */
export interface Scope {
  start: number;
  end: number;
  tenant?: string;
}

const rulesPath = 'prometheus/config/v1/rules';
const headersFor = (tenant?: string) => ({ ...tenantHeaders(tenant), accept: 'application/json' });

/** By namespace. */
export async function storedGroups(tenant?: string): Promise<Map<string, GroupConfig[]>> {
  const headers = headersFor(tenant);
  return new Map(Object.entries(await request<Record<string, GroupConfig[]>>(rulesPath, { headers })));
}

export const groupIn = (
  stored: Map<string, GroupConfig[]> | undefined,
  namespace: string,
  name: string,
): GroupConfig => stored?.get(namespace)?.find((group) => group.name === name) ?? { name, rules: [] };

/** The rule that an edit link names. Several rules of a group may share a name, so `nth` counts among those. */
export async function loadOriginal(
  { file = '', group: name = '', rule: ruleName, nth, tenant }: Record<string, string | undefined>,
  maySave: boolean,
): Promise<Original> {
  const { data } = await get<{ groups: RuleGroup[] }>('rules', {
    exclude_alerts: 'true',
    'rule_group[]': name,
  });
  const running = data.groups.find((one) => one.file === file && one.tenant === tenant);
  const source = running?.source ?? 'file';
  const group =
    source === 'api' && maySave
      ? groupIn(await storedGroups(tenant), file, name)
      : running && groupConfigOf(running);
  const rule = group?.rules.filter((one) => nameOf(one) === ruleName)[Number(nth ?? 0)];
  if (!group || !rule) throw new Error(`The group ${name} in ${file} has no rule ${ruleName}.`);
  return { namespace: file, group, tenant, source, rule };
}

/**
 * The API replaces whole groups, so this reads the group again and replaces it only if it has not changed
 * since that read.
 */
async function changeGroup(
  { namespace, group: { name }, tenant }: Place,
  rule?: RuleConfig,
  original?: RuleConfig,
) {
  const path = `${rulesPath}/${encodeURIComponent(namespace)}`;
  const groupPath = `${path}/${encodeURIComponent(name)}`;
  const exists = (await storedGroups(tenant)).get(namespace)?.some((group) => group.name === name);
  const current = exists
    ? await requestWithHeaders<GroupConfig>(groupPath, { headers: headersFor(tenant) })
    : undefined;
  const version = current?.headers.get('etag');
  const headers = {
    ...headersFor(tenant),
    ...(current ? version && { 'if-match': version } : { 'if-none-match': '*' }),
  };
  const group = withRule(current?.body ?? { name, rules: [] }, rule, original);
  // A group cannot be empty.
  await (group.rules.length > 0
    ? postJson(path, group, headers)
    : request(groupPath, { method: 'DELETE', headers }));
  return group;
}

export async function saveRule(place: Place, rule: RuleConfig, original?: RuleConfig): Promise<Original> {
  return { ...place, group: await changeGroup(place, rule, original), source: 'api', rule };
}

export const deleteRule = (original: Original) => changeGroup(original, undefined, original.rule);

export function usePreview(
  { namespace, group }: Place,
  rule: RuleConfig | undefined,
  { start, end, tenant }: Scope,
) {
  const rules = JSON.stringify({
    groups: [{ ...group, rules: rule && [...recordingRulesFor(rule.expr, group), rule] }],
  });
  return useQuery({
    queryKey: ['rule preview', rules, namespace, start, end, tenant],
    queryFn: ({ signal }) =>
      postAs<Preview>(tenant, 'rules/preview', { rules, namespace, start, end }, signal),
    enabled: rule !== undefined,
    placeholderData: rule && keepPreviousData,
    staleTime: Infinity,
    retry: false,
  });
}
