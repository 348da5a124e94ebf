import assert from 'node:assert/strict';
import { test } from 'node:test';
import { References } from './references.ts';

test('a Secret is cached, follows a rotation, outlasts an outage and ends when it is deleted', async () => {
  let response: string | number = 'one';
  const references = new References(async (path) => {
    assert.equal(path, '/api/v1/namespaces/shop/secrets/auth');
    if (typeof response === 'number') throw Object.assign(new Error('failed'), { status: response });
    return { data: { token: btoa(response) } };
  });
  const token = async () => (await references.read('Secret', 'shop', 'auth')).get('token');
  assert.equal(await token(), 'one');
  response = 'two';
  assert.equal(await token(), 'one');
  for (response of ['two', 503, 429]) {
    references.expire();
    assert.equal(await token(), 'two');
  }
  response = 404;
  references.expire();
  await assert.rejects(token(), /Secret auth does not exist/);
});
