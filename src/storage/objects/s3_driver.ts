/** Objects in a bucket of Amazon S3 or a compatible server, with the default AWS credential chain. Loaded on first use. */

import { hash } from 'node:crypto';
import {
  DeleteObjectCommand,
  GetObjectCommand,
  HeadObjectCommand,
  ListObjectsV2Command,
  type ListObjectsV2CommandInput,
  PutObjectCommand,
  S3Client,
} from '@aws-sdk/client-s3';
import { type Clock, errorText } from '../../lib/base/index.ts';
import { sigv4 } from '../../lib/config/index.ts';
import {
  AwsCredentialsError,
  type AwsSigner,
  type CloudLimits,
  createAwsSigner,
  openCloudClient,
} from '../../lib/http/index.ts';
import { type Driver, type Page, ServiceError } from './remote_store.ts';
import { s3Endpoint, usesPathStyle } from './s3_addressing.ts';

export interface S3Options {
  /** Default: `AWS_ENDPOINT_URL_S3`, `AWS_ENDPOINT_URL`, or Amazon S3. */
  readonly endpoint?: string | undefined;
  readonly region?: string | undefined;
  /** Use virtual-hosted addressing even if the endpoint is not Amazon's. */
  readonly isVirtualHosted?: boolean | undefined;
}

/** The fields of the SDK's errors that are used here. */
interface S3Failure extends Error {
  readonly Code?: string;
  readonly Region?: string;
  readonly $metadata?: { readonly clockSkewCorrected?: boolean };
  readonly $response?: { readonly statusCode: number; readonly headers: Readonly<Record<string, string>> };
}

const credentialsDeadlineMs = 120_000;
/** Objects of these classes have to be restored in S3 before they can be read. */
const archiveClasses: readonly unknown[] = ['GLACIER', 'DEEP_ARCHIVE'];

export async function openS3Driver(
  bucket: string,
  options: S3Options,
  limits: CloudLimits,
  clock: Clock,
): Promise<Driver> {
  const endpoint = s3Endpoint(options.endpoint);
  const forcePathStyle = usesPathStyle(endpoint, options.isVirtualHosted);
  const signerFor = (region: string): Promise<AwsSigner> =>
    createAwsSigner({ ...sigv4.initial(), region }, 's3', clock);
  const signer = await signerFor(options.region ?? '').catch((cause: unknown) => {
    // Most other servers have no regions, and expect this one.
    if (endpoint) return signerFor('us-east-1');
    throw new Error('no AWS region is set; use --s3.region or AWS_REGION', { cause });
  });
  const { region } = signer;
  const transport = await openCloudClient(limits, signer.caFile);
  const client = new S3Client({
    ...(endpoint && { endpoint }),
    region,
    // Without `memoized`, the SDK would cache credentials that have no expiry forever.
    credentials: Object.assign(() => signer.credentials(AbortSignal.timeout(credentialsDeadlineMs)), {
      memoized: true,
    }),
    forcePathStyle,
    requestHandler: signer.requestHandler(transport.send),
    expectContinueHeader: false,
    // The SDK's retries end within seconds, and cannot tell a wrong endpoint from an outage.
    maxAttempts: 1,
    // Many compatible servers refuse the SDK's default checksums. Uploads carry Content-MD5, and blocks have a SHA-256.
    requestChecksumCalculation: 'WHEN_REQUIRED',
    responseChecksumValidation: 'WHEN_REQUIRED',
  });
  const translated = (failure: S3Failure): never => {
    throw failureOf(failure, region);
  };
  return {
    service: 'S3',
    async put(Key, Body) {
      // A bucket with Object Lock refuses an upload without a checksum.
      const input = { Bucket: bucket, Key, Body, ContentMD5: hash('md5', Body, 'base64') };
      await client.send(new PutObjectCommand(input)).catch(translated);
    },
    async get(Key, Range) {
      const { Body } = await client
        .send(new GetObjectCommand({ Bucket: bucket, Key, Range }))
        .catch(translated);
      return Body?.transformToByteArray() ?? new Uint8Array();
    },
    list: (prefix, token) =>
      listPage(client, { Bucket: bucket, Prefix: prefix, ContinuationToken: token }, translated),
    async delete(Key) {
      await client.send(new DeleteObjectCommand({ Bucket: bucket, Key })).catch(translated);
    },
    refused: () => signer.refused(),
    close: () => transport.close(),
  };
}

async function listPage(
  client: S3Client,
  input: ListObjectsV2CommandInput,
  translated: (failure: S3Failure) => never,
): Promise<Page> {
  const {
    IsTruncated,
    NextContinuationToken,
    Name,
    Contents = [],
  } = await client.send(new ListObjectsV2Command(input)).catch(translated);
  // An incomplete list of manifests would make blocks look unused.
  const isComplete = IsTruncated ? NextContinuationToken : (IsTruncated ?? Name) !== undefined;
  if (!isComplete) throw new Error('the server did not respond with a complete S3 object list');
  const objects = Contents.map(({ Key = '', Size = 0, LastModified, StorageClass }) => ({
    key: Key,
    bytes: Size,
    modifiedMs: Number(LastModified),
    // A list does not show whether Intelligent-Tiering has moved an object to one of its archive tiers.
    async isArchived(): Promise<boolean> {
      if (StorageClass !== 'INTELLIGENT_TIERING') return archiveClasses.includes(StorageClass);
      const head = await client.send(new HeadObjectCommand({ Bucket: input.Bucket, Key })).catch(translated);
      return head.ArchiveStatus !== undefined;
    },
  }));
  return { objects, token: IsTruncated ? NextContinuationToken : undefined };
}

function failureOf(failure: S3Failure, region: string): Error {
  const { $response, $metadata, Code, message } = failure;
  if (failure instanceof AwsCredentialsError) return new ServiceError(0, undefined, errorText(failure));
  if ($response === undefined) return failure;
  const { statusCode, headers } = $response;
  const actual = headers['x-amz-bucket-region'] ?? failure.Region ?? region;
  const text =
    actual === region
      ? `HTTP ${statusCode} ${Code === undefined ? 'with a body that is not from S3' : `${Code}: ${message}`}`
      : `the bucket is in region ${actual}, not ${region}; use --s3.region=${actual}`;
  return new ServiceError(statusCode, $metadata?.clockSkewCorrected ? 'RequestTimeTooSkewed' : Code, text);
}
