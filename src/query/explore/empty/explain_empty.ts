/** "Why is this empty?": follows the empty operands of a query down to the first operator that returns nothing. */
import { formatDuration } from '../../../lib/model/index.ts';
import {
  type BinaryExpr,
  type CallExpr,
  type Expr,
  isComparisonOperator,
  type MatrixSelector,
  printExpr,
  type SubqueryExpr,
  typeOf,
  unwrapParens,
} from '../../promql/index.ts';
import type { Reader } from '../reader.ts';
import type { EmptyReason, EmptyTask, Range } from '../types.ts';
import { keepingLe, readsBuckets, withFamily } from './families.ts';
import { type Finding, hasSeries, ifWorking, stepsWithSeries } from './finding.ts';
import { explainMatching } from './matching.ts';
import { explainSelector, periodOf } from './selectors.ts';

const needsTwoSamples = /^(i?rate|increase|i?delta|deriv|predict_linear|double_exponential_smoothing)$/;
/** The time before a query in which the interval of its samples is measured. */
const probedMs = 3_600_000;

const numberText = (value: number): string => String(Number(value.toPrecision(6)));

/** Each method takes a node that is known to return nothing in `range`. */
class EmptySearch {
  readonly #reader: Reader;

  constructor(reader: Reader) {
    this.#reader = reader;
  }

  async explain(wrapped: Expr, range: Range): Promise<Finding> {
    const node = unwrapParens(wrapped);
    switch (node.kind) {
      case 'vector':
      case 'matrix':
        return explainSelector(node, range, this.#reader);
      case 'subquery':
        return this.#subquery(node, range);
      case 'unary':
        return this.explain(node.expr, range);
      case 'binary':
        return this.#binary(node, range);
      case 'call':
        return this.#call(node, range);
      case 'aggregate':
        if (!(await this.#has(node.expr, range))) return this.explain(node.expr, range);
        return {
          node,
          cause: 'function',
          message: `${node.op} has input, but returns nothing for it. Check its parameter, and whether the input has native histograms.`,
        };
      default:
        return { node, cause: 'function', message: 'The expression selects no series.' };
    }
  }

  #has(node: Expr | string, range: Range): Promise<boolean> {
    return hasSeries(node, range, this.#reader);
  }

  async #subquery(node: SubqueryExpr, range: Range): Promise<Finding> {
    // A plain selector in place of the inner expression shows which time the subquery covers.
    const probe = printExpr({ ...node, expr: this.#reader.parse('up') });
    const { fromMs, toMs } = await this.#reader.periodRead(`last_over_time(${probe})`, range);
    const startMs = Math.min(toMs, fromMs + this.#reader.lookbackMs);
    const stepMs = Math.max(1_000, Math.ceil((toMs - startMs) / 500));
    const inner = { startMs, endMs: toMs, stepMs, instant: false };
    if (!(await this.#has(node.expr, inner))) return this.explain(node.expr, inner);
    const message = 'The inner expression has series, but not at a step of the subquery. Use a shorter step.';
    return { node, cause: 'range', message };
  }

  async #binary(node: BinaryExpr, range: Range): Promise<Finding> {
    const { op, lhs, rhs } = node;
    const steps: Float64Array[] = [];
    for (const side of op === 'unless' ? [lhs] : [lhs, rhs].filter((one) => typeOf(one) === 'vector')) {
      steps.push(await stepsWithSeries(side, range, this.#reader));
      if (steps.at(-1)?.length === 0) return this.explain(side, range);
    }
    if (op === 'unless')
      return {
        node,
        cause: 'filter',
        message: 'Every series on the left of unless has a match on the right.',
      };
    const [left = new Float64Array(), right] = steps;
    if (right === undefined) return this.#withScalar(node, range);
    const times = new Set(right);
    const common = left.findLast((time) => times.has(time));
    if (common !== undefined) return explainMatching(node, common, range, this.#reader);
    return { node, cause: 'time', message: `Both sides of ${op} have series, but never at the same time.` };
  }

  async #withScalar(node: BinaryExpr, range: Range): Promise<Finding> {
    const { op, lhs, rhs } = node;
    const vector = printExpr(typeOf(lhs) === 'vector' ? lhs : rhs);
    const extreme = async (kind: 'min' | 'max'): Promise<number> => {
      const [series] = await this.#reader.query(`${kind}(${vector})`, range);
      const values = series?.values.filter((value) => !Number.isNaN(value)) ?? new Float64Array();
      return values.length === 0 ? Number.NaN : Math[kind](...values);
    };
    const [min, max] = [await extreme('min'), await extreme('max')];
    if (!isComparisonOperator(op) || Number.isNaN(min))
      return { node, cause: 'filter', message: `${op} has only NaN or native histograms as input.` };
    const values =
      min === max
        ? `The value is ${numberText(min)}`
        : `The values are between ${numberText(min)} and ${numberText(max)}`;
    return { node, cause: 'filter', message: `${values}, so the comparison is never true.` };
  }

  async #call(node: CallExpr, range: Range): Promise<Finding> {
    const { func } = node;
    const found = (message: string): Finding => ({ node, cause: 'function', message });
    if (func.startsWith('absent')) return found(`${func}() returns nothing while its argument has series.`);
    const argument = node.args.find((one) => ['vector', 'matrix'].includes(typeOf(one)));
    if (argument === undefined) return found(`${func}() returns nothing for these arguments.`);
    const input = unwrapParens(argument);
    if (input.kind === 'matrix' || input.kind === 'subquery') {
      const needed = needsTwoSamples.test(func) ? 2 : 1;
      if (!(await this.#has(`count_over_time(${printExpr(input)}) >= ${needed}`, range)))
        return this.#shortRange(node, input, needed, range);
    } else if (!(await this.#has(input, range))) return this.explain(input, range);
    if (readsBuckets.test(func)) return this.#withoutBuckets(node, input, range);
    if (func.startsWith('histogram_'))
      return found(`${func}() needs native histograms, and its input has none.`);
    return found(
      `${func}() has input, but returns nothing for it. Check its parameters, and whether the input has native histograms.`,
    );
  }

  async #shortRange(
    call: CallExpr,
    input: MatrixSelector | SubqueryExpr,
    needed: number,
    range: Range,
  ): Promise<Finding> {
    const hasOne = needed > 1 && (await this.#has(`last_over_time(${printExpr(input)})`, range));
    const found = { node: call, cause: 'range' } as const;
    const needs = `${call.func}() needs ${needed === 1 ? 'a sample' : 'two samples'} in its range`;
    if (input.kind === 'subquery')
      return hasOne
        ? {
            ...found,
            message: `${needs}, and the subquery has one step. Use a longer range or a shorter step.`,
          }
        : this.explain(input, range);
    const { fromMs, toMs } = await periodOf(input, range, this.#reader);
    const intervalMs = await this.#reader.sampleIntervalMs(input.selector.matchers, {
      fromMs: fromMs - probedMs,
      toMs,
    });
    const rangeMs = input.range.kind === 'seconds' ? input.range.seconds * 1000 : 0;
    if (intervalMs !== undefined && rangeMs < needed * intervalMs) {
      const seconds = (2 * needed * intervalMs) / 1000;
      const longer = {
        ...input,
        range: { kind: 'seconds', span: input.span, seconds, isDuration: true },
      } as const;
      const args = call.args.map((one) => (unwrapParens(one) === input ? longer : one));
      const replacement = await ifWorking(printExpr({ ...call, args }), range, this.#reader);
      const message = `${needs}, but the samples are ${formatDuration(intervalMs)} apart. Use [${formatDuration(seconds * 1000)}] or more.`;
      if (replacement !== undefined) return { ...found, message, replacement };
    }
    return hasOne
      ? { ...found, message: `${needs}, and no series has more than one there.` }
      : this.explain(input, range);
  }

  async #withoutBuckets(call: CallExpr, input: Expr, range: Range): Promise<Finding> {
    const message = `${call.func}() needs native histograms or the label le, and its input has neither.`;
    if (input.kind === 'aggregate') {
      const args = call.args.map((one) => (unwrapParens(one) === input ? keepingLe(input) : one));
      const replacement = await ifWorking(printExpr({ ...call, args }), range, this.#reader);
      if (replacement !== undefined)
        return {
          node: call,
          cause: 'function',
          message: `${message} ${input.op} must keep le.`,
          replacement,
        };
    }
    return { node: call, cause: 'function', message: `${message} Use the metric that ends in _bucket.` };
  }
}

/** Null if the query returns something. Rejects as the query does. */
export async function explainEmpty(task: EmptyTask, reader: Reader): Promise<EmptyReason | null> {
  const root = reader.parse(task.expr);
  const type = typeOf(root);
  if (type === 'scalar' || type === 'string') return null;
  if (await hasSeries(type === 'matrix' ? `last_over_time(${printExpr(root)})` : root, task, reader))
    return null;
  const incomplete = [...reader.warnings].filter((warning) => warning.startsWith('incomplete'));
  // A known gap covers some of the time, while an unreachable shard hides whole series.
  if (incomplete.some((warning) => !/see gap \w+$/.test(warning))) {
    const message = 'Some data could not be read, and the series may be among it.';
    return { expr: task.expr, cause: 'incomplete', message };
  }
  const found = await new EmptySearch(reader).explain(root, task);
  const {
    node,
    cause,
    message,
    replacement,
    replaced = node,
  } = found.family === undefined ? found : await withFamily(found, found.family, root, task, reader);
  const { start, end } = replaced.span;
  return {
    expr: task.expr.slice(node.span.start, node.span.end),
    cause,
    message: incomplete.length > 0 ? `${message} The cluster also has a known gap in this time.` : message,
    ...(replacement !== undefined && {
      suggestion: task.expr.slice(0, start) + replacement + task.expr.slice(end),
    }),
  };
}
