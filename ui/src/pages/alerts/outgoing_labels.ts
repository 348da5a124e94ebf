/** What the configuration does to an alert's labels on the way to the Alertmanager. */
import { parse } from 'yaml';
import type { Labels } from '../../api/types.ts';

export interface OutgoingLabels {
  external: Labels;
  /** External labels whose values come from environment variables, which the API does not show. */
  unknownNames: string[];
  isRelabeled: boolean;
}

interface Config {
  global?: { external_labels?: Record<string, string | null> | null } | null;
  alerting?: { alert_relabel_configs?: unknown[] | null } | null;
}

const usesEnvironment = (value: string) => /\$[{\w*#@!?-]/.test(value.replaceAll('$$', ''));

export function readOutgoingLabels(yaml: string): OutgoingLabels {
  // The failsafe schema keeps values such as 01 and 1.10 as they were written.
  const config: Config | null = parse(yaml, {
    schema: 'failsafe',
    customTags: ['null'],
    merge: true,
    uniqueKeys: false,
    maxAliasCount: -1,
    logLevel: 'silent',
  });
  const external: Labels = {};
  const unknownNames: string[] = [];
  for (const [name, value] of Object.entries(config?.global?.external_labels ?? {})) {
    if (!value) continue;
    if (usesEnvironment(value)) unknownNames.push(name);
    else external[name] = value.replaceAll('$$', '$');
  }
  return { external, unknownNames, isRelabeled: Boolean(config?.alerting?.alert_relabel_configs?.length) };
}
