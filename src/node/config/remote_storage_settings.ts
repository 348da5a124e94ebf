/** What the configuration and the flags say about remote storage and agent mode. */
import { CodedError } from '../../lib/base/index.ts';
import type { RemoteStorageSettings } from '../../remote/index.ts';
import type { AgentFlags } from '../flags/agent_flags.ts';
import type { PrometheusConfig } from './config_types.ts';

export function remoteStorageSettings(
  { global, remoteWrite, remoteRead }: PrometheusConfig,
  flags: Omit<AgentFlags, 'agentPath' | 'agentMaxTimeMs'> & { readonly enableFeatures: readonly string[] },
): RemoteStorageSettings {
  return {
    write: remoteWrite,
    read: remoteRead,
    externalLabels: global.externalLabels,
    nameScheme: global.metricNameValidationScheme,
    typeAndUnitLabels: flags.enableFeatures.includes('type-and-unit-labels'),
    agent: flags.isAgent
      ? { minTimeMs: flags.agentMinTimeMs, truncateIntervalMs: flags.agentTruncateIntervalMs }
      : undefined,
  };
}

/** Throws, in Prometheus' words, for a section that needs queries. Returns warnings. */
export function checkAgentConfig(file: string, config: PrometheusConfig): string[] {
  const { alerting, ruleFiles, remoteRead, remoteWrite } = config;
  const sections = {
    alerting: alerting.alertmanagers.length + alerting.alertRelabelConfigs.length,
    rule_files: ruleFiles.length,
    remote_read: remoteRead.length,
  };
  for (const [name, entries] of Object.entries(sections))
    if (entries > 0)
      throw new CodedError('bad_config', `${file}: field ${name} is not allowed in agent mode`);
  return remoteWrite.length === 0 ? ['agent mode without remote_write: samples are sent nowhere'] : [];
}
