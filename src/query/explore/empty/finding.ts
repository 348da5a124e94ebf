import { type Expr, printExpr, QueryError } from '../../promql/index.ts';
import type { Reader } from '../reader.ts';
import type { EmptyReason, Range } from '../types.ts';

/** Why a node of the query returns nothing. */
export interface Finding extends Pick<EmptyReason, 'cause' | 'message'> {
  readonly node: Expr;
  /** A replacement expression for the node that returns series. */
  readonly replacement?: string | undefined;
  /** What the replacement stands for, if that is more than the node. */
  readonly replaced?: Expr;
  /** The node names a metric that has only series with suffixes. */
  readonly family?: Family;
}

export interface Family {
  readonly name: string;
  readonly hasBuckets: boolean;
}

const listedMax = 8;
const textLengthMax = 80;

export function listText(texts: readonly string[]): string {
  const shown = texts
    .slice(0, listedMax)
    .map((text) => (text.length > textLengthMax ? `${text.slice(0, textLengthMax)}…` : text));
  return shown.join(', ') + (texts.length > listedMax ? ' and more' : '');
}

/** The steps at which an instant vector has series. The nodes that have the data send only a count. */
export async function stepsWithSeries(
  node: Expr | string,
  range: Range,
  reader: Reader,
): Promise<Float64Array> {
  const [counts] = await reader.query(`count(${typeof node === 'string' ? node : printExpr(node)})`, range);
  return counts?.timestamps ?? new Float64Array();
}

export const hasSeries = async (node: Expr | string, range: Range, reader: Reader): Promise<boolean> =>
  (await stepsWithSeries(node, range, reader)).length > 0;

/** The text if it is valid and returns series, so that no suggestion leads to another empty graph or an error. */
export async function ifWorking(text: string, range: Range, reader: Reader): Promise<string | undefined> {
  try {
    return (await hasSeries(text, range, reader)) ? text : undefined;
  } catch (error) {
    if (error instanceof QueryError && ['bad_data', 'execution'].includes(error.errorType)) return undefined;
    throw error;
  }
}
