/** Writes dist/server: the bundle, with all else that it needs to run without this checkout's node_modules. */
import { cpSync, existsSync, readdirSync, readFileSync, rmSync, statSync, writeFileSync } from 'node:fs';
import { createRequire } from 'node:module';
import { basename, join } from 'node:path';
import { fileURLToPath } from 'node:url';
import { build } from 'esbuild';
import { ensureBundle } from './checkout.mjs';
import { licensesOf } from './licenses.mjs';
import { installedPackages, nativePackages, packagesOf, requiredPackages } from './packages.mjs';

export const root = fileURLToPath(new URL('../', import.meta.url));

/** Copies a package into `modules` as one file, beside its native binaries. Resolves with the directories of the packages in it. */
export async function vendor(name, modules) {
  const [from, to] = [join(root, 'node_modules', name), join(modules, name)];
  const { metafile } = await build({
    absWorkingDir: root,
    entryPoints: [createRequire(import.meta.url).resolve(name)],
    outfile: join(to, 'index.js'),
    bundle: true,
    format: 'cjs',
    platform: 'node',
    minifyWhitespace: true,
    lineLimit: 120,
    metafile: true,
    logLevel: 'silent',
  });
  const { version } = JSON.parse(readFileSync(join(from, 'package.json'), 'utf8'));
  writeFileSync(join(to, 'package.json'), `${JSON.stringify({ name, version, type: 'commonjs' })}\n`);
  // On a platform without a prebuilt binary, npm has compiled one into build/Release.
  const filter = (path) =>
    path.endsWith('.node') || (statSync(path).isDirectory() && !/obj\.target|\.deps/.test(path));
  for (const folder of nativePackages.includes(name) ? ['prebuilds', 'build/Release'] : [])
    if (existsSync(join(from, folder)))
      cpSync(join(from, folder), join(to, folder), { recursive: true, filter });
  return packagesOf(metafile);
}

export async function shipServer() {
  const bundle = await ensureBundle();
  const shipped = join(root, 'dist/server');
  rmSync(shipped, { recursive: true, force: true });
  const filter = (path) => !['compile-cache', 'packages.json'].includes(basename(path));
  cpSync(bundle, shipped, { recursive: true, filter });
  // RocksDB is optional.
  const names = [...nativePackages, ...requiredPackages].filter((name) =>
    existsSync(join(root, 'node_modules', name)),
  );
  const vendored = await Promise.all(names.map((name) => vendor(name, join(shipped, 'node_modules'))));
  const packages = [...JSON.parse(readFileSync(join(bundle, 'packages.json'), 'utf8')), ...vendored.flat()];
  writeFileSync(join(shipped, 'licenses.md'), licensesOf(packages.map((path) => join(root, path))));
}

/** The licences of all that the npm package bundles or installs, and of the packages in the directories `more`. */
export function shippedLicenses(more = []) {
  // The UI's own list covers only its scripts.
  const fonts = readdirSync(join(root, 'node_modules/@fontsource-variable')).map(
    (name) => `@fontsource-variable/${name}`,
  );
  const others = [...installedPackages, ...fonts]
    .map((name) => join(root, 'node_modules', name))
    .filter(existsSync);
  return [
    licensesOf([...more.map((path) => join(root, path)), ...others]),
    ...['server', 'ui'].map((part) => readFileSync(join(root, 'dist', part, 'licenses.md'), 'utf8')),
  ].join('\n');
}
