import assert from 'node:assert/strict';
import { mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { test } from 'node:test';
import { Flags } from '../flags.ts';
import { loadSections } from './my_cnf.ts';

test('quotes and escapes in my.cnf are read as mysqld_exporter reads them', (context) => {
  const directory = mkdtempSync(join(tmpdir(), 'torchring-my-cnf-'));
  context.after(() => rmSync(directory, { recursive: true }));
  const file = join(directory, 'my.cnf');
  const flags = new Flags({ 'config.my-cnf': [file, ''], 'mysqld.address': ['db:3306', ''] }, new Map());
  for (const [written, password] of [
    [String.raw`"a\"b#c"`, 'a"b#c'],
    [String.raw`"\"a\"" ; comment`, '"a"'],
    [String.raw`"a\\b\n"`, String.raw`a\\b\n`],
    [String.raw`'a\"b#c'`, String.raw`a\"b#c`],
    [String.raw`"""a\"b"""`, String.raw`a\"b`],
    [String.raw`a\"b # comment`, String.raw`a\"b`],
  ]) {
    writeFileSync(file, `[client]\nuser=me\npassword=${written}\n`);
    assert.equal(loadSections(flags).get('client')?.['password'], password, written);
  }
});
