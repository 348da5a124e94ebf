/** `torchring rules load`: sends each group of a file to the rules API. */
import type { BackfillPlan } from '../../../alerts/replay/index.ts';
import {
  type GroupDefinition,
  groupDocument,
  namespaceOfFile,
  parseNamespaces,
} from '../../../alerts/rules/index.ts';
import { counted } from '../../../bulk/migrate/index.ts';
import { errorText } from '../../../lib/base/index.ts';
import { ruleFileChecks } from '../../../node/index.ts';
import type { ApiClient } from '../../client/api_client.ts';
import type { CliOutput } from '../../command.ts';
import { ownerHeaders, type RuleFile, replayRequest } from './requests.ts';

const deadlineMs = 30_000;
/** The node decides which of these it allows. */
const syntaxFeatures = [
  'promql-experimental-functions',
  'promql-extended-range-selectors',
  'promql-binop-fill-modifiers',
];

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
    const namespace = file.namespace ?? (document.namespace || namespaceOfFile(file.path));
    for (const group of document.groups) {
      const tenant = group.tenant ?? file.tenant;
      const { status, body } = await client.exchange({
        method: 'POST',
        path: `/prometheus/config/v1/rules/${encodeURIComponent(namespace)}`,
        headers: { 'content-type': 'application/yaml', ...ownerHeaders({ ...file, tenant }) },
        // A cluster without tenants ignores the header, but refuses the field.
        body: JSON.stringify({ ...groupDocument(group), tenant }),
        deadlineMs,
      });
      const name = `group "${group.name}" in namespace "${namespace}"`;
      // The node's line numbers are those of the request, not of the file.
      if (status !== 202)
        throw new Error(
          `Failed to save ${name}: ${String(body)
            .trim()
            .replace(/^line 1: /gm, '')} (HTTP ${status})`,
        );
      const key = JSON.stringify([tenant, name]);
      if (saved.has(key)) error(`Warning: ${file.path} has ${name} more than once; the last one is kept\n`);
      saved.add(key);
      out(`Saved ${name}: ${counted(group.rules.length, 'rule')}\n`);
      if (!document.hasSlos) continue;
      for (const warning of await sloWarnings(client, { ...file, namespace }, group))
        error(`Warning: ${warning}\n`);
    }
  }
  return 0;
}

/** The plan of a backfill stores nothing, and checks an SLO against the node's retention and series. */
async function sloWarnings(
  client: ApiClient,
  file: RuleFile,
  group: GroupDefinition,
): Promise<readonly string[]> {
  const text = JSON.stringify({ groups: [groupDocument(group)] });
  const request = replayRequest('backfill', { ...file, text, since: 0, until: Date.now() });
  try {
    const { status, body } = await client.exchange({ ...request, deadlineMs });
    if (status !== 200) throw new Error(`${String(body).trim()} (HTTP ${status})`);
    return (JSON.parse(String(body)) as BackfillPlan).warnings ?? [];
  } catch (error) {
    return [`Failed to check the data of group "${group.name}": ${errorText(error)}`];
  }
}
