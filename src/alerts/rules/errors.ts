import { CodedError, errorText } from '../../lib/base/index.ts';
import { QueryError } from '../../lib/promql/index.ts';

export class DuplicateLabelsError extends CodedError {
  override readonly name = 'DuplicateLabelsError';
  constructor(of: 'alert' | 'rule') {
    const message = `vector contains metrics with the same labelset after applying ${of} labels`;
    super(of === 'alert' ? 'duplicate_alert_labels' : 'duplicate_recording_labels', message);
  }
}

export class RuleLimitError extends CodedError {
  override readonly name = 'RuleLimitError';
  constructor(limit: number, count: number, what: 'alerts' | 'series') {
    super('rule_limit', `exceeded limit of ${limit} with ${count} ${what}`);
  }
}

export class AlertMemoryError extends CodedError {
  override readonly name = 'AlertMemoryError';
  constructor(count: number, cause: unknown) {
    super('alert_memory', `the rule's ${count} alerts do not fit in memory: ${errorText(cause)}`, { cause });
  }
}

/** Storage refused some of the rule's results because of a limit, and stored the others. */
export class ResultsRefusedError extends CodedError {
  override readonly name = 'ResultsRefusedError';
  constructor(reason: string) {
    super('results_refused', reason);
  }
}

/** Some samples of a batch were not stored. */
export class PartialWriteError extends CodedError {
  override readonly name = 'PartialWriteError';
  /** The error of a range of the batch's samples, if they have one. */
  readonly errorOf: (from: number, to: number) => Error | undefined;

  constructor(errorOf: PartialWriteError['errorOf']) {
    super('partial_write', 'some rule results were not stored');
    this.errorOf = errorOf;
  }
}

/** The rule's query could not see all data; the rule keeps its state. */
export class PartialDataError extends CodedError {
  override readonly name = 'PartialDataError';
  constructor(warnings: readonly string[]) {
    const why = warnings.length > 0 ? `: ${warnings.join('; ')}` : '';
    super('partial_data', `query result is incomplete; the rule holds its state${why}`);
  }
}

export class RuleSuspendedError extends CodedError {
  override readonly name = 'RuleSuspendedError';
  constructor() {
    super(
      'rule_suspended',
      'the rule holds its state: this node has no quorum, and another node may be evaluating it',
    );
  }
}

export class OutsideScopeError extends CodedError {
  override readonly name = 'OutsideScopeError';
  constructor(result: string, scope: string) {
    super(
      'outside_scope',
      `the result ${result} is outside the group's selectors ${scope}; keep their labels in the expression, or set them in the rule's labels`,
    );
  }
}

/**
 * Whether the rule fails because of its own expression or labels, as with "many-to-many matching not allowed". It would fail
 * in Prometheus too, which then sends nothing, so that the rule's alerts expire. Every other failure means that memory or
 * time ran out, or that a part of the cluster failed. That says nothing about the alerts, so they are renewed.
 */
export function isRuleFault(error: unknown): boolean {
  if (error instanceof QueryError)
    return error.limit === undefined && (error.errorType === 'execution' || error.errorType === 'bad_data');
  return [DuplicateLabelsError, RuleLimitError, OutsideScopeError].some((kind) => error instanceof kind);
}
