/** The HTTP prober. */
import { readFile } from 'node:fs/promises';
import type { Socket } from 'node:net';
import { pipeline, type Transform } from 'node:stream';
import type { TLSSocket } from 'node:tls';
import { createBrotliDecompress, createGunzip, createInflateRaw } from 'node:zlib';
import { decode, httpClient, type ObjectDecoder } from '../../../lib/config/index.ts';
import {
  basicAuthOf,
  Dialer,
  hasSecretHeaders,
  isForwarded,
  proxyRules,
  proxyServerFor,
  secretHeaders,
  tlsOptions,
  urlOf,
} from '../../../lib/http/index.ts';
import { splitHostPort } from '../address.ts';
import { type ProbeRequest, type ProbeResponse, requestHttp1, requestHttp2 } from './http_request.ts';
import type { Probe, Prober } from './probe.ts';
import { choice, ipFields, matches, regex, unsupportedProber } from './settings.ts';
import { inspectTls, startTls } from './tls.ts';

const { field, string, bool, list, optional } = decode;
const redirectsMax = 10;
/** The default limit of a body that is kept in memory for matching. */
const matchedBytesMax = 64 * 2 ** 20;
const decompressors: Readonly<Record<string, () => Transform>> = {
  gzip: createGunzip,
  br: createBrotliDecompress,
  deflate: createInflateRaw,
};

const headerMatch = decode.object(
  {
    header: field('header', string),
    pattern: field('regexp', optional(regex)),
    allowMissing: field('allow_missing', bool),
  },
  ({ header, pattern }, report) => {
    if (header === '' || pattern === undefined)
      report('header and regexp must be set for HTTP header matchers');
  },
);

const settings = decode.object({
  ip: ipFields,
  client: decode.inline(httpClient()),
  statuses: field('valid_status_codes', list(decode.int)),
  versions: field('valid_http_versions', list(string)),
  method: field('method', string),
  headers: field('headers', decode.map(string)),
  body: field('body', string),
  bodyFile: field('body_file', string),
  bodyBytesMax: field('body_size_limit', decode.byteSize),
  compression: field('compression', choice('', 'identity', ...Object.keys(decompressors))),
  noRedirects: field('no_follow_redirects', bool),
  skipResolve: field('skip_resolve_phase_with_proxy', bool),
  forbidsTls: field('fail_if_ssl', bool),
  requiresTls: field('fail_if_not_ssl', bool),
  forbiddenBody: field('fail_if_body_matches_regexp', list(regex)),
  requiredBody: field('fail_if_body_not_matches_regexp', list(regex)),
  forbiddenHeaders: field('fail_if_header_matches', list(headerMatch)),
  requiredHeaders: field('fail_if_header_not_matches', list(headerMatch)),
  usesHttp3: field('enable_http3', bool),
  forbiddenCel: field('fail_if_body_json_matches_cel', string),
  requiredCel: field('fail_if_body_json_not_matches_cel', string),
  checksRevoked: field('check_revoked', bool),
});
type Settings = typeof settings.zero;

const hostOf = (url: URL): string => url.hostname.replace(/^\[|\]$/g, '');
const proxyOf = (url: URL, { client }: Settings) =>
  proxyServerFor(url, proxyRules(client, process.env), client);
const lowerCased = (headers: ProbeRequest['headers']) =>
  Object.fromEntries(Object.entries(headers).map(([name, value]) => [name.toLowerCase(), value]));
const without = (headers: ProbeRequest['headers'], names: readonly string[]) =>
  Object.fromEntries(Object.entries(headers).filter(([name]) => !names.includes(name)));

/** Sends one request on a new connection. `address` is the resolved target, or undefined after a redirect elsewhere. */
async function send(
  probe: Probe,
  config: Settings,
  url: URL,
  address: string | undefined,
  request: ProbeRequest,
) {
  const { client } = config;
  const isTls = url.protocol === 'https:';
  const name =
    (address && client.tlsConfig.serverName) || splitHostPort(request.headers['host'] ?? '', 0).host;
  const tls = { ...client.tlsConfig, serverName: name };
  const proxy = proxyOf(url, config);
  probe.log(`Sending ${request.method} ${url.origin}${request.path}`);
  let socket: Socket = await probe.timed('connect', async () =>
    proxy === undefined
      ? probe.connect(address ?? hostOf(url), Number(url.port || (isTls ? 443 : 80)))
      : probe.own(
          await new Dialer(await tlsOptions(tls), client.enableHttp2).dial(url, proxy, probe.createSignal()),
        ),
  );
  if (isTls && proxy === undefined) {
    socket = await probe.timed('tls', () =>
      startTls(probe, socket, name, tls, client.enableHttp2 ? ['h2', 'http/1.1'] : []),
    );
  }
  const exportTls = isTls ? inspectTls(probe, socket as TLSSocket, tls) : undefined;
  const sent =
    proxy && isForwarded(url, proxy)
      ? { ...request, path: url.origin + request.path, headers: { ...request.headers, ...proxy.headers } }
      : request;
  const response = await probe.timed('processing', () =>
    (socket as TLSSocket).alpnProtocol === 'h2'
      ? requestHttp2(probe, socket, sent)
      : requestHttp1(socket, sent),
  );
  probe.log(`Received status ${response.status}`);
  return { ...response, exportTls };
}

async function sendAndFollow(probe: Probe, config: Settings) {
  const { client } = config;
  const setRedirects = probe.gauge('probe_http_redirects', 'Number of redirects.');
  const first = urlOf(/^https?:\/\//i.test(probe.target) ? probe.target : `http://${probe.target}`);
  const address =
    config.skipResolve && proxyOf(first, config)
      ? hostOf(first)
      : await probe.timed('resolve', () => probe.resolve(hostOf(first), config.ip));
  probe.declarePhases('http', ['connect', 'tls', 'processing', 'transfer']);
  const own = lowerCased(config.headers);
  if (probe.hostname !== '') own['host'] = probe.hostname;
  if (config.compression !== '') own['accept-encoding'] ??= config.compression;
  const secrets = hasSecretHeaders(client)
    ? lowerCased(await secretHeaders(client, probe.createSignal()))
    : {};
  let method = config.method || 'GET';
  let body: Buffer | undefined =
    config.bodyFile === '' ? Buffer.from(config.body) : await readFile(config.bodyFile);
  // Login flows redirect until they see their cookie. A cookie returns only to the host that set it.
  const cookies = new Map<string, Map<string, string>>();
  for (let url = first, redirects = 0; ; setRedirects(++redirects)) {
    const isTarget = url.hostname === first.hostname;
    const jar = cookies.get(url.hostname) ?? new Map<string, string>();
    const authorization = basicAuthOf(url);
    const headers: Record<string, string> = {
      host: url.host,
      'user-agent': 'Blackbox-Exporter/torchring',
      ...(authorization && { authorization }),
      ...(isTarget ? { ...own, ...secrets } : without(own, ['host', 'authorization', 'cookie'])),
    };
    if (jar.size > 0) headers['cookie'] = [headers['cookie'] ?? [], ...jar.values()].flat().join('; ');
    if (body?.length) headers['content-length'] = String(body.length);
    else body = undefined;
    const response = await send(probe, config, url, isTarget ? address : undefined, {
      method,
      path: url.pathname + url.search,
      headers,
      body,
    });
    const [location] = [301, 302, 303, 307, 308].includes(response.status) ? response.header('location') : [];
    if (location === undefined) return { ...response, isRedirect: false };
    if (!client.followRedirects || config.noRedirects || redirects === redirectsMax) {
      probe.log('Not following the redirect');
      setRedirects(redirects + 1);
      return { ...response, isRedirect: true };
    }
    for (const cookie of response.header('set-cookie'))
      jar.set(cookie.replace(/=.*/, ''), cookie.replace(/;.*/, ''));
    cookies.set(url.hostname, jar);
    url = urlOf(location, url);
    if (response.status >= 307) continue;
    if (method !== 'HEAD') method = 'GET';
    body = undefined;
  }
}

/** Returns the body only if it has to be matched. */
async function readBody(
  { body }: ProbeResponse,
  config: Settings,
  setLength: (bytes: number) => void,
): Promise<string> {
  const isMatched = config.forbiddenBody.length + config.requiredBody.length > 0;
  const bytesMax = config.bodyBytesMax || (isMatched ? matchedBytesMax : Number.POSITIVE_INFINITY);
  const decompressor = decompressors[config.compression]?.();
  // An error of the pipeline also ends the loop below.
  const source: AsyncIterable<Buffer> = decompressor ? pipeline(body, decompressor, () => {}) : body;
  const chunks: Buffer[] = [];
  let length = 0;
  for await (const chunk of source) {
    length += chunk.length;
    setLength(Math.min(length, bytesMax));
    if (length > bytesMax) throw new Error(`the body exceeds body_size_limit (${bytesMax} bytes)`);
    if (isMatched) chunks.push(chunk);
  }
  return Buffer.concat(chunks).toString();
}

function regexFailure(response: ProbeResponse, body: string, config: Settings): string | undefined {
  for (const mustMatch of [false, true]) {
    const verb = mustMatch ? 'does not match' : 'matches';
    for (const { header, pattern, allowMissing } of mustMatch
      ? config.requiredHeaders
      : config.forbiddenHeaders) {
      const values = response.header(header.toLowerCase());
      if (values.length === 0 && allowMissing) continue;
      if (values.length === 0) return `header ${header} is missing`;
      if (pattern && values.some((value) => matches(pattern, value)) !== mustMatch)
        return `header ${header} ${verb} ${pattern.pattern()}`;
    }
    for (const pattern of mustMatch ? config.requiredBody : config.forbiddenBody) {
      if (matches(pattern, body) !== mustMatch) return `the body ${verb} ${pattern.pattern()}`;
    }
  }
  return undefined;
}

async function run(probe: Probe, config: Settings): Promise<void> {
  probe.declarePhases('http', ['resolve']);
  const setStatus = probe.gauge('probe_http_status_code', 'Status of the final response.');
  const setVersion = probe.gauge('probe_http_version', 'HTTP version of the final response.');
  const setTls = probe.gauge('probe_http_ssl', 'Whether the final request used TLS.');
  const setContentLength = probe.gauge('probe_http_content_length', 'Content-Length, or -1 if unknown.');
  const setBodyLength = probe.gauge(
    'probe_http_uncompressed_body_length',
    'Length of the uncompressed body.',
  );
  const setRegexFailed = probe.gauge(
    'probe_failed_due_to_regex',
    'Whether a regular expression failed the probe.',
  );
  const response = await sendAndFollow(probe, config);
  const { status, version, header, exportTls } = response;
  setStatus(status);
  setVersion(Number(version));
  setTls(exportTls !== undefined);
  setContentLength(Number(header('content-length')[0] ?? (status === 204 || status === 304 ? 0 : -1)));
  exportTls?.({ chainExpiry: true, cipher: true });
  probe.out.set(
    'probe_http_last_modified_timestamp_seconds',
    'Last-Modified, in Unix time.',
    Date.parse(header('last-modified')[0] ?? '') / 1000,
  );
  // The original discards the body of a redirect that it does not follow.
  const body = response.isRedirect
    ? ''
    : await probe.timed('transfer', () => readBody(response, config, setBodyLength));
  const isValid =
    config.statuses.length > 0 ? config.statuses.includes(status) : status >= 200 && status < 300;
  if (!isValid)
    throw new Error(`invalid HTTP status ${status}, expected ${config.statuses.join(', ') || '2xx'}`);
  const failure = regexFailure(response, body, config);
  setRegexFailed(failure !== undefined);
  if (failure !== undefined) throw new Error(failure);
  if (config.versions.length > 0 && !config.versions.includes(`HTTP/${version}`))
    throw new Error(`invalid HTTP version ${version}`);
  if (exportTls ? config.forbidsTls : config.requiresTls)
    throw new Error(`the final request ${exportTls ? 'used' : 'did not use'} TLS`);
}

export const httpProber: ObjectDecoder<Prober> = decode.section(
  { config: decode.inline(settings) },
  ({ config }, report) => {
    if (config.body !== '' && config.bodyFile !== '')
      report('at most one of body and body_file must be configured');
    const unsupported = unsupportedProber({
      enable_http3: config.usesHttp3,
      fail_if_body_json_matches_cel: config.forbiddenCel !== '',
      fail_if_body_json_not_matches_cel: config.requiredCel !== '',
      check_revoked: config.checksRevoked,
    });
    return unsupported ?? ((probe) => run(probe, config));
  },
);
