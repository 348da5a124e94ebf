/** `torchring rules load`: sends each group or SLO of a file to the rules API. */
import type { BackfillPlan } from '../../../alerts/replay/index.ts';
import {
  type ExpandedSlo,
  type GroupDefinition,
  groupDocument,
  namespaceOfFile,
  parseNamespaces,
} from '../../../alerts/rules/index.ts';
import { counted } from '../../../bulk/migrate/index.ts';
import { errorText } from '../../../lib/base/index.ts';
import { ruleFileChecks, syntaxFeatures } from '../../../node/index.ts';
import type { ApiClient } from '../../client/api_client.ts';
import type { CliOutput } from '../../command.ts';
import { ownerHeaders, type RuleFile, replayRequest } from './requests.ts';

const deadlineMs = 30_000;

/** Checks the whole file first. Stops at the first group that the node refuses. */
export async function loadRules(
  client: ApiClient,
  file: RuleFile,
  { out, error }: CliOutput,
): Promise<number> {
  const documents = parseNamespaces(file.text, file.path, ruleFileChecks(syntaxFeatures));
  if (documents.every(({ groups }) => groups.length === 0))
    throw new Error(`${file.path} has no rule groups`);
  const saved = new Set<string>();
  for (const document of documents) {
    const place = {
      ...file,
      namespace: file.namespace ?? (document.namespace || namespaceOfFile(file.path)),
    };
    const report = (group: GroupDefinition): void => {
      const name = nameOf(group, place);
      const key = JSON.stringify([group.tenant ?? file.tenant, name]);
      if (saved.has(key)) error(`Warning: ${file.path} has ${name} more than once; the last one is kept\n`);
      saved.add(key);
      out(`Saved ${name}: ${counted(group.rules.length, 'rule')}\n`);
    };
    for (const group of document.slos ? [] : document.groups) {
      const warnings = await saveGroup(client, place, group);
      report(group);
      for (const warning of warnings) error(`Warning: ${warning}\n`);
    }
    for (const slo of document.slos ?? []) {
      const warnings = await saveSlo(client, place, slo);
      slo.groups.forEach(report);
      for (const warning of [...warnings, ...(await sloWarnings(client, place, slo))])
        error(`Warning: ${warning}\n`);
    }
  }
  return 0;
}

type Place = RuleFile & { readonly namespace: string };

const nameOf = ({ name }: GroupDefinition, { namespace }: Place): string =>
  `group "${name}" in namespace "${namespace}"`;

/** Resolves with the node's warnings. */
async function saveGroup(
  client: ApiClient,
  place: Place,
  group: GroupDefinition,
): Promise<readonly string[]> {
  const tenant = group.tenant ?? place.tenant;
  const { status, body } = await client.exchange({
    method: 'POST',
    path: `/prometheus/config/v1/rules/${encodeURIComponent(place.namespace)}`,
    headers: { 'content-type': 'application/yaml', ...ownerHeaders({ ...place, tenant }) },
    // A cluster without tenants ignores the header, but refuses the field.
    body: JSON.stringify({ ...groupDocument(group), tenant }),
    deadlineMs,
  });
  // The node's line numbers are those of the request, not of the file.
  const reason = String(body)
    .trim()
    .replace(/^line 1: /gm, '');
  if (status !== 202) throw new Error(`Failed to save ${nameOf(group, place)}: ${reason} (HTTP ${status})`);
  return reason.startsWith('{') ? ((JSON.parse(reason) as { warnings?: string[] }).warnings ?? []) : [];
}

/** Resolves with the node's warnings. */
async function saveSlo(
  client: ApiClient,
  place: Place,
  { id, source, groups }: ExpandedSlo,
): Promise<readonly string[]> {
  const { status, json, line } = await client.request({
    method: 'POST',
    path: `/api/v1/slos/${encodeURIComponent(place.namespace)}?tenant=${encodeURIComponent(place.tenant ?? '')}`,
    headers: { 'content-type': 'application/yaml', ...ownerHeaders(place) },
    body: JSON.stringify(source),
    deadlineMs,
  });
  const { error = line, warnings = [] } = (json ?? {}) as { error?: string; warnings?: string[] };
  if (status === 200) return warnings;
  if (status !== 404 && status !== 405)
    throw new Error(
      `Failed to save SLO "${id}" in namespace "${place.namespace}": ${error.replaceAll(`${place.namespace}:1: `, '')} (HTTP ${status})`,
    );
  // A proxy may pass only the rules API.
  for (const group of groups) await saveGroup(client, place, group);
  return [`SLO "${id}" is stored without its source, because the server has no /api/v1/slos`];
}

/** The plan of a backfill stores nothing, and checks an SLO against the node's retention and series. */
async function sloWarnings(
  client: ApiClient,
  file: RuleFile,
  { id, source }: ExpandedSlo,
): Promise<readonly string[]> {
  const text = JSON.stringify(source);
  const request = replayRequest('backfill', { ...file, text, since: 0, until: Date.now() });
  try {
    const { status, body } = await client.exchange({ ...request, deadlineMs });
    if (status !== 200) throw new Error(`${String(body).trim()} (HTTP ${status})`);
    return (JSON.parse(String(body)) as BackfillPlan).warnings ?? [];
  } catch (error) {
    return [`Failed to check the data of SLO "${id}": ${errorText(error)}`];
  }
}
