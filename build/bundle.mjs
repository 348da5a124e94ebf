/**
 * Bundles the server and its libraries, so that a thread loads a few dozen modules instead of a thousand.
 * `node build/bundle.mjs NAME` writes dist/NAME and prints the path, size and modification time of each input as JSON.
 */
import { readFileSync, statSync, writeFileSync } from 'node:fs';
import { isBuiltin } from 'node:module';
import { dirname, isAbsolute, join, relative, resolve, sep } from 'node:path';
import { fileURLToPath } from 'node:url';
import { build } from 'esbuild';
import { restoreConstants } from './constants.mjs';
import { directImports } from './direct_imports.mjs';
import { installedPackages, nativePackages, packagesOf, requiredPackages } from './packages.mjs';

const root = fileURLToPath(new URL('../', import.meta.url));

/** The entry points of threads, by output name. */
const entries = {
  main: 'src/cli/main.ts',
  worker_main: 'src/node/worker/worker_main.ts',
  password_thread: 'src/server/web/password_thread.ts',
  takeover_thread: 'src/services/takeover/thread/takeover_thread.ts',
};

async function bundle(name) {
  const inputs = new Map();
  // npm rewrites this file whenever it changes a package.
  recordInput(join(root, 'node_modules/.package-lock.json'), inputs);
  for (const file of ['bundle.mjs', 'constants.mjs', 'direct_imports.mjs', 'packages.mjs'])
    recordInput(join(root, 'build', file), inputs);
  const { metafile } = await build({
    absWorkingDir: root,
    entryPoints: Object.entries(entries).map(([out, path]) => ({ in: path, out })),
    outdir: join(root, 'dist', name),
    outExtension: { '.js': '.mjs' },
    bundle: true,
    splitting: true,
    format: 'esm',
    platform: 'node',
    // Without esbuild's `module` condition, a library resolves to the files that Node.js would run.
    conditions: [],
    target: 'node26',
    legalComments: 'external',
    sourcemap: true,
    sourcesContent: false,
    minifyWhitespace: true,
    lineLimit: 120,
    metafile: true,
    logLevel: 'silent',
    banner: {
      js: "import { createRequire as requireOf } from 'node:module'; const require = requireOf(import.meta.url);",
    },
    plugins: [{ name: 'torchring', setup: (plugin) => setUp(plugin, inputs) }],
  });
  for (const { entryPoint } of Object.values(metafile.outputs)) {
    if (metafile.inputs[entryPoint]?.format === 'cjs')
      throw new Error(
        `${entryPoint} is imported lazily by a relative path, and would lose its named exports`,
      );
  }
  for (const file of Object.keys(metafile.outputs))
    if (file.endsWith('.mjs'))
      restoreConstants(join(root, file), (path) => path.endsWith('.ts') && !isDependency(path));
  writeFileSync(join(root, 'dist', name, 'packages.json'), JSON.stringify(packagesOf(metafile)));
  return Array.from(inputs, ([path, state]) => [path, ...state]);
}

const isDependency = (path) => relative(root, path).split(sep).includes('node_modules');

const externalPackages = new Set([...nativePackages, ...installedPackages]);

function resolveImport({ path, kind, importer, namespace, resolveDir }) {
  if (kind === 'entry-point' || namespace === 'lazy' || isAbsolute(path)) return undefined;
  const isOwn = !isDependency(importer);
  if (isBuiltin(path))
    return isOwn && kind === 'import-statement' ? { path, namespace: 'builtin' } : { path, external: true };
  if (externalPackages.has(path) || (isOwn && kind === 'require-call' && requiredPackages.includes(path)))
    return { path, external: true };
  if (kind !== 'dynamic-import') return undefined;
  // The chunk of a CommonJS module has no named exports, so a wrapper exports `then`: `import()` then
  // resolves with the value that `then` passes on.
  const name = `${relative(root, resolveDir)}/${path}.mjs`;
  return { path: name, namespace: 'lazy', pluginData: { path, resolveDir } };
}

function setUp(plugin, inputs) {
  plugin.onResolve({ filter: /^[^./]/ }, resolveImport);
  plugin.onLoad({ filter: /./, namespace: 'lazy' }, ({ pluginData: { path, resolveDir } }) => ({
    contents: `import * as library from ${JSON.stringify(path)}; export const then = (resolve) => resolve(library);`,
    resolveDir,
  }));
  plugin.onLoad({ filter: /./, namespace: 'builtin' }, ({ path }) => ({ contents: lateBuiltin(path) }));
  const read = (path) => {
    recordInput(path, inputs);
    return readFileSync(path, 'utf8');
  };
  const skipIndexes = directImports(read);
  plugin.onLoad({ filter: /\.(ts|mjs|json)$/ }, ({ path }) => {
    if (isDependency(path)) return undefined;
    return { loader: 'default', contents: relocate(plainRequire(skipIndexes(read(path), path)), path) };
  });
}

/**
 * Returns a stub that loads a built-in module of Node.js on first use. An import would load it into each
 * thread and run all of its getters, which pull in streams, WebCrypto and more.
 */
function lateBuiltin(path) {
  const load = `process.getBuiltinModule(${JSON.stringify(path)})`;
  const found = process.getBuiltinModule(path);
  if (typeof found === 'function') return `module.exports = ${load};`;
  const members = Object.keys(found).map((name) => `get ${name}() { return load().${name}; }`);
  return `let loaded; const load = () => (loaded ??= ${load}); module.exports = { ${members.join(', ')} };`;
}

function recordInput(path, inputs) {
  const stats = statSync(path, { throwIfNoEntry: false });
  if (stats !== undefined) inputs.set(relative(root, path), [stats.size, stats.mtimeMs]);
}

/** esbuild follows only calls of the global `require`. */
const plainRequire = (text) =>
  text
    .replace('const require = createRequire(import.meta.url);', '')
    .replaceAll('createRequire(import.meta.url)', 'require');

/** Points thread entries into the bundle. Any other `import.meta.url` keeps meaning the source's place in the package. */
function relocate(text, path) {
  const source = JSON.stringify(`../../${relative(root, path).replaceAll(sep, '/')}`);
  return text.replaceAll(/new URL\('([^']+\.ts)', import\.meta\.url\)|import\.meta\.\w+/g, (whole, file) => {
    if (whole === 'import.meta.url') return `new URL(${source}, import.meta.url).href`;
    if (file === undefined) throw new Error(`${path}: use import.meta.url instead of ${whole}`);
    const out = Object.keys(entries).find(
      (name) => join(root, entries[name]) === resolve(dirname(path), file),
    );
    if (out === undefined) throw new Error(`${path}: add ${file} to the entries in build/bundle.mjs`);
    return `new URL('./${out}.mjs', import.meta.url)`;
  });
}

try {
  process.stdout.write(JSON.stringify(await bundle(process.argv[2])));
} catch (error) {
  process.stderr.write(error.message);
  process.exitCode = 1;
}
