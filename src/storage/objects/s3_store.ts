/** Objects in a bucket of Amazon S3 or a compatible server, with the default AWS credential chain. Loaded on first use. */

import { hash } from 'node:crypto';
import {
  DeleteObjectCommand,
  GetObjectCommand,
  HeadObjectCommand,
  ListObjectsV2Command,
  PutObjectCommand,
  S3Client,
} from '@aws-sdk/client-s3';
import { type Backoff, backoffMs, type Clock, delay, errorText } from '../../lib/base/index.ts';
import { sigv4 } from '../../lib/config/index.ts';
import { AwsCredentialsError, type AwsSigner, createAwsSigner } from '../../lib/http/index.ts';
import { ArchivedError, type Bucket, type StoredObject } from './object_store.ts';
import { usesPathStyle } from './s3_addressing.ts';
import { openS3Transport, type S3Transport, TransportError } from './s3_transport.ts';

export interface S3Options {
  /** Default: `AWS_ENDPOINT_URL_S3`, `AWS_ENDPOINT_URL`, or Amazon S3. */
  readonly endpoint?: string | undefined;
  readonly region?: string | undefined;
  /** Address the bucket by host name also at another endpoint than Amazon's. */
  readonly isVirtualHosted?: boolean | undefined;
  /** For a caller that retries, limits concurrent requests and detects truncated objects by itself. */
  readonly isUnmanaged?: boolean | undefined;
}

/** The fields of the SDK's errors that are used here. */
interface S3Failure extends Error {
  readonly Code?: string;
  readonly Region?: string;
  readonly $metadata?: { readonly clockSkewCorrected?: boolean };
  readonly $response?: { readonly statusCode: number; readonly headers: Readonly<Record<string, string>> };
}

const attemptsMax = 10;
const credentialsDeadlineMs = 120_000;
const backoff: Backoff = { firstMs: 200, maxMs: 20_000 };
/** Objects of these classes have to be restored in S3 before they can be read. */
const archiveClasses: readonly unknown[] = ['GLACIER', 'DEEP_ARCHIVE'];
const transientCodes: readonly unknown[] = [
  'RequestTimeout',
  'ExpiredToken',
  'OperationAborted',
  'BadDigest',
];

/** `location` is `s3://BUCKET` or `s3://BUCKET/PREFIX`. */
export async function openS3Store(location: string, options: S3Options, clock: Clock): Promise<Bucket> {
  const [name = '', ...folders] = location.slice('s3://'.length).split('/');
  if (!/^[\w.-]+$/.test(name) || folders.some((folder) => /^\.\.?$/.test(folder)))
    throw new Error(`${location} is not of the form s3://BUCKET/PREFIX`);
  const { env } = process;
  const endpoint = options.endpoint || env['AWS_ENDPOINT_URL_S3'] || env['AWS_ENDPOINT_URL'];
  const forcePathStyle = usesPathStyle(endpoint, options.isVirtualHosted);
  const signerFor = (region: string): Promise<AwsSigner> =>
    createAwsSigner({ ...sigv4.initial(), region }, 's3', clock);
  const { region, credentials } = await signerFor(options.region ?? '').catch((cause: unknown) => {
    // Most other servers have no regions, and expect this one.
    if (endpoint) return signerFor('us-east-1');
    throw new Error('no AWS region is set; use --s3.region or AWS_REGION', { cause });
  });
  const transport = await openS3Transport(
    options.isUnmanaged
      ? { perOriginMax: 256, deadlineMs: 120_000 }
      : { perOriginMax: 8, deadlineMs: 600_000 },
  );
  const client = new S3Client({
    ...(endpoint && { endpoint }),
    region,
    credentials: () => credentials(AbortSignal.timeout(credentialsDeadlineMs)),
    forcePathStyle,
    requestHandler: transport,
    expectContinueHeader: false,
    // The SDK's retries end within seconds, and cannot tell a wrong endpoint from an outage.
    maxAttempts: 1,
    // Many compatible servers refuse the SDK's default checksums. Uploads carry Content-MD5, and blocks have a SHA-256.
    requestChecksumCalculation: 'WHEN_REQUIRED',
    responseChecksumValidation: 'WHEN_REQUIRED',
  });
  const prefix = folders.map((folder) => (folder === '' ? '' : `${folder}/`)).join('');
  return new S3Store(location, {
    name,
    prefix,
    region,
    client,
    transport,
    clock,
    isUnmanaged: options.isUnmanaged === true,
  });
}

interface Connection {
  readonly name: string;
  /** Empty, or with a trailing slash. */
  readonly prefix: string;
  readonly region: string;
  readonly client: S3Client;
  readonly transport: S3Transport;
  readonly isUnmanaged: boolean;
  readonly clock: Clock;
}

class S3Store implements Bucket {
  readonly location: string;
  readonly #bucket: Connection;
  readonly #closed = new AbortController();
  #hasResponded = false;

  constructor(location: string, bucket: Connection) {
    this.location = location;
    this.#bucket = bucket;
  }

  async put(key: string, bytes: Uint8Array): Promise<void> {
    // A bucket with Object Lock refuses an upload without a checksum.
    const input = { ...this.#object(key), Body: bytes, ContentMD5: hash('md5', bytes, 'base64') };
    await this.#request('upload', key, (client) => client.send(new PutObjectCommand(input)));
  }

  get(key: string): Promise<Uint8Array | undefined> {
    return this.#request('download', key, async (client) => {
      const object = await client.send(new GetObjectCommand(this.#object(key))).catch(unlessMissing);
      return object?.Body?.transformToByteArray();
    });
  }

  getRange(key: string, offset: number, length: number): Promise<Uint8Array | undefined> {
    const input = { ...this.#object(key), Range: `bytes=${offset}-${offset + length - 1}` };
    return this.#request('download', key, async (client) => {
      const { isUnmanaged } = this.#bucket;
      const bytes = await client.send(new GetObjectCommand(input)).then(
        ({ Body }) => Body?.transformToByteArray(),
        (failure: S3Failure) =>
          isUnmanaged && failure.Code === 'InvalidRange' ? new Uint8Array() : unlessMissing(failure),
      );
      if (bytes === undefined || bytes.length === length || (isUnmanaged && bytes.length < length))
        return bytes;
      throw new Error(`the server sent ${bytes.length} bytes for the range ${input.Range}`);
    });
  }

  async *list(folder: string): AsyncGenerator<StoredObject> {
    const { name, prefix } = this.#bucket;
    const below = folder === '' ? '' : `${folder}/`;
    let token: string | undefined;
    do {
      const input = { Bucket: name, Prefix: prefix + below, ContinuationToken: token };
      const page = await this.#request('list', below, async (client) => {
        const listed = await client.send(new ListObjectsV2Command(input));
        // An incomplete list of manifests would make blocks look unused.
        const isComplete = listed.IsTruncated
          ? listed.NextContinuationToken
          : (listed.IsTruncated ?? listed.Name) !== undefined;
        if (!isComplete) throw new Error('the server did not respond with a complete S3 object list');
        return listed;
      });
      for (const { Key = '', Size = 0, LastModified, StorageClass } of page.Contents ?? []) {
        const key = Key.slice(prefix.length);
        const isArchived = (): Promise<boolean> => this.#isArchived(key, StorageClass);
        yield { key, bytes: Size, modifiedMs: Number(LastModified), isArchived };
      }
      token = page.IsTruncated ? page.NextContinuationToken : undefined;
    } while (token !== undefined);
  }

  async delete(key: string): Promise<void> {
    await this.#request('delete', key, (client) =>
      client.send(new DeleteObjectCommand(this.#object(key))).catch(unlessMissing),
    );
  }

  close(): Promise<void> {
    this.#closed.abort();
    return this.#bucket.transport.close();
  }

  #object(key: string): { Bucket: string; Key: string } {
    return { Bucket: this.#bucket.name, Key: this.#bucket.prefix + key };
  }

  /** A list does not show whether Intelligent-Tiering has moved an object to one of its archive tiers. */
  async #isArchived(key: string, storageClass: string | undefined): Promise<boolean> {
    if (storageClass !== 'INTELLIGENT_TIERING') return archiveClasses.includes(storageClass);
    const head = await this.#request('check', key, (client) =>
      client.send(new HeadObjectCommand(this.#object(key))),
    );
    return head.ArchiveStatus !== undefined;
  }

  async #request<T>(verb: string, key: string, send: (client: S3Client) => Promise<T>): Promise<T> {
    const { name, prefix, region, client, clock } = this.#bucket;
    for (let attempt = 1; ; attempt++) {
      try {
        const result = await send(client);
        this.#hasResponded = true;
        return result;
      } catch (cause) {
        const failure = cause as S3Failure;
        this.#hasResponded ||= failure.$response !== undefined;
        const object = `s3://${name}/${prefix}${key}`;
        if (failure.Code === 'InvalidObjectState')
          throw new ArchivedError(`${object} is in an archive storage class; restore it in S3 first`);
        // An endpoint that has never responded is more likely wrong than down.
        if (
          this.#bucket.isUnmanaged ||
          attempt === attemptsMax ||
          !this.#hasResponded ||
          !isTransient(failure)
        )
          throw new Error(`cannot ${verb} ${object}: ${failureText(failure, region)}`);
      }
      await delay(clock, backoffMs(backoff, attempt), this.#closed.signal);
    }
  }
}

function unlessMissing(failure: S3Failure): undefined {
  if (failure.Code !== 'NoSuchKey') throw failure;
}

function isTransient(failure: S3Failure): boolean {
  if (failure instanceof TransportError || failure instanceof AwsCredentialsError) return true;
  const status = failure.$response?.statusCode ?? 0;
  if (status >= 500 || status === 429 || transientCodes.includes(failure.Code)) return true;
  return failure.$metadata?.clockSkewCorrected === true;
}

function failureText(failure: S3Failure, region: string): string {
  const { $response, Code, message } = failure;
  if ($response === undefined) return errorText(failure);
  const actual = $response.headers['x-amz-bucket-region'] ?? failure.Region ?? region;
  if (actual !== region) return `the bucket is in region ${actual}, not ${region}; use --s3.region=${actual}`;
  return `HTTP ${$response.statusCode} ${Code === undefined ? 'with a body that is not from S3' : `${Code}: ${message}`}`;
}
