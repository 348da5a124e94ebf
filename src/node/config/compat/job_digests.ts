/** Release 0.3.0 gives all jobs from `scrape_config_files` one digest, which says nothing about their settings. */
import { digestOf } from '../../../lib/config/index.ts';
import type { PrometheusConfig } from '../config.ts';

export const isComparable = ({ digest }: { readonly digest: string }): boolean => digest !== digestOf('');

/** The hash that release 0.3.0 has for the same files, so that `cluster reload` succeeds during an upgrade. */
export function hashAs03(
  summary: readonly (readonly [kind: string, name: string, digest: string])[],
  { jobPlaces, shownYaml }: PrometheusConfig,
): string {
  return digestOf(
    summary.map(([kind, name, digest]) => {
      const isIncluded = kind === 'scrape jobs' && jobPlaces.get(name)?.shownYaml !== shownYaml;
      return [kind, name, isIncluded ? digestOf('') : digest];
    }),
  );
}
