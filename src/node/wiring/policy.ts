/** Wires what follows from the policy in force. */

import { Problems } from '../../lib/base/index.ts';
import { pendingPolicyChange, SeriesLimitRounds } from '../../services/limits/index.ts';
import type { ClusterContext } from './context.ts';

export function wirePolicy(context: ClusterContext): SeriesLimitRounds {
  const { cluster, clock, onStop } = context;
  const rounds = new SeriesLimitRounds(context);
  onStop(Problems.of(context.registry).watch(() => pendingPolicyChange(cluster.raft, clock.nowMs())));
  onStop(cluster.events.subscribe({ onEntries: (space) => (space === 'policy' ? rounds.run() : undefined) }));
  onStop(() => rounds.stop());
  return rounds;
}
