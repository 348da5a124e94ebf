import assert from 'node:assert/strict';
import { test } from 'node:test';
import { MatchType } from '../../lib/model/index.ts';
import { prometheusServer } from '../../server/api/testing/fake_backend.ts';
import { usageBackend } from './usage_backend.ts';

test('a restricted user does not see the queries of a namesake with other rights', async () => {
  const team = (value: string) => [[{ type: MatchType.Equal, name: 'team', value }]];
  const running = [team('shop'), team('bank'), undefined].map((scope, id) => ({ id, user: 'kim', scope }));
  const everywhere = async (kind: string) => ({
    items: kind === 'callers' ? [{ users: [], running }] : [],
    warnings: [],
  });
  const services = { cluster: { keyed: () => new Map() }, reports: { everywhere } };
  const { data } = await usageBackend({ services: () => services as never }).usage(
    { caller: 'kim', scope: team('shop') },
    new AbortController().signal,
  );
  assert.deepEqual(JSON.parse(Buffer.from(data as Uint8Array).toString()).running, [{ id: 0, user: 'kim' }]);
});

test('canceling a query needs an access file or the admin API', async () => {
  const usage = { usage: () => assert.fail('not used'), cancelQuery: async () => ({ query: '', user: '' }) };
  const statuses = [];
  for (const options of [{}, { isAdminEnabled: true }, { hasAccessControl: true }]) {
    const { app } = await prometheusServer({}, { usage, isAdminEnabled: false, ...options });
    statuses.push(
      (await app.inject({ method: 'POST', url: '/api/v1/admin/queries/cancel?id=1' })).statusCode,
    );
  }
  assert.deepEqual(statuses, [500, 204, 204]);
});
