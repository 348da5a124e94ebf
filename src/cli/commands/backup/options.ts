/** What `torchring backup` and `torchring restore` share: the location, its options and the wording of sizes. */

import type { Command } from 'commander';
import {
  blocksOf,
  type Manifest,
  openRepository,
  type Reporter,
  type Repository,
  totalOf,
} from '../../../bulk/backup/index.ts';
import { counted, type Progress, shownBytes } from '../../../bulk/migrate/index.ts';
import { systemClock } from '../../../lib/base/index.ts';
import { bucketUrlForms, type S3Options } from '../../../storage/objects/index.ts';
import { documentKinds, documentsOf } from '../../../storage/transfer/index.ts';

export interface LocationValues {
  readonly 's3.endpoint'?: string;
  readonly 's3.region'?: string;
  readonly 's3.virtualHosted'?: boolean;
}

export const backupOption = ['--backup <name>', 'The backup to use; default: the newest.'] as const;

export function addLocation(command: Command): Command {
  return addS3Options(command.argument('<location>', `a directory on this machine, ${bucketUrlForms}`));
}

export function addS3Options(command: Command): Command {
  return command
    .option(
      '--s3.endpoint <url>',
      'URL of an S3-compatible server; default: $AWS_ENDPOINT_URL, or Amazon S3.',
    )
    .option('--s3.region <region>', 'Default: $AWS_REGION, or the region of the AWS profile.')
    .option('--s3.virtual-hosted', 'Put the bucket into the host name of --s3.endpoint, not into the path.');
}

export function s3OptionsOf(values: LocationValues): S3Options {
  const { 's3.endpoint': endpoint, 's3.region': region, 's3.virtualHosted': isVirtualHosted } = values;
  return { endpoint, region, isVirtualHosted };
}

export async function withRepository<T>(
  location: string,
  values: LocationValues,
  work: (repository: Repository) => Promise<T>,
): Promise<T> {
  const repository = await openRepository(location, s3OptionsOf(values), systemClock);
  try {
    return await work(repository);
  } finally {
    await repository.store.close();
  }
}

export function reporterOf(progress: Progress, label: string): Reporter {
  let hasBegun = false;
  return {
    progress(done, total) {
      if (!hasBegun) progress.begin(label, total, done);
      hasBegun = true;
      progress.update(done);
    },
    warn: (message) => progress.say(message),
  };
}

export function contentsOf(manifest: Manifest): string {
  const { samples, bytes } = totalOf(blocksOf(manifest));
  return [
    `${counted(samples, 'sample')} in ${shownBytes(bytes)}`,
    counted(manifest.silences.length, 'silence'),
    counted(manifest.pushedGroups.length, 'pushed group'),
    ...documentKinds.flatMap(({ field, noun }) => {
      const { length } = documentsOf(manifest, field);
      return length > 0 ? counted(length, noun) : [];
    }),
  ].join(', ');
}
