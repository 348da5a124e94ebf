import assert from 'node:assert/strict';
import { test } from 'node:test';
import { declaredRoutes } from './routes.ts';

test('every route of every listener declares the role that it needs', async () => {
  const routes = await declaredRoutes();
  assert.equal(new Set(routes.map(({ listener }) => listener)).size, 3);
  assert.deepEqual(
    routes.filter(({ access }) => access === undefined).map(({ method, url }) => `${method} ${url}`),
    [],
    'add one of `needs` from src/server/api/access.ts to the options of these routes',
  );
});
