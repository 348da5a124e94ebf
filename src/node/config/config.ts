// The whole of prometheus.yml, composed from the modules' own sections, and the loading of the files it names.

import { parseRuleFile, type RuleFileChecks, type RuleGroupConfig } from '../../alerts/rules/index.ts';
import {
  checkStaticTargets,
  type DiscoveryConfig,
  discoverySections,
  unsupportedMechanisms,
} from '../../collect/discovery/index.ts';
import {
  type GlobalConfig,
  globalConfig,
  type PendingScrapeConfig,
  type ScrapeConfig,
  scrapeConfig,
} from '../../collect/scrape/settings.ts';
import {
  type RemoteReadConfig,
  type RemoteWriteConfig,
  remoteReadConfig,
  remoteWriteConfig,
} from '../../formats/remote/settings.ts';
import { type LogLevel, logLevels } from '../../lib/base/index.ts';
import {
  type Decoded,
  type DecodeOptions,
  decode,
  decodeYaml,
  type ObjectDecoder,
  type Report,
} from '../../lib/config/index.ts';
import { alertingConfig, otlpConfig, storageConfig, tracingConfig } from './config_sections.ts';
import type { JobPlace, PrometheusConfig } from './config_types.ts';

export type { TracingConfig } from '../../lib/tracing/index.ts';
export type {
  AlertingConfig,
  OtlpConfig,
  PrometheusConfig,
  StorageConfig,
} from './config_types.ts';

/** The injected access to files. */
export interface FileReader {
  /** The text of a file. Rejects when there is none. */
  readText(path: string): Promise<string>;
  /** Existing files that match the pattern (`*`, `?` and classes in the last element), sorted. */
  glob(pattern: string): Promise<readonly string[]>;
}

type Pending = PendingScrapeConfig<DiscoveryConfig>;

const { field, list } = decode;
export const scrapeEntry: ObjectDecoder<Pending> = scrapeConfig(discoverySections, checkStaticTargets);
const scrapeEntries = list(scrapeEntry, { nullItem: 'empty or null scrape config section' });

interface Runtime {
  readonly gogc: number;
  readonly logLevel: LogLevel | undefined;
}

const logLevel = decode.fromText<LogLevel | undefined>(undefined, (text) => {
  const level = logLevels.find((name) => name === text.toLowerCase());
  if (level === undefined && text !== '')
    throw new Error(`unrecognized log level ${text}; use one of ${logLevels.join(', ')}`);
  return level;
});
const runtime = decode.object<Runtime>({
  gogc: field('gogc', decode.int),
  logLevel: decode.newerField('log_level', logLevel),
});
export const gogcDefault = 75;

/** A `*` may stand only in the last element of a path. */
const pathPattern = /^[^*]*(\*[^/]*)?$/;

interface RawConfig
  extends Omit<
    PrometheusConfig,
    'scrapeConfigs' | 'jobPlaces' | 'runtimeGogc' | 'runtimeLogLevel' | 'shownYaml' | 'tracing'
  > {
  readonly runtime: Runtime;
  readonly scrapeConfigs: readonly Pending[];
  readonly tracing: PrometheusConfig['tracing'];
}

type Main = Omit<PrometheusConfig, 'shownYaml' | 'jobPlaces'>;

export const mainConfig: ObjectDecoder<Main> = decode.section<RawConfig, Main>(
  {
    global: field('global', globalConfig, globalConfig.initial()),
    runtime: field('runtime', runtime),
    alerting: field('alerting', alertingConfig, alertingConfig.initial()),
    ruleFiles: field('rule_files', list(decode.filePath)),
    scrapeConfigFiles: field('scrape_config_files', list(decode.filePath)),
    scrapeConfigs: field('scrape_configs', scrapeEntries),
    storage: field('storage', storageConfig, storageConfig.initial()),
    tracing: field('tracing', decode.optional(tracingConfig)),
    remoteWrite: field('remote_write', list(remoteWriteConfig, { nullItem: empty('remote write') })),
    remoteRead: field('remote_read', list(remoteReadConfig, { nullItem: empty('remote read') })),
    otlp: field('otlp', otlpConfig, otlpConfig.initial()),
  },
  ({ runtime: { gogc, logLevel }, scrapeConfigs, ...rest }, report) => {
    checkPatterns(rest.ruleFiles, 'rule', 'rule_files', report);
    checkPatterns(rest.scrapeConfigFiles, 'scrape config', 'scrape_config_files', report);
    checkNames(rest.remoteWrite, 'remote write', 'remote_write', report);
    checkNames(rest.remoteRead, 'remote read', 'remote_read', report);
    const translated = !rest.otlp.translationStrategy.startsWith('Underscore');
    if (translated && rest.global.metricNameValidationScheme === 'legacy') {
      report(
        `OTLP translation strategy "${rest.otlp.translationStrategy}" is not allowed when UTF8 is disabled`,
        'otlp',
      );
    }
    return {
      ...rest,
      runtimeGogc: gogc === 0 ? gogcDefault : gogc,
      runtimeLogLevel: logLevel,
      scrapeConfigs: resolveJobs(scrapeConfigs, rest.global),
    };
  },
);

function empty(what: string): string {
  return `empty or null ${what} config section`;
}

function resolveJobs(
  entries: readonly Pending[],
  global: GlobalConfig,
): readonly ScrapeConfig<DiscoveryConfig>[] {
  const seen = new Set<string>();
  return entries.map(({ jobName, report, resolve }) => {
    if (seen.has(jobName)) {
      report(`found multiple scrape configs with job name "${jobName}"`, 'job_name');
    }
    seen.add(jobName);
    return resolve(global);
  });
}

function checkPatterns(paths: readonly string[], what: string, yamlField: string, report: Report): void {
  for (const path of paths) {
    if (!pathPattern.test(path)) report(`invalid ${what} file path "${path}"`, yamlField);
  }
}

function checkNames(
  configs: readonly (RemoteWriteConfig | RemoteReadConfig)[],
  what: string,
  yamlField: string,
  report: Report,
): void {
  const seen = new Set<string>();
  for (const { name } of configs) {
    if (name !== '' && seen.has(name)) {
      report(`found multiple ${what} configs with job name "${name}"`, yamlField);
    }
    seen.add(name);
  }
}

/** Reads the text of a prometheus.yml. Throws ConfigError with everything that is wrong. */
export function parsePrometheusConfig(text: string, options: DecodeOptions): PrometheusConfig {
  const { value, shownYaml } = decodeYaml(text, mainConfig, options, mainConfig.initial());
  return {
    ...value,
    shownYaml,
    jobPlaces: placesOf(value.scrapeConfigs, options.file, shownYaml),
  };
}

export function placesOf(
  jobs: readonly { readonly jobName: string }[],
  file: string,
  shownYaml: string,
): Map<string, JobPlace> {
  return new Map(jobs.map(({ jobName }, index) => [jobName, { file, index, shownYaml }]));
}

/**
 * Reads prometheus.yml and the files of `scrape_config_files`; their jobs are appended to `scrapeConfigs`.
 * Throws ConfigError, or what the reader throws for the main file.
 */
export async function loadPrometheusConfig(
  path: string,
  files: FileReader,
  options: Omit<DecodeOptions, 'file' | 'directory'> = {},
): Promise<PrometheusConfig> {
  const text = await files.readText(path);
  const config = parsePrometheusConfig(text, { ...options, file: path, directory: directoryOf(path) });
  const jobs = [...config.scrapeConfigs];
  const places = new Map(config.jobPlaces);
  for (const pattern of config.scrapeConfigFiles) {
    for (const file of await files.glob(pattern)) {
      const { value: more, shownYaml } = parseExtraJobs(await files.readText(file), config.global, places, {
        ...options,
        file,
        directory: directoryOf(file),
      });
      for (const [jobName, place] of placesOf(more, file, shownYaml)) places.set(jobName, place);
      jobs.push(...more);
    }
  }
  return { ...config, scrapeConfigs: jobs, jobPlaces: places };
}

/** Reads a document with only `scrape_configs`. `places` has the jobs that exist already. Throws ConfigError. */
export function parseExtraJobs(
  text: string,
  global: GlobalConfig,
  places: ReadonlyMap<string, JobPlace>,
  options: DecodeOptions,
): Decoded<readonly ScrapeConfig<DiscoveryConfig>[]> {
  const decoder = decode.section<
    { readonly scrapeConfigs: readonly Pending[] },
    readonly ScrapeConfig<DiscoveryConfig>[]
  >({ scrapeConfigs: field('scrape_configs', scrapeEntries) }, ({ scrapeConfigs }) => {
    const firstIn = new Map([...places].map(([jobName, place]) => [jobName, place.file]));
    for (const { jobName, report } of scrapeConfigs) {
      const first = firstIn.get(jobName);
      if (first !== undefined) {
        report(
          `found multiple scrape configs with job name "${jobName}", first found in ${first}`,
          'job_name',
        );
      }
      firstIn.set(jobName, first ?? options.file);
    }
    return scrapeConfigs.map(({ resolve }) => resolve(global));
  });
  return decodeYaml(text, decoder, options, []);
}

export interface RuleFiles {
  /** In the configuration's order. */
  readonly found: readonly string[];
  /**
   * Files named without a wildcard that do not exist. As in Prometheus, a node accepts that, and `check config` does
   * not.
   */
  readonly missing: readonly string[];
}

/** The rule files that the configuration names. */
export async function findRuleFiles(
  config: Pick<PrometheusConfig, 'ruleFiles'>,
  files: FileReader,
): Promise<RuleFiles> {
  const found: string[] = [];
  const missing: string[] = [];
  for (const pattern of config.ruleFiles) {
    const matched = await files.glob(pattern);
    if (matched.length === 0 && !pattern.includes('*')) missing.push(pattern);
    found.push(...matched);
  }
  return { found, missing };
}

/** Throws ConfigError. */
export async function loadRuleGroups(
  ruleFiles: readonly string[],
  files: FileReader,
  checks: RuleFileChecks,
): Promise<readonly RuleGroupConfig[]> {
  const groups: RuleGroupConfig[] = [];
  for (const file of ruleFiles) groups.push(...parseRuleFile(await files.readText(file), file, checks));
  return groups;
}

/** The discovery sections that Prometheus accepts and Torchring cannot run. `path` leads to the job or endpoint. */
export function unsupportedDiscovery({
  scrapeConfigs,
  alerting,
}: Pick<PrometheusConfig, 'scrapeConfigs' | 'alerting'>): { path: (string | number)[]; message: string }[] {
  const users = [
    ...scrapeConfigs.map((job, index) => ({
      ...job,
      path: ['scrape_configs', index],
      effect: `the targets that it would find for scrape job "${job.jobName}" are not scraped`,
    })),
    ...alerting.alertmanagers.map((endpoint, index) => ({
      ...endpoint,
      path: ['alerting', 'alertmanagers', index],
      effect: 'the Alertmanagers that it would find get no alerts',
    })),
  ];
  return users.flatMap(({ serviceDiscoveryConfigs, path, effect }) =>
    unsupportedMechanisms(serviceDiscoveryConfigs).map((name) => ({
      path,
      message: `service discovery ${name} is not supported, so ${effect}`,
    })),
  );
}

/** The directory that relative paths of a file start at. */
export function directoryOf(path: string): string {
  const slash = path.lastIndexOf('/');
  if (slash < 0) return '.';
  return slash === 0 ? '/' : path.slice(0, slash);
}
