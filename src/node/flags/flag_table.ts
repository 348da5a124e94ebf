// Every flag of `torchring node` in one table: name, value, default, help, and whether it does anything yet.
// Names and defaults are Prometheus' own where Prometheus has the flag.

import { formatDuration } from '../../lib/model/index.ts';
import { agentFlags } from './agent_flags.ts';
import { alertingFlags } from './alerting_flags.ts';
import { bucketFlags } from './bucket_flags.ts';
import { clusterFlags } from './cluster_flags.ts';
import { configurationFlags } from './configuration_flags.ts';
import type { FlagsOf } from './flag_spec.ts';
import type { NodeFlags } from './flags.ts';
import { generalFlags } from './general_flags.ts';
import { kubernetesFlags } from './kubernetes_flags.ts';
import { pushgatewayFlags } from './pushgateway_flags.ts';
import { queryFlags } from './query_flags.ts';
import { scrapeFlags } from './scrape_flags.ts';
import { storageFlags } from './storage_flags.ts';
import { webFlags } from './web_flags.ts';

export const flagTable: FlagsOf<NodeFlags> = {
  ...configurationFlags,
  ...webFlags,
  ...storageFlags,
  ...bucketFlags,
  ...agentFlags,
  ...queryFlags,
  ...scrapeFlags,
  ...alertingFlags,
  ...pushgatewayFlags,
  ...clusterFlags,
  ...kubernetesFlags,
  ...generalFlags,
};

/** A flag's value as text, as the API shows it. */
export function flagText(key: keyof NodeFlags, value: NodeFlags[keyof NodeFlags]): string {
  if (Array.isArray(value)) return value.join(',');
  return typeof value === 'number' && key.endsWith('Ms') ? formatDuration(value) : String(value);
}

/** The environment variable that stands for a flag: `TORCHRING_CLUSTER_JOIN` for `cluster.join`. */
export function environmentName(flag: string): string {
  return `TORCHRING_${flag.toUpperCase().replaceAll(/[.-]/g, '_')}`;
}
