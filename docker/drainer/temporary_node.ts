/** A node that runs in the drainer's container, on the data directory of a removed container. */
import { type ChildProcess, spawn } from 'node:child_process';
import { readFileSync } from 'node:fs';
import { join } from 'node:path';

const stopDeadlineMs = 30_000;
const requestDeadlineMs = 5_000;

export interface NodeSettings {
  readonly program: string;
  readonly volume: string;
  readonly dataPath: string;
  /** The first of four ports. */
  readonly port: number;
}

const readList = (path: string): string[] => readFileSync(path, 'utf8').split('\0').slice(0, -1);

export class TemporaryNode {
  readonly port: number;
  readonly #process: ChildProcess;
  readonly #exit: Promise<unknown>;
  #exitedAtMs: number | undefined;

  /** Uses the flags and variables of the container that started last. Of two equal flags, the later one counts. */
  constructor({ program, volume, dataPath, port }: NodeSettings) {
    this.port = port;
    const variables = readList(join(volume, 'environment')).map((entry) => entry.split(/=(.*)/s, 2));
    const flags = [
      ...readList(join(volume, 'arguments')),
      `--storage.tsdb.path=${dataPath}`,
      `--web.listen-address=127.0.0.1:${port}`,
      `--alertmanager.listen-address=127.0.0.1:${port + 1}`,
      `--pushgateway.listen-address=127.0.0.1:${port + 2}`,
      `--cluster.listen-address=0.0.0.0:${port + 3}`,
      // Imported directories have no Raft log, and must not bootstrap a cluster among themselves.
      '--cluster.expect=1',
      '--log.level=warn',
    ];
    const env = { ...process.env, ...Object.fromEntries(variables) };
    this.#process = spawn(program, flags, { env, stdio: ['ignore', 'inherit', 'inherit'] });
    this.#exit = new Promise((resolve) => this.#process.on('exit', resolve).on('error', resolve)).then(() => {
      this.#exitedAtMs = performance.now();
    });
  }

  /** Undefined while the process runs. */
  get exitedAtMs(): number | undefined {
    return this.#exitedAtMs;
  }

  /** Whether the node has reached the leader and handed off what it stored without a quorum. */
  async isInSync(): Promise<boolean> {
    const signal = AbortSignal.timeout(requestDeadlineMs);
    try {
      const response = await fetch(`http://127.0.0.1:${this.port}/-/in-sync`, { signal });
      await response.text();
      return response.ok;
    } catch {
      // It does not listen yet.
      return false;
    }
  }

  async stop(): Promise<void> {
    this.#process.kill('SIGTERM');
    const deadline = setTimeout(() => this.#process.kill('SIGKILL'), stopDeadlineMs);
    await this.#exit;
    clearTimeout(deadline);
  }
}
