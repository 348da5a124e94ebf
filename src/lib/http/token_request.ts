/** Requests to token services. The libraries of Azure and Google use them too, because their own proxy rules know no networks. */
import { httpClient } from '../config/index.ts';
import { type ConnectionConfig, openDispatcher } from './dispatcher.ts';
import { BodyBeginning } from './exchange.ts';
import { proxyRules } from './proxy.ts';
import { type OutgoingRequest, sendAndFollow } from './redirects.ts';
import { tokenDeadlineMs } from './renewable.ts';
import { requestErrorText } from './request_error.ts';

const bodyBytesMax = 1 << 20;
const limits = { perOriginMax: 1, idleMs: 10_000, connectTimeoutMs: 10_000 };
/** Through a proxy, these would give the identity of the proxy's machine. */
const metadataHosts = '169.254.0.0/16,metadata.google.internal';

interface TokenRequest extends Pick<OutgoingRequest, 'url' | 'headers'> {
  readonly method: string;
  readonly body: string;
  readonly signal?: AbortSignal | undefined;
}

export interface TokenResponse {
  readonly status: number;
  readonly reason: string | undefined;
  readonly headers: Readonly<Record<string, string>>;
  readonly text: string;
}

/** Tokens are long-lived, so the connection is not kept. An error keeps its `code`, by which the libraries decide to retry. */
export async function requestToken(
  { method, url, headers, body, signal = AbortSignal.timeout(tokenDeadlineMs) }: TokenRequest,
  config: ConnectionConfig,
): Promise<TokenResponse> {
  const connections = await openDispatcher(config, limits);
  try {
    const received = new BodyBeginning(bodyBytesMax);
    const request = {
      method: method as OutgoingRequest['method'],
      url,
      headers,
      ...(body !== '' && { body }),
      signal,
      receive: () => received.take,
    };
    const reply = await sendAndFollow(request, connections, { followRedirects: true });
    if (received.isCut) throw new Error('the response is too long');
    return {
      status: reply.status,
      reason: reply.reason,
      headers: Object.fromEntries(
        Object.entries(reply.headers).map(([name, value]) => [name, String(value)]),
      ),
      text: received.bytes.toString(),
    };
  } catch (cause) {
    const verb = method.charAt(0) + method.slice(1).toLowerCase();
    const error = new Error(`${verb} "${url.replace(/\?.*/, '')}": ${requestErrorText(cause)}`, { cause });
    throw Object.assign(error, { code: (cause as NodeJS.ErrnoException).code });
  } finally {
    await connections.destroy();
  }
}

/** How to reach a cloud's token service. As in the clouds' libraries, HTTP_PROXY stands in for a missing HTTPS_PROXY. */
export function routeToTokenService(
  url: string,
  environment: NodeJS.ProcessEnv = process.env,
): ConnectionConfig {
  const direct = { ...httpClient().initial(), enableHttp2: false };
  const rules = proxyRules({ ...direct, proxyFromEnvironment: true }, environment);
  if (rules === undefined) return direct;
  const proxyUrl = (url.startsWith('https:') && rules.https) || rules.http;
  return { ...direct, proxyUrl, noProxy: `${rules.noProxy},${metadataHosts}` };
}
