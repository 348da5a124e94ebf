/** `torchring rules list`, `get` and `delete`: the groups of the rules API. */
import { counted } from '../../../bulk/migrate/index.ts';
import type { ApiClient, NodeRequest } from '../../client/api_client.ts';
import type { CliOutput } from '../../command.ts';
import { table } from '../cluster/report.ts';
import { type Owner, ownerHeaders } from './requests.ts';

const deadlineMs = 30_000;
const listedOnly =
  'An admin needs --team for the groups of a named team. Groups of rule files and operator resources are not managed by the rules API';

export interface Selection extends Owner {
  readonly namespace?: string | undefined;
  readonly group?: string | undefined;
}

interface Rule {
  readonly alert?: string;
  readonly record?: string;
}

interface Group {
  readonly name: string;
  readonly rules: readonly Rule[];
}

const nameOf = ({ alert, record }: Rule): string => alert ?? record ?? '';

function described({ namespace, group }: Selection): string {
  if (namespace === undefined) return 'the rule groups';
  return `${group === undefined ? '' : `group "${group}" in `}namespace "${namespace}"`;
}

/** `verb` is for the message of a refusal. */
async function call(
  client: ApiClient,
  verb: string,
  selection: Selection,
  { method = 'GET', headers, ...rest }: Partial<Pick<NodeRequest, 'method' | 'headers' | 'body'>> = {},
): Promise<{ text: string; etag: string | undefined }> {
  const { namespace, group } = selection;
  const names = [namespace, method === 'POST' ? undefined : group].filter((name) => name !== undefined);
  // In a URL these would name the parent, and so all of its groups.
  const relative = names.find((name) => /^\.{0,2}$/.test(name));
  if (relative !== undefined) throw new Error(`"${relative}" cannot be used as a name`);
  const { status, body, etag } = await client.exchange({
    ...rest,
    method,
    path: ['/prometheus/config/v1/rules', ...names.map(encodeURIComponent)].join('/'),
    headers: { ...headers, ...ownerHeaders(selection) },
    deadlineMs,
  });
  if (status === 200 || status === 202) return { text: String(body), etag };
  const advice = status === 404 && group !== undefined ? `. ${listedOnly}; see "torchring rules list"` : '';
  throw new Error(
    `Failed to ${verb} ${described(selection)}: ${String(body).trim()} (HTTP ${status})${advice}`,
  );
}

const asJson = { headers: { accept: 'application/json' } };

export async function listRules(
  client: ApiClient,
  selection: Selection & { readonly json?: boolean | undefined },
  { out, error }: CliOutput,
): Promise<void> {
  const namespaces: Record<string, Group[]> = JSON.parse(
    (await call(client, 'list', selection, asJson)).text,
  );
  const rows = Object.entries(namespaces).flatMap(([namespace, groups]) =>
    groups.flatMap(({ name, rules }) =>
      rules.length === 0
        ? [[namespace, name, '-', '-', '-']]
        : rules.map((rule, at) => [
            namespace,
            name,
            `${at + 1}`,
            rule.alert ? 'alert' : 'record',
            nameOf(rule),
          ]),
    ),
  );
  if (selection.json) out(`${JSON.stringify(namespaces, undefined, 2)}\n`);
  else if (rows.length === 0) error(`No rule groups found. ${listedOnly}.\n`);
  else out(`${table(['NAMESPACE', 'GROUP', 'POSITION', 'TYPE', 'RULE'], rows)}\n`);
}

/** Prints a file that `rules load` accepts. It reuses the node's YAML, whose quoting suits Go's parsers too. */
export async function getRules(client: ApiClient, selection: Selection, { out }: CliOutput): Promise<void> {
  const { text } = await call(client, 'read', selection);
  if (text === '{}\n') throw new Error(`${described(selection)} has no groups. ${listedOnly}`);
  const groups =
    selection.group === undefined
      ? text.slice(text.indexOf('\n') + 1)
      : `- ${text.replaceAll(/\n(?=.)/g, '\n  ')}`;
  out(`namespace: ${JSON.stringify(selection.namespace)}\ngroups:\n${groups}`);
}

export async function deleteRules(
  client: ApiClient,
  selection: Selection & { readonly rule?: string | undefined; readonly position?: number | undefined },
  { out }: CliOutput,
): Promise<void> {
  const { rule, position } = selection;
  const { text, etag } = await call(client, 'read', selection, asJson);
  const group: Group = JSON.parse(text);
  const ifUnchanged = etag === undefined ? {} : { 'if-match': etag };
  const doomed = rule === undefined ? undefined : indexOf(group, rule, position);
  const rules = group.rules.filter((_, at) => at !== doomed);
  if (rule === undefined || rules.length === 0) {
    await call(client, 'delete', selection, { method: 'DELETE', headers: ifUnchanged });
    out(`Deleted ${described(selection)}, with ${counted(group.rules.length, 'rule')}\n`);
    return;
  }
  await call(client, 'save', selection, {
    method: 'POST',
    headers: { 'content-type': 'application/yaml', ...ifUnchanged },
    body: JSON.stringify({ ...group, rules }),
  });
  out(`Deleted rule "${rule}" from ${described(selection)}; ${counted(rules.length, 'rule')} left\n`);
}

function indexOf({ name, rules }: Group, rule: string, position: number | undefined): number {
  const positions = rules.flatMap((one, at) => (nameOf(one) === rule ? [at + 1] : []));
  const [first, second] = positions.filter((one) => one === (position ?? one));
  if (first === undefined)
    throw new Error(`group "${name}" has no rule "${rule}"${position ? ` at position ${position}` : ''}`);
  if (second !== undefined)
    throw new Error(
      `group "${name}" has rules named "${rule}" at the positions ${positions.join(', ')}; choose one with --position`,
    );
  return first - 1;
}
