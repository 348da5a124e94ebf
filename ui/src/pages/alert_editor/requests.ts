/** The editor's requests to the rules API and the preview. */

import { keepPreviousData, useQuery } from '@tanstack/react-query';
import {
  type Envelope,
  encodeParams,
  get,
  type Params,
  postJson,
  queryTimeoutMs,
  request,
} from '../../api/client.ts';
import type { RuleGroup } from '../../api/types.ts';
import { type GroupConfig, groupConfigOf, type RuleConfig, recordingRulesFor, withRule } from './draft.ts';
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
const headersFor = (tenant?: string): Record<string, string> => (tenant ? { 'x-scope-orgid': tenant } : {});

export function postAs<T>(tenant: string | undefined, endpoint: string, params: Params, signal: AbortSignal) {
  const init = { method: 'POST', body: encodeParams(params), headers: headersFor(tenant), signal };
  return request<Envelope<T>>(`api/v1/${endpoint}`, init, queryTimeoutMs);
}

/** By namespace. */
export async function storedGroups(tenant?: string): Promise<Map<string, GroupConfig[]>> {
  const headers = { ...headersFor(tenant), accept: 'application/json' };
  return new Map(Object.entries(await request<Record<string, GroupConfig[]>>(rulesPath, { headers })));
}

export const groupIn = (
  stored: Map<string, GroupConfig[]> | undefined,
  namespace: string,
  name: string,
): GroupConfig => stored?.get(namespace)?.find((group) => group.name === name) ?? { name, rules: [] };

/** The rule that an edit link names. Several rules of a group may share a name, so `nth` counts among those. */
export async function loadOriginal(
  { file = '', group: name = '', rule: alert, nth, tenant }: Record<string, string | undefined>,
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
  const rule = group?.rules.filter((one) => one.alert === alert)[Number(nth ?? 0)];
  if (!group || !rule) throw new Error(`The group ${name} in ${file} has no alert ${alert}.`);
  return { namespace: file, group, tenant, source, rule };
}

/** The API replaces whole groups, so the group is read again just before. */
export async function saveRule(
  { namespace, group: { name }, tenant }: Place,
  rule: RuleConfig,
  original?: RuleConfig,
): Promise<Original> {
  const group = withRule(groupIn(await storedGroups(tenant), namespace, name), rule, original);
  await postJson(`${rulesPath}/${encodeURIComponent(namespace)}`, group, headersFor(tenant));
  return { namespace, group, tenant, source: 'api', rule };
}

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
