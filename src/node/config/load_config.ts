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
import {
  accessSummary,
  alertmanagerDigests,
  type ConfigSummary,
  type Digests,
  prometheusDigests,
} from './config_summary.ts';
import { type FileSet, recordFiles } from './file_set.ts';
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

/** One version of the files that the nodes agree on together. */
export interface Version extends Digests {
  readonly files: FileSet;
  /** See `LoadedConfig.notYetEffective`. */
  readonly warnings: readonly string[];
}

/** prometheus.yml, with the files of jobs and rules that it names. */
export interface PrometheusFiles extends Version {
  readonly config: PrometheusConfig;
  readonly ruleGroups: readonly RuleGroupConfig[];
}

/** alertmanager.yml with its templates. */
export interface AlertmanagerFiles extends Version {
  readonly config: LoadedAlertmanagerConfig;
}

interface Versions {
  readonly prometheus: PrometheusFiles;
  readonly alertmanager: AlertmanagerFiles | undefined;
}

export interface LoadedConfig extends Omit<Digests, 'fingerprint'> {
  readonly prometheus: PrometheusConfig;
  readonly ruleGroups: readonly RuleGroupConfig[];
  readonly alertmanager: LoadedAlertmanagerConfig | undefined;
  readonly versions: Versions;
  /** As in this node's file; see `policyInForce` for the cluster's. */
  readonly policy: Policy;
  /** Jobs and rules may be missing, because the Prometheus Operator objects have not been read yet. */
  readonly isPartial?: boolean;
  readonly access: Access | undefined;
  /** Of `summary`. Equal on nodes that were given the same files. */
  readonly hash: string;
  /** One sentence for each setting that has no effect, because it is unsupported or a file is missing. */
  readonly notYetEffective: readonly string[];
}

export interface LoadOptions {
  /** Names of --enable-feature, against which rules are checked. */
  readonly enabledFeatures: readonly string[];
  /** External labels may refer to these variables. */
  readonly environment: Readonly<Record<string, string | undefined>>;
  /** The rules are checked against it. Another node has done that for its files. */
  readonly policy?: Policy;
  /** Called before the rule files are read. */
  readonly onJobsRead?: () => void;
}

/** Reads all files that `paths` name, directly or indirectly. Rejects with ConfigError, or with the reader's error. */
export async function loadConfig(
  paths: ConfigPaths,
  files: FileReader,
  enabledFeatures: LoadOptions['enabledFeatures'] = [],
  environment: LoadOptions['environment'] = {},
): Promise<LoadedConfig> {
  const policy = paths.policy ? parsePolicy(await files.readText(paths.policy), paths.policy) : emptyPolicy;
  const prometheus = await loadPrometheusFiles(paths, files, { enabledFeatures, environment, policy });
  const alertmanager =
    paths.alertmanager === '' ? undefined : await loadAlertmanagerFiles(paths.alertmanager, files);
  const access = paths.access ? await loadAccess(paths.access, (path) => files.readText(path)) : undefined;
  return withVersions({ prometheus: prometheus.config, policy, access }, { prometheus, alertmanager });
}

export async function loadPrometheusFiles(
  paths: ConfigPaths,
  from: FileReader,
  { enabledFeatures, environment, policy, onJobsRead }: LoadOptions,
): Promise<PrometheusFiles> {
  const { reader, fileSet } = recordFiles(paths.prometheus, from);
  const config = await loadPrometheusConfig(paths.prometheus, reader, { environment });
  onJobsRead?.();
  const agentWarnings = paths.isAgent === true ? checkAgentConfig(paths.prometheus, config) : [];
  const ruleFiles = await findRuleFiles(config, reader);
  const ruleWarnings: string[] = [];
  const ruleGroups = await loadRuleGroups(ruleFiles.found, reader, {
    ...ruleFileChecks(enabledFeatures),
    warn: (message) => ruleWarnings.push(message),
    validateGroup({ tenant }, report) {
      if (tenant !== undefined && policy !== undefined && policy.tenants === undefined)
        report('a group can have a tenant only if --policy.file has a tenants section', 'tenant');
    },
  });
  return {
    config,
    ruleGroups,
    files: fileSet,
    ...prometheusDigests(paths.prometheus, config, ruleGroups, fileSet.texts),
    warnings: [
      ...ruleFiles.missing.map((path) => `rule file ${path} does not exist`),
      ...notYetEffective(config),
      ...ruleWarnings,
      ...agentWarnings,
    ],
  };
}

export async function loadAlertmanagerFiles(file: string, from: FileReader): Promise<AlertmanagerFiles> {
  const { reader, fileSet } = recordFiles(file, from);
  const { config, warnings } = await loadAlertmanagerConfig({ file }, reader);
  return { config, warnings, files: fileSet, ...alertmanagerDigests(file, config, fileSet.texts) };
}

/** The configuration of a node that runs these versions. Its policy file, access file, retention and log level stay its own. */
export function withVersions(
  own: Pick<LoadedConfig, 'prometheus' | 'policy' | 'access'>,
  versions: Versions,
): LoadedConfig {
  const { policy, access } = own;
  const { config, ruleGroups } = versions.prometheus;
  const { runtimeLogLevel, storage } = own.prometheus;
  const alertmanager = versions.alertmanager?.config;
  const all = [versions.prometheus, versions.alertmanager ?? []].flat();
  const joined = (kind: 'summary' | 'fullSummary'): ConfigSummary =>
    [...all.flatMap((version) => version[kind]), ...accessSummary(access)].sort();
  const summary = joined('summary');
  const isUnheard =
    alertmanager === undefined &&
    config.alerting.alertmanagers.length === 0 &&
    ruleGroups.some(({ rules }) => rules.some(({ alert }) => alert !== ''));
  return {
    prometheus: { ...config, runtimeLogLevel, storage: { ...config.storage, retention: storage.retention } },
    ruleGroups,
    alertmanager,
    versions,
    policy,
    access,
    hash: digestOf(summary),
    summary,
    fullSummary: joined('fullSummary'),
    notYetEffective: [
      ...versions.prometheus.warnings,
      ...ruleGroups
        .filter(({ sourceTenants }) => sourceTenants && policy.tenants === undefined)
        .map(
          ({ name }) =>
            `source_tenants of rule group ${name} has no effect: the policy has no tenants section`,
        ),
      ...(versions.alertmanager?.warnings ?? []),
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
