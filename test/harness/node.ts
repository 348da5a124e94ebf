/** A node as a process. Every test and benchmark takes a node's command line from here. */

import { existsSync } from 'node:fs';
import { join } from 'node:path';
import type { ClusterOverview } from '../../src/server/api/index.ts';
import { Server, type ServerOptions } from './child.ts';
import { signIfRefused } from './cluster_change.ts';

export const currentProgram: string = join(import.meta.dirname, '../../bin/torchring');
export const portsPerNode = 3;

export interface NodeSpec extends ServerOptions {
  /** The node ID, and the name of its data directory and log. */
  readonly name: string;
  /** A flag given here replaces the harness' own flag of that name. */
  readonly flags?: readonly string[];
  /** Flags of the harness to leave at the program's default. */
  readonly omit?: readonly (
    | 'node.id'
    | 'workers'
    | 'cluster.listen-address'
    | 'web.enable-remote-write-receiver'
  )[];
  /** For the listeners, as written in a flag. It allows the cluster port on a network without a secret. */
  readonly host?: string;
  /** The `bin/torchring` of another release. */
  readonly program?: string;
  /** A module that Node.js imports first. */
  readonly preload?: URL;
}

function harnessFlags({ name, host = '127.0.0.1' }: NodeSpec, directory: string, ports: readonly number[]) {
  const [web, alertmanager, cluster] = ports;
  return {
    'node.id': name,
    'config.file': join(directory, 'prometheus.yml'),
    'storage.tsdb.path': join(directory, name),
    'web.listen-address': `${host}:${web}`,
    'alertmanager.listen-address': `${host}:${alertmanager}`,
    'cluster.listen-address': `${host}:${cluster}`,
    'web.enable-remote-write-receiver': undefined,
    workers: 1,
  };
}

const lastValue = (words: readonly string[], flag: string): string | undefined =>
  words.findLast((word) => word.startsWith(`--${flag}=`))?.slice(flag.length + 3);

/** Node.js' arguments. `ports` are for the HTTP API, the Alertmanager API and the cluster. */
export function nodeWords(spec: NodeSpec, directory: string, ports: readonly number[]): string[] {
  const { flags = [], omit = [], program = currentProgram, preload } = spec;
  const own = Object.entries(harnessFlags(spec, directory, ports))
    .filter(([flag]) => !omit.some((omitted) => omitted === flag) && lastValue(flags, flag) === undefined)
    .map(([flag, value]) => (value === undefined ? `--${flag}` : `--${flag}=${value}`));
  return [...(preload === undefined ? [] : [`--import=${preload}`]), program, 'node', ...own, ...flags];
}

/** A release up to 0.10.0 runs on the Node.js that npm installed with it, as it does for its users. */
function executableOf({ program = currentProgram }: NodeSpec): string {
  const shipped = join(program, '../../node_modules/.bin/node');
  return program !== currentProgram && existsSync(shipped) ? shipped : process.execPath;
}

export class TestNode extends Server {
  readonly id: string;
  readonly spec: NodeSpec;
  readonly ports: readonly number[];
  readonly webPort: number;
  readonly alertmanagerAddress: string;
  readonly clusterAddress: string;
  /** Its data directory. */
  readonly data: string;

  /** Not started yet. It reads `prometheus.yml` in `directory`, and keeps its data and log there. */
  constructor(spec: NodeSpec, directory: string, ports: readonly number[]) {
    const words = nodeWords(spec, directory, ports);
    const value = (flag: string): string => lastValue(words, flag) ?? '';
    // As a variable, because earlier releases refuse the flag.
    const environment = { ...(spec.host && { TORCHRING_CLUSTER_INSECURE: 'true' }), ...spec.environment };
    const options = { executable: executableOf(spec), ...spec, environment };
    super(spec.name, words, join(directory, `${spec.name}.log`), value('web.listen-address'), options);
    this.id = value('node.id');
    this.spec = spec;
    this.ports = ports;
    this.webPort = Number(this.address.split(':').at(-1));
    this.alertmanagerAddress = value('alertmanager.listen-address');
    this.clusterAddress = value('cluster.listen-address');
    this.data = value('storage.tsdb.path');
  }

  /** Signs a change of the cluster, unless the node has an access file. */
  override async post(path: string, json?: unknown): Promise<Response> {
    return signIfRefused(this.url + path, await super.post(path, json));
  }

  async view(withinMs?: number): Promise<ClusterOverview> {
    const response = await this.get('/api/v1/cluster', withinMs);
    if (!response.ok) throw new Error(await response.text());
    return ((await response.json()) as { data: ClusterOverview }).data;
  }

  async hasProblem(code: string): Promise<boolean> {
    return (await this.view()).problems?.some((problem) => problem.code === code) === true;
  }

  /** Waits until `count` live members own shards, up to five of them vote, and every shard has two replicas in sync. */
  replicated(count: number): Promise<void> {
    return this.waitFor(`${count} members are in sync`, async () => {
      const { members, shards, movements, controlGroup } = await this.view();
      const owners = members.filter((member) => member.state === 'alive' && member.shards > 0);
      const haveVotes = count < 3 || controlGroup?.voters.length === Math.min(count, 5);
      const areInSync = movements.length === 0 && shards.every(({ inSync }) => inSync.length === 2);
      return owners.length === count && haveVotes && areInSync;
    });
  }
}
