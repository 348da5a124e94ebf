/**
 * The rounding error of a standard deviation is relative to its inputs, not to itself. For nearly equal values,
 * Prometheus' result depends on their order, and even its first digit may be wrong.
 */
import { type Expr, ParseError, parseExpr, walk } from '../../../src/lib/promql/index.ts';

/** About fifty units in the last place of the inputs. */
const inputError = 1e-14;
const deviation = /^std(dev|var)/;

function deviationsIn(query: string): Expr[] {
  const found: Expr[] = [];
  try {
    walk(parseExpr(query, { experimentalFunctions: true }), (node) => {
      const name = node.kind === 'aggregate' ? node.op : node.kind === 'call' ? node.func : '';
      if (deviation.test(name)) found.push(node);
    });
  } catch (error) {
    if (!(error instanceof ParseError)) throw error;
  }
  return found;
}

/**
 * The query with one standard deviation or variance at a time moved up or down by its rounding error. Evaluating these
 * carries the error through whatever the query does with it.
 */
export function roundingVariants(query: string): string[] {
  return deviationsIn(query).flatMap(({ span: { start, end } }) => {
    const text = query.slice(start, end);
    // Where this error matters, every input is close to the mean.
    const error = `${inputError} * abs(${text.replace(deviation, 'avg')})`;
    const power = text.startsWith('stdvar') ? 2 : 1;
    return ['+', '-'].map((sign) => {
      // A call, because parentheses after `group_left` would be read as its labels.
      const moved = `abs(clamp_min(${text.replace(deviation, 'stddev')} ${sign} ${error}, 0) ^ ${power})`;
      return query.slice(0, start) + moved + query.slice(end);
    });
  });
}
