/** What the policy, and a sender's tenant and selectors, do to the series that it writes. */
import { type RelabelConfig, Relabeler } from '../../lib/config/index.ts';
import {
  AnchoredRegex,
  type Labels,
  LabelsBuilder,
  metricNameLabel,
  type SeriesScope,
  scopeTest,
  scopeText,
  senderLabel,
  seriesSizeFault,
} from '../../lib/model/index.ts';

export interface WriteRules {
  /** The series that the sender may write. Absent: all. */
  readonly scope?: SeriesScope | undefined;
  /** The label to set on every series, replacing any value that was sent. */
  readonly tenant?: { readonly label: string; readonly value: string } | undefined;
  /** Further labels to set in that way. */
  readonly extraLabels?: readonly (readonly [name: string, value: string])[] | undefined;
  /** Other nodes may not understand these rules, so the node that receives a request decodes all of it. */
  readonly staysAtEntry?: boolean;
  /** The policy's tenant label, which relabeling must not remove from a series that came with it. */
  readonly tenantLabel?: string | undefined;
  /** The scope that the sender's metadata is stored under. Absent: it is shared. */
  readonly metadataOwner?: SeriesScope | undefined;
  /** Whose share of the series caches the sender uses. */
  readonly consumer?: string | undefined;
  /** The label that tells redundant senders apart. It becomes `senderLabel`. */
  readonly replicaLabel?: string | undefined;
  /** The policy's `write_relabel_configs`. */
  readonly relabeling?: readonly RelabelConfig[] | undefined;
}

/** The labels to store a series under, the reason to refuse it, or false to drop it without an error. */
export type Admit = (labels: Labels) => Labels | string | false;

/** The labels that every series of the sender gets. */
export const setLabelsOf = ({ tenant, extraLabels }: WriteRules): ReadonlyMap<string, string> =>
  new Map([...(extraLabels ?? []), ...(tenant ? [[tenant.label, tenant.value] as const] : [])]);

const isFilter = ({ action }: RelabelConfig): boolean =>
  ['keep', 'drop', 'keepequal', 'dropequal'].includes(action);

export const mayMergeSeries = ({ relabeling = [] }: WriteRules): boolean => !relabeling.every(isFilter);

/** False only if relabeling leaves this label of every series as it is. */
export function mayChangeLabel({ relabeling = [] }: WriteRules, name: string): boolean {
  return relabeling.some((rule) => {
    const { action, regex, targetLabel } = rule;
    if (isFilter(rule)) return false;
    if (action === 'labeldrop') return AnchoredRegex.compile(regex).test(name);
    if (action === 'labelkeep') return !AnchoredRegex.compile(regex).test(name);
    return action === 'labelmap' || targetLabel === name || targetLabel.includes('$');
  });
}

/** Undefined if the rules change nothing. */
export function admission(rules: WriteRules): Admit | undefined {
  const { scope, tenant, tenantLabel, replicaLabel, relabeling } = rules;
  const setLabels = setLabelsOf(rules);
  if (setLabels.size === 0 && (scope ?? replicaLabel ?? relabeling) === undefined) return undefined;
  const relabeler = relabeling && new Relabeler(relabeling);
  const isInScope = scope && scopeTest(scope);
  const refusal = `the series is outside your selectors ${scopeText(scope ?? [])}${mayMergeSeries({ relabeling }) ? ' after write_relabel_configs' : ''}`;
  return (sent) => {
    const builder = new LabelsBuilder(sent);
    for (const [name, value] of setLabels) builder.set(name, value);
    if (relabeler !== undefined) {
      if (!relabeler.apply(builder)) return false;
      if (builder.get(metricNameLabel) === '')
        return "the policy's write_relabel_configs removed the metric name";
      // Relabeling can read the tenant and the extra labels, but cannot move a series out of them.
      if (tenant === undefined && tenantLabel !== undefined)
        builder.set(tenantLabel, builder.get(tenantLabel) || sent.get(tenantLabel));
      for (const [name, value] of setLabels) builder.set(name, value);
    }
    // Relabeling can supply the replica label. If it drops the label, the senders must still be told apart.
    if (replicaLabel !== undefined)
      builder.set(senderLabel, builder.get(replicaLabel) || sent.get(replicaLabel)).delete(replicaLabel);
    const labels = builder.labels();
    return seriesSizeFault(labels.flat) ?? (isInScope?.(labels) === false ? refusal : labels);
  };
}
