import assert from 'node:assert/strict';
import { test } from 'node:test';
import * as fc from 'fast-check';
import { decode, decodeFileText, decodeYaml } from './index.ts';

const read = (text: string): unknown =>
  JSON.parse(JSON.stringify(decodeYaml(text, decode.anyValue, { file: 'a.yml' }).value));

test('indentation has no meaning between brackets or quotes', async () => {
  const lineBreak = fc.stringMatching(/^[ \t]{0,8}$/).map((indent) => `\n${indent}`);
  const property = fc.property(fc.iterator(lineBreak, { minLength: Infinity }), (breaks) => {
    const template = `a:\n  - b: [~"c~d",~{e:~f},~g~h,~]\n    i: 'j~k'\n    l: m\n  - o\n`;
    assert.deepEqual(read(template.replaceAll('~', () => breaks.next().value ?? assert.fail())), {
      a: [{ b: ['c d', { e: 'f' }, 'g h'], i: 'j k', l: 'm' }, 'o'],
    });
  });
  await fc.assert(property, { seed: 1, numRuns: 200 });
});

test('scalars and comments are read as go-yaml reads them', () => {
  for (const [text, value] of [
    [String.raw`a: "b\'s \\' \t"`, "b's \\' \t"],
    ['a: [b,# comment\n c]', ['b', 'c']],
    ['a: {b: -, c: -}', { b: '-', c: '-' }],
    ['a: |\n  b', 'b'],
    ['a: |\n  b\n', 'b\n'],
    ['a: b\n---\n[', 'b'],
  ] as const)
    assert.deepEqual(read(text), { a: value }, text);
  assert.throws(() => read(String.raw`a: "\d"`), /a\.yml:1: Invalid escape/);
});

test('every encoding and line end gives the same values, and secrets stay hidden', () => {
  for (const lineEnd of ['\n', '\r\n', '\r']) {
    const text = `\uFEFFa: ü${lineEnd}b: hunter2${lineEnd}`;
    const files = [Buffer.from(text), Buffer.from(text, 'utf16le'), Buffer.from(text, 'utf16le').swap16()];
    for (const written of [text, ...files.map(decodeFileText)]) {
      assert.deepEqual(decodeYaml(written, decode.map(decode.secret), { file: 'a.yml' }), {
        value: { a: 'ü', b: 'hunter2' },
        shownYaml: 'a: <secret>\nb: <secret>\n',
      });
    }
  }
});

test('a forgotten bracket or quote is reported at the line where it opens', () => {
  for (const value of ['[c', '{c: d', '"c', "'c", '["c]']) {
    assert.throws(() => read(`a:\n  b: ${value}\n  e: f\n  g: "h"\ni: [j]\n`), { line: 2 }, value);
  }
});

test('an indented first entry is an error, not the end of the file', () => {
  assert.throws(() => read('# comment\n a: b\nc: d\n'), /a\.yml:2: the first entry is indented/);
});

test('a tab in the indentation is named, with its line', () => {
  const lines = ['a:', '  b: 1', '  c: 2', '', 'd:', '  - e: f', '', '    g:', '      - h: [i]', '  - j: k'];
  for (const [at, line] of lines.entries()) {
    if (!line.startsWith(' ')) continue;
    for (const indented of [line.replace(/^ +/, '\t'), line.replace(/ {2}(?! )/, '\t'), `\t${line}`])
      assert.throws(
        () => read(lines.with(at, indented).join('\n')),
        RegExp(`a.yml:${at + 1}: .* with a tab`),
        indented,
      );
  }
});

test('a value that begins with a template is told to add quotes', () => {
  for (const value of [
    '{{ $labels.instance }} is down',
    '{{ $value }}',
    '{{$labels.a}}: {{ $value | printf "%.1f" }}%',
    '{{ template "a" . }}',
    '{summary: {{ $labels.a }} is down}',
  ])
    assert.throws(
      () => read(`a:\n  b: ${value}\n  c: d\n`),
      /a\.yml:2: a value that begins with \{\{ needs quotes/,
      value,
    );
});
