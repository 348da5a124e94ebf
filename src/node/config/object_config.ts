/** Validates one translated object like a configuration file, and adds valid ones to the node's configuration. */
import { createSecureContext } from 'node:tls';
import {
  type Addition,
  type AlertmanagerConfig,
  parseAlertmanagerConfig,
  withAdditions,
} from '../../alerts/alertmanager/index.ts';
import { parseRuleFile, type RuleFileChecks, type RuleGroupConfig } from '../../alerts/rules/index.ts';
import { errorText } from '../../lib/base/index.ts';
import { ConfigError, type TlsConfig } from '../../lib/config/index.ts';
import type { Translation } from '../../services/kubernetes/index.ts';
import { type PrometheusConfig, parseExtraJobs, placesOf } from './config.ts';
import { validateNotificationTemplate } from './config_files.ts';
import type { LoadedConfig } from './load_config.ts';
import { checkJob } from './local_files.ts';

export interface ObjectConfig extends Pick<PrometheusConfig, 'scrapeConfigs' | 'jobPlaces'> {
  readonly ruleGroups: readonly RuleGroupConfig[];
  readonly alertmanager: AlertmanagerConfig | undefined;
}

/** `id` stands in for the file name. Rejects if the object is invalid. */
export async function decodeObject(
  id: string,
  { scrapeConfigs, ruleGroups, alertmanager }: Translation,
  { global, jobPlaces }: PrometheusConfig,
  checks: RuleFileChecks,
): Promise<ObjectConfig> {
  const jobs = parseExtraJobs(
    JSON.stringify({ scrape_configs: scrapeConfigs.map(withoutSocket) }),
    global,
    jobPlaces,
    {
      file: id,
    },
  );
  for (const job of jobs.value) {
    await checkJob(job);
    checkKeyPair(job.httpClientConfig.tlsConfig);
  }
  return {
    alertmanager:
      alertmanager &&
      parseAlertmanagerConfig(JSON.stringify(alertmanager), {
        file: id,
        validateTemplate: validateNotificationTemplate,
      }),
    scrapeConfigs: jobs.value,
    jobPlaces: placesOf(jobs.value, id, jobs.shownYaml),
    ruleGroups: parseRuleFile(JSON.stringify({ groups: ruleGroups }), id, checks).map((group) => ({
      ...group,
      isObject: true,
    })),
  };
}

/** An object has no access to the node's files, and a Unix socket is one. */
function withoutSocket(job: Translation['scrapeConfigs'][number]): object {
  const rules = [job['relabel_configs'] ?? []].flat();
  return { ...job, relabel_configs: [...rules, { action: 'labeldrop', regex: '__unix_socket__' }] };
}

function checkKeyPair({ cert, key }: TlsConfig): void {
  try {
    if (cert !== '') createSecureContext({ cert, key });
  } catch (cause) {
    throw new Error(`tlsConfig: invalid client certificate or key: ${errorText(cause)}`, { cause });
  }
}

/** Without line numbers, which refer to generated text. */
export function rejectionReason(error: unknown): string {
  if (!(error instanceof ConfigError)) return errorText(error);
  const more = error.problems.length > 1 ? ` (and ${error.problems.length - 1} more)` : '';
  return `${error.field}: ${error.problems[0]?.message}${more}`;
}

function additionsOf({ alertmanager }: ObjectConfig): Addition[] {
  if (alertmanager === undefined) return [];
  const routes = alertmanager.route.routes.map((route) => ({ ...route, isOfObject: true as const }));
  return [{ ...alertmanager, routes, receivers: alertmanager.receivers.slice(1) }];
}

/**
 * The hash covers only the files. Nodes see a changed object at slightly different times, which must not
 * count as a mismatch.
 */
export function withObjects(files: LoadedConfig, objects: readonly ObjectConfig[]): LoadedConfig {
  const sources = [files.prometheus, ...objects];
  return {
    ...files,
    alertmanager: files.alertmanager && withAdditions(files.alertmanager, objects.flatMap(additionsOf)),
    prometheus: {
      ...files.prometheus,
      scrapeConfigs: sources.flatMap(({ scrapeConfigs }) => scrapeConfigs),
      jobPlaces: new Map(sources.flatMap(({ jobPlaces }) => [...jobPlaces])),
    },
    ruleGroups: [files, ...objects].flatMap(({ ruleGroups }) => ruleGroups),
  };
}
