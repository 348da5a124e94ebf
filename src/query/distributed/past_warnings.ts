/** Warnings for reads of a time in which the cluster has a known gap, or in which replicas have expired different amounts. */
import {
  describeGap,
  gapId,
  gapTime,
  hasShard,
  isLoss,
  type KnownGap,
  type Matcher,
  maySelect,
} from '../../lib/model/index.ts';
import type { SelectRequest } from '../promql/index.ts';
import { pinnedShards } from './pinned.ts';
import type { Replicas } from './replicas.ts';

type Read = Pick<SelectRequest, 'matchers' | 'fromMs' | 'toMs' | 'newestAt'>;

/** The gaps that can affect a selection, regardless of time. */
export function gapsOf(replicas: Replicas, matchers: readonly Matcher[]): KnownGap[] {
  const gaps = replicas.knownGaps?.filter((gap) => maySelect(gap, matchers)) ?? [];
  if (gaps.length === 0) return gaps;
  const [shard] = pinnedShards([matchers], replicas) ?? [];
  return shard === undefined ? gaps : gaps.filter((gap) => hasShard(gap, shard));
}

/** The gaps that overlap the reads. */
export function gapsMet(replicas: Replicas, reads: readonly Read[]): KnownGap[] {
  const met = reads.flatMap(({ matchers, fromMs, toMs, newestAt }) =>
    gapsOf(replicas, matchers).filter((gap) => {
      // Unless a gap is data loss, samples resume at its end, so a later instant selector need not look back into it.
      const firstMs = newestAt === undefined || isLoss(gap) ? fromMs : newestAt.firstMs;
      return gap.fromMs <= toMs && gap.toMs >= firstMs;
    }),
  );
  return [...new Set(met)];
}

/** Names no series, because the reader may be restricted to others. */
export const gapWarning = (gap: KnownGap): string =>
  `incomplete answer: ${describeGap(gap)} (${gapTime(gap)}); see gap ${gapId(gap)}`;

export function retentionWarnings({ unevenRetention = [] }: Replicas, reads: readonly Read[]): string[] {
  return unevenRetention
    .filter(({ fromMs, toMs }) => reads.some((read) => read.fromMs < toMs && read.toMs >= fromMs))
    .map(
      ({ nodeId, toMs }) =>
        `results before ${new Date(toMs).toISOString()} may be incomplete: retention on node ${nodeId} has deleted samples that other replicas still have`,
    );
}

/** Warnings for raw reads, which are complete unless stored samples were lost or have expired. */
export function lossWarnings(
  replicas: Replicas,
  { anyOf, ...range }: Omit<Read, 'matchers'> & { readonly anyOf: readonly (readonly Matcher[])[] },
): { readonly lost: string[]; readonly expired: string[] } {
  const reads = (anyOf.length === 0 ? [[]] : anyOf).map((matchers) => ({ ...range, matchers }));
  return {
    lost: gapsMet(replicas, reads).filter(isLoss).map(gapWarning),
    expired: retentionWarnings(replicas, reads),
  };
}
