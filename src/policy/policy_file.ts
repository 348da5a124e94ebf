/** The file of `--policy.file`: settings that Prometheus does not have, and that must be the same on all nodes. */
import { ConfigError, decode, decodeYaml, type Report } from '../config/index.ts';
import type { SeriesLimit } from '../model/index.ts';
import { selectorField } from './selector_field.ts';

const { bool, field, int, labelName, list, object, optional } = decode;

/** Plain JSON, as it is stored in the Raft log. A field's name and meaning never change after a release. */
export interface Policy {
  /** The label that a request's tenant header sets on writes and restricts on reads. */
  readonly tenants?: { readonly label: string } | undefined;
  /** Remote write series that differ only in this label come from redundant senders, and are stored once. */
  readonly haSenders?: { readonly replicaLabel: string } | undefined;
  /** False: the cluster makes no placement rules for large targets. */
  readonly spreadsTargets?: boolean | undefined;
  /** Every entry that matches a series applies. */
  readonly seriesLimits?: readonly SeriesLimit[] | undefined;
}

export const emptyPolicy: Policy = {};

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

const policy = object<Policy>(
  {
    tenants: field('tenants', optional(tenants)),
    haSenders: field('ha_senders', optional(haSenders)),
    spreadsTargets: field('spread_large_targets', optional(bool)),
    seriesLimits: field('series_limits', optional(list(seriesLimit, { nullItem: 'an entry is empty' }))),
  },
  (value, report) => {
    if (value.tenants !== undefined && value.tenants.label === value.haSenders?.replicaLabel)
      report('the replica label cannot be the tenant label', 'ha_senders');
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
