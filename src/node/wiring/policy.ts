/** Wires the agreement on the policy file. */
import { Problems } from '../../base/index.ts';
import { PolicyAgreement } from '../policy/policy_agreement.ts';
import type { ClusterContext } from './context.ts';

export function wirePolicy(context: ClusterContext): PolicyAgreement {
  const agreement = new PolicyAgreement(context);
  context.onStop(Problems.of(context.registry).watch(() => agreement.problems()));
  context.onStop(() => agreement.stop());
  return agreement;
}
