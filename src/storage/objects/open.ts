/** Opens the location that a user names. */
import type { Clock } from '../../lib/base/index.ts';
import type { Bucket } from './object_store.ts';
import type { S3Options } from './s3_store.ts';

/** Undefined if `location` is a path. The bucket is to be closed. */
export async function openBucket(location: string, s3: S3Options, clock: Clock): Promise<Bucket | undefined> {
  if (location.startsWith('s3://')) {
    const { openS3Store } = await import('./s3_store.ts');
    return openS3Store(location, s3, clock);
  }
  if (location === '' || /^[a-z][a-z0-9+]+:\//i.test(location))
    throw new Error(`"${location}" is neither a directory nor s3://BUCKET/PREFIX`);
  if (Object.values(s3).some((value) => value !== undefined))
    throw new Error(`the --s3 options need a location of the form s3://BUCKET/PREFIX, not ${location}`);
  return undefined;
}
