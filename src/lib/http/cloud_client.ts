/** Requests to object stores and token services, with whole bodies and the proxy of the environment. */
import { httpClient } from '../config/index.ts';
import { openDispatcher } from './dispatcher.ts';
import { BodyBeginning } from './exchange.ts';
import { requestErrorText } from './request_error.ts';
import { type OutgoingRequest, send } from './send.ts';

const bodyBytesMax = 512 << 20;
const connectionLimits = { idleMs: 5_000, connectTimeoutMs: 10_000 };

/** There was no complete response. */
export class TransportError extends Error {}

export type CloudRequest = Pick<OutgoingRequest, 'method' | 'url' | 'headers' | 'body'>;

export interface CloudResponse {
  readonly status: number;
  readonly headers: Readonly<Record<string, string>>;
  readonly body: Uint8Array;
}

export interface CloudClient {
  /** Rejects with TransportError, whose message has no path or query. */
  send(request: CloudRequest): Promise<CloudResponse>;
  close(): Promise<void>;
}

export interface CloudLimits {
  readonly perOriginMax: number;
  readonly deadlineMs: number;
}

/** `caFile` replaces the system's certificate authorities. */
export async function openCloudClient(
  { perOriginMax, deadlineMs }: CloudLimits,
  caFile = '',
): Promise<CloudClient> {
  const initial = httpClient().initial();
  const tlsConfig = { ...initial.tlsConfig, caFile };
  const config = { ...initial, tlsConfig, proxyFromEnvironment: true, followRedirects: false };
  const connections = await openDispatcher(config, { ...connectionLimits, perOriginMax });
  return {
    async send(request) {
      // The whole body is read here, so that a download that is cut short is retried like any other failure.
      const received = new BodyBeginning(bodyBytesMax);
      const outgoing = { ...request, signal: AbortSignal.timeout(deadlineMs), receive: () => received.take };
      const { status, headers } = await send(outgoing, config, connections).catch((cause: unknown) => {
        throw new TransportError(`${new URL(request.url).origin}: ${requestErrorText(cause)}`);
      });
      const texts = Object.entries(headers).map(([name, value]) => [name, String(value)]);
      return { status, headers: Object.fromEntries(texts), body: received.bytes };
    },
    close: () => connections.destroy(),
  };
}
