import assert from 'node:assert/strict';
import { mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { basename, join } from 'node:path';
import { test } from 'node:test';
import { diskFiles } from './config_files.ts';

test("configuration patterns follow Go's filepath.Glob, as file discovery does", async (context) => {
  const directory = mkdtempSync(join(tmpdir(), 'torchring-glob-'));
  context.after(() => rmSync(directory, { recursive: true }));
  for (const name of ['.hidden.yml', 'a.yml', '{a,b}.yml']) writeFileSync(join(directory, name), '');
  const found = async (pattern: string): Promise<string[]> =>
    (await diskFiles.glob(join(directory, pattern))).map((path) => basename(path));
  assert.deepEqual(await found('*.yml'), ['.hidden.yml', 'a.yml', '{a,b}.yml']);
  assert.deepEqual(await found('{a,b}.yml'), ['{a,b}.yml']);
  assert.deepEqual(await found('missing.yml'), []);
  await assert.rejects(found('[a.yml'), /syntax error in pattern/);
});
