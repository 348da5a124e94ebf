/** Loopback servers for the object stores and token services of the clouds, and an environment that leads only to them. */
import { createHmac, generateKeyPairSync, hash } from 'node:crypto';
import { once } from 'node:events';
import { writeFileSync } from 'node:fs';
import { createServer, type IncomingMessage, type ServerResponse } from 'node:http';
import { createServer as createTlsServer, request as tlsRequest } from 'node:https';
import type { AddressInfo } from 'node:net';
import { join } from 'node:path';
import { buffer } from 'node:stream/consumers';
import { type Clock, systemClock } from '../../../src/lib/base/index.ts';
import { firstIdentity } from '../../../src/lib/http/testing/identities.ts';
import { type Bucket, openBucket } from '../../../src/storage/objects/index.ts';
import { azuriteAccount, startAzurite } from '../../compatibility/peers/azurite.ts';
import { type Cleanup, testDirectory } from '../../harness/nodes.ts';

export type Answer = readonly [status: number, body?: string | Uint8Array];
type Handle = (request: IncomingMessage, body: Buffer, url: URL) => Answer;

/** Status 0 resets the connection. */
export async function serve(context: Cleanup, handle: Handle, tls?: typeof firstIdentity): Promise<string> {
  const listener = async (request: IncomingMessage, response: ServerResponse): Promise<void> => {
    const [status, body] = handle(request, await buffer(request), new URL(request.url ?? '', 'http://host'));
    if (status === 0) response.destroy();
    else
      response
        .writeHead(status, String(body).startsWith('{') ? { 'content-type': 'application/json' } : {})
        .end(body);
  };
  const server = tls ? createTlsServer(tls, listener) : createServer(listener);
  await once(server.listen(0, '127.0.0.1'), 'listening');
  context.after(() => server.close().closeAllConnections());
  return `http${tls ? 's' : ''}://127.0.0.1:${(server.address() as AddressInfo).port}`;
}

export function tempFile(context: Cleanup, text: string): string {
  const path = join(testDirectory(context), 'file');
  writeFileSync(path, text);
  return path;
}

/** Replaces the variables of all clouds and proxies, and turns off their metadata services. */
export function useVariables(context: Cleanup, variables: Record<string, string>): void {
  for (const name of Object.keys(process.env))
    if (/^(AWS|AZURE|IDENTITY|GOOGLE|GCE|TORCHRING_GCS)_|_proxy$/i.test(name)) delete process.env[name];
  Object.assign(process.env, {
    AWS_EC2_METADATA_DISABLED: 'true',
    AWS_CONFIG_FILE: '/nonexistent',
    AWS_SHARED_CREDENTIALS_FILE: '/nonexistent',
    AZURE_TOKEN_CREDENTIALS: 'WorkloadIdentityCredential',
    GOOGLE_APPLICATION_CREDENTIALS: '/nonexistent',
    METADATA_SERVER_DETECTION: 'none',
    SSL_CERT_FILE: tempFile(context, firstIdentity.cert),
    ...variables,
  });
}

/** Opens a bucket whose retries do not wait. */
export async function open(context: Cleanup, location: string, isUnmanaged = false): Promise<Bucket> {
  const clock: Clock = { ...systemClock, after: (_, run) => systemClock.after(0, run) };
  const bucket = await openBucket(location, { isUnmanaged }, clock);
  if (bucket === undefined) throw new Error(`${location} is no bucket`);
  context.after(() => bucket.close());
  return bucket;
}

export const xmlError = (status: number, code: string): Answer => [
  status,
  `<?xml version='1.0' encoding='UTF-8'?><Error><Code>${code}</Code><Message>No.</Message></Error>`,
];

/** The bucket `torchring` in the XML API of Google Cloud Storage, as it is documented. S3 has the same requests. Pages have two objects. */
export class XmlBucket {
  readonly objects: Map<string, { readonly bytes: Buffer; readonly time: Date }> = new Map();
  readonly requests: string[] = [];
  /** May respond in place of the bucket. */
  intercept: (request: IncomingMessage, url: URL) => Answer | undefined = () => undefined;

  readonly handle: Handle = (request, body, url) => {
    const { method, headers } = request;
    this.requests.push(`${method} ${request.url}`);
    const intercepted = this.intercept(request, url);
    if (intercepted !== undefined) return intercepted;
    const [, bucket, ...path] = url.pathname.split('/').map(decodeURIComponent);
    const key = path.join('/');
    if (bucket !== 'torchring') return xmlError(404, 'NoSuchBucket');
    if (key === '') return this.#list(url.searchParams);
    if (method === 'PUT') {
      if (headers['content-length'] === undefined) return xmlError(411, 'MissingContentLength');
      if (headers['content-md5'] !== hash('md5', body, 'base64')) return xmlError(400, 'BadDigest');
      this.objects.set(key, { bytes: body, time: new Date() });
      return [200];
    }
    const { bytes } = this.objects.get(key) ?? {};
    if (bytes === undefined) return xmlError(404, 'NoSuchKey');
    if (method === 'DELETE' && this.objects.delete(key)) return [204];
    const [first, last = 0] = headers.range?.match(/\d+/g)?.map(Number) ?? [];
    if (first === undefined) return [200, bytes];
    return first < bytes.length ? [206, bytes.subarray(first, last + 1)] : xmlError(416, 'InvalidRange');
  };

  #list(query: URLSearchParams): Answer {
    const after = Buffer.from(query.get('continuation-token') ?? '', 'base64').toString();
    const all = [...this.objects]
      .filter(([key]) => key.startsWith(query.get('prefix') ?? '') && key > after)
      .sort(([a], [b]) => (a < b ? -1 : 1));
    const contents = all.slice(0, 2).map(([key, { bytes, time }]) => {
      const name = key.replace(/[&<']/g, (one) => `&#${one.charCodeAt(0)};`);
      return `<Contents><Key>${name}</Key><LastModified>${time.toISOString()}</LastModified><Size>${bytes.length}</Size></Contents>`;
    });
    const token = Buffer.from(all[1]?.[0] ?? '').toString('base64');
    const next = all.length > 2 ? `<NextContinuationToken>${token}</NextContinuationToken>` : '';
    return [
      200,
      `<ListBucketResult xmlns='http://doc.s3.amazonaws.com/2006-03-01'><Name>torchring</Name>${next}<IsTruncated>${next !== ''}</IsTruncated>${contents.join('')}</ListBucketResult>`,
    ];
  }
}

export interface Google {
  readonly bucket: XmlBucket;
  readonly keyFile: string;
  readonly tokenUrl: string;
  /** The only service account or subject that the bucket accepts. */
  accepted: string;
  keyOf(account: string): string;
}

/** The token service issues the name of the service account, or the federated subject, as its token. */
export async function startGoogle(context: Cleanup): Promise<Google> {
  const tokenUrl = await serve(context, (_, body) => {
    const form = new URLSearchParams(String(body));
    const claims = Buffer.from(form.get('assertion')?.split('.')[1] ?? 'e30', 'base64url');
    const { iss = form.get('subject_token'), scope = form.get('scope') } = JSON.parse(String(claims));
    if (!/devstorage\.read_write$/.test(scope)) return [400, '{"error":"invalid_scope"}'];
    return [200, JSON.stringify({ access_token: iss, token_type: 'Bearer', expires_in: 3600 })];
  });
  const pem = generateKeyPairSync('rsa', { modulusLength: 2048 }).privateKey.export({
    type: 'pkcs8',
    format: 'pem',
  });
  const keyOf = (account: string): string =>
    JSON.stringify({ type: 'service_account', client_email: account, private_key: pem, token_uri: tokenUrl });
  const google = {
    bucket: new XmlBucket(),
    keyFile: tempFile(context, keyOf('first')),
    tokenUrl,
    accepted: 'first',
    keyOf,
  };
  const endpoint = await serve(context, (request, ...rest) =>
    request.headers.authorization === `Bearer ${google.accepted}`
      ? google.bucket.handle(request, ...rest)
      : xmlError(401, 'AuthenticationRequired'),
  );
  useVariables(context, {
    TORCHRING_GCS_ENDPOINT: endpoint,
    GOOGLE_APPLICATION_CREDENTIALS: google.keyFile,
    // If the key's token_uri were ignored, the request would still end here.
    HTTPS_PROXY: tokenUrl,
    NO_PROXY: '127.0.0.1',
  });
  return google;
}

/** Azurite with the container `torchring`, and the account key in the environment. `signature` is an account SAS. */
export async function startAzure(context: Cleanup): Promise<{ endpoint: string; signature: string }> {
  const endpoint = await startAzurite(context);
  const { name, key } = azuriteAccount;
  useVariables(context, {
    AZURE_STORAGE_ACCOUNT: name,
    AZURE_STORAGE_KEY: key,
    AZURE_STORAGE_SERVICE_ENDPOINT: endpoint,
  });
  const fields = { sp: 'rwdlac', ss: 'b', srt: 'sco', se: '2100-01-01T00:00:00Z', sv: '2019-12-12' };
  const { sp, ss, srt, se, sv } = fields;
  const sig = createHmac('sha256', Buffer.from(key, 'base64'))
    .update([name, sp, ss, srt, '', se, '', '', sv, ''].join('\n'))
    .digest('base64');
  const signature = String(new URLSearchParams({ ...fields, sig }));
  await azureRequest(`${endpoint}/torchring?restype=container&${signature}`);
  return { endpoint, signature };
}

/** Sends a PUT without a body, for setup requests that Torchring itself never makes. */
export async function azureRequest(url: string, headers: Record<string, string> = {}): Promise<void> {
  const sent = tlsRequest(url, { method: 'PUT', headers, ca: firstIdentity.cert, agent: false }).end();
  const [response] = (await once(sent, 'response')) as [IncomingMessage];
  const body = await buffer(response);
  if ((response.statusCode ?? 0) >= 300) throw new Error(`HTTP ${response.statusCode} ${body}`);
}
