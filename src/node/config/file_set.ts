/** The files that one load has read, so that another node can load them as if they were its own. */
import { dirname, join, relative, resolve } from 'node:path';
import type { FileReader } from './config.ts';

/** All paths are absolute, on the node that has read the files. */
export interface FileSet {
  readonly main: string;
  readonly texts: Readonly<Record<string, string>>;
  readonly globs: Readonly<Record<string, readonly string[]>>;
}

/** `fileSet` grows with each read through `reader`. */
export function recordFiles(main: string, files: FileReader): { reader: FileReader; fileSet: FileSet } {
  const texts: Record<string, string> = {};
  const globs: Record<string, readonly string[]> = {};
  const reader: FileReader = {
    async readText(path) {
      const text = await files.readText(path);
      texts[resolve(path)] = text;
      return text;
    },
    async glob(pattern) {
      const paths = await files.glob(pattern);
      globs[resolve(pattern)] = paths.map((path) => resolve(path));
      return paths;
    },
  };
  return { reader, fileSet: { main: resolve(main), texts, globs } };
}

/**
 * Reads the set as if its main file were at `main`. In the files for which `hasPaths` holds, absolute paths below the
 * set's directory are moved too, so that they name this node's certificates, credentials and target files.
 */
export function replayFiles(set: FileSet, main: string, hasPaths: (path: string) => boolean): FileReader {
  const [from, to] = [dirname(set.main), dirname(resolve(main))];
  const movedPaths = new RegExp(`(?<=[\\s"'[,])${RegExp.escape(from)}/`, 'g');
  const origins = new Map([[main, set.main]]);
  return {
    async readText(path) {
      const text = set.texts[origins.get(path) ?? ''];
      if (text === undefined)
        throw new Error(`open ${path}: not among the files of the cluster's configuration`);
      return from !== to && hasPaths(path) ? text.replace(movedPaths, () => join(to, '/')) : text;
    },
    async glob(pattern) {
      const origin = [resolve(from, relative(to, pattern)), resolve(pattern)].find((one) => one in set.globs);
      if (origin === undefined)
        throw new Error(`${pattern} is not among the patterns of the cluster's configuration`);
      return (set.globs[origin] ?? []).map((found) => {
        const path = join(dirname(pattern), relative(dirname(origin), found));
        origins.set(path, found);
        return path;
      });
    },
  };
}
