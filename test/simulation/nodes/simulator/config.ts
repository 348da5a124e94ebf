/** The flags and configuration files of a simulated node, read by the product's own parsers. */

import type { CreateDiscovery } from '../../../../src/actors/index.ts';
import type { NotifyRequest } from '../../../../src/alerts/alertmanager/index.ts';
import type { ClusterOptions } from '../../../../src/cluster/index.ts';
import { ConfigSource } from '../../../../src/node/config/config_source.ts';
import { type ParsedNodeFlags, resolveNodeFlags } from '../../../../src/node/index.ts';
import { builtinAlerts } from '../../../../src/services/status/index.ts';
import type { VirtualTargets } from './targets.ts';

export interface VirtualConfig {
  /** Values by flag name, without the dashes. */
  readonly flags?: Readonly<Record<string, string>>;
  /** By default only that about full disks is sent, because most scenarios break nodes and judge the pages of their own rules. */
  readonly hasBuiltinAlerts?: boolean;
  /** Sections of prometheus.yml, in place of those for the cluster's targets. */
  readonly sections?: object;
  /** The text of a rule file. */
  readonly rules?: string | undefined;
  /** The text of alertmanager.yml. */
  readonly alertmanager?: string | undefined;
  /** The text of the policy file. */
  readonly policy?: string;
  /** `storage.tsdb.retention.time` in prometheus.yml. */
  readonly retentionTime?: string;
  /** `storage.tsdb.retention.size` in prometheus.yml. */
  readonly retentionSize?: string;
  /** `storage.tsdb.out_of_order_time_window` in prometheus.yml. */
  readonly outOfOrderWindow?: string;
  /** Each node runs its own files instead of the cluster's, so that a scenario can tell by them who makes a request. */
  readonly runsOwnFiles?: boolean;
  /** How long receivers take to respond. Default: up to 200 ms. */
  readonly notificationMs?: number;
  /** The integrations run, so the test must replace their connections. */
  readonly hasRealNotifiers?: boolean;
  /** Likewise for scrapes, which then do not reach the cluster's own targets. */
  readonly hasRealScrapeClients?: boolean;
  /** Called for each log line at the level of a warning or above. */
  readonly onWarning?: (nodeId: string, message: string) => void;
  /** In place of a node's discovery mechanisms. */
  readonly discoveryOf?: (nodeId: string) => CreateDiscovery;
  /** Called in place of every receiver. */
  readonly onNotification?: (nodeId: string, request: NotifyRequest) => void;
}

export function virtualFlags(
  { shards, copies = 1 }: ClusterOptions,
  { flags, hasBuiltinAlerts }: VirtualConfig,
): ParsedNodeFlags {
  const others = Object.keys(builtinAlerts).filter((name) => name !== 'TorchringDiskFull');
  const texts = {
    ...(!hasBuiltinAlerts && { 'alerts.builtin.disable': others.join() }),
    'cluster.shards': String(shards),
    'cluster.replication-factor': String(copies),
    'storage.tsdb.retention.time': '100y',
    ...flags,
  };
  const given = new Map(Object.entries(texts).map(([name, text]) => [name, [text]]));
  return resolveNodeFlags(given, {}, () => true);
}

function filesOf(
  targets: VirtualTargets,
  {
    sections,
    rules,
    alertmanager,
    policy = '{}',
    retentionTime = '0',
    retentionSize,
    outOfOrderWindow = '0',
  }: VirtualConfig,
): Record<string, string | undefined> {
  return {
    '/prometheus.yml': JSON.stringify({
      ...(sections ?? targets.configSections),
      rule_files: rules === undefined ? [] : ['/rules.yml'],
      storage: {
        exemplars: { max_exemplars: 10 },
        tsdb: {
          retention: { time: retentionTime, size: retentionSize },
          out_of_order_time_window: outOfOrderWindow,
        },
      },
    }),
    '/rules.yml': rules,
    '/alertmanager.yml': alertmanager,
    '/policy.yml': policy,
  };
}

/** Reads the files as `configOf` describes them at the time. */
export function virtualSource(targets: VirtualTargets, configOf: () => VirtualConfig): ConfigSource {
  const textOf = (path: string): string | undefined => filesOf(targets, configOf())[path];
  return new ConfigSource(
    {
      prometheus: '/prometheus.yml',
      get alertmanager() {
        return configOf().alertmanager === undefined ? '' : '/alertmanager.yml';
      },
      policy: '/policy.yml',
    },
    {
      readText: async (path) => textOf(path) ?? Promise.reject(new Error(`no such file: ${path}`)),
      glob: async (path) => (textOf(path) === undefined ? [] : [path]),
    },
    [],
    {},
  );
}
