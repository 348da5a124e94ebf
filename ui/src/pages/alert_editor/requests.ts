/** The editor's requests to the rules API and the preview. */

import { keepPreviousData, useQuery } from '@tanstack/react-query';
import {
  encodeParams,
  get,
  type Owner,
  ownerHeaders,
  postAs,
  postJson,
  request,
  requestWithHeaders,
} from '../../api/client.ts';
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
export interface Place extends Owner {
  namespace: string;
  group: GroupConfig;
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
const headersFor = (owner: Owner) => ({ ...ownerHeaders(owner), accept: 'application/json' });

/** By namespace. */
export async function storedGroups(owner: Owner): Promise<Map<string, GroupConfig[]>> {
  const headers = headersFor(owner);
  return new Map(Object.entries(await request<Record<string, GroupConfig[]>>(rulesPath, { headers })));
}

export const groupIn = (
  stored: Map<string, GroupConfig[]> | undefined,
  namespace: string,
  name: string,
): GroupConfig => stored?.get(namespace)?.find((group) => group.name === name) ?? { name, rules: [] };

/** The rule that an edit link names. Several rules of a group may share a name, so `nth` counts among those. */
export async function loadOriginal(
  { file = '', group: name = '', rule: ruleName, nth, tenant, team }: Record<string, string | undefined>,
  maySave: boolean,
): Promise<Original> {
  const { data } = await get<{ groups: RuleGroup[] }>('rules', {
    exclude_alerts: 'true',
    'rule_group[]': name,
  });
  const namesakes = data.groups.filter((one) => one.file === file && one.tenant === tenant);
  const running = namesakes.find((one) => one.team === team) ?? namesakes.find((one) => !(team && one.team));
  const source = running?.source ?? 'file';
  const group =
    source === 'api' && maySave
      ? groupIn(await storedGroups({ tenant, team }), file, name)
      : running && groupConfigOf(running);
  const rule = group?.rules.filter((one) => nameOf(one) === ruleName)[Number(nth ?? 0)];
  if (!group || !rule) throw new Error(`The group ${name} in ${file} has no rule ${ruleName}.`);
  return { namespace: file, group, tenant, team, source, rule };
}

/**
 * The API replaces whole groups, so this reads the group again and replaces it only if it has not changed
 * since that read.
 */
async function changeGroup(
  { namespace, group: { name }, ...owner }: Place,
  rule?: RuleConfig,
  original?: RuleConfig,
) {
  const path = `${rulesPath}/${encodeURIComponent(namespace)}`;
  const groupPath = `${path}/${encodeURIComponent(name)}`;
  const exists = (await storedGroups(owner)).get(namespace)?.some((group) => group.name === name);
  const current = exists
    ? await requestWithHeaders<GroupConfig>(groupPath, { headers: headersFor(owner) })
    : undefined;
  const version = current?.headers.get('etag');
  const headers = {
    ...headersFor(owner),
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
  { namespace, group, team }: Place,
  rule: RuleConfig | undefined,
  { start, end, tenant }: Scope,
) {
  const rules = JSON.stringify({
    groups: [{ ...group, rules: rule && [...recordingRulesFor(rule.expr, group), rule] }],
  });
  return useQuery({
    queryKey: ['rule preview', rules, namespace, start, end, tenant, team],
    queryFn: ({ signal }) =>
      postAs<Preview>(
        tenant,
        `rules/preview?${encodeParams({ team })}`,
        { rules, namespace, start, end },
        signal,
      ),
    enabled: rule !== undefined,
    placeholderData: rule && keepPreviousData,
    staleTime: Infinity,
    retry: false,
  });
}
