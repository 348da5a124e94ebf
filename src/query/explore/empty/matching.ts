/** Why a binary operator returns nothing although both sides have series, and the matching that would work. */
import { endsStep, inSlices, type Steps } from '../../../lib/base/index.ts';
import { type Labels, metadataLabels, quoteGo } from '../../../lib/model/index.ts';
import {
  type BinaryExpr,
  type Expr,
  isComparisonOperator,
  isSetOperator,
  printExpr,
  type VectorMatching,
} from '../../promql/index.ts';
import { instantAt, type Reader } from '../reader.ts';
import type { Range } from '../types.ts';
import { type Finding, ifWorking, listText } from './finding.ts';

type Sides = readonly [left: readonly Labels[], right: readonly Labels[]];

function* namesOf(side: readonly Labels[]): Steps<string[]> {
  const names = new Set<string>();
  for (const [i, labels] of side.entries()) {
    for (const [name] of labels) if (!metadataLabels.has(name)) names.add(name);
    if (endsStep(i)) yield;
  }
  return [...names].sort();
}

/** The distinct combinations of these labels' values. */
function* keysOf(side: readonly Labels[], names: readonly string[]): Steps<Set<string>> {
  const keys = new Set<string>();
  for (const [i, labels] of side.entries()) {
    keys.add(names.map((name) => quoteGo(labels.get(name))).join());
    if (endsStep(i)) yield;
  }
  return keys;
}

function* matchesOn([left, right]: Sides, names: readonly string[]): Steps<boolean> {
  const keys = yield* keysOf(left, names);
  return [...(yield* keysOf(right, names))].some((key) => keys.has(key));
}

interface Mismatch {
  readonly sentences: string[];
  /** The labels on which series of the sides match, and the others. */
  readonly agreeing: string[];
  readonly differing: string[];
  /** For each side, whether several of its series have the same agreeing labels. */
  readonly isMany: readonly [boolean, boolean];
}

/** Undefined if some series match. */
function* mismatchOf(sides: Sides, matching: VectorMatching | undefined): Steps<Mismatch | undefined> {
  const [left, right] = [yield* namesOf(sides[0]), yield* namesOf(sides[1])];
  const all = [...new Set([...left, ...right])].sort();
  const compared = matching?.on ? matching.labels : all.filter((name) => !matching?.labels.includes(name));
  if (yield* matchesOn(sides, compared)) return undefined;
  const sentences: string[] = [];
  for (const [side, own, other] of [['left', left, right] as const, ['right', right, left] as const]) {
    const only = compared.filter((name) => own.includes(name) && !other.includes(name));
    if (only.length > 0) sentences.push(`Only the ${side} side has ${listText(only)}.`);
  }
  const agreeing: string[] = [];
  for (const name of left.filter((one) => right.includes(one))) {
    if (yield* matchesOn(sides, [...agreeing, name])) agreeing.push(name);
    else if (compared.includes(name)) {
      const [a, b] = [yield* keysOf(sides[0], [name]), yield* keysOf(sides[1], [name])];
      sentences.push(`${name} is ${listText([...a])} on the left, and ${listText([...b])} on the right.`);
    }
  }
  if (sentences.length === 0) sentences.push(`No pair has equal values of ${listText(compared)}.`);
  const [a, b] = [yield* keysOf(sides[0], agreeing), yield* keysOf(sides[1], agreeing)];
  const differing = all.filter((name) => !agreeing.includes(name));
  return { sentences, agreeing, differing, isMany: [a.size < sides[0].length, b.size < sides[1].length] };
}

/** The operator with a matching clause that fits both sides, and a description of it. */
function rematched(node: BinaryExpr, { agreeing, differing, isMany }: Mismatch): [BinaryExpr, string] {
  const isSet = isSetOperator(node.op);
  if (!isSet && isMany[0] && isMany[1]) {
    const summed = (expr: Expr): Expr => ({
      kind: 'aggregate',
      span: expr.span,
      op: 'sum',
      expr,
      grouping: agreeing,
      without: false,
    });
    const matching = { cardinality: 'one-to-one', on: false, labels: [], include: [] } as const;
    const hint = `Aggregate both sides, for example with sum by (${agreeing.join(', ')}).`;
    return [{ ...node, lhs: summed(node.lhs), rhs: summed(node.rhs), matching }, hint];
  }
  const on = agreeing.length <= differing.length;
  const labels = on ? agreeing : differing;
  const [cardinality, group] = isSet
    ? (['many-to-many', ''] as const)
    : isMany[0]
      ? (['many-to-one', ' group_left'] as const)
      : isMany[1]
        ? (['one-to-many', ' group_right'] as const)
        : (['one-to-one', ''] as const);
  const include = cardinality === node.matching?.cardinality ? node.matching.include : [];
  const hint = `They match with ${on ? 'on' : 'ignoring'} (${labels.join(', ')})${group}.`;
  return [{ ...node, matching: { cardinality, on, labels, include } }, hint];
}

/** `timeMs` is a step at which both sides have series. */
export async function explainMatching(
  node: BinaryExpr,
  timeMs: number,
  range: Range,
  reader: Reader,
): Promise<Finding> {
  const labelsOf = async (side: Expr): Promise<Labels[]> =>
    (await reader.query(printExpr(side), { ...range, ...instantAt(timeMs) })).map(({ labels }) => labels);
  const sides = [await labelsOf(node.lhs), await labelsOf(node.rhs)] as const;
  const mismatch = await inSlices(mismatchOf(sides, node.matching), reader.pace);
  if (mismatch === undefined) {
    const message = isComparisonOperator(node.op)
      ? `Series of the two sides match, but the comparison ${node.op} is false for every pair.`
      : `Series of the two sides match, but ${node.op} is not defined for their native histograms.`;
    return { node, cause: 'filter', message };
  }
  const [changed, hint] = rematched(node, mismatch);
  const replacement = await ifWorking(printExpr(changed), range, reader);
  // A comparison can still be false for all pairs that the new matching finds.
  const isHelpful = replacement !== undefined || isComparisonOperator(node.op);
  const sentences = [`The labels of the two sides of ${node.op} do not match.`, ...mismatch.sentences];
  return {
    node,
    cause: 'matching',
    message: [...sentences, ...(isHelpful ? [hint] : [])].join(' '),
    replacement,
  };
}
