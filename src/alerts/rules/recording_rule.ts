/** A recording rule: its expression's vector under a new name, with the rule's labels over the result's. */

import { forEachPaced } from '../../lib/base/index.ts';
import {
  type LabelFunction,
  Labels,
  LabelsIndex,
  labelCache,
  metricNameLabel,
} from '../../lib/model/index.ts';
import { type EvaluationContext, responseOf } from './alerting_rule.ts';
import type { RuleConfig, RuleGroupConfig } from './config.ts';
import type { Confine } from './confinement.ts';
import { DuplicateLabelsError, PartialDataError, RuleLimitError } from './errors.ts';
import { RuleStatus } from './rule_status.ts';
import type { VectorSample } from './types.ts';

/** Replace both labels, so an empty value removes that of the result. */
function typeLabels({ metadata }: RuleConfig): Record<string, string> {
  if (metadata?.setsLabels !== true) return {};
  const type = metadata.type === 'unknown' ? '' : metadata.type;
  return type === '' && metadata.unit === '' ? {} : { __type__: type, __unit__: metadata.unit };
}

/** The name and the labels that all results of a recording rule have. */
export function recordedLabels(group: RuleGroupConfig, rule: RuleConfig): Labels {
  const tenant = group.confinement?.tenant;
  return Labels.fromRecord({
    ...group.labels,
    ...rule.labels,
    ...typeLabels(rule),
    ...(tenant && { [tenant.label]: tenant.value }),
    [metricNameLabel]: rule.record,
  });
}

export class RecordingRule {
  readonly type = 'recording';
  readonly name: string;
  readonly config: RuleConfig;
  readonly labels: Labels;
  readonly status: RuleStatus = new RuleStatus();
  readonly #confine: Confine | undefined;
  readonly #rename: LabelFunction;

  constructor(options: {
    config: RuleConfig;
    groupLabels: Readonly<Record<string, string>>;
    confine?: Confine | undefined;
  }) {
    this.#confine = options.confine;
    this.config = options.config;
    this.name = options.config.record;
    this.labels = Labels.fromRecord({ ...options.groupLabels, ...options.config.labels });
    const added: [string, string][] = [
      [metricNameLabel, this.name],
      ...this.labels,
      ...Object.entries(typeLabels(this.config)),
    ];
    this.#rename = labelCache.memoize(`record ${JSON.stringify(added)}`, (labels) =>
      added.reduce((result, [name, value]) => result.with(name, value), labels),
    );
  }

  /** Throws when the result is incomplete, has duplicate labels or exceeds the limit: then nothing is recorded. */
  async evaluate(context: EvaluationContext): Promise<VectorSample[]> {
    const { vector, incomplete, warnings } = await responseOf(this.config.expr, context);
    if (incomplete && context.partialData === 'hold') throw new PartialDataError(warnings);
    const seen = new LabelsIndex();
    const samples: VectorSample[] = [];
    await forEachPaced(vector, context, ({ labels, value, histogram }) => {
      const renamed = this.#rename(labels);
      const recorded = this.#confine?.(renamed) ?? renamed;
      seen.add(recorded);
      samples.push(
        histogram === undefined ? { labels: recorded, value } : { labels: recorded, value, histogram },
      );
    });
    if (seen.size < samples.length) throw new DuplicateLabelsError('rule');
    if (context.limit > 0 && samples.length > context.limit) {
      throw new RuleLimitError(context.limit, samples.length, 'series');
    }
    return samples;
  }
}
