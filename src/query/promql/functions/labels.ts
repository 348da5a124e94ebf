/**
 * Functions that rewrite labels: label_replace and label_join. They see metric names that are only marked for
 * removal.
 */

import { inSlices } from '../../../lib/base/index.ts';
import {
  AnchoredRegex,
  isValidLabelName,
  joinedValues,
  type Labels,
  labelCache,
  labelsLength,
  metadataLabels,
  metricNameLabel,
  RegexLimitError,
  seriesLengthMax,
  tooLongLabels,
} from '../../../lib/model/index.ts';
import { type CallExpr, ExecutionError, SeriesApartError } from '../../../lib/promql/index.ts';
import type { Evaluator } from '../eval/context.ts';
import { mergeSameLabels, takeAll, type VectorValue, withLabels } from '../eval/values.ts';
import type { StepSeries } from '../types.ts';
import { argument, type FunctionFamily, type FunctionSpec, stringArgument } from './function.ts';

/** The estimate of a series' memory covers labels of this length. */
const coveredLength = 1024;
/** Longer labels count in full for each function, because each hashes them again. That bounds the time of nested ones. */
const hugeLength = 8192;
/** A label is also encoded for the coordinator, and for the response. */
const labelCopies = 3;

/** Sets a label of each series for which `valueFor` gives a value; '' deletes it. `recipe` must determine `valueFor`. */
async function relabelled(
  series: readonly StepSeries[],
  target: string,
  recipe: readonly string[],
  valueFor: (labels: Labels) => string | undefined,
  { context }: Evaluator,
): Promise<VectorValue> {
  const labelsOf = labelCache.memoize(JSON.stringify([target, recipe]), (labels) => {
    const value = valueFor(labels);
    if (value === undefined) return labels;
    const result = labels.with(target, value);
    const length = labelsLength(result.flat);
    if (length > seriesLengthMax) throw new ExecutionError(`${recipe[0]}(): ${tooLongLabels}`);
    if (length > coveredLength) context.options.charge(labelCopies * (target.length + value.length));
    if (length > hugeLength) context.options.charge(length);
    return result;
  });
  const relabel = (one: StepSeries): StepSeries => {
    const result = withLabels(one, labelsOf(one.labels));
    if (one.dropName !== true || target !== metricNameLabel || valueFor(one.labels) === undefined)
      return result;
    // A name that was set here is meant to stay.
    const { dropName: _, ...named } = result;
    return named;
  };
  const results: StepSeries[] = [];
  await takeAll(series, (one) => void results.push(relabel(one)), context);
  return { type: 'vector', series: await inSlices(mergeSameLabels(results), context) };
}

/**
 * Throws SeriesApartError in a fragment. Series in different shards differ in a placement label. They can become equal
 * only if that is `target`, which one of them must then have. Series without an instance are placed by all their
 * labels.
 */
async function operandOf(call: CallExpr, evaluator: Evaluator, target: string): Promise<StepSeries[]> {
  const { series } = await evaluator.vector(argument(call, 0));
  if (evaluator.context.options.fragment === undefined || metadataLabels.has(target)) return series;
  if (series.some(({ labels }) => labels.get(target) !== '' && labels.get('instance') === ''))
    throw new SeriesApartError();
  return series;
}

function compileRegex(pattern: string, replacement: string): AnchoredRegex {
  try {
    return AnchoredRegex.ofRequest(() => AnchoredRegex.compile(pattern, replacement.includes('$')));
  } catch (cause) {
    const reason = cause instanceof RegexLimitError ? cause.message : pattern;
    throw new ExecutionError(`invalid regular expression in label_replace(): ${reason}`, { cause });
  }
}

const labelReplace: FunctionSpec = {
  perSeries: false,
  setsLabel: true,
  evaluate: async (call, evaluator) => {
    const target = await stringArgument(call, evaluator, 1);
    const replacement = await stringArgument(call, evaluator, 2);
    const source = await stringArgument(call, evaluator, 3);
    const pattern = await stringArgument(call, evaluator, 4);
    const regex = compileRegex(pattern, replacement);
    if (!isValidLabelName(target)) {
      throw new ExecutionError(`invalid destination label name in label_replace(): ${target}`);
    }
    const series = await operandOf(call, evaluator, target);
    return relabelled(
      series,
      target,
      [call.func, replacement, source, pattern],
      (labels) => regex.expand(labels.get(source), replacement),
      evaluator,
    );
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
      [call.func, separator, ...sources],
      (labels) => joinedValues(labels, sources, separator),
      evaluator,
    );
  },
};

export const labelFunctions: FunctionFamily<'label_replace' | 'label_join'> = {
  label_replace: labelReplace,
  label_join: labelJoin,
};
