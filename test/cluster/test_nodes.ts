/** Node processes that a test configures one by one: each with its own flags, addresses, environment and version. */
import { mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import type { TestContext } from 'node:test';
import type { ClusterView } from '../../src/api/index.ts';
import { until } from '../scenario/api.ts';
import { Child, freePorts } from '../scenario/child.ts';

export const currentProgram: string = join(import.meta.dirname, '../../bin/torchring');
/** Generous: the machine may be busy. */
export const waitMs = 90_000;

export interface NodeSpec {
  /** The node ID, and the name of its data directory and log. */
  readonly name: string;
  readonly flags: readonly string[];
  /** For the HTTP listeners, as written in a flag. */
  readonly host?: string;
  readonly environment?: Readonly<Record<string, string>>;
  readonly program?: string;
  /** Sent with every request. */
  readonly headers?: Readonly<Record<string, string>>;
}

export class TestNode extends Child {
  readonly spec: NodeSpec;
  readonly url: string;

  constructor(spec: NodeSpec, directory: string, port: number) {
    const { name, flags, host = '127.0.0.1', environment = {}, program = currentProgram } = spec;
    const words = [
      program,
      'node',
      `--node.id=${name}`,
      `--config.file=${join(directory, 'prometheus.yml')}`,
      `--storage.tsdb.path=${join(directory, name)}`,
      `--web.listen-address=${host}:${port}`,
      `--alertmanager.listen-address=${host}:0`,
      '--web.enable-remote-write-receiver',
      '--workers=1',
      ...flags,
    ];
    const variables = Object.entries(environment).map((entry) => entry.join('='));
    super(name, words, join(directory, `${name}.log`), ['env', ...variables]);
    this.spec = spec;
    this.url = `http://${host}:${port}`;
  }

  get(path: string): Promise<Response> {
    return fetch(this.url + path, { headers: { ...this.spec.headers }, signal: AbortSignal.timeout(waitMs) });
  }

  post(path: string, json?: unknown): Promise<Response> {
    return fetch(this.url + path, {
      method: 'POST',
      headers: { 'content-type': 'application/json', ...this.spec.headers },
      body: JSON.stringify(json ?? {}),
      signal: AbortSignal.timeout(waitMs),
    });
  }

  async view(): Promise<ClusterView> {
    const response = await this.get('/api/v1/cluster');
    if (!response.ok) throw new Error(await response.text());
    return ((await response.json()) as { data: ClusterView }).data;
  }

  /** The value of one of the node's own series, written as in the exposition; NaN when it is absent. */
  async metric(series: string): Promise<number> {
    const lines = (await (await this.get('/metrics')).text()).split('\n');
    return Number(lines.find((line) => line.startsWith(`${series} `))?.slice(series.length));
  }

  async hasProblem(code: string): Promise<boolean> {
    return (await this.view()).problems?.some((problem) => problem.code === code) === true;
  }

  /** Fails with the end of this node's log. */
  async waitFor(what: string, holds: () => boolean | Promise<boolean>): Promise<void> {
    try {
      await until(`${this.name}: ${what}`, waitMs, async () => (await holds()) || undefined);
    } catch (cause) {
      throw new Error(`${String(cause)}\n${this.logTail()}`, { cause });
    }
  }

  ready(): Promise<void> {
    return this.waitFor('ready', async () => (await this.get('/-/ready')).ok);
  }

  /** Waits until `count` live members own shards and vote, and every shard has two replicas in sync. */
  replicated(count: number): Promise<void> {
    return this.waitFor(`${count} members are in sync`, async () => {
      const { members, shards, movements, controlGroup } = await this.view();
      const owners = members.filter((member) => member.state === 'alive' && member.shards > 0);
      const haveVotes = count < 3 || controlGroup?.voters.length === count;
      const areInSync = movements.length === 0 && shards.every(({ inSync }) => inSync.length === 2);
      return owners.length === count && haveVotes && areInSync;
    });
  }
}

export class TestNodes {
  readonly directory: string = mkdtempSync(join(tmpdir(), 'torchring-nodes-'));
  readonly #nodes: TestNode[] = [];

  /** The processes and files are removed when the test ends. */
  constructor(context: TestContext) {
    this.file('prometheus.yml', 'global: {scrape_interval: 1s, evaluation_interval: 1s}\n');
    context.after(async () => {
      await Promise.all(this.#nodes.map((node) => node.kill()));
      rmSync(this.directory, { recursive: true });
    });
  }

  /** Returns the file's path. */
  file(name: string, text: string): string {
    writeFileSync(join(this.directory, name), text);
    return join(this.directory, name);
  }

  /** A node with the name of a stopped one takes over its data directory. */
  async start(spec: NodeSpec): Promise<TestNode> {
    const [port = 0] = await freePorts(1);
    const node = new TestNode(spec, this.directory, port);
    this.#nodes.push(node);
    node.start();
    return node;
  }
}

/** The flags of the member at `addresses[index]` in a cluster that bootstraps with all of them. */
export function memberFlags(addresses: readonly string[], index: number): string[] {
  return [
    `--cluster.listen-address=${addresses[index]}`,
    `--cluster.expect=${addresses.length}`,
    '--cluster.shards=16',
    ...addresses.toSpliced(index, 1).map((seed) => `--cluster.join=${seed}`),
  ];
}
