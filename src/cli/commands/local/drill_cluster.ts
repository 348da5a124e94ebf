/** The node processes of `torchring local --drill`. */
import { rmSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { delay, systemClock } from '../../../lib/base/index.ts';
import { type LocalNode, type LocalOptions, localNodes, peerPorts } from './layout.ts';
import { exitOf, lastWords, type RunningNode, startNode, stopAll } from './processes.ts';
import { clusterViewOf, isInSync, lookAtCluster } from './wait.ts';

/** Longer than the probation of a node that is demoted for the third time. */
const recoveryDeadlineMs = 240_000;
const lookMs = 500;

/** As bin/drill_faults.mjs reads it. */
interface Impairment {
  readonly writeMs?: number;
  readonly cutPorts?: readonly [first: number, last: number];
}

const faultsFile = ({ dataPath }: LocalNode): string => `${dataPath}.faults`;

export class DrillCluster {
  readonly #options: LocalOptions;
  /** Those that the cluster bootstraps with. */
  readonly #first: readonly LocalNode[];
  readonly #running = new Map<LocalNode, RunningNode>();

  constructor(options: LocalOptions) {
    this.#options = options;
    this.#first = localNodes(options);
  }

  get nodes(): LocalNode[] {
    return [...this.#running.keys()];
  }

  get urls(): string[] {
    return this.nodes.map(({ httpPort }) => `http://127.0.0.1:${httpPort}`);
  }

  startAll(signal: AbortSignal): Promise<void> {
    for (const node of this.#first) this.start(node);
    return this.waitUntilInSync(signal);
  }

  start(node: LocalNode): void {
    const [clusterPort, lastPort] = peerPorts(node);
    const extraArguments = [
      `--cluster.worker-ports=${clusterPort + 1}-${lastPort}`,
      ...this.#options.extraArguments,
    ];
    this.#running.set(
      node,
      startNode(node, this.#first, { ...this.#options, extraArguments }, faultsFile(node)),
    );
  }

  impair(node: LocalNode, impairment: Impairment): void {
    writeFileSync(faultsFile(node), JSON.stringify(impairment));
  }

  add(): LocalNode {
    const node = localNodes({ ...this.#options, nodes: this.#running.size + 1 }).at(-1) as LocalNode;
    this.start(node);
    return node;
  }

  signal(node: LocalNode, signal: NodeJS.Signals): void {
    this.#running.get(node)?.child.kill(signal);
  }

  async end(node: LocalNode, signal: 'SIGTERM' | 'SIGKILL'): Promise<void> {
    const running = this.#running.get(node) as RunningNode;
    if (signal === 'SIGTERM') return stopAll([running]);
    running.child.kill(signal);
    await exitOf(running.child);
  }

  /** Deletes the data directory, or one directory in it. */
  wipe(node: LocalNode, part = ''): void {
    rmSync(join(node.dataPath, part), { recursive: true });
  }

  async killAll(): Promise<void> {
    await Promise.all(this.nodes.map((node) => this.end(node, 'SIGKILL')));
  }

  leader(signal: AbortSignal): Promise<LocalNode> {
    return this.#until('the cluster has no leader', signal, async () => {
      const { leader } = await lookAtCluster(this.nodes);
      return this.nodes.find(({ id }) => id === leader);
    });
  }

  async waitUntilInSync(signal: AbortSignal): Promise<void> {
    await this.#until('the nodes are not in sync', signal, async () => {
      return (await Promise.all(this.nodes.map(isInSync))).every(Boolean) || undefined;
    });
  }

  async waitForProblem(node: LocalNode, code: string, signal: AbortSignal): Promise<void> {
    await this.#until(`${node.id} does not report ${code}`, signal, async () =>
      (await clusterViewOf(node))?.problems?.find((problem) => problem.code === code),
    );
  }

  async #until<T>(failure: string, signal: AbortSignal, look: () => Promise<T | undefined>): Promise<T> {
    const endMs = systemClock.monotonicMs() + recoveryDeadlineMs;
    while (systemClock.monotonicMs() < endMs) {
      for (const one of this.#running.values()) {
        if (one.child.exitCode !== null) throw new Error(`${one.node.id} exited: ${lastWords(one)}`);
      }
      const found = await look();
      if (found !== undefined) return found;
      await delay(systemClock, lookMs, signal);
    }
    throw new Error(`${failure} after ${recoveryDeadlineMs / 1000} s`);
  }
}
