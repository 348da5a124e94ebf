import assert from 'node:assert/strict';
import { test } from 'node:test';
import * as fc from 'fast-check';
import { decode, decodeYaml } from './index.ts';

const options = { file: 'a.yml' };
const login = decode.object<{ password: string; url: string }>({
  password: decode.field('password', decode.secret),
  url: decode.field('url', decode.string),
});

test('the shown configuration leaks no secret, however it is written', () => {
  const cases = [
    ['# password: LEAK\nurl: a # LEAK', 'url: a\n'],
    ['url: a\n---\npassword: LEAK', 'url: a\n'],
    ['<<: {password: LEAK}\npassword: LEAK', 'password: <secret>\n'],
    ['url: &a LEAK\npassword: *a', 'url: <secret>\npassword: <secret>\n'],
    ['\uFEFFpassword: |\n  LEAK\n  LEAK\n', 'password: <secret>\n'],
    ['url: http://me:ab@LEAK@host/a@b', 'url: http://me:xxxxx@host/a@b\n'],
    ['url: http://me@example.org:LEAK@host', 'url: http://me@example.org:xxxxx@host\n'],
    ['url: "http:\\/\\/me:LE\\\n  AK\\x40host"', 'url: "http://me:xxxxx@host"\n'],
  ] as const;
  for (const [text, shown] of cases) assert.equal(decodeYaml(text, login, options).shownYaml, shown);
});

test('the shown configuration parses to the same values', async () => {
  const check = (text: string): void => {
    const { value, shownYaml } = decodeYaml(text, decode.anyValue, options);
    assert.deepEqual(decodeYaml(shownYaml, decode.anyValue, options).value, value, shownYaml);
  };
  check('a: [yes, "yes", 010, "1", ~, "", !!str 1, !!int "2", !!binary aGk=]\nb:\nc: >\n  x\n\n  y\nd: {}\n');
  await fc.assert(
    fc.property(fc.jsonValue({ maxDepth: 3 }), (value) => check(JSON.stringify({ value }))),
    { seed: 1 },
  );
});
