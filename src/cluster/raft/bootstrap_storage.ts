/** Durable storage for the bootstrap record. `saveBootstrap` resolves when it is on disk. */
import type { BootstrapRecord } from './bootstrap_types.ts';

export interface BootstrapStorage {
  loadBootstrap(): Promise<BootstrapRecord | undefined>;
  saveBootstrap(record: BootstrapRecord): Promise<void>;
}
