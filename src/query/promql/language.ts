// The language without its evaluator, for threads that run no queries. It loads a fifth of the modules.
export {
  ExecutionError,
  MemoryLimitError,
  ParseError,
  QueryCanceledError,
  QueryError,
  type QueryErrorType,
  QueryTimeoutError,
  TooManySamplesError,
} from './errors.ts';
export type { ValueType } from './functions/signatures.ts';
export { type FunctionName, type FunctionSignature, functionSignatures } from './functions/signatures.ts';
export { typeOf } from './parse/check.ts';
export type { ParserOptions } from './parse/expression_parser.ts';
export { parseExpr } from './parse/parser.ts';
export { prettyExpr } from './parse/pretty.ts';
export { printExpr } from './parse/print.ts';
export { dropsLabel } from './parse/result_labels.ts';
export { parseSelector, type SelectorOptions } from './parse/selector.ts';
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
} from './parse/tree.ts';
export { selectorsOf, walk } from './parse/tree.ts';
export { exprToJson } from './parse/tree_json.ts';
