/** The secret that the nodes of a cluster share. */
import { readFileSync } from 'node:fs';
import { ClusterOptionError } from '../../rpc/index.ts';

/** `file`: empty for a cluster without one. Throws ClusterOptionError when it has none, as that would let everybody in. */
export function readSecret(file: string): string {
  if (file === '') return '';
  const secret = readFileSync(file, 'utf8').trim();
  if (secret === '') throw new ClusterOptionError(`--cluster.secret-file: ${file} is empty`);
  return secret;
}
