/** Objects in a bucket of Amazon S3 or a compatible server, with the default AWS credential chain. */
import { hash } from 'node:crypto';
import { XMLParser } from 'fast-xml-parser';
import { type Clock, delay, errorText } from '../base/index.ts';
import { type HttpClientConfig, httpClient, sigv4 } from '../config/index.ts';
import {
  type AwsSigner,
  BodyBeginning,
  createAwsSigner,
  type HttpConnections,
  openDispatcher,
  requestErrorText,
  send,
} from '../http/index.ts';
import type { ObjectStore, StoredObject } from './object_store.ts';

export interface S3Options {
  /** Default: `AWS_ENDPOINT_URL_S3`, `AWS_ENDPOINT_URL`, or Amazon S3. */
  readonly endpoint?: string | undefined;
  readonly region?: string | undefined;
  /** Address the bucket by host name also at another endpoint than Amazon's. */
  readonly isVirtualHosted?: boolean | undefined;
}

interface Response {
  readonly status: number;
  readonly body: Buffer;
}

interface Document {
  readonly Error?: { readonly Code?: string; readonly Message?: string };
  readonly ListBucketResult?: {
    readonly Contents?: readonly {
      readonly Key: string;
      readonly Size: string;
      readonly LastModified: string;
    }[];
    readonly IsTruncated?: string;
    readonly NextContinuationToken?: string;
  };
}

type Method = 'GET' | 'PUT' | 'DELETE';

const attemptsMax = 10;
const pauseMsMax = 20_000;
const requestDeadlineMs = 600_000;
const objectBytesMax = 512 << 20;
const connectionLimits = { perOriginMax: 8, idleMs: 5_000, connectTimeoutMs: 10_000 };
const xml = new XMLParser({
  parseTagValue: false,
  trimValues: false,
  isArray: (name) => name === 'Contents',
});

/** As Signature Version 4 wants it. */
const escaped = (text: string): string =>
  encodeURIComponent(text).replace(/[!'()*]/g, (c) => `%${c.charCodeAt(0).toString(16).toUpperCase()}`);

/** Without a trailing slash. Amazon's certificates do not cover bucket names with dots. */
export function bucketUrl(endpoint: string, bucket: string, isVirtualHosted = false): string {
  const url = URL.parse(endpoint);
  if (url === null || !/^https?:$/.test(url.protocol))
    throw new Error(`the S3 endpoint ${endpoint} is not an http:// or https:// URL`);
  const isAmazon = /^s3[.-].*amazonaws\.com(\.cn)?$/.test(url.hostname);
  const path = url.pathname.replace(/\/+$/, '');
  return isVirtualHosted || (isAmazon && !bucket.includes('.'))
    ? `${url.protocol}//${bucket}.${url.host}${path}`
    : `${url.origin}${path}/${bucket}`;
}

/** `location` is `s3://BUCKET` or `s3://BUCKET/PREFIX`. */
export async function openS3Store(location: string, options: S3Options, clock: Clock): Promise<ObjectStore> {
  const [bucket = '', ...folders] = location.slice('s3://'.length).split('/');
  if (!/^[\w.-]+$/.test(bucket) || folders.some((folder) => /^\.\.?$/.test(folder)))
    throw new Error(`${location} is not of the form s3://BUCKET/PREFIX`);
  const { env } = process;
  const endpoint = options.endpoint || env['AWS_ENDPOINT_URL_S3'] || env['AWS_ENDPOINT_URL'];
  const signerFor = (region: string): Promise<AwsSigner> =>
    createAwsSigner({ ...sigv4.initial(), region }, 's3', clock);
  const signer = await signerFor(options.region ?? '').catch((cause: unknown) => {
    // Most other servers have no regions, and expect this one.
    if (endpoint) return signerFor('us-east-1');
    throw new Error('no AWS region is set; use --s3.region or AWS_REGION', { cause });
  });
  const url = bucketUrl(endpoint || signer.endpoint, bucket, options.isVirtualHosted);
  const config = { ...httpClient().initial(), proxyFromEnvironment: true, followRedirects: false };
  const connections = await openDispatcher(config, connectionLimits);
  const prefix = folders.map((folder) => (folder === '' ? '' : `${folder}/`)).join('');
  return new S3Store(location, { url, prefix, signer, config, connections, clock });
}

interface Bucket {
  readonly url: string;
  /** Empty, or with a trailing slash. */
  readonly prefix: string;
  readonly signer: AwsSigner;
  readonly config: HttpClientConfig;
  readonly connections: HttpConnections;
  readonly clock: Clock;
}

class S3Store implements ObjectStore {
  readonly location: string;
  readonly #bucket: Bucket;
  readonly #closed = new AbortController();
  #hasResponded = false;

  constructor(location: string, bucket: Bucket) {
    this.location = location;
    this.#bucket = bucket;
  }

  async put(key: string, bytes: Uint8Array): Promise<void> {
    await this.#request('PUT', this.#pathOf(key), bytes);
  }

  get(key: string): Promise<Uint8Array | undefined> {
    return this.#request('GET', this.#pathOf(key));
  }

  async *list(folder: string): AsyncGenerator<StoredObject> {
    const { prefix, url } = this.#bucket;
    for (let continuation = ''; ; ) {
      const query = `/?list-type=2&prefix=${escaped(`${prefix}${folder}/`)}${continuation}`;
      const page = parsed(await this.#request('GET', query)).ListBucketResult;
      const token = page?.NextContinuationToken;
      // An incomplete list of manifests would make blocks look unused.
      if (page === undefined || (page.IsTruncated === 'true' && !token))
        throw new Error(`${url} did not respond with a complete S3 object list`);
      for (const { Key, Size, LastModified } of page.Contents ?? [])
        yield { key: Key.slice(prefix.length), bytes: Number(Size), modifiedMs: Date.parse(LastModified) };
      if (page.IsTruncated !== 'true') return;
      continuation = `&continuation-token=${escaped(token ?? '')}`;
    }
  }

  async delete(key: string): Promise<void> {
    await this.#request('DELETE', this.#pathOf(key));
  }

  close(): Promise<void> {
    this.#closed.abort();
    return this.#bucket.connections.destroy();
  }

  #pathOf(key: string): string {
    return `/${(this.#bucket.prefix + key).split('/').map(escaped).join('/')}`;
  }

  /** Resolves with the response's body, or with undefined if the object does not exist. */
  async #request(method: Method, path: string, body?: Uint8Array): Promise<Buffer | undefined> {
    const url = this.#bucket.url + path;
    for (let attempt = 1; ; attempt++) {
      const response = await this.#send(method, url, body);
      let reason = response;
      if (typeof response !== 'string') {
        this.#hasResponded = true;
        const { status } = response;
        if (status >= 200 && status < 300) return response.body;
        const { Code = '', Message = '' } = parsed(response.body).Error ?? {};
        if (Code === 'NoSuchKey' && method !== 'PUT') return undefined;
        reason = `HTTP ${status} ${Code}${Message && `: ${Message}`}`;
        if (status < 500 && status !== 429 && Code !== 'RequestTimeout') attempt = attemptsMax;
      }
      // An endpoint that has never responded is more likely wrong than down.
      if (attempt >= attemptsMax || !this.#hasResponded) throw new Error(`${method} ${url}: ${reason}`);
      await delay(this.#bucket.clock, Math.min(100 * 2 ** attempt, pauseMsMax), this.#closed.signal);
    }
  }

  /** Resolves with the reason when there is no complete response. */
  async #send(method: Method, url: string, body: Uint8Array | undefined): Promise<Response | string> {
    const { signer, config, connections } = this.#bucket;
    const signal = AbortSignal.timeout(requestDeadlineMs);
    // The server refuses a body that does not match.
    const unsigned = { method, url, headers: { 'x-amz-content-sha256': hash('sha256', body ?? '') } };
    const headers = await signer.sign(unsigned, signal).catch((cause: unknown) => {
      throw new Error(`no AWS credentials for ${this.location}: ${errorText(cause)}`, { cause });
    });
    const received = new BodyBeginning(objectBytesMax);
    try {
      const request = { method, url, headers, signal, receive: () => received.take, ...(body && { body }) };
      const { status } = await send(request, config, connections);
      return { status, body: received.bytes };
    } catch (error) {
      return requestErrorText(error);
    }
  }
}

function parsed(body: Buffer | undefined): Document {
  try {
    return xml.parse(body ?? '', true) as Document;
  } catch {
    return {};
  }
}
