import { parseByteSize } from '../../lib/config/index.ts';
import { parseDuration } from '../../lib/model/index.ts';
import type { BucketSettings } from '../../storage/bucket/index.ts';
import { bucketUrlForms, isBucketUrl } from '../../storage/objects/index.ts';
import { identity, parseSwitch } from './flag_parsers.ts';
import type { FlagsOf } from './flag_spec.ts';

export interface BucketFlags {
  readonly bucketUrl: string;
  readonly bucketAfterMs: number;
  readonly bucketCacheBytes: number;
  readonly bucketDeleteDelayMs: number;
  readonly bucketS3Endpoint: string;
  readonly bucketS3Region: string;
  readonly bucketS3VirtualHosted: boolean;
}

function location(text: string): string {
  if (/^[a-z][a-z0-9+]+:\//i.test(text) && !(isBucketUrl(text) && /^\w+:\/\/[\w.-]+(\/|$)/.test(text)))
    throw new Error(`must be a directory, ${bucketUrlForms}`);
  return text;
}

function endpoint(text: string): string {
  if (text !== '' && !/^https?:$/.test(URL.parse(text)?.protocol ?? ''))
    throw new Error('must be an http:// or https:// URL');
  return text;
}

export const bucketFlags: FlagsOf<BucketFlags> = {
  bucketUrl: {
    name: 'storage.bucket.url',
    group: 'Storage',
    help: `Move old blocks to ${bucketUrlForms}, or to a directory that all nodes share.`,
    value: 'location',
    initial: '',
    parse: location,
  },
  bucketAfterMs: {
    name: 'storage.bucket.after',
    group: 'Storage',
    help: 'Age at which a block moves to the bucket, counted from its end.',
    value: 'duration',
    initial: 7 * 86_400_000,
    parse: parseDuration,
  },
  bucketCacheBytes: {
    name: 'storage.bucket.cache-size',
    group: 'Storage',
    help: 'Local disk space for cached parts of blocks in the bucket, including their indexes.',
    value: 'size',
    initial: 2 * 2 ** 30,
    parse: parseByteSize,
  },
  bucketDeleteDelayMs: {
    name: 'storage.bucket.delete-delay',
    group: 'Storage',
    help: 'How long replaced and expired objects stay in the bucket. More than a day protects them from a running copy of the cluster.',
    value: 'duration',
    initial: 2 * 86_400_000,
    parse: parseDuration,
  },
  bucketS3Endpoint: {
    name: 'storage.bucket.s3.endpoint',
    group: 'Storage',
    help: 'URL of an S3-compatible server; default: $AWS_ENDPOINT_URL, or Amazon S3.',
    value: 'url',
    initial: '',
    parse: endpoint,
  },
  bucketS3Region: {
    name: 'storage.bucket.s3.region',
    group: 'Storage',
    help: 'Region of the bucket; default: $AWS_REGION, or the region of the AWS profile.',
    value: 'region',
    initial: '',
    parse: identity,
  },
  bucketS3VirtualHosted: {
    name: 'storage.bucket.s3.virtual-hosted',
    group: 'Storage',
    help: 'Put the bucket into the host name of the endpoint, not into the path.',
    initial: false,
    parse: parseSwitch,
  },
};

export function bucketSettings(flags: BucketFlags): BucketSettings | undefined {
  if (flags.bucketUrl === '') return undefined;
  return {
    location: flags.bucketUrl,
    s3: {
      endpoint: flags.bucketS3Endpoint || undefined,
      region: flags.bucketS3Region || undefined,
      isVirtualHosted: flags.bucketS3VirtualHosted || undefined,
    },
    afterMs: flags.bucketAfterMs,
    cacheBytes: flags.bucketCacheBytes,
    deleteDelayMs: flags.bucketDeleteDelayMs,
  };
}
