/**
 * Bundles the server, so that a thread loads a few dozen modules instead of a thousand.
 * `node build/bundle.mjs NAME` writes dist/NAME and prints the path, size and modification time of each input as JSON.
 */
import { readFileSync, statSync } from 'node:fs';
import { isBuiltin } from 'node:module';
import { dirname, isAbsolute, join, relative, resolve, sep } from 'node:path';
import { fileURLToPath } from 'node:url';
import { build } from 'esbuild';
import { directImports } from './direct_imports.mjs';

const root = fileURLToPath(new URL('../', import.meta.url));

/** The entry points of threads, by output name. */
const entries = {
  main: 'src/cli/main.ts',
  worker_main: 'src/node/worker/worker_main.ts',
  password_thread: 'src/server/web/password_thread.ts',
};

/**
 * The packages that a typical node loads, bundled with their dependencies. All others stay in node_modules, which keeps
 * native addons working and rebuilds fast.
 */
const bundledPackages = new Set([
  '@bufbuild/protobuf',
  '@grpc/grpc-js',
  'commander',
  'fastify',
  'hashring',
  'pino',
  'yaml',
]);

async function bundle(name) {
  const inputs = new Map();
  // npm rewrites this file whenever it changes a package.
  recordInput(join(root, 'node_modules/.package-lock.json'), inputs);
  for (const file of ['bundle.mjs', 'direct_imports.mjs']) recordInput(join(root, 'build', file), inputs);
  await build({
    absWorkingDir: root,
    entryPoints: Object.entries(entries).map(([out, path]) => ({ in: path, out })),
    outdir: join(root, 'dist', name),
    outExtension: { '.js': '.mjs' },
    bundle: true,
    splitting: true,
    format: 'esm',
    platform: 'node',
    target: 'node24',
    legalComments: 'external',
    sourcemap: true,
    sourcesContent: false,
    minifyWhitespace: true,
    lineLimit: 120,
    logLevel: 'silent',
    banner: {
      js: "import { createRequire as requireOf } from 'node:module'; const require = requireOf(import.meta.url);",
    },
    plugins: [{ name: 'torchring', setup: (plugin) => setUp(plugin, inputs) }],
  });
  return Array.from(inputs, ([path, state]) => [path, ...state]);
}

const isDependency = (path) => relative(root, path).split(sep).includes('node_modules');

function setUp(plugin, inputs) {
  plugin.onResolve({ filter: /^[^./]/ }, ({ path, kind, importer }) => {
    if (isAbsolute(path)) return undefined;
    if (isBuiltin(path))
      return kind === 'import-statement' ? { path, namespace: 'builtin' } : { path, external: true };
    if (kind === 'entry-point' || isDependency(importer)) return undefined;
    const [name] = /^(@[^/]+\/)?[^/]+/.exec(path);
    if (!bundledPackages.has(name)) return { path, external: true };
    if (kind !== 'dynamic-import') return undefined;
    // A CommonJS package would lose its named exports.
    return { errors: [{ text: `to load ${path} lazily, import a module that re-exports it` }] };
  });
  plugin.onLoad({ filter: /./, namespace: 'builtin' }, ({ path }) => ({ contents: lateBuiltin(path) }));
  const read = (path) => {
    recordInput(path, inputs);
    return readFileSync(path, 'utf8');
  };
  const skipIndexes = directImports(read);
  plugin.onLoad({ filter: /\.(ts|mjs|json)$/ }, ({ path }) => {
    if (isDependency(path)) return undefined;
    return { loader: 'default', contents: relocate(skipIndexes(read(path), path), path) };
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

function recordInput(path, inputs) {
  const stats = statSync(path, { throwIfNoEntry: false });
  if (stats !== undefined) inputs.set(relative(root, path), [stats.size, stats.mtimeMs]);
}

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
