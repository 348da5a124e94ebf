/** A real S3 server behind a proxy that counts requests, delays them and makes them fail. */
import { once } from 'node:events';
import { readFileSync } from 'node:fs';
import { createServer, type IncomingMessage, request, type ServerResponse } from 'node:http';
import type { AddressInfo } from 'node:net';
import { join } from 'node:path';
import { buffer } from 'node:stream/consumers';
import { setTimeout as sleep } from 'node:timers/promises';
import { startService } from '../../compatibility/peers/services.ts';
import type { Cleanup } from '../../harness/nodes.ts';

export type Fault =
  | 'slowDown'
  /** The connection is reset before the server gets the request. */
  | 'reset'
  /** The server performs the request, and the connection ends within the response. */
  | 'cut'
  | 'hang'
  /** A 404 from a load balancer, which must not count as a missing object. */
  | 'wrongServer';

export class FaultyS3 {
  /** The server itself, without the proxy. */
  readonly directUrl: string;
  delayMs = 0;
  /** Chooses the fault of each request. */
  fault: () => Fault | undefined = () => undefined;
  /** The method and path of each request so far. */
  readonly requests: string[] = [];
  readonly injected: Set<Fault> = new Set();
  downloadedBytes = 0;
  uploadedBytes = 0;
  readonly #proxy = createServer((incoming, outgoing) => {
    this.#handle(incoming, outgoing).catch(() => outgoing.destroy());
  });

  private constructor(directUrl: string) {
    this.directUrl = directUrl;
  }

  /** Until the cleanup, the `AWS_` variables of this process and its children lead to the proxy. Its bucket is `torchring`. */
  static async start(context: Cleanup): Promise<FaultyS3> {
    const { url, directory } = await startService(context, 's3');
    const s3 = new FaultyS3(url);
    await once(s3.#proxy.listen(0, '127.0.0.1'), 'listening');
    const lines = readFileSync(join(directory, 'env'), 'utf8').trim().split('\n');
    const original = replaceAwsVariables({
      ...Object.fromEntries(lines.map((line) => line.split('='))),
      AWS_ENDPOINT_URL: s3.url,
    });
    context.after(() => {
      replaceAwsVariables(original);
      s3.#proxy.close().closeAllConnections();
    });
    return s3;
  }

  get url(): string {
    return `http://127.0.0.1:${(this.#proxy.address() as AddressInfo).port}`;
  }

  async #handle(incoming: IncomingMessage, outgoing: ServerResponse): Promise<void> {
    const { method, url: path, headers, socket } = incoming;
    this.requests.push(`${method} ${path}`);
    const fault = this.fault();
    if (fault !== undefined) this.injected.add(fault);
    const [sent] = await Promise.all([buffer(incoming), sleep(this.delayMs)]);
    this.uploadedBytes += sent.length;
    switch (fault) {
      case 'hang':
        return;
      case 'reset':
        return void socket.resetAndDestroy();
      case 'slowDown':
        return void outgoing
          .writeHead(503)
          .end('<Error><Code>SlowDown</Code><Message>Busy</Message></Error>');
      case 'wrongServer':
        return void outgoing.writeHead(404).end('default backend - 404');
    }
    // The Host header is signed, so it stays as it is.
    const response = await new Promise<IncomingMessage>((resolve, reject) => {
      request(this.directUrl, { method, path, headers }, resolve).on('error', reject).end(sent);
    });
    const body = await buffer(response);
    this.downloadedBytes += body.length;
    outgoing.writeHead(response.statusCode ?? 502, response.headers);
    if (fault !== 'cut') outgoing.end(body);
    else if (body.length < 2) socket.resetAndDestroy();
    else outgoing.write(body.subarray(0, body.length >> 1), () => socket.destroy());
  }
}

/** Returns the previous variables. */
function replaceAwsVariables(variables: NodeJS.ProcessEnv): NodeJS.ProcessEnv {
  const previous = Object.entries(process.env).filter(([name]) => name.startsWith('AWS_'));
  for (const [name] of previous) delete process.env[name];
  Object.assign(process.env, variables);
  return Object.fromEntries(previous);
}
