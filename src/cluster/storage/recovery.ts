/**
 * Opens the Raft store, and replaces it when it is damaged. A node that may have forgotten a vote or an entry must not
 * vote again as itself, so it rejoins under a new Raft id and gets the log from the leader. A node that never had
 * peers made no promises to anyone, and keeps every entry that it can still read.
 */
import { existsSync, readdirSync } from 'node:fs';
import { rename, rm } from 'node:fs/promises';
import { join } from 'node:path';
import { ClassicLevel } from 'classic-level';
import {
  type Clock,
  Counter,
  errorText,
  type Logger,
  type Problem,
  Problems,
  type Registry,
} from '../../lib/base/index.ts';
import {
  checkLogs,
  checkTableFile,
  cloneDatabase,
  compactTime,
  type DamagedLog,
  isCorruption,
  listTables,
  privateDirectory,
  quarantineRoot,
  replaceFile,
  unlessMissing,
} from '../../lib/disk/index.ts';
import { LevelStorage, type SalvagedRaft } from './level_storage.ts';
import { readMembership, showsPeers } from './membership_file.ts';

const quarantineSuffix = '-control';

type Protect = (directory: string) => Promise<void>;

interface Deps {
  readonly clock: Clock;
  readonly log: Logger;
  readonly registry: Registry;
}

export async function openClusterStorage(
  path: string,
  { clock, log, registry }: Deps,
): Promise<LevelStorage> {
  const corruptions = new Counter({
    name: 'torchring_raft_log_corruptions_total',
    help: 'Damaged Raft logs that were quarantined and replaced.',
    registers: [registry],
  });
  Problems.of(registry).watch(() => quarantined(path));
  const rebuilt = `${path}.rebuilt`;
  // A crash interrupted a replacement between its two renames.
  if (!existsSync(path)) await unlessMissing(rename(rebuilt, path));
  // The log has the secrets of teams' receivers. Another user may own the volume, or it may have no modes.
  const protect: Protect = (directory) =>
    privateDirectory(directory).catch((error: unknown) =>
      log.warn(
        { path: directory, err: errorText(error) },
        'Failed to close the Raft log to other users; restrict access to the data directory',
      ),
    );
  await protect(path);
  if (existsSync(quarantineRoot(path))) await protect(quarantineRoot(path));
  const logs = await checkLogs(path);
  const opened = (await fileDamage(path, logs)) ?? (await openIntact(path, logs));
  if (typeof opened !== 'string') return opened;
  corruptions.inc();
  await protect(quarantineRoot(path));
  const quarantine = join(quarantineRoot(path), compactTime(clock.nowMs()) + quarantineSuffix);
  await replaceFile(join(quarantine, 'damage.json'), `${JSON.stringify({ causes: [opened] })}\n`);
  for (const { name, contents } of logs) await replaceFile(join(quarantine, name), contents);
  const outcome = await rebuild(path, rebuilt, protect);
  await rename(path, join(quarantine, 'control'));
  await rename(rebuilt, path);
  log.error({ cause: opened, quarantine }, `The Raft log is corrupt and was quarantined; ${outcome}`);
  return LevelStorage.open(path);
}

const describe = ({ name, offset }: DamagedLog): string => `${name} is damaged at byte ${offset}`;

async function fileDamage(path: string, logs: readonly DamagedLog[]): Promise<string | undefined> {
  const tables = await listTables(path);
  if (typeof tables === 'string') return tables;
  for (const table of tables) {
    const damage = await checkTableFile(path, table);
    if (damage !== undefined) return damage.reason;
  }
  return logs.filter(({ kind }) => kind === 'hole').map(describe)[0];
}

/** Resolves with the open store, or with what is wrong with it. */
async function openIntact(path: string, logs: readonly DamagedLog[]): Promise<LevelStorage | string> {
  let storage: LevelStorage | undefined;
  try {
    storage = await LevelStorage.open(path);
    const { lostWrites } = storage.writer;
    const tail = logs.find(({ kind }) => kind === 'tail');
    if (lostWrites === 0 || (lostWrites === undefined && tail === undefined)) return storage;
    await storage.close();
    return tail === undefined ? `the last ${lostWrites} writes are missing` : describe(tail);
  } catch (error) {
    await storage?.close();
    if (!isCorruption(error)) throw error;
    return errorText((error as Error).cause ?? error);
  }
}

/** Resolves with the end of the log message. */
async function rebuild(path: string, rebuilt: string, protect: Protect): Promise<string> {
  const salvaged = await salvage(path, protect);
  const membership = await readMembership(path);
  const bootstrap = membership?.bootstrap ?? salvaged.bootstrap;
  await rm(rebuilt, { recursive: true, force: true });
  await protect(rebuilt);
  const storage = await LevelStorage.open(rebuilt);
  try {
    if (bootstrap?.group === undefined) return 'the node starts as a new member';
    if (membership?.hasPeers !== true && !showsPeers(bootstrap, salvaged.log)) {
      await storage.persist(salvaged.log);
      await storage.saveBootstrap(bootstrap);
      return 'the readable entries are kept, but silences and notification records may be missing';
    }
    await storage.saveBootstrap({
      selfId: '',
      group: { ...bootstrap.group, voters: [] },
      promise: undefined,
    });
    // Either note may have been among the lost writes.
    await storage.setNote('lostPower', true);
    await storage.setNote('unlistedData', true);
    return 'the node rejoins its cluster and gets the log from the leader';
  } finally {
    await storage.close();
  }
}

/** Works on a copy, because opening a damaged database deletes files. */
async function salvage(path: string, protect: Protect): Promise<SalvagedRaft> {
  const scratch = `${path}.salvage`;
  await rm(scratch, { recursive: true, force: true });
  await protect(scratch);
  await cloneDatabase(path, scratch);
  const tables = await listTables(scratch);
  for (const table of typeof tables === 'string' ? [] : tables) {
    const damage = await checkTableFile(scratch, table);
    if (damage !== undefined) await replaceFile(join(scratch, table.name), damage.replacement);
  }
  await ClassicLevel.repair(scratch);
  const storage = await LevelStorage.open(scratch);
  try {
    return await storage.salvage();
  } finally {
    await storage.close();
    await rm(scratch, { recursive: true });
  }
}

function quarantined(path: string): Problem[] {
  const root = quarantineRoot(path);
  const names = existsSync(root) ? readdirSync(root).filter((name) => name.endsWith(quarantineSuffix)) : [];
  return names.map((name) => ({
    code: 'raft_log_quarantined',
    severity: 'warning',
    message: `The Raft log was damaged and has been replaced. Check the disk and the silences, then remove ${join(root, name)}`,
  }));
}
