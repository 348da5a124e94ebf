/** The secret of a local cluster: generated at the first start and kept with the data. */
import { randomBytes } from 'node:crypto';
import { existsSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';

export const generatedSecretFile = (dataPath: string): string => join(dataPath, 'cluster.secret');

export function ensureSecretFile(dataPath: string): void {
  const path = generatedSecretFile(dataPath);
  if (!existsSync(path))
    writeFileSync(path, `${randomBytes(32).toString('hex')}\n`, { mode: 0o600, flush: true });
}
