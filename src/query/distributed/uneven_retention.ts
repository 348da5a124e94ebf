/** Warnings for results that depend on the replica that is read, because replicas have expired different amounts. */

/** A node has expired samples in `[fromMs, toMs)` that another replica still has. */
export interface UnevenRetention {
  readonly nodeId: string;
  readonly fromMs: number;
  readonly toMs: number;
  /** Set if the node's limits have been raised, so that it would keep some of them now. Differs for each such event. */
  readonly refillMark?: number;
  /** The node has lost the samples instead, and the other replicas lack them too without knowing it. */
  readonly isLost?: boolean;
}

export function retentionWarnings(
  uneven: readonly UnevenRetention[],
  reads: readonly { readonly fromMs: number; readonly toMs: number }[],
): string[] {
  return uneven
    .filter(({ fromMs, toMs }) => reads.some((read) => read.fromMs < toMs && read.toMs >= fromMs))
    .map(({ nodeId, toMs, isLost }) => {
      const reason = isLost
        ? `node ${nodeId} has lost samples that no other replica had`
        : `retention on node ${nodeId} has deleted samples that other replicas still have`;
      return `results before ${new Date(toMs).toISOString()} may be incomplete: ${reason}`;
    });
}
