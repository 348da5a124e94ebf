/**
 * Durations: literals, and arithmetic on them with `step()` and `range()`, which only the query's own step and
 * range give a value. A duration is in seconds until it is resolved to milliseconds.
 */
import { ExecutionError } from './errors.ts';
import type { DurationNode, DurationOperator } from './tree.ts';

/** 2^63 ns: what Go's time.Duration holds. */
const millisecondsMax = Math.floor(2 ** 63 / 1e6);

/** The query's own step and range, which `step()` and `range()` stand for. */
export interface DurationContext {
  readonly stepMs: number;
  readonly rangeMs: number;
}

/** Whole milliseconds. Throws ExecutionError when not finite, out of range, or not positive where it must be. */
export function resolveDuration(
  node: DurationNode,
  context: DurationContext,
  sign: 'positive' | 'any',
): number {
  const seconds = evaluate(node, context);
  const position = `${node.span.start}:${node.span.end}`;
  if (!Number.isFinite(seconds)) throw new ExecutionError(`${position}: duration is NaN or infinite`);
  const milliseconds = roundHalfAway(seconds * 1000);
  if (milliseconds <= 0 && sign === 'positive') {
    throw new ExecutionError(`${position}: duration must be at least 1ms`);
  }
  if (Math.abs(milliseconds) > millisecondsMax)
    throw new ExecutionError(`${position}: duration is out of range`);
  return milliseconds;
}

export function roundHalfAway(value: number): number {
  return value < 0 ? -Math.round(-value) : Math.round(value);
}

/** `min_of`, which gives NaN only if both are NaN. */
export const minOf = (a: number, b: number): number => (a > b || Number.isNaN(a) ? b : a);

/** `max_of`, which gives NaN only if both are NaN. */
export const maxOf = (a: number, b: number): number => (a < b || Number.isNaN(a) ? b : a);

function evaluate(node: DurationNode, context: DurationContext): number {
  switch (node.kind) {
    case 'seconds':
      return node.seconds;
    case 'step':
      return context.stepMs / 1000;
    case 'range':
      return context.rangeMs / 1000;
    case 'wrap':
      return evaluate(node.operand, context);
    case 'negate':
      return -evaluate(node.operand, context);
    default:
      return arithmetic(node.kind, evaluate(node.left, context), evaluate(node.right, context), node);
  }
}

function arithmetic(op: DurationOperator, left: number, right: number, node: DurationNode): number {
  const position = `${node.span.start}:${node.span.end}`;
  switch (op) {
    case '+':
      return left + right;
    case '-':
      return left - right;
    case '*':
      return left * right;
    case '/':
      if (right === 0) throw new ExecutionError(`${position}: division by zero`);
      return left / right;
    case '%':
      if (right === 0) throw new ExecutionError(`${position}: modulo by zero`);
      return left % right;
    case '^':
      return left ** right;
    case 'min_of':
      return minOf(left, right);
    case 'max_of':
      return maxOf(left, right);
  }
}
