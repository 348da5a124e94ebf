/**
 * A function's entry in the table, apart from its signature, and the two common shapes of functions: a float function
 * of each value, or a kernel over each window.
 */

import { inSlices } from '../../../lib/base/index.ts';
import { formatFloatG } from '../../../lib/model/index.ts';
import {
  type CallExpr,
  ExecutionError,
  type Expr,
  type FunctionName,
  type Span,
  unwrapParens,
} from '../../../lib/promql/index.ts';
import type { Evaluator } from '../eval/context.ts';
import type { MixedKernel } from '../eval/mixed_windows.ts';
import { PassingNames } from '../eval/passing.ts';
import { type ColumnSource, PassingColumns, StepColumns } from '../eval/step_columns.ts';
import {
  anyPresent,
  dropNames,
  floatsOnly,
  type TakeSeries,
  type Value,
  type VectorValue,
} from '../eval/values.ts';
import { type Extension, type RangeShape, rangeSource, type WindowKernel } from '../eval/windows.ts';
import type { StepSeries } from '../types.ts';
import type { ColumnKernel } from './column_kernels.ts';
import type { SummaryUse } from './summarized_windows.ts';
import { eachWindowed } from './windowed_series.ts';

export interface FunctionSpec {
  /**
   * Each result series depends on one input series alone and keeps its labels but for the metric name: the call
   * may be computed wherever that series lives.
   */
  readonly perSeries: boolean;
  /** Not `perSeries` for one reason alone: it sets the label that its second argument names. Default false. */
  readonly setsLabel?: boolean;
  /** The metric name stays, too. Default false. */
  readonly keepsName?: boolean;
  readonly evaluate: (call: CallExpr, evaluator: Evaluator) => Promise<Value>;
  /** Like `evaluate`, but streams the series; see Evaluator.each. Absent if the function cannot stream. */
  readonly pass?: (call: CallExpr, evaluator: Evaluator, take: TakeSeries) => Promise<void>;
}

/** Some functions of the table; the compiler checks that all families together are the whole table. */
export type FunctionFamily<Name extends FunctionName> = Readonly<Record<Name, FunctionSpec>>;

/** The argument at `index`; the parser has checked arity. */
export function argument(call: CallExpr, index: number): Expr {
  const arg = call.args[index];
  if (arg === undefined) throw new ExecutionError(`${call.func}() lacks its argument ${index + 1}`);
  return arg;
}

/**
 * The span for annotations about an argument: inside its parentheses. For a subquery Prometheus has no position, and
 * shows the start of the text.
 */
export function argumentSpan(call: CallExpr, index: number): Span {
  const arg = unwrapParens(argument(call, index));
  return arg.kind === 'subquery' ? { start: 0, end: 0 } : arg.span;
}

/** The values of all scalar arguments from `from` on, one column each. */
export async function scalarColumns(
  call: CallExpr,
  evaluator: Evaluator,
  from: number,
): Promise<Float64Array[]> {
  const columns: Float64Array[] = [];
  for (let i = from; i < call.args.length; i++) columns.push(await evaluator.scalar(argument(call, i)));
  return columns;
}

/** The text of a string argument. */
export async function stringArgument(call: CallExpr, evaluator: Evaluator, index: number): Promise<string> {
  const value = await evaluator.evaluate(argument(call, index));
  if (value.type !== 'string')
    throw new ExecutionError(`argument ${index + 1} of ${call.func}() is no string`);
  return value.text;
}

/** A function of each float of the first argument and the scalar arguments behind it; histograms have no result. */
export function elementwise(apply: (value: number, args: Float64Array) => number): FunctionSpec {
  return {
    perSeries: true,
    evaluate: async (call, evaluator) => {
      const series = floatsOnly((await evaluator.vector(argument(call, 0))).series);
      const columns = await scalarColumns(call, evaluator, 1);
      const args = new Float64Array(columns.length);
      for (const { values } of series) {
        for (let i = 0; i < values.length; i++) {
          for (let j = 0; j < args.length; j++) args[j] = columns[j]?.[i] as number;
          values[i] = apply(values[i] as number, args);
        }
        if (evaluator.context.due) await evaluator.context.pause();
      }
      return named(series, evaluator);
    },
  };
}

/** Drops the names of a function's result. */
export async function named(series: StepSeries[], { context }: Evaluator): Promise<VectorValue> {
  return {
    type: 'vector',
    series: await inSlices(dropNames(series, context.options.delayedNameRemoval), context),
  };
}

export interface WindowFunctionOptions {
  /** Samples are returned as they are, so the metric name stays. */
  readonly keepsName?: boolean;
  /** Where the range vector stands among the arguments. Default 0. */
  readonly rangeAt?: number;
  /** The extended selectors that the function takes. Default none. */
  readonly extensions?: readonly Extension[];
  /** Sees the other arguments at the steps that have a result, to warn. */
  readonly check?: (call: CallExpr, evaluator: Evaluator, args: readonly Float64Array[]) => void;
  /** Sees each series that has a result. */
  readonly inspect?: (call: CallExpr, evaluator: Evaluator, series: StepSeries) => void;
  /** For series with histograms. Default: ignores them, with an annotation if the range also has floats. */
  readonly mixed?: MixedKernel;
  /** A faster kernel for plain floats in unextended windows. Only for functions without other arguments. */
  readonly column?: ColumnKernel;
  /** Series with start times also go to `mixed`, if queries use start times. */
  readonly usesStartTimes?: boolean;
  /** Default: the result is approximate on downsampled data. */
  readonly summaries?: SummaryUse;
}

/** Histograms give no result, and an annotation if the range also has floats. */
function ignoringHistograms(kernel: WindowKernel): MixedKernel {
  return ({ floats, histograms }, args, notes) => {
    if (floats.count === 0) return undefined;
    if (histograms.count > 0) notes.ignoredHistograms();
    return kernel(floats, args) ? floats.result : undefined;
  };
}

/** The scalar arguments of a range function. If both fail, the range vector's error is reported, as in Prometheus. */
async function otherArguments(
  call: CallExpr,
  rangeAt: number,
  evaluator: Evaluator,
): Promise<Float64Array[]> {
  const args: Float64Array[] = [];
  try {
    for (let i = 0; i < call.args.length; i++) {
      if (i !== rangeAt) args.push(await evaluator.scalar(argument(call, i)));
    }
  } catch (error) {
    if (error instanceof ExecutionError) await rangeSource(argument(call, rangeAt), evaluator).each(() => {});
    throw error;
  }
  return args;
}

/** A function of each window of a range vector and of scalars. */
export function windowed(kernel: WindowKernel, options: WindowFunctionOptions = {}): FunctionSpec {
  const { rangeAt = 0, check } = options;
  const kernels = {
    floats: kernel,
    column: options.column,
    mixed: options.mixed ?? ignoringHistograms(kernel),
    usesStartTimes: options.usesStartTimes === true,
    summaries: options.summaries,
  };
  const run = async (
    call: CallExpr,
    evaluator: Evaluator,
    cells: ColumnSource,
    take: TakeSeries,
  ): Promise<readonly Float64Array[]> => {
    const args = await otherArguments(call, rangeAt, evaluator);
    const accept = (range: RangeShape): void => checkExtension(call, range, options.extensions ?? []);
    const job = { func: call.func, kernels, args, span: argumentSpan(call, 0), cells, accept };
    await eachWindowed(argument(call, rangeAt), evaluator, job, take);
    return args;
  };
  return {
    perSeries: true,
    keepsName: options.keepsName === true,
    evaluate: async (call, evaluator) => {
      const series: StepSeries[] = [];
      const cells = new StepColumns(evaluator);
      const args = await run(call, evaluator, cells, (one) => void series.push(cells.counted(one)));
      check?.(call, evaluator, usedArguments(args, series));
      if (options.inspect !== undefined) series.forEach(inspector(options, call, evaluator));
      return options.keepsName === true ? { type: 'vector', series } : named(series, evaluator);
    },
    ...(check === undefined
      ? { pass: (call, evaluator, take) => pass(run, options, call, evaluator, take) }
      : {}),
  };
}

type Run = (call: CallExpr, evaluator: Evaluator, cells: ColumnSource, take: TakeSeries) => Promise<unknown>;

async function pass(
  run: Run,
  options: WindowFunctionOptions,
  call: CallExpr,
  evaluator: Evaluator,
  take: TakeSeries,
): Promise<void> {
  const names = new PassingNames(evaluator.context.options.delayedNameRemoval);
  const inspect = inspector(options, call, evaluator);
  await run(call, evaluator, new PassingColumns(evaluator.grid.steps), (series) => {
    inspect(series);
    return take(options.keepsName === true ? series : names.drop(series));
  });
}

/** Skips a float series that has the name of the one before, as most have. */
function inspector(
  { inspect }: WindowFunctionOptions,
  call: CallExpr,
  evaluator: Evaluator,
): (series: StepSeries) => void {
  let inspected: string | undefined;
  return (series) => {
    if (inspect === undefined) return;
    const { labels, histograms } = series;
    if (histograms === undefined && labels.metricName === inspected) return;
    inspect(call, evaluator, series);
    if (histograms === undefined && !evaluator.context.options.typeLabels) inspected = labels.metricName;
  };
}

/** The columns without the steps at which no series has a result. */
function usedArguments(args: readonly Float64Array[], series: readonly StepSeries[]): Float64Array[] {
  const used = anyPresent(series, args[0]?.length ?? 0);
  return args.map((column) => column.filter((_, step) => used[step] === 1));
}

/** The functions that accept each extended selector, as error messages list them. */
const extensionUsers: Readonly<Record<Extension, string>> = {
  anchored: 'changes, delta, increase, rate, resets',
  smoothed: 'delta, increase, rate',
};

/** Throws ExecutionError when the range vector is extended in a way that the function does not take. */
export function checkExtension(
  call: CallExpr,
  { extension }: RangeShape,
  allowed: readonly Extension[],
): void {
  if (extension === undefined || allowed.includes(extension)) return;
  const users = extensionUsers[extension];
  throw new ExecutionError(`${extension} modifier can only be used with: ${users} - not with ${call.func}`);
}

/** Warns when a quantile is not between 0 and 1. */
export function checkQuantile(
  call: CallExpr,
  evaluator: Evaluator,
  index: number,
  quantiles: Float64Array,
): void {
  warnOfArguments(call, evaluator, index, quantiles, (q) =>
    q >= 0 && q <= 1 ? undefined : `quantile value should be between 0 and 1, got ${formatFloatG(q)}`,
  );
}

/** Warns of the invalid values of a scalar argument, once per distinct value up to a bound. */
export function warnOfArguments(
  call: CallExpr,
  evaluator: Evaluator,
  index: number,
  values: Float64Array,
  problemOf: (value: number) => string | undefined,
): void {
  const seen = new Set<number>();
  for (const value of values) {
    const text = seen.has(value) || seen.size >= argumentWarningsMax ? undefined : problemOf(value);
    if (text === undefined) continue;
    seen.add(value);
    evaluator.context.annotations.warn(text, argument(call, index).span);
  }
}
const argumentWarningsMax = 100;
