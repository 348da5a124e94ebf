import assert from 'node:assert/strict';
import { test } from 'node:test';
import { setImmediate } from 'node:timers/promises';
import { systemClock } from '../base/index.ts';
import { proxyServerFor } from './dispatcher.ts';
import { proxyRules } from './proxy.ts';
import { Renewable } from './renewable.ts';
import { routeToTokenService } from './token_request.ts';

function setUp() {
  const world = { runMs: 0, sleptMs: 0, requests: 0, isDown: false };
  const clock = { ...systemClock, monotonicMs: () => world.runMs, nowMs: () => world.runMs + world.sleptMs };
  const issue = async () => {
    world.requests++;
    if (world.isDown) throw new Error('down');
    return { value: world.requests, lifetimeMs: 3_600_000 };
  };
  const tokens = new Renewable([], issue, clock);
  const at = async (seconds: number): Promise<number> => {
    await setImmediate();
    world.runMs = seconds * 1000;
    return tokens.get();
  };
  return { world, tokens, at };
}

test('a token is shared, and renewed in the background before it expires', async () => {
  const { tokens, at } = setUp();
  assert.deepEqual(await Promise.all([tokens.get(), tokens.get()]), [1, 1]);
  assert.deepEqual([await at(3200), await at(3400), await at(3401)], [1, 1, 2]);
});

test('a token outlasts an outage of its service, but not its own expiry', async () => {
  const { world, at } = setUp();
  await at(0);
  world.isDown = true;
  for (let second = 3400; second < 3420; second++) assert.equal(await at(second), 1);
  assert.equal(world.requests, 3);
  await assert.rejects(at(3595), /down/);
  world.isDown = false;
  assert.equal(await at(3595), 5);
});

test('a token expires while the machine sleeps, and refusals renew it at a limited rate', async () => {
  const { world, tokens, at } = setUp();
  await at(0);
  world.sleptMs = 3_600_000;
  assert.deepEqual(
    [await at(1), tokens.refused(), await at(2), tokens.refused(), await at(3)],
    [2, true, 3, false, 3],
  );
});

test('the route to a token service follows networks in NO_PROXY, and has no proxy for a metadata service', () => {
  // This only computes the route, and opens no connection.
  const proxyOf = (url: string, environment: NodeJS.ProcessEnv): string | undefined => {
    const route = routeToTokenService(url, environment);
    return proxyServerFor(new URL(url), proxyRules(route, {}), route)?.url.host;
  };
  const environment = { HTTPS_PROXY: 'secure.test', HTTP_PROXY: 'plain.test', NO_PROXY: '192.0.2.0/25' };
  assert.equal(proxyOf('https://192.0.2.1', environment), undefined);
  assert.equal(proxyOf('https://192.0.2.200', environment), 'secure.test');
  assert.equal(proxyOf('http://169.254.0.1', environment), undefined);
  assert.equal(proxyOf('http://192.0.2.200', { HTTPS_PROXY: 'secure.test' }), undefined);
  assert.equal(proxyOf('https://192.0.2.200', { HTTP_PROXY: 'plain.test' }), 'plain.test');
});
