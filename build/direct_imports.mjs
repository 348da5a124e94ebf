/**
 * Rewrites imports from an index.ts into imports from the files that define the names. esbuild puts all that an index
 * re-exports into the importer's chunks, so the control thread would load the storage engine and the workers gRPC.
 */
import { dirname, resolve } from 'node:path';

const indexImport = /^(import|export) \{([^}]*)\} from '(\.[^']*\/index\.ts)';/gm;
const reExport = /^export \{([^}]*)\} from '(\.[^']*)';/gm;

/** Returns a function that rewrites a source, keeping its line numbers. `read` returns the text of an index. */
export function directImports(read) {
  const indexes = new Map();
  const origin = (path, name) => {
    if (!path.endsWith('index.ts')) return [path, name];
    if (!indexes.has(path)) indexes.set(path, reExportsOf(read(path), path));
    const found = indexes.get(path).get(name);
    return found === undefined ? [path, name] : origin(...found);
  };
  return (text, path) =>
    text.replaceAll(indexImport, (whole, keyword, list, index) => {
      const statements = valueNames(list).map(([name, alias]) => {
        const [file, original] = origin(resolve(dirname(path), index), name);
        return `${keyword} { ${original} as ${alias} } from ${JSON.stringify(file)};`;
      });
      return statements.join('') + whole.replaceAll(/[^\n]/g, '');
    });
}

function reExportsOf(text, path) {
  const found = new Map();
  for (const [, list, file] of text.matchAll(reExport)) {
    for (const [name, alias] of valueNames(list)) found.set(alias, [resolve(dirname(path), file), name]);
  }
  return found;
}

/** `a, type B, c as d` gives [[a, a], [c, d]]. */
function valueNames(list) {
  return list
    .replaceAll(/\/\/.*|\/\*[\s\S]*?\*\//g, '')
    .split(',')
    .map((item) => item.trim().split(/\s+/))
    .filter(([first]) => first !== '' && first !== 'type')
    .map((words) => [words[0], words.at(-1)]);
}
