/** Warns of SLOs whose rules are valid, but cannot give the result that their author expects. */
import { errorText } from '../../lib/base/index.ts';
import { quote } from '../../lib/promql/index.ts';
import { metricsReadBy, missingMetricWarning, shortRetention, sloWindowOf } from '../rules/index.ts';
import type { Evaluations } from './evaluations.ts';
import type { ReplayedRule } from './replayed_rules.ts';

const hourMs = 3_600_000;

export async function warnOfSlos(rules: readonly ReplayedRule[], evaluations: Evaluations): Promise<void> {
  const { retention, endMs } = evaluations.spec;
  const selectors = new Map(rules.map((rule) => [rule.config, rule.selectors]));
  for (const group of new Set(rules.map((rule) => rule.group))) {
    const warning = shortRetention(group, retention, (config) => selectors.get(config) ?? []);
    if (warning !== undefined) evaluations.warn(warning);
  }
  for (const rule of rules) {
    const slo = sloWindowOf(rule.config);
    if (slo?.windowMs !== hourMs) continue;
    const { query, signal } = evaluations.contextOf(rule, endMs);
    const hasResult = async (expr: string): Promise<boolean> =>
      (await query(expr, endMs, signal)).vector.length > 0;
    // The long range is read only for a metric without recent samples.
    const exists = async (name: string): Promise<boolean> =>
      (await hasResult(`count({__name__=${quote(name)}})`)) ||
      hasResult(`count(present_over_time({__name__=${quote(name)}}[30d]))`);
    try {
      for (const metric of metricsReadBy(rule.config))
        if (!(await exists(metric))) evaluations.warn(missingMetricWarning(slo.id, metric));
      if (await hasResult(rule.config.expr)) continue;
      evaluations.warn(
        `SLO "${slo.id}" has no data for the last hour. Check that its queries match series (le="1" does not match le="1.0") and return the same labels. If the error series appear only with the first error, append "or vector(0)" to error_query`,
      );
    } catch (error) {
      signal.throwIfAborted();
      evaluations.warn(`Failed to check that SLO "${slo.id}" has data: ${errorText(error)}`);
    }
  }
}
