/** Warnings for results that depend on the replica that is read, because replicas have expired different amounts. */

/** A node has expired samples in `[fromMs, toMs)` that another replica still has. */
export interface UnevenRetention {
  readonly nodeId: string;
  readonly fromMs: number;
  readonly toMs: number;
  /** Set if the node's limits have been raised, so that it would keep some of them now. Differs for each such event. */
  readonly refillMark?: number;
}

export function retentionWarnings(
  uneven: readonly UnevenRetention[],
  reads: readonly { readonly fromMs: number; readonly toMs: number }[],
): string[] {
  return uneven
    .filter(({ fromMs, toMs }) => reads.some((read) => read.fromMs < toMs && read.toMs >= fromMs))
    .map(
      ({ nodeId, toMs }) =>
        `results before ${new Date(toMs).toISOString()} may be incomplete: retention on node ${nodeId} has deleted samples that other replicas still have`,
    );
}
