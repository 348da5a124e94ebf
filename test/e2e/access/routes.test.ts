import assert from 'node:assert/strict';
import { test } from 'node:test';
import { declaredRoutes, servingRoutes } from './routes.ts';
import { verdictOf } from './verdicts.ts';

test('every route of every listener declares the role that it needs', async () => {
  const routes = await declaredRoutes();
  assert.equal(new Set(routes.map(({ listener }) => listener)).size, 3);
  assert.deepEqual(
    routes.filter(({ access }) => access === undefined).map(({ method, url }) => `${method} ${url}`),
    [],
    'add one of `needs` from src/server/api/access.ts to the options of these routes',
  );
});

test('every route has a verdict in verdicts.ts on what a team gets from it', async () => {
  const lacking = (await servingRoutes()).filter((route) => verdictOf(route) === undefined);
  assert.deepEqual(
    lacking.map(({ listener, method, url }) => `${method} ${url} (${listener})`),
    [],
  );
});
