/**
 * Refuses remote write and OTLP while other nodes may have a quorum without this one. They would know nothing of the
 * samples, so their results would lack them, and the loss of this node's disk would not even leave a gap.
 */
import type { ClusterParts } from '../../cluster/index.ts';
import { Counter, Problems, type Registry } from '../../lib/base/index.ts';
import type { NodeFlags } from '../flags/flags.ts';

interface Deps {
  readonly flags: NodeFlags;
  readonly registry: Registry;
  /** Undefined while the node starts. */
  readonly services: () => { readonly cluster: ClusterParts<'minority'> } | undefined;
}

/** Returns a function that counts a refusal and gives its reason, or undefined if a write may be acknowledged. */
export function minorityWrites({ flags, registry, services }: Deps): () => string | undefined {
  const refusals = new Counter({
    name: 'torchring_minority_write_refusals_total',
    help: 'Remote write and OTLP requests that were refused because other nodes may have a quorum without this one.',
    registers: [registry],
  });
  if (flags.clusterMinorityWrites === 'accept') return () => undefined;
  const isReceiver =
    flags.clusterRole !== 'witness' && (flags.webEnableRemoteWriteReceiver || flags.webEnableOtlpReceiver);
  Problems.of(registry).watch(() => {
    const minority = services()?.cluster.minority;
    // Where a quorum is known to exist, senders can turn to it, and a recovery would be the wrong remedy.
    if (!isReceiver || !minority?.isPossible || minority.verdict === 'elsewhere') return [];
    const message = `This node refuses remote write and OTLP, because ${minority.unreachable.join(', ')} may have a quorum without it`;
    return [{ code: 'writes_refused', severity: 'error', message }];
  });
  return () => {
    if (!services()?.cluster.minority.isPossible) return undefined;
    refusals.inc();
    return 'this node has no quorum, and other nodes may have one; retry at another node';
  };
}
