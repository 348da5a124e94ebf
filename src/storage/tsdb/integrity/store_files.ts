/** What damage handling needs from the disk besides the engine. The simulator has an implementation in memory. */
import type { CommitMark, DamagedLog } from '../../../lib/disk/index.ts';
import type { Finding, Incident, RepairRequest } from './incident.ts';

/** Durably adds to the current incident and resolves with its id. Called before anything damaged is changed. */
export type RecordDamage = (cause: string, findings: readonly Finding[]) => Promise<string>;

/** Small JSON documents that are kept beside a store. */
export interface StoreNotes {
  readonly repair: RepairRequest;
  readonly deletions: readonly { selectors: readonly string[]; fromMs: number; toMs: number }[];
}

/** What the main database and each WAL segment have alike. */
export type DatabaseFiles = Pick<StoreFiles, 'openCommitMark' | 'checkLogs' | 'repairTables' | 'rebuild'>;

export interface StoreFiles {
  /** The store's directory name. */
  readonly name: string;
  segment(number: number): DatabaseFiles;
  openCommitMark(): CommitMark;
  readNote<K extends keyof StoreNotes>(name: K): Promise<StoreNotes[K] | undefined>;
  /** Undefined removes the note. */
  writeNote<K extends keyof StoreNotes>(name: K, note: StoreNotes[K] | undefined): Promise<void>;

  listIncidents(): Promise<Incident[]>;
  saveIncident(incident: Incident): Promise<void>;
  quarantinePath(incidentId: string): string;
  quarantine(incidentId: string, name: string, contents: Uint8Array | AsyncIterable<string>): Promise<void>;

  checkLogs(): Promise<readonly DamagedLog[]>;
  /**
   * Verifies all table files, also while the store is open. `pause` is awaited after each, with the share that is done.
   * A damaged one is recorded and quarantined at once, because a compaction can rewrite it before the store closes.
   */
  checkTables(
    pause: (done: number) => Promise<void>,
    record: RecordDamage,
  ): Promise<Omit<RepairRequest, 'shards'>>;
  /** While the store is closed: verifies the newest tables and the requested ones, and replaces the damaged. */
  repairTables(requested: readonly string[], record: RecordDamage): Promise<void>;
  /** While the store is closed: quarantines its database and builds a new one from the readable keys. Block files and WAL segments stay. */
  rebuild(reason: string, record: RecordDamage): Promise<void>;

  /** Rejects unless the disk has room to reopen the engine. */
  probeWrite(): Promise<void>;
  space(): Promise<{ readonly freeBytes: number; readonly totalBytes: number }>;
}
