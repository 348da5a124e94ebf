/** HTTP requests of one notification. URLs often contain secrets, so errors never include them. */
import {
  parseUrl,
  RedirectError,
  requestErrorText,
  retryAfterMs,
  statusText,
} from '../../../lib/http/index.ts';
import { type FailureReason, NotifyError, retryAfterMsMax } from '../errors.ts';
import { encodeJson } from './encoding.ts';
import type { Notification } from './notification.ts';
import type { PostClient, PostResponse } from './post_client.ts';
import { excerpt } from './response.ts';

const responseBytesMax = 1024 * 1024;
/** Request Timeout and Too Many Requests. */
const temporaryStatuses: readonly number[] = [408, 429];
/** A proxy or an address filter may refuse one node and admit another. */
const denialStatuses: readonly number[] = [403, 407];

interface ServiceRequest {
  /** Default: POST. */
  readonly method?: 'GET' | 'POST' | 'PUT';
  readonly url: string;
  readonly headers?: Readonly<Record<string, string>>;
  readonly json?: unknown;
  readonly body?: string;
  /** Refusals that are retried in addition to 5xx, 408 and 429. */
  readonly isTemporary?: (response: PostResponse) => boolean;
  /** For a service that states its wait in the body of a refusal, instead of in `Retry-After`. */
  readonly retryAfterMs?: (response: PostResponse) => number | undefined;
  /** The response is not shown by `test-receiver`. */
  readonly hasSecretResponse?: boolean;
}

export class ServiceHttp {
  readonly #client: PostClient;
  readonly #notification: Notification;
  readonly #timeoutMs: number;

  /** With a `timeoutMs` of 0, only the notification's deadline applies. */
  constructor(client: PostClient, notification: Notification, timeoutMs: number) {
    this.#client = client;
    this.#notification = notification;
    this.#timeoutMs = timeoutMs;
  }

  /** Resolves with a 2xx response. */
  async request(request: ServiceRequest): Promise<PostResponse> {
    if (parseUrl(request.url) === null) throw new Error('the URL is empty or invalid');
    const { clock } = this.#notification;
    const response = await this.#exchange(request);
    const { status, text } = response;
    const body = text === '' ? '' : `: ${excerpt(response)}`;
    if (status >= 200 && status < 300) {
      this.#notification.onResponse(statusText(status) + (request.hasSecretResponse ? '' : body));
      return response;
    }
    const retry =
      status >= 500 || temporaryStatuses.includes(status) || request.isTemporary?.(response) === true;
    const reason = reasonOf(status);
    const redirect =
      status < 400 && 'location' in response.headers ? ' (a redirect that was not followed)' : '';
    const refusal = new NotifyError(reason, retry, `unexpected status code ${status}${redirect}${body}`, {
      isUnanswered: denialStatuses.includes(status),
    });
    const waitMs = retryAfterMs(response, clock.nowMs()) ?? request.retryAfterMs?.(response);
    if (!retry || waitMs === undefined) throw refusal;
    const seconds = Math.ceil(Math.min(waitMs, retryAfterMsMax) / 1000);
    const message = `${refusal.message} (the service asks to wait; next attempt in ${seconds} s)`;
    throw new NotifyError(reason, true, message, { retryAfterMs: waitMs });
  }

  async #exchange({ method = 'POST', url, headers, json, body }: ServiceRequest): Promise<PostResponse> {
    const { clock, signal } = this.#notification;
    const timeout = new AbortController();
    const expire = (): void => timeout.abort(new Error('configured timeout reached'));
    const timer = this.#timeoutMs > 0 ? clock.after(this.#timeoutMs, expire) : undefined;
    const contentType = json === undefined ? {} : { 'content-type': 'application/json' };
    try {
      const request = {
        method,
        url,
        headers: { 'user-agent': 'Torchring', ...contentType, ...headers },
        ...(method === 'GET' ? {} : { body: json === undefined ? (body ?? '') : encodeJson(json) }),
        signal: AbortSignal.any([signal, timeout.signal]),
      };
      return await this.#client.request(request, responseBytesMax);
    } catch (cause) {
      // Not retried: some services redirect after they have acted on the request.
      if (cause instanceof RedirectError) throw new NotifyError('other', false, cause.message);
      throw new NotifyError('other', true, `request failed: ${requestErrorText(cause)}`, {
        cause,
        isUnanswered: true,
      });
    } finally {
      timer?.cancel();
    }
  }
}

function reasonOf(status: number): FailureReason {
  if (status === 401 || status === 403) return 'authError';
  if (status === 429) return 'rateLimited';
  return status >= 500 ? 'serverError' : status >= 400 ? 'clientError' : 'other';
}
