import assert from 'node:assert/strict';
import { test } from 'node:test';
import { type HttpGet, ScrapeError, testConnection } from '../../collect/scrape/index.ts';
import { CodedError, delay, seededRandom } from '../../lib/base/index.ts';
import { testWorld } from '../../lib/runtime/testing/index.ts';
import { RouteHints } from './route_hints.ts';
import { type RouteDeps, TargetRoute } from './target_route.ts';

/**
 * A number is the time that a response takes. `cut` drops packets, but leaves one connection open. `handshake` takes
 * 3 s to connect. `crashed` is a peer that stops responding to the owner.
 */
type Behavior =
  | number
  | 'dropped'
  | 'cut'
  | 'refused'
  | 'handshake'
  | 'crashed'
  | 'undiscovered'
  | '401'
  | '403'
  | '407'
  | '503';
type Behaviors = Record<string, Behavior>;

/** `a` owns the target. */
function routeOf(at: Behaviors, deps: Partial<RouteDeps> = {}) {
  const { scheduler } = testWorld();
  const { clock } = scheduler;
  let senders = '';
  const fetchAt = async (node: string, { timeoutMs, onConnect, isConnectionTest }: HttpGet) => {
    const behavior = at[node] as Behavior;
    const wait = async (ms: number) => {
      await delay(clock, Math.min(ms, timeoutMs));
      if (ms > timeoutMs) throw new ScrapeError('timeout', 'context deadline exceeded');
    };
    if (behavior === 'refused') throw new ScrapeError('request', 'refused');
    if (behavior === 'undiscovered') throw new CodedError('not_found', '');
    if (behavior === 'crashed') await wait(Infinity).catch(() => Promise.reject(new Error('no response')));
    if (behavior === 'dropped' || (behavior === 'cut' && isConnectionTest)) await wait(Infinity);
    if (behavior === 'handshake') await wait(3_000);
    onConnect?.(undefined);
    senders += node;
    if (behavior === 'cut') {
      at[node] = 'dropped';
      await wait(Infinity);
    }
    if (typeof behavior === 'number') await wait(behavior);
    else if (behavior !== 'handshake')
      throw new ScrapeError('http_status', behavior, { status: Number(behavior) });
    return { contentType: '', body: new Uint8Array() };
  };
  const clientOf = (node: string) => ({ get: (get: HttpGet) => fetchAt(node, get) });
  const route = new TargetRoute({
    ...{ nodeId: 'a', host: '10.0.0.1', intervalMs: 15_000, seed: 0, clock, hints: new RouteHints() },
    ...{ formerOwner: undefined, pinned: undefined, onPinChange: () => undefined },
    client: clientOf('a'),
    fetchAt,
    connectAt: (peer, get) => testConnection(clientOf(peer), get),
    peers: () => Object.keys(at).slice(1),
    ...deps,
  });
  const textOf = ({ code, message }: ScrapeError) =>
    code === 'route_lost' ? 'skipped' : message.replace(/.*deadline exceeded/, 'timeout');
  /** For each scrape, the nodes that sent a request, and the result. */
  const scrape = async (count = 1) => {
    const lines: string[] = [];
    while (lines.length < count) {
      senders = '';
      let outcome = '';
      route.get({ url: '', headers: {}, timeoutMs: 10_000, bodyBytesMax: 0 }).then(
        () => (outcome = 'up'),
        (error) => (outcome = textOf(error)),
      );
      await scheduler.runFor(15_000);
      if (outcome === '') await scheduler.runFor(10_000);
      lines.push(`${senders} ${outcome}`.trim());
    }
    return lines;
  };
  return Object.assign(scrape, { route });
}

test('whatever the routes do, a scrape sends at most one request, and a working route is found', async () => {
  const behaviors: Behavior[] = [
    5,
    9_000,
    Infinity,
    'dropped',
    'cut',
    'refused',
    'handshake',
    '403',
    '407',
    '503',
  ];
  for (let seed = 0; seed < 40; seed++) {
    const random = seededRandom(seed);
    const at: Behaviors = { a: 5, b: 5, c: 5 };
    const scrape = routeOf(at);
    for (let i = 0; i < 30; i++) {
      at['abc'.charAt(random.below(3))] = behaviors[random.below(behaviors.length)] as Behavior;
      assert.match(String(await scrape()), /^([abc] )?(up|skipped|timeout|refused|\d+)$/, `seed ${seed}`);
    }
    at['abc'.charAt(seed % 3)] = 5;
    assert.match(String((await scrape(30)).slice(-2)), /up/, `seed ${seed}`);
  }
});

test("a slow or failed response is the scrape's result", async () => {
  const results = new Map<Behavior, string>([
    [8_000, 'up'],
    ['handshake', 'up'],
    [Infinity, 'timeout'],
    ['503', '503'],
    ['403', '403'],
  ]);
  for (const [behavior, result] of results)
    for (const pattern of ['..x', '.xx', '.x', '.xxxxx']) {
      const at: Behaviors = {};
      const scrape = routeOf(at);
      for (const mark of pattern.repeat(6)) {
        for (const node of 'abc') at[node] = mark === 'x' ? behavior : 5;
        assert.equal(
          String(await scrape()).slice(2),
          mark === 'x' ? result : 'up',
          `${behavior} in ${pattern}`,
        );
      }
    }
});

test('the owner remembers the peer, tries it first for neighbours, and returns to its own route', async () => {
  const at: Behaviors = { a: 'dropped', b: 'dropped', c: 9_500 };
  const hints = new RouteHints();
  const scrape = routeOf(at, { hints });
  assert.deepEqual(await scrape(6), Array(6).fill('c up'));
  at['b'] = 5;
  assert.deepEqual(await routeOf(at, { host: '10.0.0.2', hints })(), ['c up']);
  assert.deepEqual(await routeOf(at, { host: '10.0.1.2', hints })(), ['b up']);
  at['a'] = 500;
  assert.match(String(await scrape(6)), /^(c up,)+(a up,?)+$/);
});

test('a route that dies under an open connection costs one scrape, which is not a failure', async () => {
  const at: Behaviors = { a: 5, b: 'dropped', c: 5 };
  const scrape = routeOf(at);
  await scrape();
  at['a'] = 'cut';
  assert.deepEqual(await scrape(3), ['a skipped', 'c up', 'c up']);
  Object.assign(at, { b: 5, c: 'cut' });
  assert.deepEqual(await scrape(2), ['c skipped', 'b up']);
  Object.assign(at, { b: 'crashed', c: 5 });
  assert.deepEqual(await scrape(2), ['skipped', 'c up']);
});

test('a machine that dies under an open connection is down at once', async () => {
  assert.deepEqual(await routeOf({ a: 'cut', b: 'dropped', c: 'dropped' })(2), ['a timeout', 'timeout']);
});

test('a peer sends the next request after a 403, and after a 503 or a hanging proxy that lasts', async () => {
  assert.deepEqual(await routeOf({ a: '407', b: 5 })(2), ['a 407', 'b up']);
  assert.deepEqual(await routeOf({ a: '403', b: '403', c: 5 })(3), ['a 403', 'b 403', 'c up']);
  assert.deepEqual(await routeOf({ a: '503', b: 5 })(3), ['a 503', 'a 503', 'b up']);
  assert.deepEqual(await routeOf({ a: Infinity, b: 5 })(3), ['a timeout', 'a timeout', 'b up']);
});

test('a peer that took over after failed requests stays, and gets no node blamed', async () => {
  for (const failure of ['403', '503', Infinity] as const) {
    const at: Behaviors = { a: failure, b: 5 };
    const scrape = routeOf(at);
    await scrape(3);
    // A restart of the target must not send the next request back to a node that it denies.
    Object.assign(at, { a: 'refused', b: 'refused' });
    await scrape(2);
    Object.assign(at, { a: failure, b: 5 });
    assert.deepEqual(await scrape(300), Array(300).fill('b up'));
    assert.deepEqual([scrape.route.pinned, scrape.route.detour?.isConfirmed], ['b', false]);
    at['a'] = 5;
    delete at['b'];
    assert.deepEqual([await scrape(), scrape.route.pinned], [['a up'], undefined]);
  }
});

test('a target that denies its new owner is not down, unless it denies all nodes', async () => {
  const at: Behaviors = { a: '403', b: '403', c: 5 };
  assert.deepEqual(await routeOf(at, { formerOwner: '' })(3), ['a skipped', 'b skipped', 'c up']);
  assert.deepEqual(await routeOf(at, { formerOwner: 'c' })(2), ['a skipped', 'c up']);
  assert.deepEqual(await routeOf(at, { formerOwner: 'b', pinned: 'c' })(2), ['c up', 'c up']);
  at['c'] = '403';
  assert.deepEqual(await routeOf(at, { formerOwner: '' })(4), ['a skipped', 'b skipped', 'c 403', 'a 403']);
  const slow = routeOf(at, { formerOwner: '', intervalMs: 180_000 });
  assert.deepEqual(await slow(2), ['a skipped', 'b 403'], 'the search ends after five minutes');
});

test('a target that denies its owner is not down when its fetcher stops, or becomes the owner', async () => {
  const at: Behaviors = { a: '403', b: 5, c: 5 };
  const scrape = routeOf(at, { pinned: 'b' });
  await scrape();
  at['b'] = 'crashed';
  assert.deepEqual([await scrape(3), scrape.route.pinned], [['skipped', 'a skipped', 'c up'], 'c']);
  const own = routeOf({ a: 5, b: '403' }, { pinned: 'a' });
  assert.deepEqual([await own(), own.route.pinned], [['a up'], 'a']);
});

test('no scrape is skipped when the fetching peer has reloaded before the owner', async () => {
  const at: Behaviors = { a: 5, b: 5 };
  const scrape = routeOf(at, { pinned: 'b' });
  assert.deepEqual(await scrape(), ['b up']);
  at['b'] = 'undiscovered';
  assert.deepEqual(await scrape(), ['a up']);
});

test('the error is that of the node with a route, or says that this node is down', async () => {
  const at: Behaviors = { a: 'dropped', b: '503' };
  const scrape = routeOf(at);
  assert.deepEqual(await scrape(4), Array(4).fill('b 503'));
  at['b'] = 5;
  assert.deepEqual(await scrape(), ['b up']);
  at['b'] = 'refused';
  assert.deepEqual(await scrape(), ['refused']);
  delete at['b'];
  assert.deepEqual(await scrape(), ['timeout; failed to fetch through b: the node is down']);
});

test('the owner retries its own route while the peer gets an error status', async () => {
  const at: Behaviors = { a: 'refused', b: 5 };
  const scrape = routeOf(at);
  await scrape(4);
  Object.assign(at, { a: 5, b: '401' });
  assert.deepEqual(await scrape(4), ['b 401', 'b 401', 'a up', 'a up']);
});

test('a target that has hung in another network is up as soon as it responds', async () => {
  for (let hung = 1; hung <= 10; hung++) {
    const at: Behaviors = { a: 'dropped', b: 'dropped', c: Infinity };
    const scrape = routeOf(at);
    await scrape(hung);
    at['c'] = 5;
    assert.deepEqual(await scrape(12), Array(12).fill('c up'));
  }
});
