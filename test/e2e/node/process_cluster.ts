/** The scenario's cluster as processes: nodes, two exporters and a webhook receiver. */

import { cpSync, mkdirSync, readdirSync, renameSync, rmSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { fileURLToPath } from 'node:url';
import { freePorts } from '../../../src/lib/base/testing/ports.ts';
import { until } from '../../../src/lib/base/testing/until.ts';
import { type Received, received } from '../../harness/api.ts';
import { Child } from '../../harness/child.ts';
import { portsPerNode, type TestNode } from '../../harness/node.ts';
import { joinFlags, TestNodes } from '../../harness/nodes.ts';
import {
  type ScenarioCluster,
  type ScenarioExporter,
  type ScenarioNode,
  scenarioConfig,
} from './main_job.ts';

const companion = fileURLToPath(new URL('./companion.ts', import.meta.url));

/** The default number of nodes at bootstrap. */
const bootstrapNodesDefault = 3;
const exporterCount = 2;

/** The network locations of the nodes, if they differ from the test's. */
export interface NodePlaces {
  /** The test's address for all nodes. */
  readonly hostAddress: string;
  at(index: number): NodePlace;
}

export interface NodePlace {
  /** For the test, and what a node scrapes. */
  readonly address: string;
  /** For other nodes. */
  readonly peerAddress: string;
  /** The command prefix that runs a program there; see Child. */
  readonly within: readonly string[];
}

const loopbackAddress = '127.0.0.1';
const loopback: NodePlaces = {
  hostAddress: loopbackAddress,
  at: () => ({ address: loopbackAddress, peerAddress: loopbackAddress, within: [] }),
};

export interface ProcessClusterOptions {
  /** The last of the nodes that start at once has no data. */
  readonly hasWitness?: boolean;
  readonly places?: NodePlaces;
  /** Extra flags for every node. */
  readonly flags?: readonly string[];
  /** In place of the scenario's configuration, by file name. Each node gets a copy in a directory of its own. */
  readonly files?: Readonly<Record<string, string>>;
}

export class ProcessNode implements ScenarioNode {
  readonly id: string;
  readonly url: string;
  readonly #child: Child;
  readonly #data: string;

  constructor(child: TestNode) {
    this.id = child.name;
    this.url = child.url;
    this.#child = child;
    this.#data = child.data;
  }

  get externalUrl(): string {
    return this.url;
  }

  kill(): Promise<void> {
    return this.#child.kill();
  }

  stop(): Promise<number | null> {
    return this.#child.stop();
  }

  start(): Promise<void> {
    this.#child.start();
    return Promise.resolve();
  }

  logLines(): string[] {
    return this.#child.logLines();
  }

  /** Suspends the process until `resume`. */
  pause(): void {
    this.#child.pause();
  }

  resume(): void {
    this.#child.resume();
  }

  /** Saves its stores. After the node is killed, the returned function restores them, as a power cut would. */
  lastSync(): () => void {
    const kept = `${this.#data}-synced`;
    const stores = readdirSync(this.#data).filter((name) => name.startsWith('store-'));
    this.pause();
    for (const name of stores) cpSync(join(this.#data, name), join(kept, name), { recursive: true });
    this.resume();
    return () => {
      for (const name of stores) {
        rmSync(join(this.#data, name), { recursive: true });
        renameSync(join(kept, name), join(this.#data, name));
      }
      // `r+` fails if the file is missing: the node must have created it.
      writeFileSync(join(this.#data, 'unsynced'), 'an earlier boot', { flag: 'r+' });
    };
  }

  /** The node must be stopped, both now and for the returned function, which puts the copy back. */
  copyDisk(): () => void {
    const kept = `${this.#data}-copy`;
    cpSync(this.#data, kept, { recursive: true });
    return () => {
      rmSync(this.#data, { recursive: true });
      renameSync(kept, this.#data);
    };
  }

  /** The node must be stopped. */
  loseDisk(): void {
    rmSync(this.#data, { recursive: true });
    mkdirSync(this.#data);
  }
}

class ProcessExporter implements ScenarioExporter {
  readonly instance: string;
  readonly #child: Child;

  constructor(child: Child, instance: string) {
    this.instance = instance;
    this.#child = child;
  }

  async stop(): Promise<void> {
    await this.#child.stop();
  }

  start(): void {
    this.#child.start();
  }
}

export class ProcessCluster implements ScenarioCluster {
  readonly #processes = new TestNodes();
  readonly #path = this.#processes.directory;
  readonly #ports: readonly number[];
  readonly #companions: Child[] = [];
  readonly #nodes: ProcessNode[] = [];
  readonly exporters: readonly ProcessExporter[];
  readonly #hookAddress: string;

  readonly #bootstrapNodes: number;
  readonly #options: ProcessClusterOptions;
  readonly #places: NodePlaces;

  /** With room for `nodesMax` nodes; `bootstrapNodes` of them start at once. */
  static async start(
    nodesMax: number,
    bootstrapNodes: number = bootstrapNodesDefault,
    options: ProcessClusterOptions = {},
  ): Promise<ProcessCluster> {
    const ports = await freePorts(nodesMax * portsPerNode + exporterCount + 1);
    const cluster = new ProcessCluster(ports, bootstrapNodes, options);
    try {
      await cluster.#startCompanions();
      for (let i = 0; i < bootstrapNodes; i++) cluster.addNode();
    } catch (cause) {
      const text = `the cluster did not start: ${String(cause)}\n${cluster.logs()}`;
      await cluster.close();
      throw new Error(text, { cause });
    }
    return cluster;
  }

  private constructor(ports: readonly number[], bootstrapNodes: number, options: ProcessClusterOptions) {
    this.#bootstrapNodes = bootstrapNodes;
    this.#options = options;
    this.#places = options.places ?? loopback;
    const { hostAddress } = this.#places;
    const [hookPort = 0, ...others] = ports;
    this.#hookAddress = `${hostAddress}:${hookPort}`;
    this.#companion('hook', hookPort);
    this.exporters = others.slice(0, exporterCount).map((port, index) => {
      return new ProcessExporter(this.#companion(`exporter-${index + 1}`, port), `${hostAddress}:${port}`);
    });
    this.#ports = others.slice(exporterCount);
    this.#writeConfig();
  }

  get nodes(): readonly ProcessNode[] {
    return this.#nodes;
  }

  #writeConfig(): void {
    const selfTargets = Array.from(
      { length: this.#bootstrapNodes },
      (_, index) => `${this.#places.at(index).address}:${this.#ports[index * portsPerNode]}`,
    );
    const instances = this.exporters.map(({ instance }) => instance);
    const config = scenarioConfig(instances, selfTargets, this.#hookAddress);
    writeFileSync(join(this.#path, 'prometheus.yml'), config.prometheus);
    writeFileSync(join(this.#path, 'rules.yml'), config.rules);
    writeFileSync(join(this.#path, 'alertmanager.yml'), config.alertmanager);
  }

  #companion(name: string, port: number): Child {
    const child = new Child(
      name,
      [companion, String(port), this.#places.hostAddress],
      join(this.#path, `${name}.log`),
    );
    this.#companions.push(child);
    return child;
  }

  async #startCompanions(): Promise<void> {
    for (const child of this.#companions) child.start();
    const addresses = [this.#hookAddress, ...this.exporters.map(({ instance }) => instance)];
    for (const address of addresses) {
      await until(
        `${address} answers`,
        async () => (await fetch(`http://${address}/metrics`)).ok || undefined,
      );
    }
  }

  /** Starts one more node, which joins through the bootstrap nodes. */
  addNode(): ProcessNode {
    const index = this.#nodes.length;
    const name = `node-${index + 1}`;
    this.writeFiles(name, this.#options.files ?? {});
    const { address: host, within } = this.#places.at(index);
    const spec = { name, host, within, flags: this.#nodeFlags(index, name) };
    const child = this.#processes.add(spec, this.#ports.slice(index * portsPerNode));
    mkdirSync(child.data);
    const node = new ProcessNode(child);
    this.#nodes.push(node);
    child.start();
    return node;
  }

  #configPath(id: string): string {
    return this.#options.files === undefined ? this.#path : join(this.#path, `${id}-config`);
  }

  writeFiles(id: string, files: Readonly<Record<string, string>>): void {
    mkdirSync(this.#configPath(id), { recursive: true });
    for (const [name, text] of Object.entries(files)) writeFileSync(join(this.#configPath(id), name), text);
  }

  #nodeFlags(index: number, id: string): string[] {
    const peers = Array.from({ length: Math.max(index + 1, this.#bootstrapNodes) }, (_, at) => {
      return `${this.#places.at(at).peerAddress}:${this.#ports[at * portsPerNode + 2]}`;
    });
    const isWitness = this.#options.hasWitness === true && index === this.#bootstrapNodes - 1;
    return [
      `--config.file=${join(this.#configPath(id), 'prometheus.yml')}`,
      `--alertmanager.config.file=${join(this.#configPath(id), 'alertmanager.yml')}`,
      '--cluster.name=scenario',
      ...joinFlags(peers, index, this.#bootstrapNodes),
      ...(isWitness ? ['--cluster.role=witness'] : []),
      // The first node has two workers, so that both one and several workers per node are tested.
      `--workers=${index === 0 ? 2 : 1}`,
      ...(this.#options.flags ?? []),
    ];
  }

  received(): Promise<readonly Received[]> {
    return received(`http://${this.#hookAddress}`);
  }

  logs(): string {
    return [...this.#companions, ...this.#processes.all].map((child) => child.logTail()).join('\n');
  }

  /** Ends every process and removes every file. */
  async close(): Promise<void> {
    await Promise.all(this.#companions.map((child) => child.kill()));
    await this.#processes.close();
  }
}
