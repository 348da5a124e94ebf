/** What a drill needs of an HTTP client. */
export interface Request {
  readonly method: 'GET' | 'POST';
  readonly path: string;
  readonly deadlineMs: number;
  readonly headers?: Readonly<Record<string, string>>;
  readonly body?: string | Uint8Array;
  readonly signal?: AbortSignal;
}

export interface Response {
  readonly status: number;
  /** Undefined when the body is not JSON. */
  readonly json: unknown;
  /** The first line of the body. */
  readonly line: string;
}

export interface Connection {
  readonly url: string;
  /** Rejects when no response arrives in time. */
  request(request: Request): Promise<Response>;
  close(): Promise<void>;
}

export const get = (path: string, parameters: Record<string, string>, deadlineMs: number): Request => ({
  method: 'GET',
  path: `${path}?${new URLSearchParams(parameters)}`,
  deadlineMs,
});

/** The `data` of a successful response of the Prometheus API. */
export const dataOf = <T>(response: Response | undefined): T | undefined =>
  response?.status === 200 ? (response.json as { data?: T } | undefined)?.data : undefined;

export function failureText({ status, json, line }: Response): string {
  if (status === 401) return 'authentication failed: see --http.config.file';
  const reason = typeof json === 'string' ? json : (json as { error?: string } | undefined)?.error;
  return `${reason ?? line} (HTTP ${status})`;
}
