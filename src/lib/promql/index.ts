export { typeOf } from './check.ts';
export { hasSyntaxNewIn011 } from './compat/new_syntax.ts';
export { type DurationContext, maxOf, minOf, resolveDuration } from './durations.ts';
export {
  BatchTooLargeError,
  ExecutionError,
  isMemoryError,
  lineAndColumn,
  MemoryLimitError,
  NodeMemoryError,
  ParseError,
  QueryCanceledError,
  QueryError,
  type QueryErrorType,
  QueryTimeoutError,
  SeriesApartError,
  TooManySamplesError,
} from './errors.ts';
export { anySyntax, type ParserOptions } from './expression_parser.ts';
export { quote } from './literals.ts';
export { metricsqlHint } from './metricsql.ts';
export { parseExpr } from './parser.ts';
export { prettyExpr } from './pretty.ts';
export { printExpr } from './print.ts';
export {
  BatchMemory,
  batchBytesOf,
  type Charge,
  collectingAfter,
  MemoryScope,
  queryMemory,
} from './query_memory.ts';
export {
  type MemoryRefusal,
  type MemoryUser,
  type NodeMemory,
  onceQueriesGiveWay,
  Reservation,
} from './reservation.ts';
export { assignedLabels, dropsLabel } from './result_labels.ts';
export { parseSelector, parseSelectors, type SelectorOptions } from './selector.ts';
export type { ValueType } from './signatures.ts';
export { type FunctionName, type FunctionSignature, functionSignatures } from './signatures.ts';
export { isStepInvariant } from './step_invariant.ts';
export type {
  AggregateExpr,
  AggregateOp,
  AtModifier,
  BinaryExpr,
  BinaryOperator,
  CallExpr,
  DurationNode,
  Expr,
  Fragment,
  MatrixSelector,
  NumberLiteral,
  ParenExpr,
  RemoteExpr,
  Span,
  StringLiteral,
  SubqueryExpr,
  UnaryExpr,
  VectorMatching,
  VectorSelector,
} from './tree.ts';
export {
  type ComparisonOperator,
  childrenOf,
  HistogramUse,
  isComparisonOperator,
  isSetOperator,
  remembered,
  selectorsOf,
  unwrapParens,
  walk,
} from './tree.ts';
export { exprToJson } from './tree_json.ts';
