import assert from 'node:assert/strict';
import { test } from 'node:test';
import { parseJson } from './json_syntax.ts';

test('a JSON syntax error has its line and column', () => {
  for (const [text, message] of [
    ['[\n  {"targets": ["a"]},\n]', 'line 2, column 21: JSON allows no comma before "]"'],
    ['{"a": 1, }', 'line 1, column 8: JSON allows no comma before "}"'],
    ['[[], {}\n {}]', 'line 2, column 2: expected "," or "]", got "{"'],
    ["[{'a': 1}]", `line 1, column 3: expected a field name in double quotes, got "'"`],
    ['{"a" "b"}', 'line 1, column 6: expected ":", got a string'],
    ['[1]]', 'line 1, column 4: expected the end, got "]"'],
    ['', 'line 1, column 1: expected a value, but the text ends'],
  ])
    assert.throws(() => parseJson(text ?? ''), { name: 'SyntaxError', message });
});

test('every syntax error that deleting one character causes is located', () => {
  const valid = '[{"a\\n\\u00e9": [-1.5e+3, true, null, {}], "b": {"c": []}}, "d"]';
  let refused = 0;
  for (let at = 0; at < valid.length; at++) {
    try {
      parseJson(valid.slice(0, at) + valid.slice(at + 1));
    } catch (error) {
      assert.match(String(error), /^SyntaxError: line 1, column \d+: /);
      refused++;
    }
  }
  assert.ok(refused > 30);
});
