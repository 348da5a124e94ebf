import assert from 'node:assert/strict';
import { test } from 'node:test';
import {
  checkArrows,
  checkBannedCalls,
  checkCycles,
  checkDeadFiles,
  checkHeavyImports,
  checkIndexes,
  checkLayers,
  checkLongFunctions,
  reportLongFiles,
} from './rules.ts';
import { parseSource } from './source.ts';

const messages = (findings: readonly { message: string }[]): string[] =>
  findings.map((finding) => finding.message);

test('an import that the module map forbids is found', () => {
  const file = parseSource(
    'src/lib/base/x.ts',
    `import { Labels } from '../model/index.ts';\nexport const a = Labels;\n`,
  );
  assert.match(messages(checkArrows([file]))[0] ?? '', /src\/lib\/base may not import src\/lib\/model/);
});

test('a folder imports neither from a higher layer nor from its own, and a new folder needs a layer', () => {
  const found = (path: string, folder: string) =>
    messages(checkLayers([parseSource(path, `import type { A } from '../${folder}/index.ts';`)])).join();
  assert.equal(found('src/query/x.ts', 'storage'), '');
  assert.match(found('src/storage/x.test.ts', 'query'), /src\/storage imports src\/query/);
  assert.match(found('src/query/x.ts', 'collect'), /not in a lower layer/);
  assert.match(found('src/new/x.ts', 'lib'), /src\/new is in no layer/);
});

test('an allowed import through the index passes', () => {
  const file = parseSource(
    'src/storage/tsdb/x.ts',
    `import { Labels } from '../../lib/model/index.ts';\nexport const a = Labels;\n`,
  );
  assert.deepEqual(checkArrows([file]), []);
});

test("an import that bypasses another module's index is found, and so is one of the module's own index", () => {
  const past = parseSource(
    'src/storage/tsdb/x.ts',
    `import { Labels } from '../../lib/model/labels.ts';\nexport const a = Labels;\n`,
  );
  assert.match(messages(checkArrows([past]))[0] ?? '', /reaches into src\/lib\/model/);
  const own = parseSource(
    'src/lib/model/x.ts',
    `import { Labels } from './index.ts';\nexport const a = Labels;\n`,
  );
  assert.match(messages(checkArrows([own]))[0] ?? '', /own module's index/);
});

test('an import cycle is found, and so is one of types unless it is listed as inherent', () => {
  const a = parseSource('src/lib/model/a.ts', `import { b } from './b.ts';\nexport const a = b;\n`);
  const b = parseSource('src/lib/model/b.ts', `import { a } from './a.ts';\nexport const b = a;\n`);
  assert.equal(checkCycles([a, b]).length, 1);
  const typed = parseSource(
    'src/lib/model/b.ts',
    `import type { a } from './a.ts';\nexport const b: typeof a = 1;\n`,
  );
  assert.equal(checkCycles([a, typed]).length, 1);
  const inherent = { [b.path]: a.path };
  assert.deepEqual(checkCycles([a, typed], inherent), []);
  assert.equal(checkCycles([a, b], inherent).length, 1);
  assert.match(messages(checkCycles([a], inherent)).join(), /no longer imports/);
});

test("an import of Node's HTTP modules is found, one of their types is fine", () => {
  const file = (text: string) => parseSource('src/server/api/x.ts', `${text}\nexport const a = 1;\n`);
  const value = file(`import { STATUS_CODES } from 'node:http';`);
  assert.match(messages(checkHeavyImports([value]))[0] ?? '', /process.getBuiltinModule\('node:http'\)/);
  assert.deepEqual(checkHeavyImports([file(`import type { Server } from 'node:http';`)]), []);
});

test('direct use of the clock, timers or randomness is found', () => {
  const text = 'export const x = () => [Date.now(), Math.random(), setTimeout(() => {}, 1), new Date()];\n';
  assert.equal(checkBannedCalls([parseSource('src/cluster/raft/x.ts', text)]).length, 4);
  assert.deepEqual(checkBannedCalls([parseSource('src/lib/base/x.ts', text)]), []);
});

test('I/O in a pure folder is found', () => {
  const file = parseSource(
    'src/cluster/gossip/x.ts',
    `import { readFileSync } from 'node:fs';\nexport const r = readFileSync;\n`,
  );
  assert.match(messages(checkBannedCalls([file]))[0] ?? '', /pure folder/);
});

const longPath = 'src/lib/model/x.ts';
const bodyOf = (lines: number): string => `{\n${'x();\n'.repeat(lines - 2)}}`;
const lengthFindings = (text: string, listed: Record<string, number> = {}, path = longPath): string =>
  messages(checkLongFunctions([parseSource(path, text)], listed)).join('\n');

test('a new function of over 70 lines is found, except in a test', () => {
  assert.equal(lengthFindings(`function f() ${bodyOf(70)}`), '');
  assert.match(lengthFindings(`function f() ${bodyOf(71)}`), /^f has 71 lines, but may have at most 70/);
  assert.equal(lengthFindings(`function f() ${bodyOf(71)}`, {}, 'src/lib/model/x.test.ts'), '');
});

test('a listed long function may not grow, and its entry must follow when it shrinks or is deleted', () => {
  const listed = { [`${longPath} f`]: 80 };
  const ofLines = (lines: number) => lengthFindings(`function f() ${bodyOf(lines)}`, listed);
  assert.equal(ofLines(80), '');
  assert.match(ofLines(81), /^f has 81 lines, but may have at most 80/);
  assert.match(ofLines(79), /^f has 79 lines, down from 80; lower its entry/);
  assert.match(ofLines(70), /x.ts f is gone or no longer too long; remove its entry$/);
  assert.match(messages(checkLongFunctions([], listed)).join(), /remove its entry$/);
});

test('an entry covers one function of one file, named after its method, property or variable', () => {
  const body = bodyOf(80);
  const listed = { [`${longPath} f`]: 80 };
  const method = `class A { f() ${body} }`;
  for (const text of [
    method,
    `class A { f = () => ${body} }`,
    `g({ f() ${body} })`,
    `const f = () => ${body}`,
  ])
    assert.equal(lengthFindings(text, listed), '');
  assert.match(lengthFindings(`g(() => ${body})`), /^anonymous has 80 lines/);
  assert.match(lengthFindings(`${method} class B { f() ${body} }`, listed), /at most 70/);
  assert.match(lengthFindings(method, listed, 'src/lib/model/y.ts'), /at most 70/);
});

test('long files are reported', () => {
  const ofLines = (count: number) => parseSource('src/lib/model/x.ts', '\n'.repeat(count - 1));
  assert.deepEqual(messages(reportLongFiles([ofLines(600), ofLines(601)])), ['the file has 601 lines']);
});

test('code in an index.ts and a file that nothing imports are found', () => {
  const index = parseSource('src/lib/model/index.ts', 'export const a = 1;\n');
  assert.equal(checkIndexes([index]).length, 1);
  assert.equal(checkDeadFiles([parseSource('src/lib/model/x.ts', 'export const a = 1;\n')], []).length, 1);
});
