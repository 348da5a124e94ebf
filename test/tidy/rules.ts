/**
 * The tidiness rules, each a function from the parsed tree to findings. As in TigerBeetle's tidy.zig, a check
 * replaces a recurring review comment, and names what to use instead.
 */
import {
  extraEntryPoints,
  injectedTimeFolders,
  layers,
  moduleOf,
  pureFolders,
  reachable,
} from './modules.ts';
import type { SourceFile } from './source.ts';

export interface Finding {
  readonly path: string;
  readonly line: number;
  readonly message: string;
}

const longFunctionLines = 70;
const longFileLines = 600;

const isTest = (path: string): boolean => path.endsWith('.test.ts') || path.includes('/testing/');
const isGenerated = (path: string): boolean => path.includes('/gen/');
const inFolders = (path: string, folders: readonly string[]): boolean =>
  folders.some((folder) => path.startsWith(`${folder}/`));

/** Imports follow the module map, and enter another module by its index.ts or an additional entry point. */
export function checkArrows(files: readonly SourceFile[]): Finding[] {
  const findings: Finding[] = [];
  for (const file of files) {
    const module = moduleOf(file.path);
    if (module === undefined) continue;
    const allowed = reachable(module);
    for (const { target, line } of file.imports) {
      if (target === undefined || !target.endsWith('.ts')) continue;
      const targetModule = moduleOf(target);
      if (targetModule === module) {
        if (target === `${module}/index.ts` && !isTest(file.path)) {
          findings.push({
            path: file.path,
            line,
            message: `imports its own module's index; import the file`,
          });
        }
        continue;
      }
      if (targetModule === undefined) {
        if (!isTest(file.path))
          findings.push({ path: file.path, line, message: `imports ${target}, which is in no module` });
      } else if (!allowed.has(targetModule)) {
        findings.push({
          path: file.path,
          line,
          message: `${module} may not import ${targetModule} (test/tidy/modules.ts)`,
        });
      } else if (
        target !== `${targetModule}/index.ts` &&
        !extraEntryPoints.includes(target) &&
        targetModule !== 'proto/gen' &&
        !target.includes('/testing/')
      ) {
        findings.push({
          path: file.path,
          line,
          message: `reaches into ${targetModule}; import ${targetModule}/index.ts`,
        });
      } else if (target.includes('/testing/') && !isTest(file.path)) {
        findings.push({ path: file.path, line, message: `product code imports a test suite: ${target}` });
      }
    }
  }
  return findings;
}

/** A folder of `src/` imports only from lower layers, so there is no cycle between folders. */
export function checkLayers(files: readonly SourceFile[]): Finding[] {
  const folderOf = (path = ''): string | undefined => /^src\/([^/]+)\//.exec(path)?.[1];
  const layerOf = (folder: string): number => layers.findIndex((layer) => layer.includes(folder));
  return files.flatMap(({ path, imports }) => {
    const from = folderOf(path);
    if (from === undefined) return [];
    if (layerOf(from) < 0) return [{ path, line: 1, message: `src/${from} is in no layer` }];
    return imports.flatMap(({ target, line }) => {
      const to = folderOf(target);
      if (to === undefined || to === from || layerOf(to) < layerOf(from)) return [];
      return [{ path, line, message: `src/${from} imports src/${to}, which is not in a lower layer` }];
    });
  });
}

/** No import cycles among files. Imports of types count, except for the `inherent` ones. */
export function checkCycles(
  files: readonly SourceFile[],
  inherent: Readonly<Record<string, string>> = {},
): Finding[] {
  const byPath = new Map(files.map((file) => [file.path, file]));
  const state = new Map<string, 'open' | 'done'>();
  const findings: Finding[] = [];
  const stack: string[] = [];
  const visit = (path: string): void => {
    const file = byPath.get(path);
    if (file === undefined || state.get(path) === 'done') return;
    state.set(path, 'open');
    stack.push(path);
    for (const { target, typeOnly, line } of file.imports) {
      if (target === undefined || (typeOnly && inherent[path] === target)) continue;
      if (state.get(target) === 'open') {
        const cycle = [...stack.slice(stack.indexOf(target)), target].join(' → ');
        findings.push({ path, line, message: `import cycle: ${cycle}` });
      } else visit(target);
    }
    stack.pop();
    state.set(path, 'done');
  };
  for (const file of files) visit(file.path);
  for (const [path, target] of Object.entries(inherent))
    if (!byPath.get(path)?.imports.some((one) => one.target === target))
      findings.push({ path, line: 1, message: `no longer imports ${target}; remove it from inherentCycles` });
  return findings;
}

const bannedTimeCalls: Readonly<Record<string, string>> = {
  'Date.now': 'Clock.nowMs',
  'new Date()': 'Clock.nowMs',
  'performance.now': 'Clock.monotonicMs',
  'process.hrtime': 'Clock.monotonicMs',
  'process.hrtime.bigint': 'Clock.monotonicMs',
  'Math.random': 'Random.next',
  setTimeout: 'Clock.after',
  setInterval: 'Clock.after',
};

/** An import of these runs their getters, one of which loads a second HTTP client and HTTP/2 into the thread. */
const heavyModules: readonly string[] = ['node:http', 'node:https', 'node:http2'];

/** Finds imports that would cost every thread of a node megabytes. */
export function checkHeavyImports(files: readonly SourceFile[]): Finding[] {
  return files
    .filter(({ path }) => path.startsWith('src/') && !isTest(path))
    .flatMap(({ path, imports }) =>
      imports
        .filter(({ specifier, typeOnly }) => heavyModules.includes(specifier) && !typeOnly)
        .map(({ specifier, line }) => ({
          path,
          line,
          message: `imports ${specifier}; call process.getBuiltinModule('${specifier}')`,
        })),
    );
}

/** Time and randomness must be passed as arguments, and pure folders do no I/O. */
export function checkBannedCalls(files: readonly SourceFile[]): Finding[] {
  const findings: Finding[] = [];
  for (const file of files) {
    if (isTest(file.path)) continue;
    if (inFolders(file.path, injectedTimeFolders)) {
      for (const { name, line } of file.calls) {
        const instead = Object.hasOwn(bannedTimeCalls, name) ? bannedTimeCalls[name] : undefined;
        if (instead !== undefined)
          findings.push({ path: file.path, line, message: `calls ${name}; use ${instead}` });
      }
    }
    if (inFolders(file.path, pureFolders)) {
      for (const { specifier, line } of file.imports) {
        if (specifier.startsWith('node:')) {
          findings.push({
            path: file.path,
            line,
            message: `imports ${specifier} in a pure folder; do I/O in a shell`,
          });
        }
      }
    }
  }
  return findings;
}

/** Long files, which may have more than one job. They are reported, and do not fail the check. */
export function reportLongFiles(files: readonly SourceFile[]): Finding[] {
  return files
    .filter(({ path, lines }) => !isTest(path) && !isGenerated(path) && lines > longFileLines)
    .map(({ path, lines }) => ({ path, line: 1, message: `the file has ${lines} lines` }));
}

/**
 * No function is longer than `longFunctionLines`, except those in `listed`, which maps "path name" to a number of lines.
 * An entry must have the function's exact length, so that a function which was shortened cannot grow back.
 */
export function checkLongFunctions(
  files: readonly SourceFile[],
  listed: Readonly<Record<string, number>>,
): Finding[] {
  const listPath = 'test/tidy/long_functions.ts';
  const unused = new Map(Object.entries(listed));
  const findings: Finding[] = [];
  for (const { path, functions } of files) {
    if (isTest(path) || isGenerated(path)) continue;
    for (const { name, line, lines } of functions) {
      if (lines <= longFunctionLines) continue;
      const allowed = unused.get(`${path} ${name}`);
      // An entry covers one function, even if the file has several with that name.
      unused.delete(`${path} ${name}`);
      const linesMax = allowed ?? longFunctionLines;
      if (lines === linesMax) continue;
      const advice =
        lines > linesMax
          ? `but may have at most ${linesMax}; move some of it into another function`
          : `down from ${linesMax}; lower its entry in ${listPath}`;
      findings.push({ path, line, message: `${name} has ${lines} lines, ${advice}` });
    }
  }
  for (const key of unused.keys())
    findings.push({
      path: listPath,
      line: 1,
      message: `${key} is gone or no longer too long; remove its entry`,
    });
  return findings;
}

/** A module's entry points contain only re-exports. */
export function checkIndexes(files: readonly SourceFile[]): Finding[] {
  return files
    .filter(
      ({ path, onlyReexports }) =>
        (path === `${moduleOf(path)}/index.ts` || extraEntryPoints.includes(path)) && !onlyReexports,
    )
    .map((file) => ({ path: file.path, line: 1, message: 'the index.ts of a module may only re-export' }));
}

/** Every product file is imported by something or is an entry; tests and benches are entries. */
export function checkDeadFiles(files: readonly SourceFile[], entries: readonly string[]): Finding[] {
  const imported = new Set(entries);
  for (const file of files)
    for (const { target } of file.imports) if (target !== undefined) imported.add(target);
  return files
    .filter(
      ({ path }) =>
        path.startsWith('src/') && !path.endsWith('.d.ts') && !isTest(path) && !imported.has(path),
    )
    .map(({ path }) => ({ path, line: 1, message: 'is imported by nothing' }));
}
