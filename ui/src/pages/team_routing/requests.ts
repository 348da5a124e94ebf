/** The requests for one team's Alertmanager configuration. */

import { parse } from 'yaml';
import {
  linkedTemplateFile,
  linkedTemplates,
} from '../../../../src/alerts/alertmanager/notifiers/linked_messages.ts';
import {
  type Envelope,
  encodeParams,
  postJson,
  request,
  requestWithHeaders,
  tenantHeaders,
} from '../../api/client.ts';
import type { Config } from './draft.ts';

interface Teams {
  teams: { id: string; selectors: string; isStored: boolean }[];
  allowedHosts: string[];
  continues: boolean;
}

interface Files {
  alertmanager_config: string;
  template_files: Record<string, string>;
}

export interface Team {
  id: string;
  tenant: string | undefined;
  selectors: string;
  allowedHosts: string[];
  stored?: Files & { config: Config; version: string | null };
}

/** The configuration of admins and sole users, which gets every alert. */
export const wholeCluster = 'cluster:all';

const pathOf = ({ id }: Team) => `mimir/api/v1/alerts?${encodeParams({ team: id })}`;

export async function loadTeam(tenant: string | undefined, id: string): Promise<Teams & { team?: Team }> {
  const headers = { ...tenantHeaders(tenant), accept: 'application/json' };
  const { data } = await request<Envelope<Teams>>('api/v1/alerts/teams', { headers });
  const chosen = data.teams.find((one) => one.id === id) ?? data.teams[0];
  const team = chosen && { ...chosen, tenant, allowedHosts: data.allowedHosts };
  if (!team?.isStored) return { ...data, team };
  const { body, headers: received } = await requestWithHeaders<Files>(pathOf(team), { headers });
  const config = parse(body.alertmanager_config, { version: '1.1' });
  return { ...data, team: { ...team, stored: { ...body, config, version: received.get('etag') } } };
}

/** A change fails if somebody else has changed the configuration since it was read. */
const ifUnchanged = ({ tenant, stored }: Team) => ({
  ...tenantHeaders(tenant),
  ...(stored ? stored.version && { 'if-match': stored.version } : { 'if-none-match': '*' }),
});

function filesOf({ stored }: Team, config: Config | string): Files {
  const text = typeof config === 'string' ? config : JSON.stringify(config);
  const linked = /template \\?"torchring\./.test(text) && { [linkedTemplateFile]: linkedTemplates };
  return { alertmanager_config: text, template_files: { ...linked, ...stored?.template_files } };
}

export const saveConfig = (team: Team, config: Config | string) =>
  postJson(pathOf(team), filesOf(team, config), ifUnchanged(team));

export const deleteConfig = (team: Team) =>
  request(pathOf(team), { method: 'DELETE', headers: ifUnchanged(team) });

/** Rejects if an integration fails. */
export async function testReceiver(team: Team, config: Config, receiver: string): Promise<void> {
  const { data } = await postJson<Envelope<{ name: string; error?: string }[]>>(
    `api/v1/alerts/test?${encodeParams({ team: team.id, receiver })}`,
    filesOf(team, config),
    tenantHeaders(team.tenant),
  );
  const errors = data.flatMap(({ name, error }) => (error ? `${name}: ${error}` : []));
  if (errors.length > 0) throw new Error(errors.join('\n'));
}
