/** Lists flags and settings that have no effect among the node's problems, which `cluster status` shows. */
import { type Problem, Problems, type Registry } from '../../lib/base/index.ts';
import { featuresWithoutEffect } from '../flags/features.ts';
import type { ParsedNodeFlags } from '../flags/flags.ts';
import { ineffectiveOperatorFlags } from '../flags/kubernetes_flags.ts';
import type { ConfigReloader } from './config_reloader.ts';

/** The problem list is limited per code, so further settings share one entry for each severity. */
const separateEntriesMax = 9;

/** Settings that only tune Prometheus or Alertmanager, and definitions that nothing uses. Any other may be a mistake. */
const harmless = [
  /^--[\w.-]+: accepted for compatibility/,
  /^(section )?(runtime\.gogc|storage\.tsdb\.(chunk_encoding|stale_series_compaction_threshold)) has no effect/,
  /^(OpenMetricsText2|queue_config\.shard_by_labels)/,
  /^section (tracing|event_recorder) of the Alertmanager/,
  /^(receiver|time interval) .* has no effect: no route (leads to|uses) it$/,
];

function problemsOf(severity: Problem['severity'], all: readonly string[]): Problem[] {
  const [messages, rest] = [all.slice(0, separateEntriesMax), all.slice(separateEntriesMax)];
  if (rest.length > 0) messages.push(rest.join('; '));
  return messages.map((message) => ({ code: 'setting_without_effect', severity, message }));
}

export function reportIneffectiveSettings(
  registry: Registry,
  flags: ParsedNodeFlags,
  reloader: Pick<ConfigReloader, 'warnings'>,
): void {
  const features = featuresWithoutEffect(flags.enableFeatures).map(
    (name) => `--enable-feature=${name} has no effect`,
  );
  Problems.of(registry).watch(() => {
    const { note = [], warning = [] } = Object.groupBy(
      [...reloader.warnings, ...flags.notYetEffective, ...ineffectiveOperatorFlags(flags)],
      (message) => (harmless.some((pattern) => pattern.test(message)) ? 'note' : 'warning'),
    );
    return [
      ...problemsOf('warning', warning),
      ...problemsOf('note', [...note, ...features, ...flags.ignoredInPod]),
    ];
  });
}
