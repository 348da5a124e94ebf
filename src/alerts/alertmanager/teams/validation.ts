/** Validates what a team sends, and makes the stored form of it. */
import { randomUUID } from 'node:crypto';
import { CodedError, errorText } from '../../../lib/base/index.ts';
import { ConfigError } from '../../../lib/config/index.ts';
import { type AllowedHosts, hostOf, portOf } from '../../../lib/http/index.ts';
import { isTemplated } from '../config_common.ts';
import { templatesIn } from '../config_loader.ts';
import { NotificationTemplates } from '../notifiers/templates.ts';
import { notifiersOf } from '../receivers.ts';
import type { AlertmanagerConfig } from '../whole_config.ts';
import { PostedConfig, postedFile } from './posted_config.ts';
import { listRoutes, numberRoutes } from './route_numbers.ts';
import { withoutSecrets } from './secrets.ts';
import { decodeTeamConfig, type TeamConfig } from './team_config.ts';

const countMax = 100;
const nameLengthMax = 100;
const groupIntervalMsMin = 5_000;
const repeatIntervalMsMin = 60_000;

export interface TeamFiles {
  /** The text of an alertmanager.yml. */
  readonly config: string;
  readonly templates: Readonly<Record<string, string>>;
}

type Problems = Generator<readonly [field: string, message: string]>;

/** Without `hosts`, destinations are checked only when sending. Throws ConfigError, or CodedError `bad_data`. */
export function parseTeamConfig(
  files: TeamFiles,
  replaced: TeamConfig | undefined,
  hosts: AllowedHosts | undefined,
): TeamConfig {
  const salt = replaced?.salt ?? randomUUID();
  const posted = new PostedConfig(files.config, salt, replaced?.secrets ?? {});
  const parts = { config: posted.config, templates: files.templates, secrets: posted.secrets, salt };
  const before = replaced && decodeTeamConfig(replaced);
  const refusal = (problems: readonly (readonly [string, string])[]): ConfigError =>
    new ConfigError(
      postedFile,
      problems.map(([field, text]) => ({
        line: posted.lineOf(field),
        column: 1,
        field,
        message: withoutSecrets(text, [...posted.kept]),
      })),
    );
  let config: AlertmanagerConfig;
  try {
    config = decodeTeamConfig(parts);
  } catch (error) {
    throw error instanceof ConfigError
      ? refusal(error.problems.map(({ field, message }) => [field, message]))
      : error;
  }
  const excess = [...exceededLimits(config)];
  if (excess.length > 0) throw refusal(excess);
  const problems = [
    ...brokenTemplates(config),
    ...(hosts ? refusedHosts(config, hosts) : []),
    ...(before ? divertedSecrets(config, before, posted.kept) : []),
  ];
  if (problems.length > 0) throw refusal(problems);
  return { ...parts, routeNumbers: numberRoutes(config.route, before?.route, replaced?.routeNumbers) };
}

function integrationsIn({
  receivers,
}: AlertmanagerConfig): { field: string; settings: object; destination: string }[] {
  return receivers.flatMap((receiver, i) =>
    notifiersOf(receiver).map(({ integration, index, config }) => {
      const { url, apiUrl, webhookUrl, smarthost } = config as unknown as Record<string, string | undefined>;
      const destination = url ?? apiUrl ?? webhookUrl ?? `smtp://${smarthost}`;
      return { field: `receivers[${i}].${integration}_configs[${index}]`, settings: config, destination };
    }),
  );
}

function* exceededLimits(config: AlertmanagerConfig): Problems {
  const routes = listRoutes(config.route);
  const lists = {
    routes,
    receivers: config.receivers,
    integrations: integrationsIn(config),
    'inhibition rules': config.inhibitRules,
  };
  for (const [what, { length }] of Object.entries(lists))
    if (length > countMax) yield ['', `a team can have ${countMax} ${what}, got ${length}`];
  for (const [i, { name }] of config.receivers.entries())
    if (name.length > nameLengthMax || /[\p{Cc}\p{Cs}]/u.test(name))
      yield [`receivers[${i}].name`, `a name has up to ${nameLengthMax} printable characters`];
  for (const { route, field } of routes) {
    if ((route.groupIntervalMs ?? groupIntervalMsMin) < groupIntervalMsMin)
      yield [`${field}.group_interval`, 'it must be at least 5s'];
    if ((route.repeatIntervalMs ?? repeatIntervalMsMin) < repeatIntervalMsMin)
      yield [`${field}.repeat_interval`, 'it must be at least 1m'];
  }
}

function parseTemplates({ templateFiles = [] }: AlertmanagerConfig): NotificationTemplates {
  try {
    const misnamed = templateFiles.find(({ path }) => !/^\w[\w .-]{0,99}$/.test(path));
    if (misnamed) throw new Error(`${JSON.stringify(misnamed.path)} must be a file name without a directory`);
    return new NotificationTemplates(templateFiles, () => 0);
  } catch (cause) {
    throw new CodedError('bad_data', `template_files: ${errorText(cause)}`, { cause });
  }
}

function* brokenTemplates(config: AlertmanagerConfig): Problems {
  const templates = parseTemplates(config);
  for (const { field, settings } of integrationsIn(config))
    for (const problem of templatesIn(settings).flatMap((text) => templates.problem(text) ?? []))
      yield [field, problem];
}

function* refusedHosts(config: AlertmanagerConfig, hosts: AllowedHosts): Problems {
  for (const { field, destination } of integrationsIn(config)) {
    // An alert's labels must not choose who gets the credentials.
    const url = isTemplated(destination.split('/', 3).join('/')) ? null : URL.parse(destination);
    const refusal = url
      ? hosts.refusalOf(hostOf(url), portOf(url))
      : 'the host must be valid, and cannot be a template';
    if (refusal !== undefined) yield [field, refusal];
  }
}

/** An editor could otherwise read a stored secret by sending it to a server of their own. */
function* divertedSecrets(
  config: AlertmanagerConfig,
  before: AlertmanagerConfig,
  kept: ReadonlySet<string>,
): Problems {
  const keptIn = (value: unknown): string[] => {
    if (typeof value === 'string') return kept.has(value) ? [value] : [];
    return Object.values(value ?? {}).flatMap(keptIn);
  };
  const known = Map.groupBy(integrationsIn(before), ({ destination }) => destination);
  for (const { field, settings, destination } of integrationsIn(config)) {
    const sent = new Set([destination, ...keptIn(known.get(destination))]);
    if (!keptIn(settings).every((secret) => sent.has(secret)))
      yield [field, 'the destination has changed, so enter its secrets again'];
  }
}
