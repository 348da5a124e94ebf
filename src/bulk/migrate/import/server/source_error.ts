/** Why a request to the source failed, and what the import does about it. */
import { statusText } from '../../../../lib/http/index.ts';

/** `transient`: send the request again. `limit`: ask for less. `fatal`: stop. */
export type FailureKind = 'transient' | 'limit' | 'fatal';

export class SourceError extends Error {
  readonly kind: FailureKind;
  /** The HTTP status, if the server responded with an error. */
  readonly status: number | undefined;

  constructor(kind: FailureKind, message: string, status?: number) {
    super(message);
    this.kind = kind;
    this.status = status;
  }
}

/** No standard says how a server reports a limit. These words are in the messages of Prometheus, Mimir, Thanos and VictoriaMetrics. */
const limitWords =
  /limit|too (many|much|large|long)|exceed|more than|timed? ?out|-search\.max|err-mimir-max/i;
const reasonLengthMax = 500;

/** For a response that began well, and then ended early, with an error's text, or with a warning. */
export function incompleteResponse(reason: string): SourceError {
  return new SourceError(
    limitWords.test(reason) ? 'limit' : 'transient',
    `the response is incomplete: ${shortened(reason)}`,
  );
}

export function statusError(status: number, body: string): SourceError {
  const reason = reasonOf(body);
  return new SourceError(
    kindOf(status, reason),
    `HTTP status ${statusText(status)}: ${shortened(reason)}`,
    status,
  );
}

function kindOf(status: number, reason: string): FailureKind {
  if (status === 429) return 'transient';
  if (status === 413 || status === 504) return 'limit';
  if ((status === 400 || status === 422 || status >= 500) && limitWords.test(reason)) return 'limit';
  return status >= 500 && status !== 501 ? 'transient' : 'fatal';
}

function reasonOf(body: string): string {
  try {
    return (JSON.parse(body) as { error: string }).error.toString();
  } catch {
    // Remote read and proxies respond with plain text.
    return body;
  }
}

/** Keeps the end, where VictoriaMetrics names the cause after it has repeated the request. */
function shortened(reason: string): string {
  const line = reason.trim().replace(/\s+/g, ' ');
  return line.length <= reasonLengthMax
    ? line
    : `${line.slice(0, 100)} ... ${line.slice(100 - reasonLengthMax)}`;
}
