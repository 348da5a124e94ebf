import assert from 'node:assert/strict';
import { test } from 'node:test';
import { type HttpGet, ScrapeError } from '../../collect/scrape/index.ts';
import { delay } from '../../lib/base/index.ts';
import { testWorld } from '../../lib/runtime/testing/index.ts';
import { RouteHints } from './route_hints.ts';
import { TargetRoute } from './target_route.ts';

/** A number is the time that a response takes. */
type Behavior = number | 'dropped' | 'refused' | '401' | '403' | '503';

/** `a` owns the target. */
function routeOf(at: Record<string, Behavior>, host = '10.0.0.1', hints = new RouteHints()) {
  const { scheduler } = testWorld();
  const { clock } = scheduler;
  let tried = '';
  const fetchAt = async (node: string, { timeoutMs, onConnect, signal }: HttpGet) => {
    const behavior = at[node] as Behavior;
    tried += node;
    if (behavior === 'refused') throw new ScrapeError('request', 'refused');
    if (behavior !== 'dropped') onConnect?.(undefined);
    const ms = behavior === 'dropped' ? Infinity : behavior;
    if (typeof ms === 'string') throw new ScrapeError('http_status', `server returned HTTP status ${ms}`);
    await delay(clock, Math.min(ms, timeoutMs), signal);
    if (ms > timeoutMs) throw new ScrapeError('timeout', 'timeout');
    return { contentType: node, body: new Uint8Array() };
  };
  const client = { get: (get: HttpGet) => fetchAt('a', get) };
  const route = new TargetRoute({
    host,
    hints,
    seed: 0,
    clock,
    client,
    fetchAt,
    peers: () => Object.keys(at).slice(1),
  });
  /** For each scrape, who tried, then who succeeded or the error. */
  return async (count = 1) => {
    const lines: string[] = [];
    while (lines.length < count) {
      tried = '';
      let outcome = 'late';
      route.get({ url: '', headers: {}, timeoutMs: 10_000, bodyBytesMax: 0 }).then(
        ({ contentType }) => (outcome = contentType),
        ({ message }) => (outcome = message.replace('server returned HTTP status ', '')),
      );
      await scheduler.runFor(10_001);
      lines.push(`${tried} ${outcome}`);
      await scheduler.runFor(4_999);
    }
    return lines;
  };
}

test('a target that is slow for everybody is requested once', async () => {
  assert.deepEqual(await routeOf({ a: 9_000, b: 9_000, c: 9_000 })(3), ['a a', 'a a', 'a a']);
});

test('a target that times out for everybody gets one more request in ten', async () => {
  const scrape = routeOf({ a: Infinity, b: Infinity, c: Infinity });
  await scrape(2);
  assert.equal((await scrape(20)).filter((line) => line === 'a timeout').length, 18);
});

test('the owner remembers the peer, tries it first for neighbours, and retries its own route', async () => {
  const [at, hints] = [{ a: 'dropped', b: 'dropped', c: 5 } as Record<string, Behavior>, new RouteHints()];
  const scrape = routeOf(at, '10.0.0.1', hints);
  assert.deepEqual(await scrape(6), ['abc c', 'ac c', 'ac c', 'ac c', 'c c', 'c c']);
  assert.deepEqual(await routeOf(at, '10.0.0.2', hints)(), ['ac c']);
  assert.deepEqual(await routeOf(at, '10.0.1.2', hints)(), ['abc c']);
  at['a'] = 500;
  assert.deepEqual(await scrape(3), ['c c', 'ac c', 'a a']);
});

test('an open connection that falls silent costs no scrape', async () => {
  const at: Record<string, Behavior> = { a: 5, b: 'dropped', c: 5 };
  const scrape = routeOf(at);
  await scrape();
  at['a'] = Infinity;
  assert.deepEqual(await scrape(), ['abc c']);
});

test('a 403 gets a second opinion at once, and a 503 or a hanging proxy when it lasts', async () => {
  assert.deepEqual(await routeOf({ a: '403', b: '403', c: 5 })(), ['abc c']);
  assert.deepEqual(await routeOf({ a: '503', b: 5 })(3), ['a 503', 'ab b', 'ab b']);
  assert.deepEqual(await routeOf({ a: Infinity, b: 5 })(3), ['a timeout', 'ab b', 'ab b']);
});

test('the error is that of the node with a route, or says that this node is down', async () => {
  const at: Record<string, Behavior> = { a: 'dropped', b: '503' };
  const scrape = routeOf(at);
  assert.deepEqual(await scrape(), ['ab 503']);
  at['b'] = 5;
  assert.equal((await scrape(3)).at(-1), 'ab b');
  at['b'] = 'refused';
  assert.match((await scrape()).join(), /refused$/);
  delete at['b'];
  assert.deepEqual(await scrape(), ['a timeout; failed to fetch through b: the node is down']);
});

test('the owner retries its own route while the peer gets an error status', async () => {
  const at: Record<string, Behavior> = { a: 'refused', b: 5 };
  const scrape = routeOf(at);
  await scrape(4);
  Object.assign(at, { a: 5, b: '401' });
  assert.deepEqual(await scrape(5), ['b 401', 'b 401', 'b 401', 'a a', 'a a']);
});

test('a target that has hung in another network is found within three scrapes', async () => {
  for (let hung = 1; hung <= 10; hung++) {
    const at: Record<string, Behavior> = { a: 'dropped', b: 'dropped', c: Infinity };
    const scrape = routeOf(at);
    await scrape(hung);
    at['c'] = 5;
    const down = (await scrape(25)).filter((line) => line.endsWith('timeout')).length;
    assert.ok(down < 3, `${down} failed scrapes after a hang of ${hung}`);
  }
});
