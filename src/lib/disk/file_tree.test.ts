import assert from 'node:assert/strict';
import { existsSync, mkdirSync, mkdtempSync, readdirSync, rmSync, statSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { after, test } from 'node:test';
import { until } from '../base/testing/until.ts';
import { DiskFileTree } from './file_tree.ts';
import { openFilesMax } from './open_files.ts';

const root = mkdtempSync(join(tmpdir(), 'torchring-files-'));
after(() => rmSync(root, { recursive: true }));

const skip = existsSync('/dev/fd') ? false : 'needs /dev/fd';

test('concurrent reads of many files keep a bounded number open, and none after release', {
  skip,
}, async () => {
  const files = new DiskFileTree(root);
  const names = Array.from({ length: 4 * openFilesMax }, (_, i) => `many/${i}`);
  mkdirSync(join(root, 'many'));
  for (const name of names) writeFileSync(join(root, name), name);
  const descriptors = (): number => readdirSync('/dev/fd').length;
  const before = descriptors();
  const read = async (name: string): Promise<void> => {
    assert.equal(Buffer.from(await files.read(name, 1, 100)).toString(), name.slice(1));
    assert.ok(descriptors() - before < 1.5 * openFilesMax);
  };
  await Promise.all(names.map(read));
  files.release();
  await until('all files are closed', () => descriptors() <= before);
});

test('a linked file shares its storage, and a removed one is not read from an open descriptor', async () => {
  const files = new DiskFileTree(root);
  await files.write('a/one', 0, [Uint8Array.of(1), Uint8Array.of(2)]);
  await files.write('a/one', 2, [Uint8Array.of(3)]);
  assert.deepEqual(await files.read('a/one', 1, 2), Uint8Array.of(2, 3));
  await files.linkInto(join(root, 'copy'), ['a/one']);
  assert.equal(statSync(join(root, 'copy/a/one')).nlink, 2);
  await files.remove('a/one');
  await assert.rejects(files.read('a/one', 0, 1), { code: 'ENOENT' });
  await assert.rejects(files.write('a/one', 3, [Uint8Array.of(4)]), { code: 'ENOENT' });
});

test('a file that a rename has replaced is not read from an open descriptor', async () => {
  const files = new DiskFileTree(root);
  for (const contents of [Uint8Array.of(1), Uint8Array.of(2)]) {
    await files.write('b/record.new', 0, [contents]);
    await files.rename('b/record.new', 'b/record');
    assert.deepEqual(await files.read('b/record', 0, 1), contents);
  }
  files.release();
});
