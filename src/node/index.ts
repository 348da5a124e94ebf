export type { ListedSlo } from './backends/slo_list.ts';
export {
  directoryOf,
  findRuleFiles,
  loadPrometheusConfig,
  parsePrometheusConfig,
  unsupportedDiscovery,
} from './config/config.ts';
export {
  diskFiles,
  fileProblem,
  ruleFileChecks,
  syntaxFeatures,
  validateNotificationTemplate,
} from './config/config_files.ts';
export { tracingConfig } from './config/config_sections.ts';
export type { PrometheusConfig } from './config/config_types.ts';
export { loadConfig, notYetEffective } from './config/load_config.ts';
export { checkAgentConfig } from './config/remote_storage_settings.ts';
export { engineFeatures, featuresWithoutEffect } from './flags/features.ts';
export type { FlagSpec } from './flags/flag_spec.ts';
export { environmentName, flagTable, flagText } from './flags/flag_table.ts';
export { FlagError, type GivenFlags, normalizeArguments, resolveNodeFlags } from './flags/flag_values.ts';
export type { NodeFlags, ParsedNodeFlags } from './flags/flags.ts';
export { ignoredFlags } from './flags/ignored_flags.ts';
export { TorchringNode } from './node.ts';
export { version } from './version.ts';
export { EarlyWorkers, workerCount } from './worker/early_workers.ts';
export { startWorker, type WorkerSettings } from './worker/start_worker.ts';
