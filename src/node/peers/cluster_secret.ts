/** The secret that the nodes of a cluster share. */
import { readFileSync } from 'node:fs';
import { ClusterOptionError } from '../../lib/rpc/index.ts';
import type { ClusterFlags } from '../flags/cluster_flags.ts';

/** For a pod whose volumes an operator manages. It is not a flag, because the API shows the flags. */
export const secretVariable = 'TORCHRING_CLUSTER_SECRET';

/**
 * Reads `file` or, if that is empty, the variable. Returns an empty text for a cluster without a secret. Throws
 * ClusterOptionError if the secret is set but empty, which would admit anyone.
 */
export function readSecret(file: string, environment: NodeJS.ProcessEnv = process.env): string {
  const secret = (file === '' ? environment[secretVariable] : readFileSync(file, 'utf8'))?.trim();
  if (secret === '')
    throw new ClusterOptionError(
      `${file === '' ? secretVariable : `--cluster.secret-file: ${file}`} is empty`,
    );
  return secret ?? '';
}

/** Whether the node's cluster ports must stay off the network. */
export const isLoopbackOnly = (flags: ClusterFlags, secret: string): boolean =>
  secret === '' && flags.clusterTlsCertFile === '' && !flags.clusterInsecure;
