/** The packages that the server's bundle leaves out. */

/**
 * These ship as one file each in dist/server/node_modules: native addons, and libraries that are loaded
 * synchronously on first use, which is impossible for a part of the bundle. Where such a library is loaded
 * with `import`, it is bundled as usual.
 */
export const nativePackages = ['classic-level', '@nxtedition/rocksdb'];
export const requiredPackages = ['re2js', 'yaml'];

/** npm installs these for the user's platform. */
export const installedPackages = [`@koromix/koffi-linux-${process.arch}`, 'snappy'];

/** The directories of the packages in esbuild's metafile. */
export function packagesOf({ inputs }) {
  const directories = Object.keys(inputs).map(
    (path) => /^(?!lazy:).*node_modules\/(@[^/]+\/)?[^/]+/.exec(path)?.[0],
  );
  return [...new Set(directories)].filter((path) => path !== undefined);
}
