/**
 * Detects that the machine went down while the node ran. The kernel still writes out a killed process's data, but
 * unsynced data is lost with the power, and the stores cannot tell. So while a node may have unsynced writes, its
 * data directory records the machine's boot ID.
 */
import { existsSync, readFileSync, rmSync, statSync, writeFileSync } from 'node:fs';
import { utimes } from 'node:fs/promises';
import { uptime } from 'node:os';
import { join } from 'node:path';
import { syncDirectorySync } from '../../lib/disk/index.ts';
import type { FsyncPolicy } from '../../storage/tsdb/index.ts';

const fileName = 'unsynced';
/** In a container, this is the host's boot ID. */
const bootIdFile = '/proc/sys/kernel/random/boot_id';

/**
 * Linux writes dirty pages within about half a minute, so data that is this much older than the mark has
 * reached the disk.
 */
const writeBackMs = 60_000;

/** Without a boot ID, the minute of the boot serves as one. A clock step then costs only a needless resync. */
function thisBoot(): string {
  if (existsSync(bootIdFile)) return readFileSync(bootIdFile, 'utf8');
  return `${Math.round((Date.now() / 1000 - uptime()) / 60)}\n`;
}

/** Its methods pass on the file system's errors. */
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

  /** Whether the stores may lack writes that were acknowledged before this start. */
  hasLostPower(): boolean {
    return existsSync(this.#file) && readFileSync(this.#file, 'utf8') !== thisBoot();
  }

  /** After a power loss: the time from which writes may be gone. */
  lostSinceMs(): number | undefined {
    return this.hasLostPower() ? statSync(this.#file).mtimeMs - writeBackMs : undefined;
  }

  /** Call periodically, so that `lostSinceMs` is recent. Never rejects. */
  async touch(nowMs: number): Promise<void> {
    if (this.#isOwn) await utimes(this.#file, nowMs / 1000, nowMs / 1000).catch(() => undefined);
  }

  /** Call after the result of `hasLostPower` is stored elsewhere, and before any write is acknowledged. */
  set(): void {
    this.#isOwn = true;
    // Keep the mark: earlier writes of this boot may still be unsynced, whatever the fsync policy is now.
    if (existsSync(this.#file) && !this.hasLostPower()) return;
    if (this.#fsync === 'always') rmSync(this.#file, { force: true });
    else writeFileSync(this.#file, thisBoot(), { flush: true });
    syncDirectorySync(this.#directory);
  }

  /** Call once the stores are closed, or sync every write. Under the fsync policy `os`, older writes may still be unsynced. */
  clear(): void {
    if (this.#isOwn && this.#fsync !== 'os') rmSync(this.#file, { force: true });
  }
}
