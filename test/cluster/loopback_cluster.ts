/** Nodes as processes on loopback that scrape themselves, for tests of what keeps a cluster together. */
import { mkdirSync, mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { fileURLToPath } from 'node:url';
import type { ClusterView } from '../../src/api/index.ts';
import { until } from '../scenario/api.ts';
import { Child, freePorts } from '../scenario/child.ts';

const program = fileURLToPath(new URL('../../bin/torchring', import.meta.url));
const portsPerNode = 3;
/** Slightly longer than a node waits for a dead leader; a request without a response is repeated. */
const requestDeadlineMs = 2_000;

export class LoopbackNode extends Child {
  readonly url: string;

  constructor(id: string, httpPort: number, words: readonly string[], logFile: string) {
    super(id, [program, 'node', ...words], logFile);
    this.url = `http://127.0.0.1:${httpPort}`;
  }

  /** The cluster as this node knows it; undefined while it does not answer. */
  async view(): Promise<ClusterView | undefined> {
    try {
      const response = await fetch(`${this.url}/api/v1/cluster`, {
        signal: AbortSignal.timeout(requestDeadlineMs),
      });
      return ((await response.json()) as { data?: ClusterView }).data;
    } catch {
      // It is starting, dead or busy: all of that is expected here, and the caller has a deadline.
      return undefined;
    }
  }
}

export class LoopbackCluster {
  readonly nodes: LoopbackNode[] = [];
  readonly #path: string = mkdtempSync(join(tmpdir(), 'torchring-cluster-'));
  readonly #ports: readonly number[];
  readonly #expect: number;

  /** `count` nodes that will bootstrap together, not started yet, with ports for `more`. */
  static async create(count: number, more = 0): Promise<LoopbackCluster> {
    const cluster = new LoopbackCluster(await freePorts((count + more) * portsPerNode), count);
    for (let i = 0; i < count; i++) cluster.add();
    return cluster;
  }

  private constructor(ports: readonly number[], expect: number) {
    this.#ports = ports;
    this.#expect = expect;
    const targets = Array.from({ length: expect }, (_, index) => `127.0.0.1:${this.#port(index, 0)}`);
    writeFileSync(
      join(this.#path, 'prometheus.yml'),
      `global: {scrape_interval: 1s}\nscrape_configs: [{job_name: node, static_configs: [{targets: ${JSON.stringify(targets)}}]}]\n`,
    );
  }

  #port(index: number, offset: number): number {
    return this.#ports[index * portsPerNode + offset] ?? 0;
  }

  /** One more node that knows the first ones; later flags win. */
  add(flags: readonly string[] = []): LoopbackNode {
    const index = this.nodes.length;
    const id = `node-${index + 1}`;
    const data = join(this.#path, id);
    mkdirSync(data);
    const seeds = Array.from({ length: this.#expect }, (_, seed) => seed).filter((seed) => seed !== index);
    const words = [
      `--node.id=${id}`,
      `--config.file=${join(this.#path, 'prometheus.yml')}`,
      `--storage.tsdb.path=${data}`,
      `--web.listen-address=127.0.0.1:${this.#port(index, 0)}`,
      `--alertmanager.listen-address=127.0.0.1:${this.#port(index, 1)}`,
      `--cluster.listen-address=127.0.0.1:${this.#port(index, 2)}`,
      `--cluster.expect=${index < this.#expect ? this.#expect : 1}`,
      ...seeds.map((seed) => `--cluster.join=127.0.0.1:${this.#port(seed, 2)}`),
      '--workers=1',
      ...flags,
    ];
    const node = new LoopbackNode(id, this.#port(index, 0), words, join(this.#path, `${id}.log`));
    this.nodes.push(node);
    return node;
  }

  /** A file of the cluster's folder with this text. */
  file(name: string, text: string): string {
    const path = join(this.#path, name);
    writeFileSync(path, text);
    return path;
  }

  /** Starts those that don't run, and waits until all know one leader and one table in which each has its share. */
  async startAll(withinMs: number): Promise<void> {
    for (const node of this.nodes) node.start();
    await this.settled(this.nodes, withinMs);
  }

  /** Waits until these nodes, and no others, own shards, by one table that all of them know. */
  async settled(nodes: readonly LoopbackNode[], withinMs: number): Promise<void> {
    const ids = nodes.map(({ name }) => name).sort();
    await until(`${ids.join(', ')} share the shards`, withinMs, async () => {
      const table = agreedTable(await Promise.all(nodes.map((node) => node.view())));
      const owners = new Set(table?.shards.map(({ owner }) => owner));
      return [...owners].sort().join() === ids.join() ? true : undefined;
    });
  }

  logs(): string {
    return this.nodes.map((node) => node.logTail()).join('\n');
  }

  /** Ends every process and removes every file. */
  async close(): Promise<void> {
    await Promise.all(this.nodes.map((node) => node.kill()));
    rmSync(this.#path, { recursive: true });
  }
}

/** The common view of all nodes, once they show the same table and leader. */
export function agreedTable(views: readonly (ClusterView | undefined)[]): ClusterView | undefined {
  const [first] = views;
  if (first === undefined || first.leader === null || first.version === 0) return undefined;
  const text = JSON.stringify([first.leader, first.version, first.shards]);
  const isSame = views.every(
    (view) => view !== undefined && JSON.stringify([view.leader, view.version, view.shards]) === text,
  );
  return isSame ? first : undefined;
}
