/** Lists flags and settings that have no effect among the node's problems, which `cluster status` shows. */
import { Problems, type Registry } from '../../lib/base/index.ts';
import { featuresWithoutEffect } from '../flags/features.ts';
import type { ParsedNodeFlags } from '../flags/flags.ts';
import { ineffectiveOperatorFlags } from '../flags/kubernetes_flags.ts';
import type { ConfigReloader } from './config_reloader.ts';

/** The problem list is limited per code, so further settings share one entry. */
const separateEntriesMax = 19;

export function reportIneffectiveSettings(
  registry: Registry,
  flags: ParsedNodeFlags,
  reloader: ConfigReloader,
): void {
  const features = featuresWithoutEffect(flags.enableFeatures).map(
    (name) => `--enable-feature=${name} has no effect`,
  );
  Problems.of(registry).watch(() => {
    const messages = [
      ...reloader.warnings,
      ...flags.notYetEffective,
      ...features,
      ...ineffectiveOperatorFlags(flags),
    ];
    const rest = messages.splice(separateEntriesMax);
    if (rest.length > 0) messages.push(rest.join('; '));
    return messages.map((message) => ({ code: 'setting_without_effect', severity: 'warning', message }));
  });
}
