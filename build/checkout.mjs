/**
 * Keeps a checkout from running a stale build. Each bundle has its own directory, `dist/server-ID`, because a running node
 * may load parts of its bundle long after a newer one was built.
 */
import { join } from 'node:path';
import { fileURLToPath, pathToFileURL } from 'node:url';
import { files } from '../bin/launcher.mjs';
import { withLock } from './lock.mjs';

const { existsSync, mkdirSync, readdirSync, readFileSync, renameSync, rmSync, statSync, writeFileSync } =
  files;

const root = fileURLToPath(new URL('../', import.meta.url));
const dist = join(root, 'dist');
const manifest = join(dist, 'bundle.json');
const lock = join(dist, 'lock');

/** A bundle is removed once it is older than `keepMs` and not among the newest `keepCount`. */
const keepMs = 86_400_000;
const keepCount = 5;
const buildDeadlineMs = 170_000;

/** The URL of the program's entry: in an up-to-date bundle, or the source if none can be built. */
export async function programEntry() {
  // While another process builds the UI, dist/ui is incomplete.
  if (isUiStale() || existsSync(lock)) {
    await withLock(lock, () => isUiStale() && buildUi()).catch((error) =>
      warn('failed to rebuild the UI', error),
    );
  }
  try {
    const directory = currentBundle() ?? (await ensureBundle());
    return {
      url: pathToFileURL(join(directory, 'main.mjs')),
      cacheDirectory: join(directory, 'compile-cache'),
    };
  } catch (error) {
    warn('running from source, because the bundle could not be built', error);
    return { url: pathToFileURL(join(root, 'src/cli/main.ts')) };
  }
}

/** The native binaries of esbuild and Vite are optional dependencies, which `npm ci --omit=optional` leaves out. */
export const lacksBuildTools = ({ message }) =>
  /is needed by esbuild|Cannot find native binding|Cannot find module '[^']*lightningcss\./.test(message);

export function warn(text, error) {
  const reason = lacksBuildTools(error)
    ? 'the build tools need optional dependencies; run "npm ci" without --omit=optional'
    : error.message;
  process.stderr.write(`torchring: ${text}: ${reason}\n`);
}

/** Resolves with the directory of an up-to-date bundle. */
export async function ensureBundle() {
  mkdirSync(dist, { recursive: true });
  return withLock(lock, () => currentBundle() ?? buildBundle());
}

function currentBundle() {
  try {
    const { name, inputs } = JSON.parse(readFileSync(manifest, 'utf8'));
    return existsSync(join(dist, name)) && inputs.every(isUnchanged) ? join(dist, name) : undefined;
  } catch {
    return undefined;
  }
}

/** Container images keep whole seconds only. */
function isUnchanged([path, size, changedMs]) {
  const now = statSync(join(root, path));
  const wasMs = now.mtimeMs % 1000 === 0 ? Math.floor(changedMs / 1000) * 1000 : changedMs;
  return now.size === size && now.mtimeMs === wasMs;
}

async function buildBundle() {
  const { execFileSync } = await import('node:child_process');
  const name = `server-${Date.now()}-${process.pid}`;
  // In its own process, so that a node does not keep the bundler in memory.
  const options = { stdio: 'pipe', timeout: buildDeadlineMs };
  const inputs = JSON.parse(execFileSync(process.execPath, [join(root, 'build/bundle.mjs'), name], options));
  const unfinished = join(dist, name, 'bundle.json');
  writeFileSync(unfinished, JSON.stringify({ name, inputs }));
  renameSync(unfinished, manifest);
  removeOldBundles();
  return join(dist, name);
}

function removeOldBundles() {
  const names = readdirSync(dist).filter((name) => name.startsWith('server-'));
  for (const name of names.sort().slice(0, -keepCount)) {
    if (Number(name.split('-')[1]) < Date.now() - keepMs)
      rmSync(join(dist, name), { recursive: true, force: true });
  }
}

/** A UI that was never built is not stale: a node starts without one. */
function isUiStale() {
  try {
    const builtMs = statSync(join(dist, 'ui/index.html')).mtimeMs;
    return ['ui', 'src/server/dashboards'].some((folder) =>
      readdirSync(join(root, folder), { recursive: true }).some(
        (name) => !name.startsWith('node_modules') && statSync(join(root, folder, name)).mtimeMs > builtMs,
      ),
    );
  } catch {
    return false;
  }
}

export async function buildUi() {
  const { exec } = await import('node:child_process');
  process.stderr.write('torchring: building the UI\n');
  await new Promise((resolve, reject) =>
    exec('npm run build:ui', { cwd: root, timeout: buildDeadlineMs }, (error) =>
      error ? reject(error) : resolve(),
    ),
  );
}
