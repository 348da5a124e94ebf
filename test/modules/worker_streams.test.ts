import assert from 'node:assert/strict';
import { mkdtemp, rm } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { type TestContext, test } from 'node:test';
import { MessageChannel } from 'node:worker_threads';
import { fakeControl, type Peers } from '../../src/actors/control/testing/fake_control.ts';
import {
  controlName,
  LocalWorkers,
  metricsCall,
  type WorkerMessage,
  workerName,
  writeCall,
} from '../../src/actors/index.ts';
import { encodeRemoteWrite } from '../../src/formats/remote/testing/encode_write.ts';
import { seededRandom, silentLogger, systemClock } from '../../src/lib/base/index.ts';
import { freePorts } from '../../src/lib/base/testing/ports.ts';
import { until } from '../../src/lib/base/testing/until.ts';
import { callThread } from '../../src/lib/calls/index.ts';
import { Labels, WriteBatchBuilder } from '../../src/lib/model/index.ts';
import { checkedPipe, type Pipe } from '../../src/lib/rpc/index.ts';
import { type ActorRef, ActorSystem, connectThread } from '../../src/lib/runtime/index.ts';
import { startWorker } from '../../src/node/index.ts';
import { queryCall } from '../../src/query/serving/index.ts';
import type { StreamListeners } from '../../src/storage/shards/messages.ts';
import type { RemoteWriteOutcome } from '../../src/storage/shards/remote_messages.ts';

const layout = { shards: 8, stores: 2, workers: 2 };
const limits = { samplesMax: 1000, timeoutMs: 5_000, lookbackMs: 300_000 };
const nowMs = Math.floor(systemClock.nowMs() / 1000) * 1000;

/** Two workers with real stores and listeners. Their control thread counts the packets that it relays. */
class Node implements Peers {
  readonly self: string;
  readonly workers = new LocalWorkers(layout);
  readonly ports = [0, 0];
  other: Node | undefined;
  relayed = 0;

  constructor(self: string) {
    this.self = self;
  }

  static async start(context: TestContext, nodeId: string): Promise<Node> {
    const dataPath = await mkdtemp(join(tmpdir(), 'torchring-streams-'));
    const node = new Node(nodeId);
    const deps = { clock: systemClock, log: silentLogger };
    const system = new ActorSystem({ ...deps, random: seededRandom(1), name: 'control' });
    system.spawn(fakeControl(node.workers, node), controlName);
    const identity = { clusterName: 'c', secret: 's', nodeId, protocolMin: 1, protocolMax: 1 };
    const storage = { retentionMs: 86_400_000, retentionBytes: 0, outOfOrderWindowMs: 0, exemplarsMax: 100 };
    const settings = {
      nodeId,
      clusterName: 'c',
      version: '0',
      dataPath,
      layout,
      storage,
      limits,
      features: {},
      fsync: 'os',
      listener: { identity, host: '127.0.0.1' },
    } as const;
    for (const index of [0, 1]) {
      const { port1, port2 } = new MessageChannel();
      node.workers.set(index, connectThread(system, port1).remoteRef(`/${workerName}`));
      const random = seededRandom(nodeId.charCodeAt(0) * 2 + index);
      const stop = await startWorker(index, settings, port2, { ...deps, random });
      context.after(() => stop().finally(() => port1.close()));
    }
    context.after(() => system.shutdown(1_000).then(() => rm(dataPath, { recursive: true, force: true })));
    return node;
  }

  get worker(): ActorRef<WorkerMessage> {
    return this.workers.get(0);
  }

  async listenerOpened(stores: readonly number[], port: number): Promise<void> {
    for (const store of stores) this.ports[store] = port;
  }

  pipeTo(_nodeId: string, shard: number): Pipe {
    return checkedPipe((this.other as Node).workers.pipeTo(shard), () => this.relayed++);
  }

  async streams(): Promise<number> {
    const asked = this.workers.running.map((worker) =>
      callThread(worker, metricsCall, undefined, { deadlineMs: 5_000 }),
    );
    const metrics = (await Promise.all(asked)).flat();
    return metrics.reduce(
      (sum, { name, values }) => sum + (name === 'torchring_worker_lines' ? (values[0]?.value ?? 0) : 0),
      0,
    );
  }

  remoteWrite(timeMs: number): Promise<RemoteWriteOutcome> {
    const builder = new WriteBatchBuilder();
    for (let i = 0; i < 20; i++)
      builder.add(Labels.fromRecord({ __name__: 'm', instance: `i${i}`, job: 'j' }), timeMs, 1);
    const request = { body: encodeRemoteWrite(builder.finish()), protocol: 1, zeroSamples: false } as const;
    return callThread(this.worker, writeCall, request, { deadlineMs: 10_000 });
  }

  async count(timeMs: number, explains = false): Promise<string> {
    const spec = {
      expr: 'count(m)',
      startMs: timeMs,
      endMs: timeMs,
      stepMs: 1,
      instant: true,
      limits,
      partialResponse: true,
      seriesMax: 0,
      explains,
    };
    const response = await callThread(this.worker, queryCall, spec, { deadlineMs: 5_000 });
    return new TextDecoder().decode(response.data);
  }
}

/** Both nodes are replicas of each shard, unless `isAlone`. */
function tell(
  nodes: readonly Node[],
  version: number,
  ownerOf: (shard: number) => string,
  { portsOf = (_: Node): readonly number[] => [], isAlone = false } = {},
): void {
  const live = nodes.map(({ self }) => self);
  const shards = Array.from({ length: layout.shards }, (_, shard) => {
    const owner = ownerOf(shard);
    const inSync = isAlone ? [owner] : live;
    return { owner, epoch: version, replicas: inSync, inSync, holders: [] };
  });
  const listeners = new Map(
    nodes.map((node): [string, StreamListeners] => [node.self, { host: '127.0.0.1', ports: portsOf(node) }]),
  );
  for (const { self, workers } of nodes)
    for (const worker of workers.running)
      worker.tell({ type: 'cluster', state: { self, table: { version, shards }, live, listeners } });
}

/** Each worker of each node owns some shards. */
const inTurn = (shard: number): string => (shard % 4 < 2 ? 'a' : 'b');

async function assertExplained(node: Node): Promise<void> {
  const { explain } = JSON.parse(await node.count(nowMs, true)) as { readonly explain: string };
  const ofShards = explain.slice(explain.indexOf('\n\n')).matchAll(/node (\w)|shard (\d+) {2}series=(\d+)/g);
  let at = '';
  const seen = { a: 0, b: 0 };
  for (const [, nodeId, shard, series] of ofShards) {
    if (nodeId !== undefined) at = nodeId;
    else {
      assert.equal(inTurn(Number(shard)), at);
      seen[at as 'a' | 'b'] += Number(series);
    }
  }
  assert.ok(seen.a > 0 && seen.b > 0 && seen.a + seen.b === 20, JSON.stringify(seen));
}

const closedPorts = await freePorts(2);
const announced = {
  open: (node: Node) => [...node.ports],
  blocked: () => closedPorts,
  unknown: () => [],
  'those of the other worker': (node: Node) => node.ports.toReversed(),
};

for (const [name, portsOf] of Object.entries(announced))
  test(`writes, replication and queries reach the right worker when the ports are ${name}`, async (context) => {
    const nodes = [await Node.start(context, 'a'), await Node.start(context, 'b')] as const;
    const [a, b] = nodes;
    [a.other, b.other] = [b, a];
    tell(nodes, 1, inTurn, { isAlone: true });
    await until('every worker listens', () => nodes.every(({ ports }) => !ports.includes(0)));
    tell(nodes, 1, inTurn, { portsOf, isAlone: true });
    assert.equal(await a.streams(), 0, 'streams are opened on first use');
    tell(nodes, 2, inTurn, { portsOf });
    let timeMs = nowMs - 60_000;
    const writeAtBoth = async (): Promise<number> => {
      const before = a.relayed + b.relayed;
      for (const node of nodes) {
        const { status, samplesWritten } = await node.remoteWrite(timeMs++);
        assert.deepEqual({ status, samplesWritten }, { status: 204, samplesWritten: 20 });
      }
      return a.relayed + b.relayed - before;
    };
    assert.ok((await writeAtBoth()) > 0, 'the first requests do not wait for a connection');
    const isDirect = portsOf(a).some((port) => a.ports.includes(port));
    if (isDirect) await until('no write is relayed', async () => (await writeAtBoth()) === 0);
    else assert.ok((await writeAtBoth()) > 0);
    // Worker 0 writes to both workers of b, and each worker replicates to its counterpart.
    assert.equal(await a.streams(), isDirect ? 3 : 0);

    tell(nodes, 2, inTurn, { portsOf, isAlone: true });
    assert.match(await a.count(nowMs), /"20"/);
    await assertExplained(a);
    for (const [i, node] of nodes.entries()) {
      tell(nodes, 3 + i, () => node.self, { portsOf });
      assert.match(await node.count(nowMs), /"20"/, 'each node has every sample');
    }
  });
