import assert from 'node:assert/strict';
import { mkdtemp, rm } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { type TestContext, test } from 'node:test';
import { MessageChannel } from 'node:worker_threads';
import type { WorkerMessage } from '../../src/actors/index.ts';
import { controlName, controlProps, LocalWorkers, type Peers, workerName } from '../../src/actors/index.ts';
import { CodedError, seededRandom, silentLogger, systemClock } from '../../src/base/index.ts';
import type { ShardTable } from '../../src/cluster/index.ts';
import { Labels, WriteBatchBuilder } from '../../src/model/index.ts';
import { startWorker } from '../../src/node/index.ts';
import type { ResponseMessage } from '../../src/reads/index.ts';
import { encodeRemoteWrite } from '../../src/remote/testing/encode_write.ts';
import { type ActorRef, ActorSystem, connectThread } from '../../src/runtime/index.ts';
import type { StreamListeners } from '../../src/shards/messages.ts';
import type { RemoteWriteOutcome } from '../../src/shards/remote_messages.ts';

const layout = { shards: 8, stores: 2, workers: 1 };
const limits = { samplesMax: 1000, timeoutMs: 5_000, lookbackMs: 300_000 };
const nowMs = Math.floor(systemClock.nowMs() / 1000) * 1000;

/** A worker with real stores and a real door, whose control thread knows no way to other nodes, and counts who asks for one. */
class Node implements Peers {
  readonly self: string;
  readonly worker: ActorRef<WorkerMessage>;
  ports: readonly number[] = [];
  detours = 0;
  shown: ShardTable = { version: 0, shards: [] };
  readonly #system: ActorSystem;

  constructor(self: string, channel: MessageChannel) {
    this.self = self;
    const random = seededRandom(1);
    this.#system = new ActorSystem({ clock: systemClock, random, log: silentLogger, name: 'control' });
    this.worker = connectThread(this.#system, channel.port1).remoteRef(`/${workerName}`);
    this.#system.spawn(controlProps(new LocalWorkers(layout), this), controlName);
  }

  static async start(context: TestContext, nodeId: string): Promise<Node> {
    const dataPath = await mkdtemp(join(tmpdir(), 'torchring-neighbours-'));
    const channel = new MessageChannel();
    const node = new Node(nodeId, channel);
    const identity = { clusterName: 'c', secret: 's', nodeId, protocolMin: 1, protocolMax: 1 };
    const storage = { retentionMs: 86_400_000, retentionBytes: 0, outOfOrderWindowMs: 0, exemplarsMax: 100 };
    const stop = await startWorker(
      0,
      {
        ...{ nodeId, clusterName: 'c', version: '0', dataPath, layout, storage, limits, features: {} },
        fsync: 'os',
        listener: { identity, host: '127.0.0.1' },
      },
      channel.port2,
      { clock: systemClock, random: seededRandom(2), log: silentLogger },
    );
    context.after(async () => {
      await stop();
      channel.port1.close();
      await node.#system.shutdown(1_000);
      await rm(dataPath, { recursive: true, force: true });
    });
    return node;
  }

  table(): ShardTable {
    return this.shown;
  }

  async listenerOpened(stores: readonly number[], port: number): Promise<void> {
    this.ports = stores.map(() => port);
  }

  async #detour(): Promise<never> {
    this.detours++;
    throw new CodedError('store_failed', 'there is no way by the control thread');
  }

  write(): Promise<never> {
    return this.#detour();
  }

  copy(): Promise<never> {
    return this.#detour();
  }

  /** Replicas are compared when it is time, by the control threads as ever. */
  async execute(): Promise<never> {
    throw new CodedError('unavailable', 'nobody answers');
  }

  async handedOver(): Promise<void> {}
  async changeInSync(): Promise<void> {}
  async foundData(): Promise<void> {}

  remoteWrite(timeMs: number): Promise<RemoteWriteOutcome> {
    const builder = new WriteBatchBuilder();
    for (let i = 0; i < 20; i++)
      builder.add(Labels.fromRecord({ __name__: 'm', instance: `i${i}`, job: 'j' }), timeMs, 1);
    const request = { body: encodeRemoteWrite(builder.finish()), protocol: 1, zeroSamples: false } as const;
    return this.worker.ask((replyTo) => ({ type: 'remoteWrite', request, replyTo }), 10_000);
  }

  async count(timeMs: number, explains = false): Promise<string> {
    const spec = {
      ...{ expr: 'count(m)', startMs: timeMs, endMs: timeMs, stepMs: 1, instant: true },
      ...{ limits, partialResponse: true, seriesMax: 0, explains },
    };
    const response = await this.worker.ask<ResponseMessage>(
      (replyTo) => ({ type: 'query', id: timeMs, spec, replyTo }),
      5_000,
    );
    return new TextDecoder().decode(response.data);
  }
}

/** The shards by their owners; both nodes have copies of each, unless `isAlone`. */
function tell(
  nodes: readonly Node[],
  version: number,
  ownerOf: (shard: number) => string,
  { isFrozen = false, isAlone = false } = {},
): void {
  const live = nodes.map(({ self }) => self);
  const shards = Array.from({ length: layout.shards }, (_, shard) => {
    const owner = ownerOf(shard);
    const inSync = isAlone ? [owner] : live;
    return { owner, epoch: version, replicas: inSync, inSync, holders: [] };
  });
  const listeners = new Map(
    nodes.map(({ self, ports }): [string, StreamListeners] => [self, { host: '127.0.0.1', ports }]),
  );
  for (const node of nodes) {
    node.shown = { version, shards };
    node.worker.tell({
      type: 'cluster',
      state: { self: node.self, table: node.shown, live, listeners, isFrozen },
    });
  }
}

async function until(isSo: () => boolean): Promise<void> {
  for (
    const endMs = performance.now() + 10_000;
    !isSo();
    await new Promise((resolve) => setTimeout(resolve, 5))
  )
    assert.ok(performance.now() < endMs, 'in vain');
}

test('samples and their copies go from worker to worker, and by the control threads without a majority', async (context) => {
  const nodes = [await Node.start(context, 'a'), await Node.start(context, 'b')] as const;
  const [a, b] = nodes;
  const inTurn = (shard: number): string => (shard % 2 === 0 ? 'a' : 'b');
  tell(nodes, 1, inTurn);
  await until(() => nodes.every(({ ports }) => ports.length > 0));
  tell(nodes, 2, inTurn);
  // Until the line is there the other way is tried.
  let written = await a.remoteWrite(nowMs - 5_000);
  for (let i = 1; written.status !== 204; i++) written = await a.remoteWrite(nowMs - 5_000 + i);
  for (const node of nodes) node.detours = 0;
  for (const [i, node] of [a, b, a, b].entries()) {
    const { status, samplesWritten } = await node.remoteWrite(nowMs - 1_000 + i);
    assert.deepEqual({ status, samplesWritten }, { status: 204, samplesWritten: 20 });
  }
  assert.deepEqual([a.detours, b.detours], [0, 0]);

  // Of what the other has a small query is told by its worker: this control thread reaches nobody.
  tell(nodes, 2, inTurn, { isAlone: true });
  assert.match(await a.count(nowMs), /"20"/);
  const { explain } = JSON.parse(await a.count(nowMs, true)) as { readonly explain: string };
  const ofShards = explain.slice(explain.indexOf('\n\n')).matchAll(/node (\w)|shard (\d+) {2}series=(\d+)/g);
  let at = '';
  const seen = { a: 0, b: 0 };
  for (const [, node, shard, series] of ofShards) {
    if (node !== undefined) at = node;
    else {
      assert.equal(inTurn(Number(shard)), at);
      seen[at as 'a' | 'b'] += Number(series);
    }
  }
  assert.ok(seen.a > 0 && seen.b > 0 && seen.a + seen.b === 20, JSON.stringify(seen));

  // Each has all of it.
  for (const [i, node] of nodes.entries()) {
    tell(nodes, 3 + i, () => node.self);
    assert.match(await node.count(nowMs), /"20"/);
  }

  tell(nodes, 5, () => 'b', { isFrozen: true });
  assert.equal((await a.remoteWrite(nowMs)).status, 503);
  assert.ok(a.detours > 0);
});
