/** Loopback servers for the blackbox exporter to probe. */
import { createSocket } from 'node:dgram';
import { once } from 'node:events';
import { createServer as createHttpServer, type RequestListener } from 'node:http';
import { createSecureServer } from 'node:http2';
import { createServer, type Socket } from 'node:net';
import { text } from 'node:stream/consumers';
import { TLSSocket } from 'node:tls';
import { promisify } from 'node:util';
import { gzipSync } from 'node:zlib';
import { type handleUnaryCall, Server, ServerCredentials, status } from '@grpc/grpc-js';
import packet, { type Answer, type Packet } from 'dns-packet';
import { freePorts } from '../../../../src/lib/base/testing/ports.ts';
import { firstIdentity } from '../../../../src/lib/http/testing/identities.ts';
import type { Cleanup } from '../../../harness/nodes.ts';
import { listenOnLoopback } from './harness.ts';

const rawHeads: Readonly<Record<string, string>> = {
  '/two-lengths': '200 OK\r\nContent-Length: 5',
  '/blank-in-name': '200 OK\r\nX Bad: a',
  '/identity': '200 OK\r\nTransfer-Encoding: identity',
  '/moved': '302 Found\r\nLocation: /',
};

const website: RequestListener = async (request, response) => {
  const { url = '', method, headers } = request;
  const redirect = (location: string) =>
    response.writeHead(302, { location, 'set-cookie': 'seen=1', 'content-length': 0 }).end();
  if (url in rawHeads)
    return request.socket.end(`HTTP/1.1 ${rawHeads[url]}\r\nContent-Length: 5\r\n\r\nhello`);
  if (url === '/hang') return undefined;
  if (url === '/reset') return request.socket.destroy();
  if (url === '/loop') return redirect(url);
  if (url === '/login' && headers.cookie !== 'seen=1') return redirect(url);
  if (url.startsWith('/to/')) return redirect(url.slice('/to/'.length));
  if (url === '/gzip') return response.end(gzipSync('hello '.repeat(100)));
  if (url === '/echo')
    return response.end(`${method} ${headers.host} ${headers.authorization} ${await text(request)}`);
  return response
    .writeHead(Number(url.slice(1)) || 200, { 'last-modified': 'Tue, 14 Nov 2023 22:13:20 GMT' })
    .end('hello');
};

function mailServer(socket: Socket): void {
  socket.write('welcome\r\n220 mail-7\r\n');
  socket.once('data', (data) => {
    if (String(data) !== 'STARTTLS 7\n') return void socket.end();
    socket.write('220 ready\r\n');
    new TLSSocket(socket, { isServer: true, ...firstIdentity })
      .on('error', () => socket.destroy())
      .write('250 secure\r\n');
  });
}

const name = 'target.test';
const zone: Answer[] = [
  { name, ttl: 60, type: 'A', data: '127.0.0.1' },
  { name, ttl: 60, type: 'MX', data: { preference: 10, exchange: name } },
  { name, ttl: 60, type: 'SOA', data: { mname: name, rname: name, serial: 42 } },
];

function dnsResponse({ id, questions = [] }: Packet): Packet {
  const answers = zone.filter((record) => record.type === questions[0]?.type);
  const nameError = 3;
  return { id, type: 'response', questions, answers, flags: answers.length > 0 ? 0 : nameError };
}

async function startGrpc(context: Cleanup, credentials: ServerCredentials): Promise<string> {
  const server = new Server();
  const check: handleUnaryCall<Buffer, Buffer> = ({ request }, done) =>
    request.includes('missing')
      ? done({ code: status.NOT_FOUND })
      : done(null, Buffer.of(8, request.includes('sick') ? 2 : 1));
  const same = (bytes: Buffer): Buffer => bytes;
  server.register('/grpc.health.v1.Health/Check', check, same, same, 'unary');
  context.after(() => server.forceShutdown());
  return `127.0.0.1:${await promisify(server.bindAsync.bind(server))('127.0.0.1:0', credentials)}`;
}

type TargetName = 'http' | 'https' | 'mail' | 'banner' | 'dns' | 'dnsTcp' | 'grpc' | 'grpcTls' | 'closed';

export async function startTargets(context: Cleanup): Promise<Record<TargetName, string>> {
  const udp = createSocket('udp4', (query, { port, address }) =>
    udp.send(packet.encode(dnsResponse(packet.decode(query))), port, address),
  );
  await once(udp.bind(0, '127.0.0.1'), 'listening');
  context.after(() => void udp.close());
  const tcp = (handle: (socket: Socket) => void) => listenOnLoopback(context, createServer(handle));
  const keys = { private_key: Buffer.from(firstIdentity.key), cert_chain: Buffer.from(firstIdentity.cert) };
  const secure = { ...firstIdentity, allowHTTP1: true, ciphers: 'TLS_AES_128_GCM_SHA256' };
  return {
    http: await listenOnLoopback(context, createHttpServer(website)),
    https: await listenOnLoopback(context, createSecureServer(secure, website as never)),
    mail: await tcp(mailServer),
    banner: await tcp((socket) => socket.end('SSH-2.0')),
    dns: `127.0.0.1:${udp.address().port}`,
    dnsTcp: await tcp((socket) =>
      socket.on('data', (query: Buffer) =>
        socket.end(packet.streamEncode(dnsResponse(packet.streamDecode(query)))),
      ),
    ),
    grpc: await startGrpc(context, ServerCredentials.createInsecure()),
    grpcTls: await startGrpc(context, ServerCredentials.createSsl(null, [keys])),
    closed: `127.0.0.1:${(await freePorts(1))[0]}`,
  };
}
