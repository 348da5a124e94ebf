/**
 * Whether the machine went down under a node. What a killed process wrote the system still brings to the disk; what was not synced when
 * the power went is gone, and the stores can't tell. So while a node may have such writes its data directory names the boot of the machine.
 */
import { closeSync, existsSync, fsyncSync, openSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { uptime } from 'node:os';
import { join } from 'node:path';
import type { FsyncPolicy } from '../../tsdb/index.ts';

const fileName = 'unsynced';
/** In a container that of its host. */
const bootIdFile = '/proc/sys/kernel/random/boot_id';

/** Where boots have no names the minute of it is one: a clock that was set costs no more than a needless copy. */
function thisBoot(): string {
  if (existsSync(bootIdFile)) return readFileSync(bootIdFile, 'utf8');
  return `${Math.round((Date.now() / 1000 - uptime()) / 60)}\n`;
}

/** All of its methods throw what the file system does. */
export class PowerMark {
  readonly #directory: string;
  readonly #file: string;
  readonly #fsync: FsyncPolicy;
  #isOwn = false;

  constructor(directory: string, fsync: FsyncPolicy) {
    this.#directory = directory;
    this.#file = join(directory, fileName);
    this.#fsync = fsync;
  }

  /** Whether the stores may lack what was acknowledged before this start. */
  hasLostPower(): boolean {
    return existsSync(this.#file) && readFileSync(this.#file, 'utf8') !== thisBoot();
  }

  /** To be called when what `hasLostPower` said is remembered elsewhere, and before anything is acknowledged. */
  set(): void {
    this.#isOwn = true;
    // What was written earlier in this boot may still wait for the disk, whatever the policy is now.
    if (existsSync(this.#file) && !this.hasLostPower()) return;
    if (this.#fsync === 'always') rmSync(this.#file, { force: true });
    else writeFileSync(this.#file, thisBoot(), { flush: true });
    // Windows opens no directories, and has its names on the disk with the files.
    if (process.platform === 'win32') return;
    const directory = openSync(this.#directory, 'r');
    try {
      fsyncSync(directory);
    } finally {
      closeSync(directory);
    }
  }

  /** The stores are closed, which syncs them unless that is left to the system. */
  clear(): void {
    if (this.#isOwn && this.#fsync !== 'os') rmSync(this.#file, { force: true });
  }
}
