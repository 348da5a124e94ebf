/** Tells the user where `torchring backup` writes, if that is probably not what was meant. */
import { existsSync, realpathSync } from 'node:fs';
import { basename, dirname, join, resolve } from 'node:path';
import type { Command } from 'commander';
import { isBucketUrl } from '../../../storage/objects/index.ts';
import { ApiClient, type QueriedNode } from '../../client/api_client.ts';
import { refuseSubcommand } from '../../suggesting_command.ts';

const deadlineMs = 10_000;

/**
 * `create` is the default command, so a misspelled command reads as a location. Refuses one that is followed by a location, and
 * returns a note for one that is not.
 */
export function checkFirstWord(backup: Command): string | undefined {
  const [word = '', next = '-'] = backup.args;
  const names = backup.commands.map((command) => command.name());
  if (!/^[a-z]+$/.test(word) || [...names, 'help'].includes(word)) return undefined;
  if (!next.startsWith('-')) refuseSubcommand(backup);
  if (existsSync(word)) return undefined;
  return `Creating a backup in the new directory ./${word}, because "${word}" is not a command (${names.join(', ')})`;
}

/** Undefined also if the node does not tell its flags: the backup does not depend on them. */
export async function sharedBucketWarning(location: string, node: QueriedNode): Promise<string | undefined> {
  const client = await ApiClient.open(node);
  const response = await client.ask('GET', 'status/flags', deadlineMs).catch(() => undefined);
  await client.close();
  const bucket = (response?.json as { data?: Record<string, string> } | undefined)?.data?.[
    'storage.bucket.url'
  ];
  if (!bucket || !isWithin(location, bucket)) return undefined;
  return `Warning: ${location} is within the cluster's --storage.bucket.url (${bucket}). If that is lost, so are the old blocks and their backup. Back up to another location`;
}

export const isWithin = (location: string, outer: string): boolean =>
  canonical(location).startsWith(canonical(outer));

/** Ends with a slash. */
const canonical = (location: string): string =>
  `${isBucketUrl(location) ? location : realPath(resolve(location))}/`.replaceAll(/\/+/g, '/');

/** The end of the path need not exist. */
function realPath(path: string): string {
  if (existsSync(path)) return realpathSync(path);
  return dirname(path) === path ? path : join(realPath(dirname(path)), basename(path));
}
