/**
 * Functions that rewrite labels: label_replace and label_join. They see metric names that are only marked for
 * removal.
 */
import {
  AnchoredRegex,
  isValidLabelName,
  type Labels,
  LabelsBuilder,
  metadataLabels,
  metricNameLabel,
} from '../../../lib/model/index.ts';
import { ExecutionError, SeriesApartError } from '../errors.ts';
import type { Evaluator } from '../eval/context.ts';
import { mergeSameLabels, takeAll, type VectorValue } from '../eval/values.ts';
import type { CallExpr } from '../parse/tree.ts';
import type { StepSeries } from '../types.ts';
import { argument, type FunctionFamily, type FunctionSpec, stringArgument } from './function.ts';

/** Sets a label of each series for which `valueFor` gives a value; '' deletes it. */
async function relabelled(
  series: readonly StepSeries[],
  target: string,
  valueFor: (labels: Labels) => string | undefined,
  { context }: Evaluator,
): Promise<VectorValue> {
  const relabel = (one: StepSeries): StepSeries => {
    const value = valueFor(one.labels);
    if (value === undefined) return one;
    const labels = new LabelsBuilder(one.labels).set(target, value).labels();
    // A name that was set here is meant to stay.
    const { dropName, ...rest } = one;
    return { ...rest, labels, ...(dropName === true && target !== metricNameLabel ? { dropName } : {}) };
  };
  const results: StepSeries[] = [];
  await takeAll(series, (one) => void results.push(relabel(one)), context);
  return { type: 'vector', series: mergeSameLabels(results) };
}

/**
 * Throws SeriesApartError in a fragment. Two series that lie apart differ in a label by which they are placed; they can become one only
 * if that is the target, which one of them must have then. Series without an instance are placed by all of their labels.
 */
async function operandOf(call: CallExpr, evaluator: Evaluator, target: string): Promise<StepSeries[]> {
  const { series } = await evaluator.vector(argument(call, 0));
  if (evaluator.context.options.fragment === undefined || metadataLabels.has(target)) return series;
  if (series.some(({ labels }) => labels.get(target) !== '' && labels.get('instance') === ''))
    throw new SeriesApartError();
  return series;
}

function compileRegex(pattern: string): AnchoredRegex {
  try {
    return AnchoredRegex.compile(pattern);
  } catch (cause) {
    throw new ExecutionError(`invalid regular expression in label_replace(): ${pattern}`, { cause });
  }
}

const labelReplace: FunctionSpec = {
  perSeries: false,
  setsLabel: true,
  evaluate: async (call, evaluator) => {
    const target = await stringArgument(call, evaluator, 1);
    const replacement = await stringArgument(call, evaluator, 2);
    const source = await stringArgument(call, evaluator, 3);
    const regex = compileRegex(await stringArgument(call, evaluator, 4));
    if (!isValidLabelName(target)) {
      throw new ExecutionError(`invalid destination label name in label_replace(): ${target}`);
    }
    const series = await operandOf(call, evaluator, target);
    return relabelled(series, target, (labels) => regex.expand(labels.get(source), replacement), evaluator);
  },
};

const labelJoin: FunctionSpec = {
  perSeries: false,
  setsLabel: true,
  evaluate: async (call, evaluator) => {
    const target = await stringArgument(call, evaluator, 1);
    const separator = await stringArgument(call, evaluator, 2);
    const sources: string[] = [];
    for (let i = 3; i < call.args.length; i++) {
      const source = await stringArgument(call, evaluator, i);
      if (!isValidLabelName(source)) {
        throw new ExecutionError(`invalid source label name in label_join(): ${source}`);
      }
      sources.push(source);
    }
    if (!isValidLabelName(target)) {
      throw new ExecutionError(`invalid destination label name in label_join(): ${target}`);
    }
    const series = await operandOf(call, evaluator, target);
    return relabelled(
      series,
      target,
      (labels) => sources.map((name) => labels.get(name)).join(separator),
      evaluator,
    );
  },
};

export const labelFunctions: FunctionFamily<'label_replace' | 'label_join'> = {
  label_replace: labelReplace,
  label_join: labelJoin,
};
