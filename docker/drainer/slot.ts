/**
 * One node's directory in the volume that all nodes share. docker/node.sh uses the same files:
 *
 * - `data/` is the node's data directory.
 * - `claim.lock` is locked by the slot's container for as long as it runs, even while it is paused.
 * - `data.lock` is locked by whoever runs a node on the data: that container, or the drainer.
 * - `stopped` exists if the container was asked to stop, and not if it was killed.
 * - `drained` holds the ID of the node that the drainer drains or has removed.
 */
import { spawnSync } from 'node:child_process';
import {
  closeSync,
  existsSync,
  openSync,
  readdirSync,
  readFileSync,
  renameSync,
  rmSync,
  writeFileSync,
} from 'node:fs';
import { join } from 'node:path';

const lockedExitCode = 75;

/** The open file that holds the lock, or undefined if another process has it. Node has no flock(2) of its own. */
function tryLock(path: string): number | undefined {
  const file = openSync(path, 'a');
  const { status, error } = spawnSync('flock', ['-n', '-E', String(lockedExitCode), '3'], {
    stdio: ['ignore', 'ignore', 'inherit', file],
  });
  if (status === 0) return file;
  closeSync(file);
  if (status === lockedExitCode) return undefined;
  throw new Error(`cannot lock ${path}: ${error?.message ?? `flock exited with ${status}`}`);
}

const readIfExists = (path: string): string | undefined =>
  existsSync(path) ? readFileSync(path, 'utf8') : undefined;

export function slotNames(volume: string): string[] {
  return readdirSync(volume, { withFileTypes: true })
    .filter((entry) => entry.isDirectory() && /^(node|imported)-/.test(entry.name))
    .map(({ name }) => name);
}

export class Slot {
  readonly name: string;
  readonly dataPath: string;
  readonly #path: string;
  #dataLock: number | undefined;

  constructor(volume: string, name: string) {
    this.name = name;
    this.#path = join(volume, name);
    this.dataPath = join(this.#path, 'data');
  }

  hasContainer(): boolean {
    const lock = tryLock(join(this.#path, 'claim.lock'));
    if (lock !== undefined) closeSync(lock);
    return lock === undefined;
  }

  hasData(): boolean {
    return existsSync(join(this.dataPath, 'node.json'));
  }

  wasStopped(): boolean {
    return existsSync(join(this.#path, 'stopped'));
  }

  /** Undefined without data. */
  nodeId(): string | undefined {
    const text = readIfExists(join(this.dataPath, 'node.json'));
    return text === undefined ? undefined : (JSON.parse(text) as { nodeId: string }).nodeId;
  }

  drainedId(): string | undefined {
    return readIfExists(join(this.#path, 'drained'));
  }

  setDrainedId(nodeId: string | undefined): void {
    const path = join(this.#path, 'drained');
    if (nodeId === undefined) rmSync(path, { force: true });
    else writeFileSync(path, nodeId, { flush: true });
  }

  lockData(): boolean {
    this.#dataLock ??= tryLock(join(this.#path, 'data.lock'));
    return this.#dataLock !== undefined;
  }

  unlockData(): void {
    if (this.#dataLock !== undefined) closeSync(this.#dataLock);
    this.#dataLock = undefined;
  }

  /** Renames first, so that no node ever starts on a partly deleted directory. */
  deleteData(): void {
    const trash = join(this.#path, 'trash');
    rmSync(trash, { recursive: true, force: true });
    renameSync(this.dataPath, trash);
    rmSync(trash, { recursive: true });
  }
}
