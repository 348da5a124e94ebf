/**
 * This node's features by category, named as in Prometheus' /api/v1/features. Tools check them before they
 * send a request.
 */

import { supportedMechanisms } from '../../collect/discovery/index.ts';
import { functionSignatures } from '../../lib/promql/index.ts';
import { prometheusFunctionsForCheck } from '../../lib/template/index.ts';
import { autoReloads, countsSteps, engineFeatures, sumsDeltas } from './features.ts';
import type { NodeFlags } from './flags.ts';

export type FeatureList = Readonly<Record<string, Readonly<Record<string, boolean>>>>;

const aggregations = ['avg', 'bottomk', 'count', 'count_values', 'group', 'max', 'min', 'quantile'].concat([
  'stddev',
  'stdvar',
  'sum',
  'topk',
]);
const experimentalAggregations = ['limit_ratio', 'limitk'];
const operators = ['!=', '!~', '%', '*', '+', '-', '/', '<', '<=', '==', '=~', '>', '>=', '@', '^'].concat([
  '</',
  '>/',
  'and',
  'atan2',
  'bitand',
  'bitor',
  'bitxor',
  'or',
  'unless',
]);

const otherMechanisms = [
  'elasticache',
  'kuma',
  'lightsail',
  'marathon',
  'mq',
  'msk',
  'nerve',
  'outscale',
  'rds',
  'serverset',
  'stackit',
  'triton',
  'uyuni',
];

const all = (names: readonly string[], isOn = true): Record<string, boolean> =>
  Object.fromEntries(names.map((name) => [name, isOn]));

export function featureList(flags: NodeFlags): FeatureList {
  const engine = engineFeatures(flags.enableFeatures);
  const isExperimental = engine.experimentalFunctions === true;
  const functions = Object.entries(functionSignatures).map(
    ([name, { experimental }]) => [name, !experimental || isExperimental] as const,
  );
  return {
    api: {
      admin: flags.webEnableAdminApi,
      alertmanager: flags.alertmanagerConfigFile !== '',
      dashboards_api: flags.webEnableDashboardsApi,
      lifecycle: flags.webEnableLifecycle,
      ...all(['metadata_default_time_range', 'query_cost'], false),
      team_routing: flags.teamsEnable,
      rules_api: flags.webEnableRulesApi,
      remote_write_receiver: flags.webEnableRemoteWriteReceiver,
      otlp_write_receiver: flags.webEnableOtlpReceiver,
      ...all(['openapi_3.1', 'openapi_3.2']),
      ...all(['search', 'search_fuzz_alg_jarowinkler', 'search_fuzz_alg_subsequence'], false),
      ...all(['exclude_alerts', 'label_values_match', 'query_stats', 'query_warnings']),
      ...all(['time_range_labels', 'time_range_series']),
    },
    otlp_receiver: {
      delta_conversion: sumsDeltas(flags.enableFeatures),
      native_delta_ingestion: flags.enableFeatures.includes('otlp-native-delta-ingestion'),
    },
    prometheus: {
      agent_mode: flags.isAgent,
      auto_reload_config: autoReloads(flags),
      server_mode: !flags.isAgent,
      stringlabels: false,
    },
    promql: {
      ...all(['at_modifier', 'bool', 'by', 'group_left', 'group_right', 'ignoring', 'negative_offset']),
      ...all(['duration_expr', 'offset', 'on', 'per_query_lookback_delta', 'subqueries', 'without']),
      anchored: true,
      delayed_name_removal: engine.delayedNameRemoval === true,
      ...all(['fill', 'fill_left', 'fill_right'], engine.fillModifiers === true),
      per_step_stats: countsSteps(flags.enableFeatures),
      smoothed: true,
      unquoted_utf8_names: true,
      type_and_unit_labels: engine.typeAndUnitLabels === true,
    },
    promql_functions: Object.fromEntries(functions),
    promql_operators: {
      ...all(aggregations),
      ...all(experimentalAggregations, isExperimental),
      ...all(operators),
    },
    rules: {
      ...all(['auto_recording_metadata', 'concurrent_rule_eval'], false),
      ...all(['keep_firing_for', 'query_offset', 'recording_rule_metadata']),
      type_and_unit_labels: engine.typeAndUnitLabels === true,
    },
    scrape: {
      extra_scrape_metrics: true,
      ...all(['metadata_relabeling', 'openmetrics2'], false),
      start_timestamp_zero_ingestion: flags.enableFeatures.includes('created-timestamp-zero-ingestion'),
      type_and_unit_labels: engine.typeAndUnitLabels === true,
    },
    service_discovery_providers: { ...all(otherMechanisms, false), ...all(supportedMechanisms) },
    templating_functions: all(Object.keys(prometheusFunctionsForCheck)),
    tsdb: {
      ...all(['exemplar_storage', 'native_histograms']),
      histograms_st_encoding: false,
      ...all(['delayed_compaction', 'isolation', 'st_storage', 'use_uncached_io', 'xor2_encoding'], false),
    },
    ui: all(['ui_v2', 'ui_v3'], false),
  };
}
