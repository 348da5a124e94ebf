/** The file of `--policy.file`: settings that Prometheus does not have, and that must be the same on all nodes. */
import {
  ConfigError,
  decode,
  decodeYaml,
  type RelabelConfig,
  type Report,
  relabelConfigs,
} from '../../lib/config/index.ts';
import {
  type DownsamplingRule,
  formatDuration,
  type HistoryRules,
  type RetentionRule,
  type SeriesLimit,
} from '../../lib/model/index.ts';
import { type BlockedQuery, blockedQuery } from './blocked_query.ts';
import { selectorField } from './selector_field.ts';

const { bool, duration, field, int, labelName, list, object, optional } = decode;

/** Plain JSON, as it is stored in the Raft log. A field's name and meaning never change after a release. */
export interface Policy extends HistoryRules {
  /** The label that a request's tenant header sets on writes and restricts on reads. */
  readonly tenants?: { readonly label: string } | undefined;
  /** Remote write series that differ only in this label come from redundant senders, and are stored once. */
  readonly haSenders?: { readonly replicaLabel: string } | undefined;
  /** False: the cluster makes no placement rules for large targets. */
  readonly spreadsTargets?: boolean | undefined;
  /** Every entry that matches a series applies. */
  readonly seriesLimits?: readonly SeriesLimit[] | undefined;
  /** How long a change of `retention` or `downsampling` removes no stored bytes. */
  readonly gracePeriodMs?: number | undefined;
  /** Applies to the series of remote write and OTLP. */
  readonly writeRelabelConfigs?: readonly RelabelConfig[] | undefined;
  /** The first entry that matches a query refuses it. */
  readonly blockedQueries?: readonly BlockedQuery[] | undefined;
}

export const emptyPolicy: Policy = {};

const dayMs = 86_400_000;
/** For the lists in which each entry costs every write or query a little. */
const entriesMax = 100;

/** The policy must fit into a Raft command. */
const policyBytesMax = 512 * 1024;

function checkLabel(label: string, yamlField: string, report: Report): void {
  if (label === '') report(`${yamlField} is required`);
  else if (['__name__', 'job', 'instance'].includes(label)) report(`${label} cannot be used here`, yamlField);
}

const tenants = object<{ label: string }>({ label: field('label', labelName) }, ({ label }, report) =>
  checkLabel(label, 'label', report),
);

const haSenders = object<{ replicaLabel: string }>(
  { replicaLabel: field('replica_label', labelName) },
  ({ replicaLabel }, report) => checkLabel(replicaLabel, 'replica_label', report),
);

const seriesLimit = object<SeriesLimit>(
  {
    match: field('match', selectorField),
    per: field('per', list(labelName, { nullItem: 'a label name is missing' })),
    maxSeries: field('max_series', int),
  },
  ({ match, maxSeries }, report) => {
    if (match.length === 0) report('match is required');
    if (maxSeries < 1) report('max_series is required, and must be at least 1');
  },
);

const retentionRule = object<RetentionRule>(
  { match: field('match', selectorField), timeMs: field('time', duration) },
  ({ match, timeMs }, report) => {
    if (match.length === 0) report('match is required');
    if (timeMs <= 0) report('time is required, and must be above 0');
  },
);

const downsamplingRule = object<DownsamplingRule>(
  {
    match: field('match', selectorField),
    afterMs: field('after', duration),
    resolutionMs: field('resolution', duration),
  },
  ({ match, afterMs, resolutionMs }, report) => {
    if (match.length === 0) report('match is required');
    if (afterMs <= 0) report('after is required, and must be above 0');
    if (resolutionMs <= 0) report('resolution is required, and must be above 0');
    else if (resolutionMs % 1000 !== 0 || dayMs % resolutionMs !== 0)
      report('the resolution must be whole seconds that divide a day, such as 5m or 1h', 'resolution');
  },
);

function checkLengths(
  { retention, downsampling, writeRelabelConfigs, blockedQueries }: Policy,
  report: Report,
): void {
  const lists = {
    retention,
    downsampling,
    write_relabel_configs: writeRelabelConfigs,
    blocked_queries: blockedQueries,
  };
  for (const [name, entries = []] of Object.entries(lists))
    if (entries.length > entriesMax) report(`there may be ${entriesMax} entries at most`, name);
}

function checkResolutions({ downsampling = [] }: HistoryRules, report: Report): void {
  const resolutions = downsampling
    .map(({ resolutionMs }) => resolutionMs)
    .filter(Boolean)
    .sort((a, b) => a - b);
  for (const [i, coarse] of resolutions.entries()) {
    const fine = resolutions[i - 1] ?? coarse;
    if (coarse % fine !== 0)
      report(
        `resolution ${formatDuration(coarse)} must be a multiple of ${formatDuration(fine)}`,
        'downsampling',
        downsampling.findIndex(({ resolutionMs }) => resolutionMs === coarse),
      );
  }
}

const policy = object<Policy>(
  {
    tenants: field('tenants', optional(tenants)),
    haSenders: field('ha_senders', optional(haSenders)),
    spreadsTargets: field('spread_large_targets', optional(bool)),
    seriesLimits: field('series_limits', optional(list(seriesLimit, { nullItem: 'an entry is empty' }))),
    retention: field('retention', optional(list(retentionRule, { nullItem: 'an entry is empty' }))),
    downsampling: field('downsampling', optional(list(downsamplingRule, { nullItem: 'an entry is empty' }))),
    gracePeriodMs: field('grace_period', optional(duration)),
    writeRelabelConfigs: field('write_relabel_configs', optional(relabelConfigs('an entry is empty'))),
    blockedQueries: field('blocked_queries', optional(list(blockedQuery, { nullItem: 'an entry is empty' }))),
  },
  (value, report) => {
    if (value.tenants !== undefined && value.tenants.label === value.haSenders?.replicaLabel)
      report('the replica label cannot be the tenant label', 'ha_senders');
    checkLengths(value, report);
    checkResolutions(value, report);
  },
);

/** Throws ConfigError, which names the line. */
export function parsePolicy(text: string, file: string): Policy {
  const json = JSON.stringify(decodeYaml(text, policy, { file }).value);
  if (Buffer.byteLength(json) > policyBytesMax) {
    const message = `the policy is too large: the limit is ${policyBytesMax} bytes`;
    throw new ConfigError(file, [{ line: 1, column: 1, field: '', message }]);
  }
  return JSON.parse(json) as Policy;
}
