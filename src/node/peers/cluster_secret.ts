/** The secret that the nodes of a cluster share. */
import { readFileSync } from 'node:fs';
import { ClusterOptionError } from '../../lib/rpc/index.ts';

/**
 * `file` is empty for a cluster without a secret. Throws ClusterOptionError if the file is empty, which would admit
 * anyone.
 */
export function readSecret(file: string): string {
  if (file === '') return '';
  const secret = readFileSync(file, 'utf8').trim();
  if (secret === '') throw new ClusterOptionError(`--cluster.secret-file: ${file} is empty`);
  return secret;
}
