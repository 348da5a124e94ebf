/** One HTTP/1.1 or HTTP/2 request on a socket that the prober has opened and timed. */
import type { IncomingMessage } from 'node:http';
import type { Socket } from 'node:net';
import type { Readable } from 'node:stream';
import { HeadRepair, transferEncodingError } from '../../../lib/http/index.ts';
import type { Probe } from './probe.ts';

export interface ProbeRequest {
  readonly method: string;
  readonly path: string;
  /** Names are in lower case, and include `host`. */
  readonly headers: Readonly<Record<string, string>>;
  readonly body: Buffer | undefined;
}

export interface ProbeResponse {
  readonly status: number;
  readonly version: string;
  readonly header: (name: string) => readonly string[];
  readonly body: Readable;
}

const maxHeaderSize = 1024 * 1024;

export function requestHttp1(
  socket: Socket,
  { method, path, headers, body }: ProbeRequest,
): Promise<ProbeResponse> {
  // Embedded servers often compare header names case-sensitively.
  const canonical = Object.entries(headers).map(([name, value]) => [
    name.replace(/\b[a-z]/g, (letter) => letter.toUpperCase()),
    value,
  ]);
  return new Promise((resolve, reject) => {
    const respond = (response: IncomingMessage): void => {
      const refusal = transferEncodingError(response);
      if (refusal !== undefined) reject(refusal);
      else
        resolve({
          status: response.statusCode ?? 0,
          version: response.httpVersion,
          header: (name) => response.headersDistinct[name] ?? [],
          body: response,
        });
    };
    const head = new HeadRepair();
    process
      .getBuiltinModule('node:http')
      .request(
        {
          method,
          path,
          headers: Object.fromEntries(canonical),
          maxHeaderSize,
          insecureHTTPParser: true,
          createConnection: () => socket,
        },
        respond,
      )
      .on('socket', () => socket.prependListener('data', (bytes: Buffer) => head.apply(bytes)))
      .on('upgrade', respond)
      .on('error', reject)
      .end(body);
  });
}

/** Trailers become visible through `header` once the body has been read. */
export function requestHttp2(
  probe: Probe,
  socket: Socket,
  { method, path, headers, body }: ProbeRequest,
): Promise<ProbeResponse> {
  return new Promise((resolve, reject) => {
    const { host, connection: _, ...rest } = headers;
    const origin = `${'encrypted' in socket ? 'https' : 'http'}://${host}`;
    const session = process
      .getBuiltinModule('node:http2')
      .connect(origin, { createConnection: () => socket })
      .on('error', reject);
    probe.onEnd(() => session.destroy());
    const stream = session.request(
      { ...rest, ':method': method, ':path': path, ':authority': host },
      { endStream: !body },
    );
    if (body) stream.end(body);
    stream.on('error', reject).on('close', () => reject(new Error('the server closed the stream')));
    stream.on('response', (fields) => {
      stream.on('trailers', (trailers) => Object.assign(fields, trailers));
      resolve({
        status: fields[':status'] ?? 0,
        version: '2.0',
        header: (name) => [fields[name] ?? []].flat(),
        body: stream,
      });
    });
  });
}
