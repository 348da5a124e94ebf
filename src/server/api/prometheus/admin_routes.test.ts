import assert from 'node:assert/strict';
import { test } from 'node:test';
import { prometheusServer } from '../testing/fake_backend.ts';

test('delete_series returns a warning as a header of its 204', async () => {
  const { app, backend } = await prometheusServer();
  const remove = async (): Promise<unknown[]> => {
    const url = '/api/v1/admin/tsdb/delete_series?match[]=m';
    const { statusCode, headers } = await app.inject({ method: 'POST', url });
    return [statusCode, headers['warning']];
  };
  assert.deepEqual(await remove(), [204, undefined]);
  backend.admin.deleteSeries = async () => 'n2 is unreachable';
  assert.deepEqual(await remove(), [204, '299 - "n2 is unreachable"']);
});
