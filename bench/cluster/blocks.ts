/**
 * How fast blocks reach a new node, beside `cp` and `sync`. A second node joins one that has 390 MB of blocks and no head, without
 * a rate limit: once directly, and once through a proxy that adds 10 ms to each round trip. Each node has one worker. The run fails
 * unless the files arrive byte for byte.
 */
import { deepStrictEqual } from 'node:assert';
import { hash } from 'node:crypto';
import { once } from 'node:events';
import { globSync, readFileSync } from 'node:fs';
import { connect, createServer, type Server, type Socket } from 'node:net';
import { freePorts } from '../../src/lib/base/testing/ports.ts';
import { until } from '../../src/lib/base/testing/until.ts';
import { portsPerNode, type TestNode } from '../../test/harness/node.ts';
import { TestNodes } from '../../test/harness/nodes.ts';
import type { Figure } from '../figure.ts';
import { usageOf } from '../peers/process.ts';
import { writeHistory } from '../tsdb/support/random_history.ts';
import { chosenSeries } from '../tsdb/support/size.ts';
import { blockBytes, copyDirectory } from './support/lifecycle/data.ts';

const dayMs = 86_400_000;
const proxyHost = '127.0.0.2';
const polling = { intervalMs: 25, withinMs: 600_000 };

const filesOf = ({ data }: TestNode, suffix = 'block'): string[] =>
  globSync(`${data}/store-*/blocks/*/*.${suffix}`);
const hashesOf = (node: TestNode): string[] =>
  filesOf(node)
    .map((file) => hash('sha1', readFileSync(file)))
    .sort();

/** Listens on the same port of `proxyHost`. */
async function startProxy(port: number, roundTripMs: number): Promise<Server> {
  const forward = (from: Socket, to: Socket): void => {
    from.on('data', (bytes) => setTimeout(() => to.write(bytes), roundTripMs / 2));
    from.on('error', () => to.destroy()).on('close', () => to.destroy());
  };
  const server = createServer({ noDelay: true }, (caller) => {
    const target = connect({ host: '127.0.0.1', port, noDelay: true });
    forward(caller, target);
    forward(target, caller);
  });
  await once(server.listen(port, proxyHost), 'listening');
  return server;
}

async function* transfer(filled: TestNode, roundTripMs: number): AsyncGenerator<Figure> {
  const nodes = new TestNodes();
  const proxies: Server[] = [];
  const add = async (name: string, ...flags: string[]): Promise<TestNode> => {
    const [workerPort = 0, ...ports] = await freePorts(portsPerNode + 1);
    const clusterPort = ports[2] as number;
    flags.push('--cluster.max-move-rate=0', `--cluster.worker-ports=${workerPort}-${workerPort}`);
    if (roundTripMs > 0) {
      for (const port of [clusterPort, workerPort]) proxies.push(await startProxy(port, roundTripMs));
      flags.push(`--cluster.advertise-address=${proxyHost}:${clusterPort}`);
    }
    return nodes.add({ name, flags }, ports);
  };
  try {
    const first = await add(filled.name);
    const second = await add('second', `--cluster.join=${first.clusterAddress}`);
    const copySeconds = await copyDirectory(filled.data, first.data);
    const [megabytes, count] = [blockBytes(first) / 1e6, filesOf(first).length];
    const read = () => ({
      seconds: performance.now() / 1000,
      cpuSeconds: usageOf(first.pid).cpuSeconds + usageOf(second.pid).cpuSeconds,
    });
    await first.restart();
    second.start();
    const began = await until(
      'a block arrives',
      () => (filesOf(second, '{tmp,block}').length > 0 ? read() : undefined),
      polling,
    );
    const stored = await until(
      'all blocks are stored',
      () => (filesOf(second).length >= count ? read() : undefined),
      polling,
    );
    await first.waitFor('all replicas are in sync', async () =>
      (await first.view()).shards.every(({ inSync }) => inSync.length === 2),
    );
    const inSync = read();
    deepStrictEqual(hashesOf(second), hashesOf(first));
    const name = `${roundTripMs} ms of delay`;
    const cp = { unit: 'MB/s', peer: 'cp', peerValue: Math.round(megabytes / copySeconds) };
    yield { figure: `${name}: until stored`, value: megabytes / (stored.seconds - began.seconds), ...cp };
    yield { figure: `${name}: until in sync`, value: megabytes / (inSync.seconds - began.seconds), ...cp };
    yield { figure: `${name}: CPU of both nodes`, value: stored.cpuSeconds - began.cpuSeconds, unit: 's' };
  } finally {
    await nodes.close();
    for (const proxy of proxies) proxy.close();
  }
}

export default async function* blocks(): AsyncGenerator<Figure> {
  const nodes = new TestNodes();
  try {
    const filled = await nodes.start({ name: 'first' });
    await filled.ready();
    await filled.stop();
    const endMs = (Math.floor(Date.now() / dayMs) - 1) * dayMs;
    await writeHistory(filled.data, chosenSeries(9_600), endMs - dayMs, endMs);
    yield { figure: 'blocks', value: blockBytes(filled) / 1e6, unit: 'MB' };
    for (const roundTripMs of [0, 10]) yield* transfer(filled, roundTripMs);
  } finally {
    await nodes.close();
  }
}
