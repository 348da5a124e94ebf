import assert from 'node:assert/strict';
import test from 'node:test';
import { VirtualClock } from '../../lib/runtime/testing/index.ts';
import { encodeStatuses, type FrameStatus } from './frames.ts';
import { PeerLink, type SendOptions } from './peer_link.ts';

interface Call {
  readonly names: readonly string[];
  readonly answer: (status: FrameStatus) => Promise<void>;
  readonly fail: () => Promise<void>;
}

const turn = (): Promise<void> => new Promise((resolve) => setImmediate(resolve));

class World {
  readonly clock = new VirtualClock();
  readonly calls: Call[] = [];
  readonly delivered: string[] = [];
  readonly failures: string[] = [];
  readonly link = new PeerLink({
    clock: this.clock,
    call: (frames) => {
      const { promise, resolve, reject } = Promise.withResolvers<Uint8Array[]>();
      this.calls.push({
        names: frames.map(({ stream }) => `${stream}`),
        answer: (status) => {
          resolve([encodeStatuses(new Map(frames.map(({ shard }) => [shard, status])))]);
          return turn();
        },
        fail: () => {
          reject(new Error('no way'));
          return turn();
        },
      });
      return promise;
    },
    onFailure: (reason) => this.failures.push(reason),
    spareBytes: () => 40 << 20,
  });

  /** `stream` serves as a name. */
  async send(stream: number, { size = 1, ...options }: SendOptions & { size?: number } = {}): Promise<void> {
    const frame = {
      shard: 0,
      epoch: 1,
      stream,
      kind: 'record' as const,
      dataEpoch: 0,
      bytes: new Uint8Array(size),
    };
    void this.link.send([frame], options).then((delivery) => this.delivered.push(`${stream} ${delivery}`));
    await turn();
  }
}

test('one call at a time, in order, each with all queued frames', async () => {
  const world = new World();
  await world.send(1);
  await world.send(2);
  await world.send(3);
  assert.equal(world.calls.length, 1);
  await world.calls[0]?.answer('ok');
  await world.calls[1]?.answer('stale');
  assert.deepEqual(
    world.calls.map(({ names }) => names),
    [['1'], ['2', '3']],
  );
  assert.deepEqual(world.delivered, ['1 ok', '2 stale', '3 stale']);
});

test('frames that no client waits for are batched, or go with the next urgent one', async () => {
  const world = new World();
  await world.send(1, { mayWait: true });
  await world.send(2, { mayWait: true });
  assert.equal(world.calls.length, 0);
  world.clock.advance(50);
  await turn();
  await world.send(3, { mayWait: true });
  await world.calls[0]?.answer('ok');
  assert.equal(world.calls.length, 1);
  await world.send(4);
  await world.calls[1]?.answer('ok');
  assert.deepEqual(
    world.calls.map(({ names }) => names),
    [
      ['1', '2'],
      ['3', '4'],
    ],
  );
  assert.equal(world.clock.pending, 0);
});

test('a failed call is retried after a pause, or at once when the node is back', async () => {
  const world = new World();
  await world.send(1);
  await world.calls[0]?.fail();
  await world.send(2);
  assert.equal(world.calls.length, 1);
  world.clock.advance(200);
  await turn();
  await world.calls[1]?.fail();
  world.link.retryNow();
  await turn();
  await world.calls[2]?.answer('ok');
  assert.deepEqual(world.calls[2]?.names, ['1', '2']);
  assert.deepEqual(world.delivered, ['1 ok', '2 ok']);
  assert.deepEqual(world.failures, ['no way', 'no way']);
  assert.equal(world.clock.pending, 0);
});

test('a full queue drops all its frames, reports that once, and later frames go on', async () => {
  const world = new World();
  await world.send(1, { size: 20 << 20 });
  await world.send(2, { size: 20 << 20 });
  assert.deepEqual(world.delivered, ['1 lost', '2 lost']);
  await world.send(3);
  await world.calls[0]?.answer('ok');
  await world.calls[1]?.answer('ok');
  assert.deepEqual(world.delivered, ['1 lost', '2 lost', '3 ok']);
});

test('frames that writes wait for may also take the spare memory, and no more', async () => {
  const world = new World();
  const large = { size: 20 << 20, isAwaited: true };
  for (const stream of [1, 2, 3]) await world.send(stream, large);
  await world.calls[0]?.answer('ok');
  await world.send(4, large);
  assert.deepEqual(world.delivered, ['1 ok']);
  await world.send(5, large);
  assert.deepEqual(world.delivered, ['1 ok', '2 lost', '3 lost', '4 lost', '5 lost']);
});

test('a node that does not respond gets no spare memory', async () => {
  const world = new World();
  await world.send(1, { size: 20 << 20, isAwaited: true });
  await world.calls[0]?.fail();
  await world.send(2, { size: 20 << 20, isAwaited: true });
  assert.deepEqual(world.delivered, ['1 lost', '2 lost']);
});

test('a closed link drops queued and later frames', async () => {
  const world = new World();
  await world.send(1);
  world.link.close();
  await world.send(2);
  await world.calls[0]?.answer('ok');
  assert.deepEqual(world.delivered, ['1 lost', '2 lost']);
});
