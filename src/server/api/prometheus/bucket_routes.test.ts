import assert from 'node:assert/strict';
import { test } from 'node:test';
import { prometheusServer } from '../testing/fake_backend.ts';

const post = (path: string) => ({ method: 'POST', url: `/api/v1/admin/bucket/${path}` }) as const;

test('a bucket is adopted only with confirm=true, and discard needs an object', async () => {
  const { app, calls } = await prometheusServer();
  for (const path of ['adopt', 'adopt?confirm=true', 'discard?object=blocks/a'])
    assert.equal((await app.inject(post(path))).statusCode, 200, path);
  for (const path of ['adopt?confirm=maybe', 'discard', 'discard?object='])
    assert.equal((await app.inject(post(path))).statusCode, 400, path);
  assert.deepEqual(
    calls.flatMap(({ args }) => args),
    [
      { type: 'adopt', isConfirmed: false },
      { type: 'adopt', isConfirmed: true },
      { type: 'discard', object: 'blocks/a' },
    ],
  );
});

test('without --web.enable-admin-api, the bucket can be inspected but not changed', async () => {
  const { app, calls } = await prometheusServer({}, { isAdminEnabled: false });
  assert.match((await app.inject(post('recall'))).body, /--web.enable-admin-api/);
  assert.deepEqual(calls, []);
  assert.equal((await app.inject({ url: '/api/v1/cluster/bucket' })).statusCode, 200);
});
