import assert from 'node:assert/strict';
import { test } from 'node:test';
import { CodedError, seededRandom } from '../../base/index.ts';
import { VirtualClock } from '../../runtime/testing/index.ts';
import { transportErrorCodes } from '../errors.ts';
import { ChannelClient, type ClientOptions, idleMs } from './client.ts';
import { chunkBytes, sizeOf, windowBytes } from './framer.ts';
import type { ChannelRequest } from './messages.ts';
import { closedError, TransportPipe } from './pipe.ts';
import { ChannelServer, type Serve } from './server.ts';

const turn = (): Promise<void> => new Promise((resolve) => setImmediate(resolve));
const never = (): Promise<never> => new Promise(() => undefined);
const echo: Serve = async ({ payload }) => [payload];
const bytesOf = (length: number): Uint8Array => new Uint8Array(length).map((_, i) => i ^ (i >> 10));
const requestOf = (fields: Partial<ChannelRequest> = {}): ChannelRequest => ({
  kind: 'k',
  shards: [],
  payload: new Uint8Array(),
  deadlineMs: 60_000,
  ...fields,
});

/** A client and a server whose packets wait until the test delivers them. */
class World {
  readonly clock = new VirtualClock();
  readonly toServer: Uint8Array[] = [];
  readonly toClient: Uint8Array[] = [];
  readonly near = this.#pipe(this.toServer, () => this.far);
  readonly far: TransportPipe = this.#pipe(this.toClient, () => this.near);
  readonly client: ChannelClient;
  closed = 0;
  responseBytes = 0;
  /** The speed of the way to the client. */
  bytesPerMs = Number.POSITIVE_INFINITY;

  constructor(serve: Serve, options: Partial<ClientOptions> = {}) {
    const onClose = (): number => this.closed++;
    this.client = new ChannelClient(this.near, { peer: 'b', clock: this.clock, onClose, ...options });
    new ChannelServer(this.far, serve, this.clock, onClose);
  }

  #pipe(queue: Uint8Array[], other: () => TransportPipe): TransportPipe {
    return new TransportPipe({ send: (packet) => queue.push(packet), close: (error) => other().lost(error) });
  }

  async exchange(): Promise<void> {
    await turn();
    for (const packet of this.toServer.splice(0)) this.far.received(packet);
    await turn();
    await turn();
    for (const packet of this.toClient.splice(0)) {
      this.responseBytes += packet.length;
      this.clock.advance(packet.length / this.bytesPerMs);
      this.near.received(packet);
    }
  }

  async until<T>(promise: Promise<T>): Promise<T> {
    let isSettled = false;
    const settle = (): void => {
      isSettled = true;
    };
    promise.then(settle, settle);
    while (!isSettled) await this.exchange();
    return promise;
  }

  async pass(ms: number, isConnected = true): Promise<void> {
    for (let i = 0; i < ms; i += 250) {
      this.clock.advance(250);
      await (isConnected ? this.exchange() : turn());
    }
  }
}

test('the requests of one turn share a packet, keep their fields and are answered as they finish', async () => {
  const seen: ChannelRequest[] = [];
  const slow = Promise.withResolvers<Uint8Array[]>();
  const world = new World(async (request) => {
    seen.push(request);
    if (request.kind === 'bad') throw new CodedError('not_owner', 'shard 3 has moved');
    return request.kind === 'slow' ? slow.promise : [request.payload, new Uint8Array()];
  });
  const payload = Uint8Array.of(1, 2);
  const fields = {
    shards: [3, 300],
    traceparent: 't',
    hasQuorum: true,
    isUrgent: true,
    isProvisional: false,
  };
  const first = world.client.request(requestOf({ kind: 'slow' }));
  const second = world.client.request(requestOf({ payload, ...fields }));
  const third = assert.rejects(world.client.request(requestOf({ kind: 'bad' })), {
    code: 'not_owner',
    message: /3 has moved/,
  });
  payload.fill(0);
  await turn();
  assert.equal(world.toServer.length, 1);
  assert.deepEqual(await world.until(second), [Uint8Array.of(1, 2), new Uint8Array()]);
  assert.partialDeepStrictEqual(seen[1], fields);
  await third;
  slow.resolve([]);
  assert.deepEqual(await world.until(first), []);
});

test('messages of any size arrive whole while others are cancelled', async () => {
  const random = seededRandom(1);
  const sizes = [0, 1, chunkBytes - 20, chunkBytes, chunkBytes + 1, 2 * chunkBytes, windowBytes + 5];
  const source = bytesOf(2 * windowBytes);
  const world = new World(async ({ payload }) => [
    new Uint8Array(),
    payload,
    payload.subarray(1),
    new Uint8Array(),
  ]);
  const checks: Promise<unknown>[] = [];
  const aborts: AbortController[] = [];
  for (let i = 0; i < 60; i++) {
    const expected = source.subarray(i, i + (sizes[random.below(sizes.length)] as number));
    const payload = expected.slice();
    const abort = new AbortController();
    aborts.push(abort);
    const response = world.client.request(
      requestOf({ payload, isUrgent: random.below(4) === 0 }),
      abort.signal,
    );
    payload.fill(0);
    const empty = new Uint8Array();
    checks.push(
      response.then(
        (parts) => assert.deepEqual(parts, [empty, expected, expected.subarray(1), empty]),
        (error: unknown) => assert.equal(error, abort.signal.reason),
      ),
    );
    if (random.below(3) === 0) aborts[random.below(aborts.length)]?.abort();
    if (random.below(3) === 0) await world.exchange();
  }
  await world.until(Promise.all(checks));
  assert.equal(world.closed, 0);
});

test('an urgent request waits for one window of bulk data at most, and large messages take turns', async () => {
  const order: string[] = [];
  const world = new World(async ({ kind }) => {
    order.push(kind);
    return [];
  });
  const send = (kind: string, bytes: number, isUrgent = false): Promise<unknown> =>
    world.client.request(requestOf({ kind, payload: new Uint8Array(bytes), isUrgent }));
  const sent = [send('huge', 10 * windowBytes)];
  for (let i = 0; i < 5; i++) await turn();
  assert.ok(sizeOf(world.toServer) <= windowBytes + chunkBytes);
  sent.push(send('block', 2 * windowBytes), send('write', 3 * windowBytes, true), send('next', 1, true));
  await world.until(Promise.all(sent));
  assert.deepEqual(order, ['write', 'next', 'block', 'huge']);
});

test('cancellation, a deadline and a closed pipe each end the work at the server', async () => {
  const signals: AbortSignal[] = [];
  const world = new World((_, { signal }) => {
    signals.push(signal);
    return never();
  });
  const abort = new AbortController();
  const ended = [
    assert.rejects(world.client.request(requestOf(), abort.signal), /gone/),
    assert.rejects(world.client.request(requestOf({ deadlineMs: 500 })), {
      code: transportErrorCodes.deadline,
    }),
    assert.rejects(world.client.request(requestOf()), /reset/),
  ];
  const aborted = async (): Promise<boolean[]> => {
    await world.exchange();
    return signals.map((signal) => signal.aborted);
  };
  assert.deepEqual(await aborted(), [false, false, false]);
  abort.abort(new Error('the client is gone'));
  assert.deepEqual(await aborted(), [true, false, false]);
  await world.pass(500);
  assert.deepEqual(await aborted(), [true, true, false]);
  world.far.lost(closedError('reset'));
  assert.deepEqual(await aborted(), [true, true, true]);
  await Promise.all(ended);
  await assert.rejects(world.client.request(requestOf()), /reset/);
  assert.equal(world.clock.pending, 0);
});

test('a peer that works is waited for, a replaceable one is given up after a second of silence, and any after ten', async () => {
  const world = new World(never);
  const failures: string[] = [];
  for (const isReplaceable of [true, false])
    world.client.request(requestOf({ isReplaceable })).catch(({ code }: CodedError) => failures.push(code));
  await world.pass(20_000);
  await world.pass(750, false);
  assert.deepEqual(failures, []);
  await world.pass(250, false);
  assert.deepEqual(failures, ['peer_silent']);
  await world.pass(9_000, false);
  assert.deepEqual(failures, ['peer_silent', transportErrorCodes.unavailable]);
});

test('neither a busy worker on a responsive node nor a pause of the caller counts as silence', async () => {
  const busy = new World(echo, { pingNode: async () => undefined });
  const response = busy.client.request(requestOf({ isReplaceable: true }));
  await busy.pass(5_000, false);
  await busy.until(response);

  const clock = new VirtualClock();
  let pausedMs = 0;
  const after = clock.after.bind(clock);
  const paused = new World(echo, {
    clock: { after, nowMs: () => 0, monotonicMs: () => clock.monotonicMs() + pausedMs },
  });
  const late = paused.client.request(requestOf({ isReplaceable: true }));
  pausedMs = 30_000;
  clock.advance(250);
  await paused.until(late);
});

test('an idle channel sends nothing and closes, and so does a server whose client has vanished', async () => {
  const world = new World(echo);
  await world.until(world.client.request(requestOf()));
  world.clock.advance(idleMs - 1);
  await turn();
  assert.deepEqual([world.toServer, world.toClient, world.closed], [[], [], 0]);
  world.clock.advance(1_000);
  assert.deepEqual([world.closed, world.clock.pending], [2, 0]);

  const orphan = new World(echo, { clock: new VirtualClock() });
  orphan.clock.advance(2 * idleMs);
  assert.equal(orphan.closed, 2);
});

test('a retired client finishes its requests before it closes', async () => {
  const world = new World(echo);
  const response = world.client.request(requestOf());
  world.client.retire();
  await world.pass(1_000, false);
  await world.until(response);
  await world.pass(500);
  assert.equal(world.closed, 2);
});

test('requests are refused while the peer has 64 MB unread', async () => {
  const world = new World(async () => []);
  const big = requestOf({ payload: new Uint8Array(33 << 20), isUrgent: true });
  const sent = Promise.all([world.client.request(big), world.client.request(big)]);
  await assert.rejects(world.client.request(requestOf()), /too many requests/);
  await world.until(sent);
  await world.until(world.client.request(requestOf()));
});

test('responses are compressed while the link is slow, and only then', async () => {
  const random = seededRandom(1);
  const response = new Uint8Array(4 << 20).map(() => random.below(8));
  const world = new World(async () => [response]);
  const seen: boolean[] = [];
  for (const megabytesPerSecond of [500, 10, 500, 10, 10, 10, 500, 500]) {
    Object.assign(world, { bytesPerMs: megabytesPerSecond * 1000, responseBytes: 0 });
    assert.deepEqual(await world.until(world.client.request(requestOf())), [response]);
    seen.push(world.responseBytes < response.length);
  }
  assert.deepEqual(seen, [false, false, false, false, false, true, true, false]);
});

test('a damaged packet closes the pipe at worst', async () => {
  const random = seededRandom(2);
  let closed = 0;
  for (let i = 0; i < 200; i++) {
    const world = new World(echo);
    const response = world.client.request(requestOf({ payload: bytesOf(5), shards: [1] })).then(
      () => undefined,
      (error: unknown) => assert.ok(error instanceof CodedError),
    );
    await turn();
    const [packet = new Uint8Array()] = world.toServer;
    packet[random.below(packet.length)] = random.below(256);
    await world.exchange();
    if (world.closed > 0) closed++;
    world.clock.advance(60_000);
    await response;
  }
  assert.ok(closed > 50 && closed < 200, `${closed} closed`);
});

test('a large response is announced before it arrives, and the server learns when it is sent or dropped', async () => {
  const size = 4 * windowBytes;
  let gone = 0;
  const world = new World(async (_, { whenSent }) => {
    whenSent?.(() => gone++);
    return [new Uint8Array(size)];
  });
  const seen: number[][] = [];
  const onLargeResponse = (bytes: number): void => void seen.push([bytes, gone]);
  await world.until(world.client.request(requestOf({ onLargeResponse })));
  assert.deepEqual([seen, gone], [[[size, 0]], 1]);

  world.responseBytes = 0;
  const refused = world.client.request(requestOf({ onLargeResponse: () => assert.fail('no room') }));
  await assert.rejects(world.until(refused), /no room/);
  await world.pass(1_000);
  assert.deepEqual([gone, world.closed, world.responseBytes < size / 2], [2, 0, true]);

  const cut = world.client.request(requestOf());
  await world.exchange();
  world.client.close(closedError('cut'));
  await assert.rejects(cut, /cut/);
  assert.equal(gone, 3);
});
