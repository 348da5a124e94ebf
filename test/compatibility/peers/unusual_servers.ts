/** Targets whose HTTP or TLS is unusual. Each exposes `a 1`. */
import { execFileSync } from 'node:child_process';
import { once } from 'node:events';
import { readFileSync } from 'node:fs';
import { createServer, type RequestListener } from 'node:http';
import { createSecureServer } from 'node:http2';
import { createServer as createHttpsServer } from 'node:https';
import {
  type AddressInfo,
  connect,
  createServer as createTcpServer,
  type Server,
  type Socket,
} from 'node:net';
import { join } from 'node:path';
import type { Cleanup } from '../../harness/nodes.ts';

/** Fields of scrape configurations, by job name. */
export type Jobs = Record<string, object>;

const body = 'a 1\n';
const ok = 'HTTP/1.1 200 OK\r\n';
const sized = `Content-Length: 4\r\n\r\n${body}`;
const chunked = `${ok}Transfer-Encoding: chunked\r\n`;
const expose: RequestListener = (_, response) => response.end(body);

/** Sent on a connection that stays open. */
const rawResponses = {
  paddedChunk: `${chunked}\r\n4  \r\n${body}\r\n0 \r\n\r\n`,
  trailer: `${chunked}\r\n004;x=y\r\n${body}\r\n0\r\nX: y\r\n\r\n`,
  chunkedAndLength: `${chunked}Content-Length: 99\r\n\r\n4\r\n${body}\r\n0\r\n\r\n`,
  repeatedLength: `${ok}content-length: 4\r\n${sized}`,
  paddedLength: `${ok}Content-Length:   4  \r\n\r\n${body}`,
  lineFeeds: (ok + sized).replaceAll('\r', ''),
  noReason: `HTTP/1.1 200\r\n${sized}`,
  paddedStatus: `HTTP/1.1  200 OK\r\n${sized}`,
  folded: `${ok}X: a\r\n\tb\r\n${sized}`,
  spaceBeforeColon: `${ok}X : a\r\n${sized}`,
  spaceInName: `${ok}Powered By: a\r\n${sized}`,
  utf8Header: `${ok}X: ü€\r\n${sized}`,
  earlyHints: `HTTP/1.1 103 Early Hints\r\n\r\n${ok}${sized}`,
  surplusBytes: `${ok}${sized}junk\n`,
  upgradeOffer: `${ok}Upgrade: h2c\r\nConnection: Upgrade\r\n${sized}`,
  version10: `HTTP/1.0 200 OK\r\n${sized}`,
  version20: `HTTP/2.0 200 OK\r\n${sized}`,
  rejectedLengths: `${ok}Content-Length: 3\r\n${sized}`,
};

/** Resolves with the address. */
export async function listen(context: Cleanup, server: Server): Promise<string> {
  server.on('connection', (socket) => socket.unref().on('error', () => socket.destroy()));
  await once(server.listen(0, '127.0.0.1'), 'listening');
  context.after(() => server.close());
  return `127.0.0.1:${(server.address() as AddressInfo).port}`;
}

export const at = (address: string): object => ({ static_configs: [{ targets: [address] }] });

/** Answers the first request of each connection, and calls `drop` on the second. */
const dropping = (drop: (socket: Socket) => void): Server =>
  createTcpServer((socket) =>
    socket.once('data', () => socket.once('data', () => drop(socket)).write(ok + sized)),
  );

/** Serves one connection until it closes, as Python's HTTPServer does. */
function singleThreaded(): Server {
  let previous: Promise<unknown> = Promise.resolve();
  return createTcpServer((socket) => {
    void previous.then(() => socket.on('data', () => socket.write(ok + sized)));
    previous = new Promise((resolve) => socket.on('close', resolve));
  });
}

export async function httpJobs(context: Cleanup): Promise<Jobs> {
  const servers: Record<string, Server> = {
    singleThreaded: singleThreaded(),
    resets: dropping((socket) => socket.resetAndDestroy()),
    closes: dropping((socket) => socket.end()),
    untilClose: createTcpServer((socket) => socket.once('data', () => socket.end(`${ok}\r\n${body}`))),
  };
  for (const [name, text] of Object.entries(rawResponses)) {
    servers[name] = createTcpServer((socket) => socket.on('data', () => socket.write(text)));
  }
  const jobs: Jobs = {};
  for (const [name, server] of Object.entries(servers)) jobs[name] = at(await listen(context, server));
  return jobs;
}

export async function oauth2Jobs(context: Cleanup): Promise<Jobs> {
  const address = await listen(
    context,
    createServer(({ url, headers, method }, response) => {
      const type = url === '/plain' ? 'text/plain' : 'application/x-www-form-urlencoded';
      if (url === '/metrics')
        response.writeHead(headers.authorization === 'Bearer a/b' ? 200 : 401).end(body);
      else if (url === '/moved') response.writeHead(307, { location: '/form' }).end();
      else if (method !== 'POST' || headers.authorization === undefined) response.writeHead(401).end();
      else response.setHeader('content-type', type).end('access_token=a%2Fb&token_type=bearer&expires_in=1');
    }),
  );
  const job = (path: string): object => ({
    ...at(address),
    oauth2: { client_id: 'a', client_secret: 'b', token_url: `http://${address}/${path}` },
  });
  return { formToken: job('form'), plainToken: job('plain'), movedToken: job('moved') };
}

const forLoopback = 'subjectAltName=IP:127.0.0.1';
const signsCertificates = 'keyUsage=critical,keyCertSign';

/** By name: the issuer, if it is not self-signed, and the extensions. */
const certificates: Readonly<Record<string, { issuer?: string; extensions?: string[] }>> = {
  root: {},
  other: {},
  middle: { issuer: 'root' },
  leaf: { issuer: 'middle' },
  weak: { issuer: 'middle' },
  wildcard: { issuer: 'middle', extensions: ['subjectAltName=DNS:*.internal,DNS:*,DNS:o*.lan'] },
  signing: { extensions: [forLoopback, signsCertificates] },
  anyUse: { extensions: [forLoopback, 'extendedKeyUsage=anyExtendedKeyUsage'] },
  client: { extensions: [forLoopback, signsCertificates, 'extendedKeyUsage=clientAuth'] },
  critical: { extensions: [forLoopback, signsCertificates, '1.2.3.4=critical,ASN1:NULL'] },
  noCa: { extensions: [forLoopback, 'basicConstraints=critical,CA:FALSE'] },
  forged: { issuer: 'noCa' },
};

/** Writes NAME.crt and NAME.key. */
export function writeCertificates(directory: string): void {
  for (const [name, { issuer, extensions = [forLoopback] }] of Object.entries(certificates)) {
    const key = name === 'weak' ? 'rsa:1024' : 'ec -pkeyopt ec_paramgen_curve:P-256';
    const signer = issuer === undefined ? '' : ` -CA ${issuer}.crt -CAkey ${issuer}.key`;
    const subject = `-subj /CN=${name} ${extensions.map((one) => `-addext ${one}`).join(' ')}`;
    const command = `req -x509 -nodes -newkey ${key} ${subject} -keyout ${name}.key -out ${name}.crt${signer}`;
    execFileSync('openssl', command.split(' '), { cwd: directory, stdio: 'pipe' });
  }
}

/** A proxy that wants the credentials `a:b`. */
const tunnelling = (server: Server): Server =>
  server.on('connect', ({ url, headers }, socket: Socket) => {
    if (headers['proxy-authorization'] !== 'Basic YTpi') return void socket.end('HTTP/1.1 407 No\r\n\r\n');
    const target = connect(Number(url.split(':')[1]), '127.0.0.1').unref();
    socket.on('error', () => target.destroy()).write(`${ok}\r\n`);
    socket.pipe(target.on('error', () => socket.destroy())).pipe(socket);
  });

/** For a scraper whose SSL_CERT_FILE is root.crt. */
export async function tlsJobs(context: Cleanup, directory: string): Promise<Jobs> {
  const read = (file: string): string => readFileSync(join(directory, file), 'utf8');
  const identity = (name: string): object => ({
    key: read(`${name}.key`),
    cert: read(`${name}.crt`) + read('middle.crt'),
    ciphers: 'DEFAULT:@SECLEVEL=0',
  });
  const job = async (server: Server): Promise<object> => ({
    scheme: 'https',
    ...at(await listen(context, server)),
  });
  const usual = await job(createHttpsServer(identity('leaf'), expose));
  const old = await job(
    createHttpsServer({ ...identity('leaf'), minVersion: 'TLSv1', maxVersion: 'TLSv1' }, expose),
  );
  const goaway = await job(
    createSecureServer(identity('leaf'), ({ stream }, response) => {
      response.write('a ');
      stream.session?.goaway();
      setTimeout(() => response.end('1\n'), 20);
    }),
  );
  const wildcard = await job(createHttpsServer(identity('wildcard'), expose));
  const named = (name: string): object => ({ ...wildcard, tls_config: { server_name: name } });
  /** A server that sends its certificate alone. */
  const trusting = async (name: string, settings: object = {}): Promise<object> => ({
    ...(await job(createHttpsServer({ key: read(`${name}.key`), cert: read(`${name}.crt`) }, expose))),
    tls_config: { ca_file: `${name}.crt`, ...settings },
  });
  return {
    shortWildcard: named('Oven.internal'),
    rejectedDeeperName: named('a.oven.internal'),
    rejectedParentName: named('internal'),
    rejectedPartialWildcard: named('oven.lan'),
    rejectedWildcardCa: { ...wildcard, tls_config: { server_name: 'oven.internal', ca_file: 'other.crt' } },
    signingOnly: await trusting('signing'),
    anyUse: await trusting('anyUse'),
    noCa: await trusting('noCa'),
    rejectedSigningName: await trusting('signing', { server_name: '127.0.0.2' }),
    rejectedSigningCa: await trusting('signing', { ca_file: 'anyUse.crt' }),
    rejectedClientUse: await trusting('client'),
    rejectedCriticalExtension: await trusting('critical'),
    rejectedIssuer: await trusting('forged', { ca_file: 'noCa.crt' }),
    systemRoot: usual,
    intermediate: { ...usual, tls_config: { ca_file: 'middle.crt' } },
    pinned: { ...usual, tls_config: { ca_file: 'leaf.crt' } },
    addressAsName: { ...usual, tls_config: { server_name: '127.0.0.1' } },
    smallKey: await job(createHttpsServer(identity('weak'), expose)),
    oldVersion: { ...old, tls_config: { min_version: 'TLS10' } },
    goaway,
    proxy: { ...goaway, proxy_url: `http://a:b@${await listen(context, tunnelling(createServer()))}` },
    tlsProxy: {
      ...usual,
      proxy_url: `https://a:b@${await listen(context, tunnelling(createHttpsServer(identity('leaf'))))}`,
    },
    rejectedVersion: old,
    rejectedCa: { ...usual, tls_config: { ca_file: 'other.crt' } },
    rejectedAddress: { ...usual, tls_config: { server_name: '127.0.0.2' } },
    rejectedSelfSigned: await job(createHttpsServer(identity('other'), expose)),
  };
}
