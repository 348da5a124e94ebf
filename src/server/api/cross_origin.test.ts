import assert from 'node:assert/strict';
import { test } from 'node:test';
import fastify from 'fastify';
import { clusterActions, type PrometheusBackend } from './backend.ts';
import { registerClusterRoutes } from './prometheus/cluster_routes.ts';

test('cluster changes are refused for other origins, and accepted from the UI and from other clients', async () => {
  let changes = 0;
  const backend = { changeCluster: async () => void changes++ } as unknown as PrometheusBackend;
  const app = fastify().register(async (api) => registerClusterRoutes(api, backend), { prefix: '/p/api/v1' });
  const cases = [
    [{}, 204],
    [{ origin: 'http://node:9090' }, 204],
    [{ origin: 'https://proxy.test', 'sec-fetch-site': 'same-origin' }, 204],
    [{ origin: 'http://proxy.test', 'x-forwarded-host': 'proxy.test:80' }, 204],
    [{ origin: 'http://other.test' }, 403],
    [{ origin: 'http://node:3000' }, 403],
    [{ origin: 'null' }, 403],
    [{ 'sec-fetch-site': 'same-site' }, 403],
    [{ 'sec-fetch-site': 'cross-site' }, 403],
  ] as const;
  for (const action of clusterActions) {
    for (const [given, status] of cases) {
      changes = 0;
      const headers = { host: 'node:9090', ...given };
      const { statusCode } = await app.inject({
        method: 'POST',
        url: `/p/api/v1/cluster/${action}?id=a`,
        headers,
      });
      assert.deepEqual([statusCode, changes], [status, status === 204 ? 1 : 0], JSON.stringify(given));
    }
  }
});
