/** Opens the location that a user names. The client of each cloud is loaded on first use. */
import type { Clock } from '../../lib/base/index.ts';
import type { Bucket } from './object_store.ts';
import { type Driver, limitsOf, type Place, RemoteStore } from './remote_store.ts';
import type { S3Options } from './s3_driver.ts';

export const bucketUrlForms = 's3://BUCKET/PREFIX, gs://BUCKET/PREFIX or azblob://CONTAINER/PREFIX';

export const isBucketUrl = (location: string): boolean => /^(s3|gs|azblob):\/\//.test(location);

/** Undefined for a path. Throws for a URL that names no bucket. */
function parseLocation(location: string): Place | undefined {
  if (location !== '' && !/^[a-z][a-z0-9+]+:\//i.test(location)) return undefined;
  const [scheme = '', , name = '', ...folders] = location.split('/');
  if (
    !isBucketUrl(location) ||
    !/^[\w.-]+$/.test(name) ||
    [name, ...folders].some((one) => /^\.\.?$/.test(one))
  )
    throw new Error(`"${location}" is neither a directory nor ${bucketUrlForms}`);
  const prefix = folders.map((folder) => (folder === '' ? '' : `${folder}/`)).join('');
  return { location, scheme: scheme.slice(0, -1), name, prefix };
}

export interface BucketOptions extends S3Options {
  /** For a caller that retries, limits concurrent requests and detects truncated objects by itself. */
  readonly isUnmanaged?: boolean | undefined;
}

/** Undefined if `location` is a path. The caller must close the bucket. */
export async function openBucket(
  location: string,
  { isUnmanaged = false, ...s3 }: BucketOptions,
  clock: Clock,
): Promise<Bucket | undefined> {
  const place = parseLocation(location);
  if (place?.scheme !== 's3' && Object.values(s3).some((value) => value !== undefined))
    throw new Error(`the --s3 options need a location of the form s3://BUCKET/PREFIX, not ${location}`);
  if (place === undefined) return undefined;
  const { scheme, name } = place;
  const limits = limitsOf(isUnmanaged);
  let driver: Driver;
  if (scheme === 'gs') driver = await (await import('./google_driver.ts')).openGoogleDriver(name, limits);
  else if (scheme === 'azblob')
    driver = await (await import('./azure_driver.ts')).openAzureDriver(name, limits, clock);
  else driver = await (await import('./s3_driver.ts')).openS3Driver(name, s3, limits, clock);
  return new RemoteStore(place, driver, clock, isUnmanaged);
}
