/** V8's compile cache speeds up a start. Its contents are executed, so it must be in a directory that no other user can write. */
import nodeModule from 'node:module';
import { homedir } from 'node:os';
import { isAbsolute, join } from 'node:path';
import { files } from './launcher.mjs';

/** Uses NODE_COMPILE_CACHE if set, else `directory`, else the user's cache. Runs without a cache if that is not private. */
export function enablePrivateCompileCache(directory) {
  if (process.env.NODE_COMPILE_CACHE !== undefined) return;
  try {
    const path = directory ?? join(process.env.XDG_CACHE_HOME || join(homedir(), '.cache'), 'torchring');
    if (!isAbsolute(path)) return;
    files.mkdirSync(path, { recursive: true, mode: 0o700 });
    const { uid, mode } = files.lstatSync(path);
    if (process.platform !== 'win32' && (uid !== process.getuid() || (mode & 0o077) !== 0)) return;
    // Worker threads find the cache through the environment.
    process.env.NODE_COMPILE_CACHE = path;
    nodeModule.enableCompileCache(path);
  } catch {
    // There is no writable home directory.
  }
}
