/** HTTP requests of one notification. URLs often contain secrets, so errors never include them. */
import { requestErrorText, statusText } from '../../http/index.ts';
import { NotifyError } from '../errors.ts';
import { encodeJson } from './encoding.ts';
import type { Notification } from './notification.ts';
import type { PostClient, PostResponse } from './post_client.ts';
import { excerpt } from './response.ts';

const responseBytesMax = 1024 * 1024;

interface ServiceRequest {
  /** Default: POST. */
  readonly method?: 'GET' | 'POST' | 'PUT';
  readonly url: string;
  readonly headers?: Readonly<Record<string, string>>;
  readonly json?: unknown;
  readonly body?: string;
  /** Statuses that are retried in addition to 5xx. */
  readonly retryStatuses?: readonly number[] | 'all';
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
    if (!URL.canParse(request.url)) throw new Error('the URL is empty or invalid');
    const response = await this.#exchange(request);
    const { status, text } = response;
    const body = text === '' ? '' : `: ${excerpt(response)}`;
    if (status >= 200 && status < 300) {
      this.#notification.onResponse(statusText(status) + (request.hasSecretResponse ? '' : body));
      return response;
    }
    const { retryStatuses = [] } = request;
    const retry = status >= 500 || retryStatuses === 'all' || retryStatuses.includes(status);
    const reason = status >= 500 ? 'serverError' : status >= 400 ? 'clientError' : 'other';
    throw new NotifyError(reason, retry, `unexpected status code ${status}${body}`);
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
      throw new NotifyError('other', true, `request failed: ${requestErrorText(cause)}`, { cause });
    } finally {
      timer?.cancel();
    }
  }
}
