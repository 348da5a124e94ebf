/** promtool's `--lint` checks of configuration and rule files, with its messages. */
import type { GroupDefinition } from '../../../alerts/rules/index.ts';
import { formatDuration, Labels } from '../../../lib/model/index.ts';
import type { PrometheusConfig } from '../../../node/index.ts';

export const lintExitCode = 3;
export const lintNames = ['duplicate-rules', 'too-long-scrape-interval'] as const;

export interface LintOptions {
  readonly lint?: readonly string[] | undefined;
  readonly lintFatal?: boolean | undefined;
  readonly lookbackDeltaMs?: number | undefined;
}

function isOn(name: (typeof lintNames)[number], { lint = ['duplicate-rules'] }: LintOptions): boolean {
  return !lint.includes('none') && (lint.includes('all') || lint.includes(name));
}

export function lintJobs({ scrapeConfigs }: PrometheusConfig, options: LintOptions): string[] {
  const { lookbackDeltaMs = 300_000 } = options;
  if (!isOn('too-long-scrape-interval', options) || lookbackDeltaMs <= 0) return [];
  return scrapeConfigs
    .filter((job) => job.scrapeIntervalMs >= lookbackDeltaMs)
    .map(
      (job) =>
        `too long scrape interval found, data point will be marked as stale - job: ${job.jobName}, interval: ${formatDuration(job.scrapeIntervalMs)}`,
    );
}

export function lintRules(groups: readonly GroupDefinition[], options: LintOptions): string[] {
  if (!isOn('duplicate-rules', options)) return [];
  const seen = new Set<string>();
  const repeated = new Set<string>();
  for (const group of groups) {
    for (const { alert, record, labels } of group.rules) {
      const lines = [...Labels.fromRecord({ ...group.labels, ...labels })].map(
        ([name, value]) => `\t${name}: ${value}\n`,
      );
      const text = `Metric: ${alert || record}\nLabel(s):\n${lines.join('')}`;
      // The results of two tenants differ by the tenant label.
      const key = `${group.tenant ?? ''}\n${text}`;
      if (seen.has(key)) repeated.add(text);
      seen.add(key);
    }
  }
  if (repeated.size === 0) return [];
  return [
    `lint error ${repeated.size} duplicate rule(s) found.\n${[...repeated].sort().join('')}Might cause inconsistency while recording expressions`,
  ];
}
