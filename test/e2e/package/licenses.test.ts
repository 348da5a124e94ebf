/** A native addon has libraries inside whose licences its npm package lacks. A new version may link further ones. */
import assert from 'node:assert/strict';
import { execFileSync } from 'node:child_process';
import { globSync, readFileSync } from 'node:fs';
import { join } from 'node:path';
import { test } from 'node:test';

const root = join(import.meta.dirname, '../../..');

for (const [name, files, library] of [
  ['@nxtedition/rocksdb', '@nxtedition/rocksdb/{.,deps/rocksdb}/*.gyp', /^[^#\n]*\/lib([\w-]+)\.a"/gm],
  ['snappy', '@napi-rs/snappy-*/*.node', /crates\.io-\w+\/([\w-]+?)-\d/g],
] as const) {
  const texts = globSync(join(root, 'node_modules', files)).map((path) => readFileSync(path, 'latin1'));
  test(`the licences cover the libraries in the binary of ${name}`, {
    skip: texts.length === 0 && `${name} is not installed`,
  }, () => {
    const script = `require('./build/licenses.mjs').licensesOf(['node_modules/${name}'])`;
    const licenses = execFileSync(process.execPath, ['-p', script], { cwd: root, encoding: 'utf8' });
    const linked = new Set(Array.from(texts.join('\n').matchAll(library), ([, one]) => one));
    assert.ok(linked.size > 0);
    assert.deepEqual(
      [...linked].filter((one) => !new RegExp(`^### (lib)?${one}\n\n\\S`, 'm').test(licenses)),
      [],
    );
    for (const notice of licenses
      .split(/^### /m)
      .filter((one) => /^License: LGPL/m.test(one) && !/ or MIT$/m.test(one)))
      assert.match(notice, /^Source code: https:/m);
  });
}
