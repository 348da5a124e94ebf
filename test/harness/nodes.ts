/** Real nodes for tests. `startCluster` covers the usual case; `TestNodes` configures them one by one. */
import { mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import type { TestContext } from 'node:test';
import { freePorts } from '../../src/lib/base/testing/ports.ts';
import { until } from '../../src/lib/base/testing/until.ts';
import { type NodeSpec, portsPerNode, TestNode } from './node.ts';

/** Registers cleanup: a test context, or a script that runs the callbacks when it is done. */
export type Cleanup = Pick<TestContext, 'after'>;

const newDirectory = (): string => mkdtempSync(join(tmpdir(), 'torchring-test-'));

/** A directory that is removed when the test ends. */
export function testDirectory(context: Cleanup): string {
  const directory = newDirectory();
  context.after(() => rmSync(directory, { recursive: true, force: true }));
  return directory;
}

/** The flags of the node at `addresses[index]`, in a cluster that bootstraps with the first `expect` addresses. */
export function joinFlags(
  addresses: readonly string[],
  index: number,
  expect: number = addresses.length,
): string[] {
  const seeds = addresses.slice(0, expect).filter((_, seed) => seed !== index);
  return [
    `--cluster.listen-address=${addresses[index]}`,
    `--cluster.expect=${expect}`,
    ...seeds.map((seed) => `--cluster.join=${seed}`),
  ];
}

/** The same for a cluster of 16 shards, which settles sooner. */
export const memberFlags = (addresses: readonly string[], index: number): string[] => [
  ...joinFlags(addresses, index),
  '--cluster.shards=16',
];

/** Nodes that share a temporary directory, with a `prometheus.yml` that has no targets. */
export class TestNodes {
  readonly directory: string = newDirectory();
  readonly all: TestNode[] = [];

  /** Without a context, the caller must call `close`. */
  constructor(context?: Cleanup) {
    this.file('prometheus.yml', 'global: {scrape_interval: 1s, evaluation_interval: 1s}\n');
    context?.after(() => this.close());
  }

  /** Returns the file's path. */
  file(name: string, text: string): string {
    writeFileSync(join(this.directory, name), text);
    return join(this.directory, name);
  }

  /** A node that is not started yet. With the name of a stopped node, it takes over that node's data directory. */
  add(spec: NodeSpec, ports: readonly number[]): TestNode {
    const node = new TestNode(spec, this.directory, ports);
    this.all.push(node);
    return node;
  }

  /** `count` nodes that will bootstrap together, not started yet. They are named `node-1` and so on by default. */
  async addCluster(
    count: number,
    specOf: (index: number) => Partial<NodeSpec> = () => ({}),
  ): Promise<TestNode[]> {
    const ports: number[][] = [];
    while (ports.length < count) ports.push(await freePorts(portsPerNode));
    const addresses = ports.map(([, , cluster]) => `127.0.0.1:${cluster}`);
    return ports.map((own, index) => {
      const spec = specOf(index);
      const flags = [...joinFlags(addresses, index), ...(spec.flags ?? [])];
      return this.add({ name: `node-${index + 1}`, ...spec, flags }, own);
    });
  }

  /** Starts a node on free ports, and does not wait for it. */
  async start(spec: NodeSpec): Promise<TestNode> {
    const node = this.add(spec, await freePorts(portsPerNode));
    node.start();
    return node;
  }

  logs(): string {
    return this.all.map((node) => node.logTail()).join('\n');
  }

  /** Ends every process and removes every file. */
  async close(): Promise<void> {
    await Promise.all(this.all.map((node) => node.kill()));
    rmSync(this.directory, { recursive: true });
  }
}

const sharedSpec = (configFile: string, flags: readonly string[]): Omit<NodeSpec, 'name'> => ({
  flags: [`--config.file=${configFile}`, '--web.enable-lifecycle', ...flags],
  omit: ['workers'],
});

/** A cluster with one configuration; resolves when every node is ready and knows the same leader. */
export async function startCluster(
  context: Cleanup,
  count: number,
  configFile: string,
  flags: readonly string[] = [],
  within: readonly string[] = [],
): Promise<TestNode[]> {
  const spec = { ...sharedSpec(configFile, flags), within };
  const nodes = await new TestNodes(context).addCluster(count, () => spec);
  await Promise.all(nodes.map((node) => node.restart()));
  await until('every node knows the same leader', async () => {
    const views = await Promise.all(nodes.map((node) => node.view()));
    const leader = views[0]?.leader ?? null;
    return (leader !== null && views.every((view) => view.leader === leader)) || undefined;
  });
  return nodes;
}

/** One more node for a running cluster; resolves when it is ready. */
export async function startJoiner(
  context: Cleanup,
  cluster: readonly TestNode[],
  configFile: string,
  flags: readonly string[] = [],
): Promise<TestNode> {
  const joins = cluster.map(({ clusterAddress }) => `--cluster.join=${clusterAddress}`);
  const spec = { name: `node-${cluster.length + 1}`, ...sharedSpec(configFile, [...joins, ...flags]) };
  const node = await new TestNodes(context).start(spec);
  await node.ready().catch((error: unknown) => {
    throw new Error([error, ...cluster.map((member) => member.logTail())].join('\n'));
  });
  return node;
}

/** A single node without cluster flags or a given ID; resolves when it is ready and leads. */
export async function startNode(
  context: Cleanup,
  flags: readonly string[] = [],
  config = 'global: {}\n',
): Promise<TestNode> {
  const nodes = new TestNodes(context);
  nodes.file('prometheus.yml', config);
  const node = await nodes.start({ name: 'node', flags, omit: ['node.id', 'workers'] });
  await node.ready();
  await node.waitFor('leads', async () => (await node.view()).leader !== null);
  return node;
}
