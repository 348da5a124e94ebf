// What `torchring node` was told on its command line and by its environment, as one typed value. The table of
// flags is in flag_table.ts, the command line's grammar in cli.ts.

import type { KubernetesFlags } from '../../services/kubernetes/index.ts';
import type { AgentFlags } from './agent_flags.ts';
import type { AlertingFlags } from './alerting_flags.ts';
import type { BucketFlags } from './bucket_flags.ts';
import type { ClusterFlags } from './cluster_flags.ts';
import type { ConfigurationFlags } from './configuration_flags.ts';
import type { GeneralFlags } from './general_flags.ts';
import type { PushgatewayFlags } from './pushgateway_flags.ts';
import type { QueryFlags } from './query_flags.ts';
import type { ScrapeFlags } from './scrape_flags.ts';
import type { StorageFlags } from './storage_flags.ts';
import type { WebFlags } from './web_flags.ts';

export interface NodeFlags
  extends ConfigurationFlags,
    WebFlags,
    StorageFlags,
    BucketFlags,
    AgentFlags,
    QueryFlags,
    ScrapeFlags,
    AlertingFlags,
    PushgatewayFlags,
    ClusterFlags,
    KubernetesFlags,
    GeneralFlags {}

/** The flags with what start-up wants to say about them. */
export interface ParsedNodeFlags extends NodeFlags {
  /** Every flag's value as text by its name, for the API's status page. */
  readonly flagTexts: Readonly<Record<string, string>>;
  /** The names of the flags that were set, on the command line or in the environment. */
  readonly givenNames: ReadonlySet<string>;
  /** Whether `--kubernetes.pod` or a `--cluster.*` flag other than `insecure` was set, on the command line or in the environment. */
  readonly hasClusterFlags: boolean;
  /** Flags in use that do nothing yet, each with a line that says so. */
  readonly notYetEffective: readonly string[];
  /** The same for Prometheus' flags in a pod. The operator sets them and the user cannot remove them, so they are only logged. */
  readonly ignoredInPod: readonly string[];
}
