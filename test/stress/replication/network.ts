/**
 * A network for each node of a test, so that one can be cut off from the others while the test still reaches it. Two bridges
 * join them: one for peers alone, one for everything else. Needs Linux, and a network of the test's own, that goes with it.
 */
import { type ChildProcess, execFileSync, spawn, spawnSync } from 'node:child_process';
import { once } from 'node:events';
import type { NodePlace, NodePlaces } from '../../e2e/node/process_cluster.ts';

/** Set for a process that has a network of its own. */
const ownNetworkVariable = 'TORCHRING_TEST_NETWORK';
const hostAddress = '10.77.0.254';

const ip = (...lines: readonly string[]): void => {
  execFileSync('ip', ['-batch', '-'], { input: `${lines.join('\n')}\n` });
};

export const hasOwnNetwork: boolean = process.env[ownNetworkVariable] !== undefined;

interface Command {
  readonly program: string;
  readonly words: readonly string[];
  readonly env: NodeJS.ProcessEnv;
}

/** Runs Node.js with these arguments in a new network namespace that has only loopback. Undefined where that is not permitted. */
export function ownNetworkCommand(nodeArguments: readonly string[]): Command | undefined {
  const loopbackUp = ['sh', '-c', 'ip link set lo up && exec "$@"', 'sh'];
  const ways = [['--net'], ['--user', '--map-root-user', '--net']];
  const way = ways.find((words) => spawnSync('unshare', [...words, ...loopbackUp, 'true']).status === 0);
  if (way === undefined) return undefined;
  return {
    program: execFileSync('sh', ['-c', 'command -v unshare'], { encoding: 'utf8' }).trim(),
    words: [...way, ...loopbackUp, process.execPath, ...nodeArguments],
    env: { ...process.env, [ownNetworkVariable]: 'own' },
  };
}

/**
 * Restarts this program in its own network, unless it has one. Returns false where that is not permitted. A test file cannot
 * use this, because the restart closes its channel to the runner.
 */
export function enterOwnNetwork(): boolean {
  if (hasOwnNetwork) return true;
  const command = ownNetworkCommand(process.argv.slice(1));
  if (command === undefined || process.execve === undefined) return false;
  return process.execve(command.program, ['unshare', ...command.words], command.env);
}

export class SeparateNetworks implements NodePlaces {
  readonly hostAddress: string = hostAddress;
  /** Each keeps a network alive: it ends with the test, whatever becomes of that. */
  readonly #keepers: readonly ChildProcess[];

  private constructor(keepers: readonly ChildProcess[]) {
    this.#keepers = keepers;
  }

  /** To be called in a network of the test's own. */
  static async create(nodes: number): Promise<SeparateNetworks> {
    ip(
      'link add web type bridge',
      'link add peers type bridge',
      `addr add ${hostAddress}/24 dev web`,
      'link set web up',
      'link set peers up',
    );
    const keepers: ChildProcess[] = [];
    for (let index = 0; index < nodes; index++) {
      const keeper = spawn('unshare', ['--net', 'sh', '-c', 'echo; exec cat'], {
        stdio: ['pipe', 'pipe', 'inherit'],
      });
      keepers.push(keeper);
      await once(keeper.stdout, 'data');
      connect(index, keeper.pid ?? 0);
    }
    return new SeparateNetworks(keepers);
  }

  at(index: number): NodePlace {
    const within = ['nsenter', `--net=/proc/${this.#keepers[index]?.pid}/ns/net`];
    return { address: addressOf('web', index), peerAddress: addressOf('peers', index), within };
  }

  /** From now on, packets to and from other nodes are dropped silently. */
  cut(index: number): void {
    ip(`link set peers${index} nomaster`);
  }

  mend(index: number): void {
    ip(`link set peers${index} master peers`);
  }

  /** A deaf node can send but not receive: its peers address its packets to a network card that does not exist. */
  setDeaf(index: number, isDeaf: boolean): void {
    const neighbour = `${addressOf('peers', index)} dev node-peers`;
    const input = isDeaf
      ? `neigh replace ${neighbour} lladdr 02:00:00:00:00:01\n`
      : `neigh del ${neighbour}\n`;
    for (const { pid } of this.#keepers.toSpliced(index, 1)) {
      execFileSync('nsenter', [`--net=/proc/${pid}/ns/net`, 'ip', '-batch', '-'], { input });
    }
  }

  close(): void {
    for (const keeper of this.#keepers) keeper.kill();
  }
}

const addressOf = (bridge: 'web' | 'peers', index: number): string =>
  `10.${bridge === 'web' ? 77 : 78}.0.${index + 1}`;

function connect(index: number, pid: number): void {
  const there: string[] = ['link set lo up'];
  for (const bridge of ['web', 'peers'] as const) {
    const port = `${bridge}${index}`;
    ip(
      `link add ${port} type veth peer name node-${bridge} netns ${pid}`,
      `link set ${port} master ${bridge}`,
      `link set ${port} up`,
    );
    there.push(`addr add ${addressOf(bridge, index)}/24 dev node-${bridge}`, `link set node-${bridge} up`);
  }
  const input = `${there.join('\n')}\n`;
  execFileSync('nsenter', [`--net=/proc/${pid}/ns/net`, 'ip', '-batch', '-'], { input });
}
