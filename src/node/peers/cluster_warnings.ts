/** Reports a cluster port without authentication, and members that hold back the features of this version. */

import { type ClusterNode, memberHasVersion } from '../../cluster/index.ts';
import { type Logger, type Problem, problemKinds } from '../../lib/base/index.ts';
import type { NodeFlags } from '../flags/flags.ts';

const unauthenticated: Problem = {
  code: 'cluster_unauthenticated',
  severity: 'warning',
  message: 'The cluster has no secret: anyone who can reach the cluster port can read, write and delete data',
};

interface Deps {
  readonly cluster: ClusterNode;
  readonly flags: NodeFlags;
  readonly log: Logger;
}

export function watchClusterWarnings({ cluster, flags, log }: Deps): void {
  cluster.problems.watch(() => pendingUpgrade(cluster));
  if (flags.clusterSecretFile !== '' || flags.clusterTlsCertFile !== '') return;
  const expectsPeers = flags.clusterJoin.length > 0 || flags.clusterExpect > 1;
  let isReported = false;
  cluster.subscribe({
    onMembers: (members) => {
      if (isReported || (members.length < 2 && !expectsPeers)) return;
      isReported = true;
      cluster.problems.report(unauthenticated);
      log.warn(
        { code: unauthenticated.code },
        `${unauthenticated.message}. ${problemKinds[unauthenticated.code].remedy}`,
      );
    },
  });
}

function pendingUpgrade(cluster: ClusterNode): Problem[] {
  if (cluster.hasVersion('0.4')) return [];
  const behind = cluster
    .controlMembers()
    .filter(({ status }) => status !== 'forgotten')
    .map(({ id }) => id)
    .filter((id) => !memberHasVersion(cluster.member(id)?.meta, '0.4'));
  if (behind.length === 0) return [];
  const message = `New cluster features stay off until these members run this version or are forgotten: ${behind.join(', ')}`;
  return [{ code: 'upgrade_pending', severity: 'warning', message }];
}
