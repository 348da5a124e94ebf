/** Wires the agreement on the cluster's settings. */
import { Problems } from '../../lib/base/index.ts';
import { largestOfOthers, SettingsAgreement } from '../config/settings_agreement.ts';
import type { ClusterContext } from './context.ts';

export function wireSettings(
  context: ClusterContext,
  onRetention: () => void,
): Pick<SettingsAgreement, 'configure'> {
  const { cluster, onStop } = context;
  const agreement = new SettingsAgreement(context);
  let retentionMs = 0;
  const onEntries = (space: string): void => {
    const beforeMs = retentionMs;
    if (space === 'feature') retentionMs = largestOfOthers(cluster, 'retentionMs');
    if (retentionMs !== beforeMs) onRetention();
  };
  onStop(Problems.of(context.registry).watch(() => agreement.problems()));
  onStop(cluster.events.subscribe({ onEntries }));
  onStop(() => agreement.stop());
  return agreement;
}
