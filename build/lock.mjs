/** Lets one process build while others that started at the same time wait for its result. */
import { files } from '../bin/launcher.mjs';

const pollMs = 50;
const lockAgeMaxMs = 180_000;

/** Two processes may both take over an abandoned lock. That only wastes work: each bundle has its own directory. */
export async function withLock(path, run) {
  while (!tryLock(path)) {
    if (isAbandoned(path)) files.rmSync(path, { force: true });
    else await new Promise((resolve) => setTimeout(resolve, pollMs));
  }
  try {
    return await run();
  } finally {
    files.rmSync(path, { force: true });
  }
}

function tryLock(path) {
  try {
    files.writeFileSync(path, String(process.pid), { flag: 'wx' });
    return true;
  } catch (error) {
    if (error.code === 'EEXIST') return false;
    throw error;
  }
}

function isAbandoned(path) {
  try {
    const pid = Number(files.readFileSync(path, 'utf8'));
    // Signal 0 only checks that the process exists.
    if (pid > 0) process.kill(pid, 0);
    return pid === process.pid || Math.abs(Date.now() - files.statSync(path).mtimeMs) > lockAgeMaxMs;
  } catch (error) {
    return error.code !== 'ENOENT';
  }
}
