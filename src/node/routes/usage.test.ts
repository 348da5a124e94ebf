import assert from 'node:assert/strict';
import { test } from 'node:test';
import type { FastifyInstance } from 'fastify';
import { callersCall, cancelQueryCall, seriesGroupsCall } from '../../actors/index.ts';
import { CallNetwork } from '../../lib/calls/testing/index.ts';
import { MatchType } from '../../lib/model/index.ts';
import { grantPermit, type Permit } from '../../server/api/index.ts';
import { prometheusServer } from '../../server/api/testing/fake_backend.ts';
import { usageRoutes } from './usage.ts';

async function serverWith(flags: object, permit: Permit = {}) {
  const { calls, worker } = new CallNetwork().add('a');
  worker.handle(seriesGroupsCall, () => []);
  const node = {
    flags: { webAccessFile: '', ...flags },
    services: () => ({ cluster: { raft: { keyed: () => new Map() } }, calls }),
  };
  const registerRoutes = (api: FastifyInstance): void => {
    api.addHook('onRequest', async (request) => void grantPermit(request, permit));
    usageRoutes(api, node as never);
  };
  return { ...(await prometheusServer({}, { registerRoutes })), calls };
}

test('a restricted user does not see the queries of a namesake with other rights', async () => {
  const team = (value: string) => [[{ type: MatchType.Equal, name: 'team', value }]];
  const running = [team('shop'), team('bank'), undefined].map((scope, id) => ({ id, user: 'kim', scope }));
  const { app, calls } = await serverWith({}, { caller: 'kim', scope: team('shop') });
  calls.handle(callersCall, () => ({ users: [], running: running as never }));
  assert.deepEqual((await app.inject('/api/v1/status/usage')).json().data.running, [{ id: 0, user: 'kim' }]);
});

test('canceling a query needs an access file or the admin API', async () => {
  const statuses = [];
  for (const flags of [{}, { webEnableAdminApi: true }, { webAccessFile: 'access.yml' }]) {
    const { app, calls } = await serverWith(flags);
    calls.handle(cancelQueryCall, () => ({ canceled: { query: '', user: '' } }));
    statuses.push(
      (await app.inject({ method: 'POST', url: '/api/v1/admin/queries/cancel?id=1' })).statusCode,
    );
  }
  assert.deepEqual(statuses, [500, 204, 204]);
});
