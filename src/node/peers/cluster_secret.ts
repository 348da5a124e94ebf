/** The secret that the nodes of a cluster share, and the one that it replaces. */
import { readFileSync } from 'node:fs';
import { type ClusterIdentity, ClusterOptionError } from '../../lib/rpc/index.ts';
import type { ClusterFlags } from '../flags/cluster_flags.ts';

/** For a pod whose volumes an operator manages. They are not flags, because the API shows the flags. */
const secretVariable = 'TORCHRING_CLUSTER_SECRET';
const previousVariable = 'TORCHRING_CLUSTER_PREVIOUS_SECRET';

type SecretFlags = Pick<ClusterFlags, 'clusterSecretFile' | 'clusterPreviousSecretFile' | 'clusterInsecure'>;

/**
 * Reads each from its file or else its variable. The secret of a cluster without one is empty. Throws
 * ClusterOptionError if a secret is set but empty, which would admit anyone. With --cluster.insecure, an empty previous
 * one is how a cluster gets its first secret.
 */
export function readSecrets(
  { clusterSecretFile: file, clusterPreviousSecretFile: previousFile, clusterInsecure }: SecretFlags,
  environment: NodeJS.ProcessEnv = process.env,
): Pick<ClusterIdentity, 'secret' | 'previousSecret'> {
  const read = (path: string, variable: string): string | undefined =>
    (path === '' ? environment[variable] : readFileSync(path, 'utf8'))?.trim();
  const secret = read(file, secretVariable);
  if (secret === '')
    throw new ClusterOptionError(
      `${file === '' ? secretVariable : `--cluster.secret-file: ${file}`} is empty`,
    );
  const previousSecret = read(previousFile, previousVariable);
  if (previousSecret === undefined) return { secret: secret ?? '' };
  const source = previousFile === '' ? previousVariable : `--cluster.previous-secret-file: ${previousFile}`;
  if (secret === undefined)
    throw new ClusterOptionError(
      `${source} needs a new secret in --cluster.secret-file or ${secretVariable}`,
    );
  if (previousSecret === '' && !clusterInsecure)
    throw new ClusterOptionError(
      `${source} is empty; to admit nodes without a secret, also set --cluster.insecure`,
    );
  return { secret, previousSecret };
}

/** Whether the node's cluster ports must stay off the network. */
export const isLoopbackOnly = (flags: ClusterFlags, secret: string): boolean =>
  secret === '' && flags.clusterTlsCertFile === '' && !flags.clusterInsecure;
