/** The repository's compose file as a project of its own, with free ports and an editable copy of deploy/. */
import { execFile } from 'node:child_process';
import { randomBytes } from 'node:crypto';
import { chmodSync, cpSync, mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import type { TestContext } from 'node:test';
import { fileURLToPath } from 'node:url';
import { promisify } from 'node:util';
import {
  type ContainerRuntimeClient,
  DockerComposeEnvironment,
  getContainerRuntimeClient,
  Wait,
} from 'testcontainers';
import { freePorts } from '../../src/lib/base/testing/ports.ts';
import { type ClusterResponse, cluster } from '../harness/api.ts';
import { eventually, waitMaxMs } from './wait.ts';

export const root: string = fileURLToPath(new URL('../../', import.meta.url));
const prebuiltImage = process.env['TORCHRING_IMAGE'];
/** Stays after a run, so that the next build finds its layers. */
export const image: string = prebuiltImage ?? 'torchring-integration';
export const nodeCpuShares = 2048;

const commandDeadlineMs = 1_200_000;

type Container = ReturnType<ContainerRuntimeClient['container']['getById']>;

export class ComposeProject {
  /** A script that sets the name can remove the project if the test is killed. */
  readonly name: string =
    process.env['TORCHRING_COMPOSE_PROJECT'] ?? `torchring-it-${randomBytes(3).toString('hex')}`;
  /** The copy of deploy/ that the nodes read. */
  readonly deploy: string;
  /** The proxy's URL. */
  readonly url: string;
  readonly client: ContainerRuntimeClient;
  readonly #directory: string;
  readonly #files: string[];
  readonly #anonymousVolumes = new Set<string>();
  readonly #environment: Record<string, string>;

  /** Skips the test and returns undefined if there is no container engine. The project is removed when the test ends. */
  static async create(context: TestContext): Promise<ComposeProject | undefined> {
    const client = await getContainerRuntimeClient().catch((error: unknown) => {
      context.skip(`SKIPPED: no container engine answers, so nothing was tested (${String(error)})`);
    });
    if (client === undefined) return undefined;
    const [port = 0] = await freePorts(1);
    const project = new ComposeProject(client, port);
    context.after(() => project.#remove());
    return project;
  }

  private constructor(client: ContainerRuntimeClient, port: number) {
    this.client = client;
    this.url = `http://127.0.0.1:${port}`;
    this.#directory = mkdtempSync(join(tmpdir(), 'torchring-compose-'));
    this.deploy = join(this.#directory, 'deploy');
    cpSync(join(root, 'deploy'), this.deploy, { recursive: true });
    chmodSync(this.deploy, 0o755);
    this.#files = [join(root, 'docker-compose.cluster.yml')];
    this.#environment = {
      COMPOSE_PROJECT_NAME: this.name,
      TORCHRING_IMAGE: image,
      TORCHRING_NODES: '3',
      TORCHRING_PORT: String(port),
      TORCHRING_NODE_PORTS: '0',
      TORCHRING_INBOX_PORT: '0',
    };
    // By default a container has the CPU weight of one thread, and a node has at least two.
    const node = { volumes: [`${this.deploy}:/etc/torchring:ro`], cpu_shares: nodeCpuShares };
    this.override({ services: { node, drainer: node } });
  }

  /** Writes a compose file into the project's directory, and returns its path. */
  writeFile(content: object): string {
    const path = join(this.#directory, `${randomBytes(3).toString('hex')}.json`);
    writeFileSync(path, JSON.stringify(content));
    return path;
  }

  override(content: object): void {
    this.#files.push(this.writeFile(content));
  }

  async build(): Promise<void> {
    if (prebuiltImage === undefined) await this.compose('build');
  }

  /** Builds the images and starts the services. */
  async start(...profiles: string[]): Promise<void> {
    await this.build();
    await new DockerComposeEnvironment(root, this.#files)
      .withProjectName(this.name)
      .withEnvironment(this.#environment)
      .withProfiles(...profiles)
      // The reaper's image cannot be pulled everywhere.
      .withAutoCleanup(false)
      .withDefaultWaitStrategy(Wait.forSuccessfulCommand('true'))
      .withWaitStrategy('proxy-1', Wait.forHealthCheck())
      .withStartupTimeout(waitMaxMs)
      .up();
  }

  /** Runs a program with the project's variables, and returns its standard output. */
  async run(program: string, ...words: string[]): Promise<string> {
    const options = {
      env: { ...process.env, ...this.#environment },
      timeout: commandDeadlineMs,
      maxBuffer: 2 ** 26,
    };
    return (await promisify(execFile)(program, words, options)).stdout;
  }

  /** Runs `docker compose`, as a user does. */
  async compose(...words: string[]): Promise<string> {
    await this.#noteAnonymousVolumes();
    return this.run('docker', 'compose', ...this.#files.flatMap((file) => ['-f', file]), ...words);
  }

  async restartInTurn(): Promise<string> {
    await this.#noteAnonymousVolumes();
    return this.run('env', `COMPOSE_FILE=${this.#files.join(':')}`, join(root, 'docker/restart.sh'));
  }

  /** `name` is a service and a number, such as `node-2`. */
  container(name: string): Container {
    return this.client.container.getById(`${this.name}-${name}`);
  }

  /** The published port changes with every start of a container. */
  async urlOf(name: string, port = 9090): Promise<string> {
    const { NetworkSettings } = await this.container(name).inspect();
    return `http://127.0.0.1:${NetworkSettings.Ports[`${port}/tcp`]?.[0]?.HostPort}`;
  }

  /** Waits until the cluster consists of `count` running nodes that all own shards, and every replica is in sync. */
  settled(count: number, url: string = this.url): Promise<ClusterResponse> {
    return eventually(`${count} nodes in sync`, async () => {
      const view = await cluster(url);
      const members = view.members.filter(({ status }) => status !== 'forgotten');
      const isWhole =
        members.length === count &&
        members.every(({ state, status, shards }) => state === 'alive' && status === 'active' && shards > 0);
      const isInSync = view.shards.every(({ inSync }) => inSync.length === Math.min(2, count));
      if (view.leader !== null && isWhole && isInSync && view.movements.length === 0) return view;
      throw new Error(
        JSON.stringify({ leader: view.leader, members, isInSync, moves: view.movements.length }),
      );
    });
  }

  /** Runs `action`, and prints the ends of all logs if it fails. */
  async withLogs<T>(action: () => Promise<T>): Promise<T> {
    try {
      return await action();
    } catch (error) {
      process.stderr.write(await this.compose('--profile=demo', 'logs', '--tail=60'));
      throw error;
    }
  }

  /** Compose orphans the anonymous volume of each container that it removes. */
  async #noteAnonymousVolumes(): Promise<void> {
    for (const volume of await this.anonymousVolumes()) this.#anonymousVolumes.add(volume);
  }

  async anonymousVolumes(): Promise<string[]> {
    const filters = { label: [`com.docker.compose.project=${this.name}`] };
    const containers = await this.client.container.dockerode.listContainers({ all: true, filters });
    const mounts = containers.flatMap(({ Mounts }) => Mounts);
    return mounts.flatMap(({ Name, Destination }) => (Destination === '/data' ? (Name ?? []) : []));
  }

  async #remove(): Promise<void> {
    await this.compose('--profile=demo', 'down', '--volumes', '--remove-orphans', '--timeout=0');
    if (this.#anonymousVolumes.size > 0)
      await this.run('docker', 'volume', 'rm', '--force', ...this.#anonymousVolumes);
    rmSync(this.#directory, { recursive: true });
  }
}
