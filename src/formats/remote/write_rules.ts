/** What a sender's tenant and selectors do to the series that it writes. */
import {
  type Labels,
  LabelsBuilder,
  type SeriesScope,
  scopeTest,
  scopeText,
  senderLabel,
} from '../../lib/model/index.ts';

export interface WriteRules {
  /** The series that the sender may write. Absent: all. */
  readonly scope?: SeriesScope | undefined;
  /** The label to set on every series, replacing any value that was sent. */
  readonly tenant?: { readonly label: string; readonly value: string } | undefined;
  /** The scope that the sender's metadata is stored under. Absent: it is shared. */
  readonly metadataOwner?: SeriesScope | undefined;
  /** Whose share of the series caches the sender uses. */
  readonly consumer?: string | undefined;
  /** The label that tells redundant senders apart. It becomes `senderLabel`. */
  readonly replicaLabel?: string | undefined;
}

/** The labels to store a series under, or the reason to refuse it. */
export type Admit = (labels: Labels) => Labels | string;

/** Undefined if the rules change nothing. */
export function admission({ scope, tenant, replicaLabel }: WriteRules): Admit | undefined {
  if ((scope ?? tenant ?? replicaLabel) === undefined) return undefined;
  const isInScope = scope && scopeTest(scope);
  const refusal = `the series is outside your selectors ${scopeText(scope ?? [])}`;
  return (sent) => {
    const builder = new LabelsBuilder(sent);
    if (tenant !== undefined) builder.set(tenant.label, tenant.value);
    if (replicaLabel !== undefined) builder.delete(replicaLabel).set(senderLabel, sent.get(replicaLabel));
    const labels = builder.labels();
    return isInScope?.(labels) === false ? refusal : labels;
  };
}
