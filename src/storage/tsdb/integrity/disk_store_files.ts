/** The files of a store on a real disk: `store-N/`, its commit mark and notes beside it, and `quarantine/TIME-store-N/`. */

import { existsSync } from 'node:fs';
import { readdir, readFile, rename, rm } from 'node:fs/promises';
import { basename, join } from 'node:path';
import { ClassicLevel } from 'classic-level';
import {
  type CommitMark,
  checkLogs,
  checkTableFile,
  cloneDatabase,
  type DamagedLog,
  diskSpace,
  hasData,
  linkOrCopy,
  listTables,
  logBytes,
  openCommitMark,
  probeWrite,
  quarantineRoot,
  replaceFile,
  type TableDamage,
  type TableInfo,
  unlessMissing,
} from '../../../lib/disk/index.ts';
import { blocksPath, segmentPath, walPath } from '../engine.ts';
import { type EngineName, engineNamed } from '../engines.ts';
import { segmentFolders } from '../segments/segment_folders.ts';
import { allKeys, type Finding, type Incident, type RepairRequest } from './incident.ts';
import { hex } from './lost_ranges.ts';
import { copyReadable } from './salvage.ts';
import type { RecordDamage, StoreFiles, StoreNotes } from './store_files.ts';

/** A start verifies this much of the newest tables; the scrub verifies all of them. */
const checkedAtStartBytes = 32 << 20;
/** Opening a store needs this much beyond the tables for its log files: for manifests, table indexes and the first writes. */
const reopenMarginBytes = 8 << 20;
const incidentFile = 'damage.json';

export class DiskStoreFiles implements StoreFiles {
  readonly name: string;
  readonly #path: string;
  readonly #engine: EngineName;
  readonly #storePath: string;
  /** Precedes the file names of a WAL segment in messages and in the quarantine. Empty for the main database. */
  readonly #prefix: string;

  constructor(storePath: string, engine: EngineName, segment?: number) {
    this.#storePath = storePath;
    this.#path = segment === undefined ? storePath : segmentPath(storePath, segment);
    this.name = segment === undefined ? basename(storePath) : `wal-${basename(this.#path)}`;
    this.#prefix = segment === undefined ? '' : `${this.name}-`;
    this.#engine = engine;
  }

  segment(number: number): DiskStoreFiles {
    return new DiskStoreFiles(this.#storePath, this.#engine, number);
  }

  async #segments(): Promise<DiskStoreFiles[]> {
    return (await segmentFolders(this.#path).list()).map((number) => this.segment(number));
  }

  #scoped(finding: Finding): Finding {
    return this.#prefix !== '' && finding.kind === 'keys' ? { ...finding, isOfSegment: true } : finding;
  }

  openCommitMark(): CommitMark {
    return openCommitMark(`${this.#path}.committed`);
  }

  readNote<K extends keyof StoreNotes>(name: K): Promise<StoreNotes[K] | undefined> {
    return readJson(`${this.#path}.${name}.json`);
  }

  writeNote<K extends keyof StoreNotes>(name: K, note: StoreNotes[K] | undefined): Promise<void> {
    const path = `${this.#path}.${name}.json`;
    return note === undefined ? rm(path, { force: true }) : replaceFile(path, JSON.stringify(note));
  }

  async listIncidents(): Promise<Incident[]> {
    const ids = (await unlessMissing(readdir(quarantineRoot(this.#path)))) ?? [];
    const incidents = await Promise.all(
      ids
        .filter((id) => id.endsWith(`-${this.name}`))
        .map((id) => readJson<Incident>(join(this.quarantinePath(id), incidentFile))),
    );
    return incidents.filter((incident) => incident !== undefined);
  }

  saveIncident(incident: Incident): Promise<void> {
    const path = join(this.quarantinePath(incident.id), incidentFile);
    return replaceFile(path, `${JSON.stringify(incident, undefined, 2)}\n`);
  }

  quarantinePath(incidentId: string): string {
    return join(quarantineRoot(this.#storePath), incidentId);
  }

  quarantine(incidentId: string, name: string, contents: Uint8Array | AsyncIterable<string>): Promise<void> {
    return replaceFile(join(this.quarantinePath(incidentId), name), contents);
  }

  async checkLogs(): Promise<readonly DamagedLog[]> {
    return (await checkLogs(this.#path)).map((log) => ({ ...log, name: this.#prefix + log.name }));
  }

  async checkTables(
    pause: (done: number) => Promise<void>,
    record: RecordDamage,
    scope: 'all' | 'main' = 'all',
  ): Promise<Omit<RepairRequest, 'shards'>> {
    const listed = await this.#listTables();
    if (typeof listed === 'string') return { tables: [], rebuildReason: listed };
    const tables: string[] = [];
    for (const [i, table] of listed.entries()) {
      if ((await this.#quarantineIfDamaged(table, record)) !== undefined)
        tables.push(this.#prefix + table.name);
      await pause((i + 1) / listed.length);
    }
    for (const segment of scope === 'all' ? await this.#segments() : []) {
      // A segment may be removed meanwhile. One with a damaged manifest is rebuilt when it is next opened.
      const found = await unlessMissing(segment.checkTables(() => pause(1), record));
      tables.push(...(found?.tables ?? []));
    }
    return { tables };
  }

  async repairTables(requested: readonly string[], record: RecordDamage): Promise<void> {
    await this.#recoverRebuild();
    // A power failure can leave a new segment with an empty manifest. Its commit mark shows whether it ever had data.
    if (this.#prefix !== '' && !(await hasData(this.#path)))
      return rm(this.#path, { recursive: true, force: true });
    const tables = await this.#listTables();
    if (typeof tables === 'string') return this.rebuild(tables, record);
    for (const segment of await this.#segments())
      if (requested.some((name) => name.startsWith(segment.#prefix))) await segment.repairTables([], record);
    let budget = this.#prefix === '' ? checkedAtStartBytes : Number.POSITIVE_INFINITY;
    for (const table of tables) {
      if (budget <= 0 && !requested.includes(table.name)) continue;
      budget -= table.bytes;
      const damage = await this.#quarantineIfDamaged(table, record);
      if (damage !== undefined) await replaceFile(join(this.#path, table.name), damage.replacement);
    }
  }

  async #quarantineIfDamaged(table: TableInfo, record: RecordDamage): Promise<TableDamage | undefined> {
    const damage = await checkTableFile(this.#path, table);
    if (damage === undefined) return undefined;
    const findings = damage.lostKeys.map(
      ({ first, last }): Finding => this.#scoped({ kind: 'keys', first: hex(first), last: hex(last) }),
    );
    const id = await record(this.#prefix + damage.reason, findings);
    await unlessMissing(
      linkOrCopy(join(this.#path, table.name), join(this.quarantinePath(id), this.#prefix + table.name)),
    );
    return damage;
  }

  /** RocksDB has another table format, and verifies checksums itself on every read. */
  async #listTables(): ReturnType<typeof listTables> {
    return this.#engine === 'level' ? listTables(this.#path) : [];
  }

  /** A crash between the renames of a rebuild leaves the block files, or the whole store, in the new directory. */
  async #recoverRebuild(): Promise<void> {
    const rebuilt = `${this.#path}.rebuilt`;
    if (existsSync(this.#path)) await moveData(rebuilt, this.#path);
    else await unlessMissing(rename(rebuilt, this.#path));
  }

  async rebuild(reason: string, record: RecordDamage): Promise<void> {
    await this.#recoverRebuild();
    const quarantine = this.quarantinePath(await record(reason, [this.#scoped(allKeys)]));
    // Only reading shows which of RocksDB's databases is damaged.
    if (this.#engine === 'rocksdb')
      for (const segment of await this.#segments()) await segment.rebuild(reason, record);
    const [scratch, rebuilt] = [`${this.#path}.salvage`, `${this.#path}.rebuilt`];
    for (const path of [scratch, rebuilt]) await rm(path, { recursive: true, force: true });
    await cloneDatabase(this.#path, scratch);
    if (this.#engine === 'level') await ClassicLevel.repair(scratch);
    await copyReadable(scratch, rebuilt, engineNamed(this.#engine));
    await rm(scratch, { recursive: true });
    let kept = join(quarantine, this.name);
    while (existsSync(kept)) kept += '.again';
    await moveData(this.#path, rebuilt);
    await rename(this.#path, kept);
    await rename(rebuilt, this.#path);
  }

  /** The free space that opening the store needs. Databases recover one at a time, and each then deletes its log files. */
  async reopenBytes(): Promise<number> {
    let largest = 0;
    for (const database of [this, ...(await this.#segments())])
      largest = Math.max(largest, await logBytes(database.#path));
    return largest + reopenMarginBytes;
  }

  async probeWrite(): Promise<void> {
    await probeWrite(this.#path, await this.reopenBytes());
  }

  space(): Promise<{ freeBytes: number; totalBytes: number }> {
    return diskSpace(this.#path);
  }
}

async function moveData(from: string, to: string): Promise<void> {
  for (const pathIn of [blocksPath, walPath]) await unlessMissing(rename(pathIn(from), pathIn(to)));
}

/** A note that is itself damaged counts as absent: it must not keep the store from opening. */
async function readJson<T>(path: string): Promise<T | undefined> {
  const text = await unlessMissing(readFile(path, 'utf8'));
  try {
    return text === undefined ? undefined : (JSON.parse(text) as T);
  } catch {
    return undefined;
  }
}
