/** The keys with which a command signs a request that changes the cluster. */
import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import { errorText } from '../../lib/base/index.ts';
import { adminKeyFile } from '../../lib/http/index.ts';

export const secretFileOption = [
  '--cluster.secret-file <path>',
  "The cluster secret, which signs the requests; not needed on the node's machine.",
] as const;

/** `keyDirectory` is the header of the node's refusal. Throws if `secretFile` is given and cannot be read. */
export function signingKeys(secretFile: string | undefined, keyDirectory: string): string[] {
  const { TORCHRING_CLUSTER_SECRET_FILE: file, TORCHRING_CLUSTER_SECRET: secret = '' } = process.env;
  const keys =
    secretFile === undefined
      ? [
          file ? ifReadable(() => file) : secret,
          ifReadable(() => join(decodeURIComponent(keyDirectory), adminKeyFile)),
        ]
      : [readGiven(secretFile)];
  return keys.map((key) => key.trim()).filter((key) => key !== '');
}

function readGiven(file: string): string {
  try {
    return readFileSync(file, 'utf8');
  } catch (cause) {
    throw new Error(`--cluster.secret-file: ${errorText(cause)}`, { cause });
  }
}

function ifReadable(path: () => string): string {
  try {
    return readFileSync(path(), 'utf8');
  } catch {
    // The node's refusal names the remedies.
    return '';
  }
}
