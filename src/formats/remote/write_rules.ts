/** What a sender's tenant and selectors do to the series that it writes. */
import {
  type Labels,
  LabelsBuilder,
  type SeriesScope,
  scopeTest,
  scopeText,
  senderLabel,
  type WriteBatch,
  WriteBatchBuilder,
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

/** For batches that were not decoded with `admit`. `rejected` counts samples. */
export function admitBatch(
  batch: WriteBatch,
  admit: Admit | undefined,
): { readonly batch: WriteBatch; readonly rejected: number; readonly firstError?: string } {
  if (admit === undefined) return { batch, rejected: 0 };
  const admitted = [...batch.series].map(admit);
  const builder = new WriteBatchBuilder();
  for (const [at, ref] of batch.refs.entries()) {
    const labels = admitted[ref];
    if (typeof labels !== 'object') continue;
    const [timeMs, startMs, histogram] = [
      batch.timestamps[at] as number,
      batch.startTimes?.[at],
      batch.histograms?.at(at),
    ];
    if (histogram == null) builder.addFrom(labels, timeMs, batch.values, at, startMs);
    else builder.addHistogram(labels, timeMs, histogram, startMs);
  }
  for (const { ref, ...exemplar } of batch.exemplars ?? []) {
    const labels = admitted[ref];
    if (typeof labels === 'object') builder.addExemplar(labels, exemplar);
  }
  for (const metadata of batch.metadata ?? []) builder.addMetadata(metadata);
  const refused = admitted.findIndex((one) => typeof one === 'string');
  return {
    batch: builder.finish(),
    rejected: batch.refs.length - builder.sampleCount,
    ...(refused >= 0 && { firstError: `${admitted[refused]}: ${batch.series.at(refused)}` }),
  };
}
