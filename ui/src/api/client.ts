/** Requests to the public HTTP API, relative to the path that the page was loaded from. */
export const basePath = new URL(document.documentElement.dataset['root'] ?? '', location.href).pathname.slice(
  0,
  -1,
);

/** True on the Alertmanager port, which has no Prometheus API. */
export const isAlertmanagerOnly = document.documentElement.dataset['api'] === 'alertmanager';
export const alertmanagerPath = isAlertmanagerOnly ? 'api/v2' : 'alertmanager/api/v2';

export type Params = Record<string, string | number | string[] | undefined>;

export interface Envelope<T> {
  data: T;
  warnings?: string[];
  infos?: string[];
}

export function encodeParams(params: Params): URLSearchParams {
  return new URLSearchParams(
    Object.entries(params).flatMap(([name, value]) =>
      [value ?? []].flat().map((item) => [name, String(item)]),
    ),
  );
}

/** Absolute, because fetch refuses relative URLs on a page whose own URL contains credentials. */
export const baseUrl = location.origin + basePath;

/** Dispatched on the window when the login has ended. */
export const unauthorizedEvent = 'torchring-unauthorized';

export class HttpError extends Error {
  readonly status: number;

  constructor(status: number, message: string) {
    super(message || `HTTP ${status}`);
    this.status = status;
  }
}

/** Resolves with the JSON body, or null without one. Rejects with the server's error message. */
export async function request<T>(path: string, init?: RequestInit, timeoutMs?: number): Promise<T> {
  return (await requestWithHeaders<T>(path, init, timeoutMs)).body;
}

export async function requestWithHeaders<T>(
  path: string,
  init: RequestInit = {},
  timeoutMs = 30_000,
): Promise<{ body: T; headers: Headers }> {
  const timeout = AbortSignal.timeout(timeoutMs);
  const signal = init.signal ? AbortSignal.any([init.signal, timeout]) : timeout;
  // Keeps the server from asking the browser for a password.
  const headers = { ...init.headers, 'x-requested-with': 'torchring' };
  const response = await fetch(`${baseUrl}/${path}`, { ...init, headers, signal }).catch((cause: unknown) => {
    const reason = timeout.aborted ? `did not respond within ${timeoutMs / 1000} s` : 'is unreachable';
    throw new Error(`${location.host} ${reason}. Every node serves this UI, so you can try another one.`, {
      cause,
    });
  });
  if (response.status === 401 && !path.startsWith('api/v1/access/'))
    dispatchEvent(new Event(unauthorizedEvent));
  const text = await response.text();
  if (response.headers.get('content-type')?.includes('html')) {
    throw new Error(
      `Received a web page (HTTP ${response.status}) instead of API data. A proxy may have failed, or your login may have expired.`,
    );
  }
  if (!response.ok) throw new HttpError(response.status, errorMessage(text));
  return { body: JSON.parse(text || 'null'), headers: response.headers };
}

export const warningOf = (headers: Headers): string | undefined =>
  /"(.*)"/.exec(headers.get('warning') ?? '')?.[1];

/** For routes that warn in a header. */
export async function getList<T>(path: string, signal: AbortSignal): Promise<Envelope<T[]>> {
  const { body, headers } = await requestWithHeaders<Envelope<T[]>>(path, { signal });
  const warning = warningOf(headers);
  return { ...body, ...(warning && { warnings: [warning] }) };
}

function errorMessage(text: string): string {
  try {
    const body = JSON.parse(text);
    return typeof body === 'string' ? body : (body.error ?? body.message ?? text);
  } catch {
    return text;
  }
}

/** The UI shows warnings, so it takes a result that lacks unreachable data. */
const withPartial = (endpoint: string, params: Params): URLSearchParams =>
  encodeParams(
    /^(query|series|label|explore\/)/.test(endpoint) ? { partial_response: 'true', ...params } : params,
  );

/** Only a backstop: the server enforces --query.timeout. */
const queryTimeoutMs = 30 * 60_000;

export function post<T>(
  endpoint: string,
  params: Params,
  signal?: AbortSignal,
  headers?: Record<string, string>,
): Promise<Envelope<T>> {
  const init = { method: 'POST', body: withPartial(endpoint, params), signal, headers };
  return request(`api/v1/${endpoint}`, init, endpoint.startsWith('query') ? queryTimeoutMs : undefined);
}

export const tenantHeaders = (tenant?: string): Record<string, string> =>
  tenant ? { 'x-scope-orgid': tenant } : {};

/** Whose rules or dashboards a request means. Without a team, the user's own. */
export interface Owner {
  tenant?: string;
  team?: string;
}

export const ownerHeaders = ({ tenant, team }: Owner): Record<string, string> => ({
  ...tenantHeaders(tenant),
  ...(team && { 'x-torchring-team': team }),
});

/** A request that may take as long as a query. */
export function postAs<T>(tenant: string | undefined, endpoint: string, params: Params, signal: AbortSignal) {
  const init = {
    method: 'POST',
    body: withPartial(endpoint, params),
    headers: tenantHeaders(tenant),
    signal,
  };
  return request<Envelope<T>>(`api/v1/${endpoint}`, init, queryTimeoutMs);
}

export function get<T>(endpoint: string, params: Params, signal?: AbortSignal): Promise<Envelope<T>> {
  return request(`api/v1/${endpoint}?${withPartial(endpoint, params)}`, { signal });
}

export function postJson<T>(path: string, body: object, headers: Record<string, string> = {}): Promise<T> {
  return request(path, {
    method: 'POST',
    headers: { ...headers, 'content-type': 'application/json' },
    body: JSON.stringify(body),
  });
}
