/** Loads all configuration files at a start or reload. All are read before any is applied. */

import { type LoadedAlertmanagerConfig, loadAlertmanagerConfig } from '../../alerts/alertmanager/index.ts';
import type { RuleGroupConfig } from '../../alerts/rules/index.ts';
import { digestOf } from '../../lib/config/index.ts';
import { secretReferenceWarnings } from '../../lib/http/index.ts';
import { type Access, loadAccess } from '../../server/access/index.ts';
import { emptyPolicy, type Policy, parsePolicy } from '../../storage/policy/index.ts';
import {
  type FileReader,
  findRuleFiles,
  gogcDefault,
  loadPrometheusConfig,
  loadRuleGroups,
  type PrometheusConfig,
} from './config.ts';
import { ruleFileChecks } from './config_files.ts';
import { type ConfigSummary, secretDigestsOf, summarize } from './config_summary.ts';
import { checkAgentConfig } from './remote_storage_settings.ts';

export interface ConfigPaths {
  readonly prometheus: string;
  /** Empty: none. */
  readonly alertmanager: string;
  /** Empty or absent: none. */
  readonly policy?: string;
  /** Empty or absent: none. */
  readonly access?: string;
  /** The files are read for agent mode, which allows fewer sections. */
  readonly isAgent?: boolean;
}

export interface LoadedConfig {
  readonly prometheus: PrometheusConfig;
  readonly ruleGroups: readonly RuleGroupConfig[];
  readonly alertmanager: LoadedAlertmanagerConfig | undefined;
  /** As in this node's file; see `policyInForce` for the cluster's. */
  readonly policy: Policy;
  /** Jobs and rules may be missing, because the Prometheus Operator objects have not been read yet. */
  readonly isPartial?: boolean;
  readonly access: Access | undefined;
  /** Equal on nodes that were given the same files. */
  readonly hash: string;
  readonly summary: ConfigSummary;
  /** See `secretDigestsOf`. */
  readonly secretDigests: ReadonlyMap<string, string>;
  /** One sentence for each setting that has no effect, because it is unsupported or a file is missing. */
  readonly notYetEffective: readonly string[];
}

/**
 * Reads all files that `paths` name, directly or indirectly. `enabledFeatures` are names of --enable-feature,
 * against which rules are checked. External labels may refer to the variables in `environment`. Rejects with
 * ConfigError, or with the reader's error.
 */
export async function loadConfig(
  paths: ConfigPaths,
  reader: FileReader,
  enabledFeatures: readonly string[] = [],
  environment: Readonly<Record<string, string | undefined>> = {},
): Promise<LoadedConfig> {
  const written = new Map<string, string>();
  const files: FileReader = {
    glob: (pattern) => reader.glob(pattern),
    readText: async (path) => {
      const text = await reader.readText(path);
      written.set(path, text);
      return text;
    },
  };
  const prometheus = await loadPrometheusConfig(paths.prometheus, files, { environment });
  const agentWarnings = paths.isAgent === true ? checkAgentConfig(paths.prometheus, prometheus) : [];
  const ruleFiles = await findRuleFiles(prometheus, files);
  const policy = paths.policy ? parsePolicy(await files.readText(paths.policy), paths.policy) : emptyPolicy;
  const ruleWarnings: string[] = [];
  const ruleGroups = await loadRuleGroups(ruleFiles.found, files, {
    ...ruleFileChecks(enabledFeatures),
    warn: (message) => ruleWarnings.push(message),
    validateGroup({ tenant }, report) {
      if (tenant !== undefined && policy.tenants === undefined)
        report('a group can have a tenant only if --policy.file has a tenants section', 'tenant');
    },
  });
  const setup =
    paths.alertmanager === '' ? undefined : await loadAlertmanagerConfig({ file: paths.alertmanager }, files);
  const alertmanager = setup?.config;
  const access = paths.access ? await loadAccess(paths.access, (path) => files.readText(path)) : undefined;
  const summary = summarize(paths, prometheus, ruleGroups, alertmanager, access);
  const isUnheard =
    alertmanager === undefined &&
    prometheus.alerting.alertmanagers.length === 0 &&
    ruleGroups.some(({ rules }) => rules.some(({ alert }) => alert !== ''));
  return {
    prometheus,
    ruleGroups,
    alertmanager,
    policy,
    access,
    hash: digestOf(summary),
    summary,
    secretDigests: secretDigestsOf(paths, prometheus, alertmanager, written),
    notYetEffective: [
      ...ruleFiles.missing.map((path) => `rule file ${path} does not exist`),
      ...notYetEffective(prometheus),
      ...ruleGroups
        .filter(({ sourceTenants }) => sourceTenants && policy.tenants === undefined)
        .map(
          ({ name }) =>
            `source_tenants of rule group ${name} has no effect: the policy has no tenants section`,
        ),
      ...ruleWarnings,
      ...agentWarnings,
      ...(setup?.warnings ?? []),
      ...(isUnheard ? [unheardAlerts] : []),
    ],
  };
}

const unheardAlerts =
  'alerting rules notify nobody: neither --alertmanager.config.file nor alerting.alertmanagers is set';

/** One sentence per setting of prometheus.yml that has no effect. */
export function notYetEffective(prometheus: PrometheusConfig): string[] {
  const sentences: string[] = [];
  const section = (isUsed: boolean, name: string): void => {
    if (isUsed) sentences.push(`section ${name} has no effect yet`);
  };
  const { global, scrapeConfigs } = prometheus;
  section(global.queryMaxSeries > 0, 'global.query_max_series');
  section(global.queryMaxSamplesRead > 0, 'global.query_max_samples_read');
  if (global.queryMaxDurationMs > 0)
    sentences.push('global.query_max_duration has no effect: use --query.timeout');
  if (scrapeConfigs.some((job) => job.scrapeProtocols.some((name) => name.startsWith('OpenMetricsText2'))))
    sentences.push(
      'OpenMetricsText2.0.0 in scrape_protocols has no effect: scrapes request the other formats',
    );
  if (prometheus.remoteWrite.some(({ mode }) => mode !== undefined))
    sentences.push('remote_write.mode has no effect: all series are sent, as with mode: none');
  if (prometheus.remoteWrite.some(({ queueConfig }) => queueConfig.shardByLabels?.length))
    sentences.push('queue_config.shard_by_labels has no effect: requests are formed by shard');
  const { retention, staleSeriesCompactionThreshold, floatChunkEncoding } = prometheus.storage;
  if (retention.percentage > 0 && retention.sizeBytes > 0)
    sentences.push(
      'storage.tsdb.retention.size is ignored, because storage.tsdb.retention.percentage is set',
    );
  section(staleSeriesCompactionThreshold > 0, 'storage.tsdb.stale_series_compaction_threshold');
  section(floatChunkEncoding !== '', 'storage.tsdb.chunk_encoding');
  if (prometheus.runtimeGogc !== gogcDefault)
    sentences.push('runtime.gogc has no effect: it tunes the Go runtime');
  sentences.push(...secretReferenceWarnings(prometheus));
  return sentences;
}
