/**
 * A node's data directory records its identity, and which store holds which shard. A restarted node is the same member;
 * a directory of another node or cluster is refused rather than misread.
 */
import { randomBytes } from 'node:crypto';
import { existsSync, linkSync, mkdirSync, readFileSync, renameSync, rmSync, writeFileSync } from 'node:fs';
import { hostname } from 'node:os';
import { dirname, join } from 'node:path';
import { CodedError, errorText } from '../../lib/base/index.ts';
import { hasCode, syncDirectorySync } from '../../lib/disk/index.ts';
import type { StoreLayout } from '../../storage/shards/index.ts';
import type { EngineName } from '../../storage/tsdb/index.ts';

/** Version 2 has `storeOf`. */
const formatVersions = { plain: 1, withMap: 2 } as const;
export const identityFile = 'node.json';
/** Marks a directory that was made in agent mode. Only there may an agent delete samples. */
export const agentFile = 'agent';
/** The engine of directories that record none, which date from when there was only one. */
const firstEngine: EngineName = 'level';

export interface NodeIdentity {
  readonly formatVersion: number;
  readonly nodeId: string;
  readonly clusterName: string;
  /** Before any split. A cluster that bootstraps from this directory begins with as many. */
  readonly shards: number;
  readonly stores: number;
  readonly engine: EngineName;
  /** See `StoreLayout.storeOf`. */
  readonly storeOf?: readonly number[];
  /** Set from the beginning of a move until its leftovers are deleted: the number of stores that it may have written to. */
  readonly movingToStores?: number;
}

export interface BootstrapSettings {
  readonly path: string;
  /** If empty, a name is generated at bootstrap. */
  readonly nodeId: string;
  readonly clusterName: string;
  readonly shards: number;
  /** How many stores a new directory gets. */
  readonly stores: number;
  readonly engine: EngineName;
  readonly isAgent?: boolean;
}

function dataError(message: string, cause?: unknown): CodedError {
  return new CodedError('data_directory', message, cause === undefined ? {} : { cause });
}

function readIdentity(file: string): NodeIdentity | undefined {
  let text: string;
  try {
    text = readFileSync(file, 'utf8');
  } catch (error) {
    if ((error as NodeJS.ErrnoException).code === 'ENOENT') return undefined;
    throw dataError(`cannot read ${file}: ${errorText(error)}`, error);
  }
  try {
    const identity = JSON.parse(text) as Omit<NodeIdentity, 'engine'> & { readonly engine?: EngineName };
    return { ...identity, engine: identity.engine ?? firstEngine };
  } catch (error) {
    throw dataError(`${file} is damaged: ${errorText(error)}`, error);
  }
}

function checkSame(identity: NodeIdentity, settings: BootstrapSettings, file: string): void {
  if (!Object.values<number>(formatVersions).includes(identity.formatVersion)) {
    throw dataError(
      `${file} has format version ${identity.formatVersion}, this program knows ${formatVersions.withMap}`,
    );
  }
  const { storeOf, stores } = identity;
  const isStore = (store: number): boolean => Number.isInteger(store) && store >= 0 && store < stores;
  if (
    identity.formatVersion === formatVersions.withMap &&
    !(Array.isArray(storeOf) && storeOf.length > 0 && storeOf.every(isStore))
  )
    throw dataError(`${file} is damaged: storeOf is not a list of its ${stores} stores`);
  const expectSame = (what: string, found: string | number, wanted: string | number): void => {
    if (found !== wanted) {
      throw dataError(
        `${settings.path} was made with ${what} ${found}, not ${wanted}; use another --storage.tsdb.path`,
      );
    }
  };
  expectSame('--cluster.name', identity.clusterName, settings.clusterName);
  expectSame('--storage.engine', identity.engine, settings.engine);
  if (settings.nodeId !== '') expectSame('--node.id', identity.nodeId, settings.nodeId);
}

/** Node's recursive mkdir loops forever if an existing directory does not allow children. */
function makeDirectory(path: string): void {
  if (existsSync(path)) return;
  makeDirectory(dirname(path));
  // Another node may be creating the same parent.
  try {
    mkdirSync(path);
  } catch (error) {
    if (!hasCode(error, 'EEXIST')) throw error;
  }
  syncDirectorySync(dirname(path));
}

/** Whether a Prometheus has kept its data there, which a node leaves alone and does not read. */
export const hasPrometheusData = (path: string): boolean => existsSync(join(path, 'chunks_head'));

/** Alerts name a node by its ID, so it begins with the machine's name. One machine may run several nodes. */
function generatedNodeId(): string {
  const [machine = 'node'] = /^[a-z\d][\w-]{0,53}/i.exec(hostname()) ?? [];
  return `${machine}-${randomBytes(4).toString('hex')}`;
}

/** Reads the directory's identity, or makes the directory and its identity. Throws CodedError `data_directory`. */
export function openDataDirectory(settings: BootstrapSettings): NodeIdentity {
  const file = join(settings.path, identityFile);
  const known = readIdentity(file);
  if (known !== undefined) {
    checkSame(known, settings, file);
    return known;
  }
  const identity: NodeIdentity = {
    formatVersion: formatVersions.plain,
    nodeId: settings.nodeId === '' ? generatedNodeId() : settings.nodeId,
    clusterName: settings.clusterName,
    shards: settings.shards,
    stores: settings.stores,
    engine: settings.engine,
  };
  try {
    makeDirectory(settings.path);
    if (settings.isAgent === true) writeFileSync(join(settings.path, agentFile), '', { flush: true });
    writeIdentity(settings.path, identity);
  } catch (error) {
    throw dataError(`cannot use ${settings.path} as data directory: ${errorText(error)}`, error);
  }
  return identity;
}

/** Reads the identity of a data directory that has been opened. Throws CodedError `data_directory`. */
export function currentIdentity(path: string): NodeIdentity {
  const identity = readIdentity(join(path, identityFile));
  if (identity === undefined) throw dataError(`${join(path, identityFile)} is missing`);
  return identity;
}

/** Durable when it returns. After a crash or an error, the file has either the old identity or the new one. */
export function writeIdentity(path: string, identity: NodeIdentity): void {
  const file = join(path, identityFile);
  const formatVersion = identity.storeOf === undefined ? formatVersions.plain : formatVersions.withMap;
  writeFileSync(`${file}.new`, `${JSON.stringify({ ...identity, formatVersion }, null, 2)}\n`, {
    flush: true,
  });
  renameSync(`${file}.new`, file);
  syncDirectorySync(path);
}

/** A worker needs a store, so the layout may have fewer workers than given. */
export function layoutOf(
  { shards, stores, storeOf, movingToStores }: NodeIdentity,
  workers: number,
): StoreLayout {
  return {
    shards,
    stores,
    storeOf,
    workers: Math.min(workers, stores),
    hasLeftovers: movingToStores !== undefined,
  };
}

/** Makes a snapshot directory startable as a node. Must be written last. */
export function copyIdentity(from: string, to: string): void {
  try {
    writeFileSync(join(to, identityFile), readFileSync(join(from, identityFile)), { flush: true });
    syncDirectorySync(to);
  } catch (error) {
    throw dataError(`cannot write ${identityFile} to ${to}: ${errorText(error)}`, error);
  }
}

/** Undefined if the directory's file system takes a hard link. */
export function hardLinkError(path: string): string | undefined {
  const probe = join(path, 'link-probe');
  try {
    rmSync(probe, { force: true });
    linkSync(join(path, identityFile), probe);
    rmSync(probe);
    return undefined;
  } catch (error) {
    return errorText(error);
  }
}
