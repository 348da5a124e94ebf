/** Reports a cluster port without authentication, and members that hold back the features of this version. */

import { type ClusterParts, type Members, memberHasVersion } from '../../cluster/index.ts';
import { type Logger, type Problem, problemKinds } from '../../lib/base/index.ts';
import { secretsOf } from '../../lib/rpc/index.ts';
import type { NodeFlags } from '../flags/flags.ts';
import { readSecrets } from './cluster_secret.ts';

const unauthenticated: Problem = {
  code: 'cluster_unauthenticated',
  severity: 'warning',
  message: 'No secret is required: anyone who can reach the cluster port can read, write and delete data',
};

const previousSecret: Problem = {
  code: 'previous_secret',
  severity: 'warning',
  message: 'The previous cluster secret is still accepted',
};

interface Deps {
  readonly cluster: ClusterParts<'events' | 'members' | 'problems'>;
  readonly flags: NodeFlags;
  readonly log: Logger;
}

export function watchClusterWarnings({ cluster, flags, log }: Deps): void {
  cluster.problems.watch(() => [...pendingUpgrade(cluster.members), ...heldVersion(cluster.members)]);
  const secrets = readSecrets(flags);
  if (secrets.previousSecret !== undefined) cluster.problems.report(previousSecret);
  if (!secretsOf(secrets).includes('') || flags.clusterTlsCertFile !== '') return;
  const expectsPeers = flags.clusterJoin.length > 0 || flags.clusterExpect > 1;
  let isReported = false;
  cluster.events.subscribe({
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

function pendingUpgrade(members: Members): Problem[] {
  if (members.hasVersion('0.11')) return [];
  const behind = members
    .committed()
    .filter(({ status }) => status !== 'forgotten')
    .map(({ id }) => id)
    .filter((id) => !memberHasVersion(members.get(id)?.meta, '0.11'));
  if (behind.length === 0) return [];
  const message = `New cluster features stay off until these members run this version or are forgotten: ${behind.join(', ')}`;
  return [{ code: 'upgrade_pending', severity: 'warning', message }];
}

function heldVersion(members: Members): Problem[] {
  const holding = members
    .all()
    .filter(({ state, meta }) => state !== 'forgotten' && meta.holdsVersion === true);
  if (holding.length === 0) return [];
  const flag = `--cluster.hold-version on ${holding
    .map(({ meta }) => meta.id)
    .sort()
    .join(', ')}`;
  const message = members.hasVersion('0.11')
    ? `${flag} has no effect: the upgrade is complete, and nodes cannot go back to 0.10.0`
    : `${flag} keeps new cluster features and storage formats off, so nodes can go back to 0.10.0`;
  return [{ code: 'version_held', severity: 'warning', message }];
}
