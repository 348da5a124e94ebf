import assert from 'node:assert/strict';
import { chmod, mkdtempDisposable, readdir } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { test } from 'node:test';
import { gunzipSync } from 'node:zlib';
import { secretOfUser } from './copy_exchange.ts';
import { requestSealed, seal } from './sealing.ts';

const text = 'password: hunter2';

test('files reach a node with a secret in common, also an empty one, and are unreadable on the way', () => {
  for (const [asking, giving] of [
    [['a'], ['a']],
    [['new', 'old'], ['old']],
    [['old'], ['new', 'old']],
    [[''], ['']],
  ] as const) {
    const { request, open } = requestSealed(asking, 'digest');
    const sealed = seal(text, request, giving, 'digest');
    assert.throws(() => gunzipSync(Buffer.from(sealed.data, 'base64')));
    assert.throws(() => requestSealed(asking, 'digest').open(sealed));
    assert.equal(open(sealed), text);
  }
});

test('a node with another secret gets no files, and those of another version are refused', () => {
  const { request, open } = requestSealed(['a'], 'digest');
  assert.throws(() => seal(text, request, ['b'], 'digest'), /no secret in common/);
  assert.throws(() => open(seal(text, request, ['a'], 'other')));
  assert.throws(() => open({ ...seal(text, request, ['a'], 'digest'), secretIndex: 1 }), /unknown secret/);
});

test("one user's nodes share a key, unless others can read it", async () => {
  await using directory = await mkdtempDisposable(join(tmpdir(), 'torchring-key-'));
  const keys = await Promise.all([1, 2, 3].map(() => secretOfUser(directory.path)));
  assert.deepEqual([new Set(keys).size, keys[0]?.length], [1, 64]);
  const [name = '', ...others] = await readdir(directory.path);
  assert.deepEqual(others, []);
  await chmod(join(directory.path, name), 0o644);
  await assert.rejects(secretOfUser(directory.path), /other users have access/);
});
