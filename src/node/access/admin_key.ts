/** A random key in the data directory. Whoever can read it may change the cluster through this node. */
import { randomBytes } from 'node:crypto';
import { existsSync, readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { errorText, type Logger } from '../../lib/base/index.ts';
import { adminKeyFile } from '../../lib/http/index.ts';

const keyBytes = 32;

/** Creates the key if it is missing or cut short. Returns an empty text on failure, because a full disk must not stop the start. */
export function ensureAdminKey(dataPath: string, log: Logger): string {
  const path = join(dataPath, adminKeyFile);
  try {
    const stored = existsSync(path) ? readFileSync(path, 'utf8').trim() : '';
    if (stored.length >= 2 * keyBytes) return stored;
    const key = randomBytes(keyBytes).toString('hex');
    writeFileSync(path, `${key}\n`, { mode: 0o600 });
    return key;
  } catch (error) {
    log.warn(
      { path, err: errorText(error) },
      'Failed to store the admin key; commands that change the cluster need --cluster.secret-file',
    );
    return '';
  }
}
