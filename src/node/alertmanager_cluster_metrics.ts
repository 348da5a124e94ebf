/** The metrics by which Alertmanager's mixin judges a cluster. Every node counts as one Alertmanager. */
import type { ClusterParts } from '../cluster/index.ts';
import { Gauge, type Registry } from '../lib/base/index.ts';
import { comparedSummary } from './config/config_comparison.ts';
import type { LoadedConfig } from './config/load_config.ts';

/** As in Alertmanager, the hash has 48 bits, which a float holds exactly. */
const hashDigits = 12;

export function registerAlertmanagerClusterMetrics(
  registry: Registry,
  { members }: ClusterParts<'members'>,
  config: () => Pick<LoadedConfig, 'summary' | 'fullSummary'>,
): void {
  const gauge = (name: string, help: string, read: () => number): void => {
    new Gauge({
      name,
      help,
      registers: [registry],
      collect() {
        this.set(read());
      },
    });
  };
  gauge(
    'alertmanager_config_hash',
    'Hash of alertmanager.yml without its secrets; 0 without that file.',
    () => {
      const part = comparedSummary(config(), members).find(
        ([kind, name]) => kind === 'files' && name === 'alertmanager.yml',
      );
      return part === undefined ? 0 : Number.parseInt(part[2].slice(0, hashDigits), 16);
    },
  );
  gauge(
    'alertmanager_cluster_members',
    'Nodes that this node considers up, including itself.',
    () => members.all().filter(({ state }) => state === 'alive' || state === 'suspect').length,
  );
  gauge(
    'alertmanager_cluster_failed_peers',
    'Nodes that failed without leaving, and are not drained.',
    () => {
      const retired = members
        .committed()
        .filter(({ status }) => status === 'drained' || status === 'forgotten');
      return members
        .all()
        .filter(({ state, meta }) => state === 'dead' && !retired.some(({ id }) => id === meta.id)).length;
    },
  );
}
