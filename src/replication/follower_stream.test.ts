import assert from 'node:assert/strict';
import test from 'node:test';
import { Labels, WriteBatchBuilder } from '../model/index.ts';
import { VirtualClock } from '../runtime/testing/index.ts';
import type { BlockCopy, ExportedBatch } from '../tsdb/index.ts';
import { FollowerStream } from './follower_stream.ts';
import type { ReplicaFrame } from './frames.ts';
import { nothingCopied } from './missed_records.ts';
import type { Delivery } from './peer_link.ts';

function batch(value: number): ExportedBatch {
  const builder = new WriteBatchBuilder();
  builder.add(Labels.fromRecord({ a: 'b' }), value, value);
  return { epoch: 1, ...builder.finish() };
}

/** A stream over a link whose every delivery the test decides. */
class World {
  readonly clock = new VirtualClock();
  readonly #waiting: { frame: ReplicaFrame; done: (delivery: Delivery) => void }[] = [];
  readonly settled: string[] = [];
  exported: () => Iterable<ExportedBatch | BlockCopy> = () => [batch(1), batch(2)];
  #streams = 0;
  readonly stream: FollowerStream;

  constructor(isComplete: boolean) {
    const { clock } = this;
    const world = this;
    this.stream = new FollowerStream({
      shard: 0,
      epoch: 1,
      store: {
        definitions: () => [new Uint8Array([0])],
        lastSequence: 0,
        recordsSince: () => Promise.resolve(undefined),
        async *copy() {
          yield* world.exported();
        },
      },
      link: { send: (frame, done) => void this.#waiting.push({ frame, done }) },
      nextStream: () => ++this.#streams,
      isComplete,
      missedSince: () => undefined,
      leave: () => Promise.resolve(),
      clock,
    });
  }

  record(name: string, awaits = true): void {
    this.stream.record(new Uint8Array([name.charCodeAt(0)]), awaits)?.then(
      () => this.settled.push(name),
      () => this.settled.push(`no ${name}`),
    );
  }

  /** What is under way gets this answer; what follows from it stays. Shows what was sent, with the stream. */
  async answer(delivery: Delivery | ((frame: ReplicaFrame) => Delivery)): Promise<string[]> {
    const sent = this.#waiting.splice(0);
    for (const { frame, done } of sent) done(typeof delivery === 'string' ? delivery : delivery(frame));
    await turn();
    return sent.map(({ frame: { kind, stream, bytes } }) =>
      kind === 'record' ? `${String.fromCharCode(bytes[0] ?? 0)}${stream}` : `${kind}${stream}`,
    );
  }
}

const turn = (): Promise<void> => new Promise((resolve) => setImmediate(resolve));
const isOf =
  (name: string) =>
  ({ kind, bytes }: ReplicaFrame): boolean =>
    kind === 'record' && bytes[0] === name.charCodeAt(0);

test('definitions come first, and who waits for a record waits for all before it', async () => {
  const world = new World(true);
  world.record('a');
  world.record('b');
  const sent = await world.answer((frame) => (isOf('a')(frame) ? 'failed' : 'ok'));
  assert.deepEqual(sent, ['begin1', 'definitions1', 'a1', 'b1']);
  assert.deepEqual(world.settled, []);
  assert.ok(!world.stream.isCaughtUp);
  world.clock.advance(200);
  await world.answer('ok');
  assert.deepEqual(world.settled, ['a', 'b']);
  assert.ok(world.stream.isCaughtUp);
});

test('a replica that does not know the stream is told again what numbers mean, once', async () => {
  const world = new World(true);
  await world.answer('ok');
  world.record('a');
  world.record('b');
  await world.answer('unknownStream');
  assert.deepEqual(await world.answer('ok'), ['begin2', 'definitions2', 'a2', 'b2']);
  assert.deepEqual(world.settled, ['a', 'b']);
});

test('what was lost is waited for until the replica has left, and holds up nothing when it is back', async () => {
  const world = new World(true);
  world.record('a');
  await world.answer('lost');
  assert.ok(world.stream.needsExport);
  world.clock.advance(3_000);
  assert.equal(world.stream.waitingMs, 3_000);
  world.stream.release();
  await turn();
  assert.deepEqual(world.settled, ['a']);
  assert.equal(world.stream.waitingMs, 0);
  world.record('b', false);
  await world.answer('lost');
  const isCopied = world.stream.export({ ...nothingCopied });
  await turn();
  await world.answer('ok');
  await world.answer('ok');
  assert.ok(await isCopied);
  world.record('c');
  await world.answer('ok');
  assert.deepEqual(world.settled, ['a', 'c']);
});

test('who was released while a record was under way is awaited again for later ones alone', async () => {
  const world = new World(true);
  world.record('a');
  world.stream.release();
  await world.answer('ok');
  world.record('b');
  await world.answer('ok');
  assert.deepEqual(world.settled, ['a', 'b']);
});

test('an export during which something is lost, or that fails, leaves the replica incomplete', async () => {
  const world = new World(false);
  await world.answer('ok');
  const isCopied = world.stream.export({ ...nothingCopied });
  await turn();
  assert.ok(!world.stream.isCaughtUp);
  world.record('a', false);
  await world.answer((frame) => (isOf('a')(frame) ? 'lost' : 'ok'));
  await world.answer('ok');
  assert.equal(await isCopied, false);
  assert.ok(world.stream.needsExport);
  world.exported = () => {
    throw new Error('the disk');
  };
  await assert.rejects(world.stream.export({ ...nothingCopied }), /the disk/);
  assert.ok(world.stream.needsExport);
  world.exported = () => [];
  assert.ok(await world.stream.export({ ...nothingCopied }));
  assert.ok(world.stream.isCaughtUp);
});

test('a change of owner tells who waits, and nothing is sent again', async () => {
  const world = new World(true);
  world.record('a');
  world.stream.close(new Error('another owner'));
  await world.answer('stale');
  world.clock.advance(1_000);
  assert.deepEqual(await world.answer('ok'), []);
  assert.deepEqual(world.settled, ['no a']);
});

test('a piece of a shard that a busy replica could not store is sent again by itself', async () => {
  const world = new World(false);
  await world.answer('ok');
  const isCopied = world.stream.export({ ...nothingCopied });
  await turn();
  assert.deepEqual(await world.answer('ok'), ['batch1']);
  assert.deepEqual(await world.answer('failed'), ['batch1']);
  assert.deepEqual(await world.answer('ok'), [], 'it is given time');
  world.clock.advance(200);
  await turn();
  assert.deepEqual(await world.answer('ok'), ['batch1']);
  assert.ok(await isCopied);
});

test('blocks are sent as they are, those that are there already only by name', async () => {
  const world = new World(false);
  const block = (name: string): BlockCopy => ({
    head: Buffer.from(name),
    samples: 10,
    async *pieces() {
      yield Buffer.from(`${name}1`);
      yield Buffer.from(`${name}2`);
    },
  });
  world.exported = () => [block('a'), block('b'), batch(1)];
  await world.answer('ok');
  const copied = { ...nothingCopied };
  const isCopied = world.stream.export(copied);
  await turn();
  const responses: readonly Delivery[] = ['hasBlock', 'ok', 'ok', 'failed', 'ok', 'hasBlock', 'ok'];
  const sent: string[] = [];
  for (const answer of responses) {
    sent.push(...(await world.answer(answer)));
    world.clock.advance(200);
    await turn();
  }
  assert.deepEqual(sent, ['window2', 'window3', 'piece3', 'piece3', 'piece3', 'windowEnd3', 'batch1']);
  assert.ok(await isCopied);
  assert.deepEqual([copied.samples, copied.wholeShards], [11, 1]);
});

test('a replica that lost a block on its way gets it from the beginning', async () => {
  const world = new World(false);
  await world.answer('ok');
  world.exported = () => [
    {
      head: Buffer.from('a'),
      samples: 1,
      pieces: async function* () {
        yield Buffer.from('1');
      },
    },
  ];
  const isCopied = world.stream.export({ ...nothingCopied });
  await turn();
  await world.answer('ok');
  assert.deepEqual(await world.answer('noBlock'), ['piece2']);
  assert.equal(await isCopied, false);
  assert.ok(world.stream.needsExport);
});
