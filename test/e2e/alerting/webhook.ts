/** A webhook receiver in the test's process. */
import { once } from 'node:events';
import { createServer } from 'node:http';
import type { AddressInfo } from 'node:net';
import { json } from 'node:stream/consumers';
import { idempotencyHeader } from '../../../src/alerts/alertmanager/index.ts';
import type { Received } from '../../harness/api.ts';

/** Responds with 503 at `/failing`. */
export async function startWebhook(
  host: string,
  receive: (payload: Received['payload'], idempotencyKey: string) => void,
): Promise<{ readonly url: string; close(): void }> {
  const server = createServer(async (request, response) => {
    // The sender may be killed in the middle of a request.
    const payload = await json(request).catch(() => undefined);
    if (request.url === '/failing') response.statusCode = 503;
    else if (payload !== undefined)
      receive(payload as Received['payload'], String(request.headers[idempotencyHeader.toLowerCase()]));
    response.end();
  });
  await once(server.listen(0, host), 'listening');
  return {
    url: `http://${host}:${(server.address() as AddressInfo).port}`,
    close: () => server.close().closeAllConnections(),
  };
}

export async function postJson(url: string, body: unknown): Promise<true> {
  const headers = { 'content-type': 'application/json' };
  const response = await fetch(url, {
    method: 'POST',
    headers,
    body: JSON.stringify(body),
    signal: AbortSignal.timeout(15_000),
  });
  const text = await response.text();
  if (!response.ok) throw new Error(`${url}: ${response.status} ${text}`);
  return true;
}
