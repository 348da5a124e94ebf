/**
 * esbuild turns every top-level `const` and `class` into a `var`. V8 assumes that a module's `var` changes, so optimized code
 * would load and check each constant on every use. This puts `const` back where the source had it.
 */
import { readFileSync, writeFileSync } from 'node:fs';
import { SourceMap } from 'node:module';
import { dirname, resolve } from 'node:path';

const initializedVar = /\bvar(?= [\w$]+=)/g;
const constantInSource = /^(export )?(const|class|abstract class) /;

/** `file` is a chunk with a source map beside it. Only our own sources count: libraries may rely on `var`. */
export function restoreConstants(file, isOwn) {
  const map = new SourceMap(JSON.parse(readFileSync(`${file}.map`, 'utf8')));
  const sources = new Map();
  const wasConstant = (line, column) => {
    const { generatedLine, generatedColumn, originalSource, originalLine } = map.findEntry(line, column);
    // Otherwise this is code that esbuild has added, or a part of a string.
    if (originalSource === undefined || generatedLine !== line || generatedColumn !== column) return false;
    const path = resolve(dirname(file), originalSource);
    if (!isOwn(path)) return false;
    if (!sources.has(path)) sources.set(path, readFileSync(path, 'utf8').split('\n'));
    return constantInSource.test(sources.get(path)[originalLine]);
  };
  const lines = readFileSync(file, 'utf8')
    .split('\n')
    .map((text, line) =>
      text.replace(initializedVar, (word, column) => (wasConstant(line, column) ? 'const' : word)),
    );
  writeFileSync(file, lines.join('\n'));
}
