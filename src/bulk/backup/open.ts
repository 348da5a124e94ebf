import type { Clock } from '../../lib/base/index.ts';
import { DirectoryStore, openBucket, type S3Options } from '../../storage/objects/index.ts';
import { Repository } from './repository.ts';

/** `location` is a directory or the URL of a bucket. The repository's store is to be closed. */
export async function openRepository(location: string, s3: S3Options, clock: Clock): Promise<Repository> {
  return new Repository((await openBucket(location, s3, clock)) ?? new DirectoryStore(location));
}
