/** A recording rule: its expression's vector under a new name, with the rule's labels over the result's. */
import { Labels, LabelsBuilder, metricNameLabel } from '../../lib/model/index.ts';
import { type EvaluationContext, queryVector } from './alerting_rule.ts';
import type { RuleConfig } from './config.ts';
import type { Confine } from './confinement.ts';
import { DuplicateRecordingLabelsError, RuleLimitError } from './errors.ts';
import { forEachPaced } from './paced.ts';
import { RuleStatus } from './rule_status.ts';
import type { VectorSample } from './types.ts';

export class RecordingRule {
  readonly type = 'recording';
  readonly name: string;
  readonly config: RuleConfig;
  readonly labels: Labels;
  readonly status: RuleStatus = new RuleStatus();
  readonly #confine: Confine | undefined;

  constructor(options: {
    config: RuleConfig;
    groupLabels: Readonly<Record<string, string>>;
    confine?: Confine | undefined;
  }) {
    this.#confine = options.confine;
    this.config = options.config;
    this.name = options.config.record;
    this.labels = Labels.fromRecord({ ...options.groupLabels, ...options.config.labels });
  }

  /** Throws when two results have the same labels or the limit is exceeded: then nothing is recorded. */
  async evaluate(context: EvaluationContext): Promise<VectorSample[]> {
    const vector = await queryVector(this.config.expr, context);
    const seen = new Set<string>();
    const samples: VectorSample[] = [];
    await forEachPaced(vector, context, ({ labels, ...sample }) => {
      const builder = new LabelsBuilder(labels).set(metricNameLabel, this.name);
      for (const [name, text] of this.labels) builder.set(name, text);
      const recorded = this.#confine?.(builder.labels()) ?? builder.labels();
      seen.add(recorded.key());
      samples.push({ ...sample, labels: recorded });
    });
    if (seen.size < samples.length) throw new DuplicateRecordingLabelsError();
    if (context.limit > 0 && samples.length > context.limit) {
      throw new RuleLimitError(context.limit, samples.length, 'series');
    }
    return samples;
  }
}
