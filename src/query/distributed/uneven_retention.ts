/** Warnings for results that depend on the replica that is read, because replicas have expired different amounts. */
import type { UnevenRetention } from '../../lib/model/index.ts';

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
