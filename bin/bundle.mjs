/**
 * Torchring and the packages it needs as a few files, so that a thread loads a dozen modules and not a thousand: a start
 * takes a sixth less CPU, and a node 10 MB less memory. Made by the first start of an installation, and again by the first
 * after a source has changed; nobody has to build anything. Where it can't be made or kept, Node runs the sources.
 *
 * It lies with the installation: a node may load parts of its program weeks after it began.
 */
import { isBuiltin } from 'node:module';
import { dirname, join, relative, resolve } from 'node:path';
import { fileURLToPath, pathToFileURL } from 'node:url';
import { files } from './launcher.mjs';

const { mkdirSync, readdirSync, readFileSync, renameSync, rmSync, statSync, writeFileSync } = files;

const root = fileURLToPath(new URL('../', import.meta.url));
const packages = join(root, 'node_modules');
const folder = join(packages, '.cache/torchring');
const manifest = join(folder, 'bundle.json');

/** Where threads begin, by the names that they get. */
const entries = {
  main: 'src/cli/main.ts',
  worker_main: 'src/node/worker/worker_main.ts',
  password_thread: 'src/web/password_thread.ts',
};
/** They look for files of theirs beside their code. */
const packagesLeftOut = new Set(['classic-level', '@nxtedition/rocksdb']);

const buildDeadlineMs = 30_000;
/** A program that was replaced may run on for so long before its files go. */
const keepMs = 86_400_000;

/** The URL of the program's entry: in the bundle, or else the source. `isNew`: the bundle was just made. */
export async function programEntry() {
  const known = currentBundle();
  const name = known ?? (await makeBundle());
  const path = name === undefined ? join(root, entries.main) : join(folder, name, 'main.mjs');
  return { url: pathToFileURL(path).href, isNew: name !== known };
}

/** The bundle's folder, if everything that it was made of is what it was. */
function currentBundle() {
  try {
    const { name, inputs } = JSON.parse(readFileSync(manifest, 'utf8'));
    return inputs.every(isUnchanged) ? name : undefined;
  } catch {
    return undefined;
  }
}

/** Images of containers keep whole seconds only. */
function isUnchanged([path, size, changedMs]) {
  const now = statSync(join(root, path));
  const wasMs = now.mtimeMs % 1000 === 0 ? Math.floor(changedMs / 1000) * 1000 : changedMs;
  return now.size === size && now.mtimeMs === wasMs;
}

/** Resolves with the name of a new bundle's folder; undefined where there can't be one. */
async function makeBundle() {
  const name = `${Date.now()}-${process.pid}`;
  try {
    mkdirSync(join(folder, name), { recursive: true });
  } catch {
    // The installation belongs to somebody else.
    return undefined;
  }
  try {
    const inputs = await build(join(folder, name));
    const unfinished = join(folder, name, 'bundle.json');
    writeFileSync(unfinished, JSON.stringify({ name, inputs }));
    renameSync(unfinished, manifest);
    removeOld(name);
    return name;
  } catch (error) {
    rmSync(join(folder, name), { recursive: true, force: true });
    process.stderr.write(`torchring: starts from its sources, which takes longer: ${error.message}\n`);
    return undefined;
  }
}

/** Resolves with what the bundle was made of: path, bytes and time of change of each file. */
async function build(outdir) {
  const esbuild = await import('esbuild');
  const seen = new Map();
  // npm writes it whenever it changes a package.
  note(join(packages, '.package-lock.json'), seen);
  note(fileURLToPath(import.meta.url), seen);
  const building = esbuild.build({
    absWorkingDir: root,
    entryPoints: Object.entries(entries).map(([out, path]) => ({ in: path, out })),
    outdir,
    outExtension: { '.js': '.mjs' },
    bundle: true,
    splitting: true,
    format: 'esm',
    platform: 'node',
    target: 'node24',
    legalComments: 'none',
    minifyWhitespace: true,
    lineLimit: 120,
    logLevel: 'silent',
    banner: {
      js: `import { createRequire as requireOf } from 'node:module'; const require = requireOf(${JSON.stringify(pathToFileURL(join(root, 'package.json')).href)});`,
    },
    plugins: [{ name: 'torchring', setup: (given) => setUp(given, seen) }],
  });
  let timer;
  const late = new Promise((_, reject) => {
    timer = setTimeout(
      () => reject(new Error(`bundling took more than ${buildDeadlineMs} ms`)),
      buildDeadlineMs,
    );
  });
  try {
    await Promise.race([building, late]);
  } finally {
    clearTimeout(timer);
    await esbuild.stop();
  }
  return Array.from(seen, ([path, state]) => [path, ...state]);
}

/** How sources are found and read; `seen` gets each with its size and its time of change. */
function setUp(building, seen) {
  building.onResolve({ filter: /./ }, ({ path, kind }) => {
    if (!isBuiltin(path)) return undefined;
    return kind === 'import-statement' ? { path, namespace: 'builtin' } : { path, external: true };
  });
  building.onLoad({ filter: /./, namespace: 'builtin' }, ({ path }) => ({ contents: lateBuiltin(path) }));
  building.onResolve({ filter: /^[^./]/ }, async ({ path, kind, importer, resolveDir, pluginData }) => {
    const name = path
      .split('/')
      .slice(0, path.startsWith('@') ? 2 : 1)
      .join('/');
    if (pluginData === packages) return undefined;
    if (!packagesLeftOut.has(name)) {
      if (kind !== 'dynamic-import' || importer.includes(packages)) return undefined;
      return {
        errors: [{ text: `${path}: a package that comes late needs a module that names what it exports` }],
      };
    }
    const found = await building.resolve(path, { kind, resolveDir, pluginData: packages });
    // An optional one that is not there.
    if (found.errors.length > 0) return { path, external: true };
    return { path: kind === 'require-call' ? found.path : pathToFileURL(found.path).href, external: true };
  });
  // An index only re-exports, so a thread loads the files whose names it uses and not the whole module.
  building.onResolve({ filter: /^\..*\/index\.ts$/ }, ({ path, resolveDir }) => ({
    path: resolve(resolveDir, path),
    sideEffects: false,
  }));
  building.onLoad({ filter: /\.ts$/ }, ({ path }) => {
    note(path, seen);
    return { loader: 'ts', contents: withPlaces(readFileSync(path, 'utf8'), path) };
  });
}

/**
 * One of Node's own modules that is loaded when something of it is used first. An import would load it into each thread, and run
 * all of its getters, which bring streams, WebCrypto and more.
 */
function lateBuiltin(path) {
  const load = `process.getBuiltinModule(${JSON.stringify(path)})`;
  const found = process.getBuiltinModule(path);
  if (typeof found === 'function') return `module.exports = ${load};`;
  const members = Object.keys(found).map((name) => `get ${name}() { return load().${name}; }`);
  return `let loaded; const load = () => (loaded ??= ${load}); module.exports = { ${members.join(', ')} };`;
}

function note(path, seen) {
  const { size, mtimeMs } = statSync(path);
  seen.set(relative(root, path), [size, mtimeMs]);
}

/** Threads begin in the bundle; whatever else a source finds by its own place is found by that of the source. */
function withPlaces(text, path) {
  const outOf = (name) =>
    Object.keys(entries).find((out) => join(root, entries[out]) === resolve(dirname(path), name));
  return text
    .replaceAll(/new URL\('([^']+)', import\.meta\.url\)/g, (whole, name) => {
      const out = outOf(name);
      return out === undefined ? whole : `new URL('./${out}.mjs', import.meta.here)`;
    })
    .replaceAll('import.meta.url', JSON.stringify(pathToFileURL(path).href))
    .replaceAll('import.meta.here', 'import.meta.url');
}

/** Removes what was replaced long ago. */
function removeOld(current) {
  for (const name of readdirSync(folder)) {
    const madeMs = Number.parseInt(name, 10);
    if (name !== current && madeMs < Date.now() - keepMs)
      rmSync(join(folder, name), { recursive: true, force: true });
  }
}
