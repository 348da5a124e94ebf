/**
 * Every error that a query can end with, typed by the `errorType` of the HTTP API, so that the API maps it to
 * a status without reading texts. Messages are those of Prometheus where it has one.
 */
import { CodedError } from '../base/index.ts';

export type QueryErrorType = 'bad_data' | 'execution' | 'timeout' | 'canceled' | 'internal';

type QueryLimit = 'memory' | 'samples';

/** The base of all query errors; `code` equals `errorType`. */
export class QueryError extends CodedError {
  override readonly name: string = 'QueryError';
  readonly errorType: QueryErrorType;
  /** The limit that the query has exceeded. Unlike the error's class, it also arrives from another node. */
  readonly limit: QueryLimit | undefined;
  /** A rule was refused memory that queries hold. They give it back within seconds, so the rule should try again. */
  readonly isBehindQueries: boolean;

  constructor(
    errorType: QueryErrorType,
    message: string,
    options?: { cause?: unknown; limit?: QueryLimit | undefined; isBehindQueries?: boolean | undefined },
  ) {
    super(errorType, message, options);
    this.errorType = errorType;
    this.limit = options?.limit;
    this.isBehindQueries = options?.isBehindQueries === true;
  }
}

/** The expression is not PromQL; `message` is `LINE:COL: parse error: REASON`. */
export class ParseError extends QueryError {
  override readonly name = 'ParseError';
  readonly line: number;
  readonly column: number;
  readonly reason: string;

  constructor(text: string, offset: number, reason: string) {
    const { line, column } = lineAndColumn(text, offset);
    const position = text === '' ? 'unknown position' : `${line}:${column}`;
    super('bad_data', `${position}: parse error: ${reason}`);
    this.line = line;
    this.column = column;
    this.reason = reason;
  }
}

/** A valid expression whose evaluation failed on the data or needs something that is not supported. */
export class ExecutionError extends QueryError {
  override readonly name = 'ExecutionError';
  constructor(message: string, options?: { cause?: unknown }) {
    super('execution', message, options);
  }
}

export class TooManySamplesError extends QueryError {
  override readonly name = 'TooManySamplesError';
  constructor() {
    super('execution', 'query processing would load too many samples into memory in query execution', {
      limit: 'samples',
    });
  }
}

/** A limit that Prometheus does not have. */
export class MemoryLimitError extends QueryError {
  override readonly name = 'MemoryLimitError';
  constructor(bytesMax: number) {
    super(
      'execution',
      `query processing would need more than ${bytesMax} bytes of memory (--query.max-memory)`,
      { limit: 'memory' },
    );
  }
}

/**
 * A fragment sets a placement label of one of its series, so the query must be planned with label functions at the
 * coordinator.
 */
export class SeriesApartError extends QueryError {
  override readonly name = 'SeriesApartError';
  constructor() {
    super('internal', 'a label function may merge series from different shards');
  }
}

/** Ends the read of one batch of series, which is then read in smaller ones. It never reaches a user. */
export class BatchTooLargeError extends QueryError {
  override readonly name = 'BatchTooLargeError';
  constructor() {
    super('internal', 'a batch of series is too large');
  }
}

export class QueryTimeoutError extends QueryError {
  override readonly name = 'QueryTimeoutError';
  constructor(stage: string) {
    super('timeout', `query timed out in ${stage}`);
  }
}

export class QueryCanceledError extends QueryError {
  override readonly name = 'QueryCanceledError';
  constructor(stage: string) {
    super('canceled', `query was canceled in ${stage}`);
  }
}

/** One-based line and column (in UTF-8 bytes, as Prometheus counts them) of a UTF-16 offset. */
export function lineAndColumn(text: string, offset: number): { line: number; column: number } {
  const before = text.slice(0, offset);
  const lineStart = before.lastIndexOf('\n') + 1;
  let line = 1;
  for (let i = 0; i < lineStart; i++) if (before.charCodeAt(i) === 10) line++;
  return { line, column: Buffer.byteLength(before.slice(lineStart)) + 1 };
}

export class NodeMemoryError extends QueryError {
  override readonly name = 'NodeMemoryError';
  constructor(isBehindQueries = false) {
    super(
      'execution',
      'query refused because a node is close to its memory limit (--memory.limit); retry, or select fewer series or steps',
      { limit: 'memory', isBehindQueries },
    );
  }
}

export const isMemoryError = (error: unknown): boolean =>
  error instanceof QueryError && error.limit === 'memory';
