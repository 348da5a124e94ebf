/** Finds the SLOs whose windows reach further back than their series are kept. */
import {
  compileScope,
  formatDuration,
  isWithinScope,
  type Matcher,
  parseDuration,
  type RetentionRule,
  scopeText,
} from '../../../lib/model/index.ts';
import type { RuleConfig, RuleGroupConfig } from '../config.ts';
import { ratioPrefix } from './slo_rules.ts';

export interface Retention {
  /** 0: no limit. */
  readonly timeMs: number;
  readonly bySelector: readonly RetentionRule[];
}

/** Defined for a rule that records an SLO's error ratio. */
export function sloWindowOf({ record, labels }: RuleConfig): { id: string; windowMs: number } | undefined {
  const { sloth_id: id, sloth_window: window = '' } = labels;
  if (id === undefined || record !== ratioPrefix + window) return undefined;
  try {
    return { id, windowMs: parseDuration(window) };
  } catch {
    return undefined;
  }
}

/** The warning for the group's longest window. A policy entry counts if it covers all series of a selector. */
export function shortRetention(
  { rules, confinement }: RuleGroupConfig,
  { timeMs, bySelector }: Retention,
  selectorsOf: (rule: RuleConfig) => readonly (readonly Matcher[])[],
): string | undefined {
  const rule = rules.findLast(sloWindowOf);
  const slo = rule && sloWindowOf(rule);
  if (rule === undefined || slo === undefined) return undefined;
  for (const selector of selectorsOf(rule)) {
    for (const readable of compileScope(confinement?.reads ?? [[]])) {
      const entry = bySelector.find(({ match }) => isWithinScope([...selector, ...readable], [match]));
      const keptMs = entry?.timeMs ?? timeMs;
      if (keptMs === 0 || keptMs >= slo.windowMs) continue;
      const setting = entry ? "the policy's retention" : '--storage.tsdb.retention.time';
      return `SLO "${slo.id}" needs ${formatDuration(slo.windowMs)} of ${scopeText([selector])}, but ${setting} is ${formatDuration(keptMs)}, so older events are not counted`;
    }
  }
  return undefined;
}
