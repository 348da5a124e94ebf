/** Wires the agreement on the policy file, and its series limits. */

import { Problems } from '../../lib/base/index.ts';
import { PolicyAgreement, SeriesLimitRounds } from '../../services/limits/index.ts';
import type { Policy } from '../../storage/policy/index.ts';
import type { ClusterContext } from './context.ts';

export function wirePolicy(context: ClusterContext): Pick<PolicyAgreement, 'configure'> {
  const { cluster, onStop } = context;
  const agreement = new PolicyAgreement(context);
  const rounds = new SeriesLimitRounds(context);
  onStop(Problems.of(context.registry).watch(() => agreement.problems()));
  onStop(cluster.events.subscribe({ onEntries: (space) => (space === 'policy' ? rounds.run() : undefined) }));
  onStop(() => agreement.stop());
  onStop(() => rounds.stop());
  return {
    configure(policy: Policy) {
      agreement.configure(policy);
      rounds.configure(policy.seriesLimits);
    },
  };
}
