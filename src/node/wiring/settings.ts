/** Wires the agreement on the cluster's settings. */
import { Problems } from '../../lib/base/index.ts';
import { agreedRetention } from '../../services/limits/index.ts';
import { largestOfOthers, SettingsAgreement } from '../config/settings_agreement.ts';
import type { ClusterContext } from './context.ts';

export function wireSettings(
  context: ClusterContext,
  onRetention: () => void,
): Pick<SettingsAgreement, 'configure'> {
  const { cluster, onStop } = context;
  const agreement = new SettingsAgreement(context);
  let retention = '';
  const onEntries = (space: string): void => {
    if (space !== 'feature') return;
    const before = retention;
    retention = JSON.stringify([largestOfOthers(cluster, 'retentionMs'), agreedRetention(cluster.raft)]);
    if (retention !== before) onRetention();
  };
  onStop(Problems.of(context.registry).watch(() => agreement.problems()));
  onStop(cluster.events.subscribe({ onEntries }));
  onStop(() => agreement.stop());
  return agreement;
}
