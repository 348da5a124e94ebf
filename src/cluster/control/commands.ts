/**
 * The Raft group's commands, encoded as a version byte, a kind and the fields. A reader that meets an unknown kind or
 * version must stop rather than diverge.
 */

import { ByteReader, ByteWriter } from '../../lib/base/index.ts';
import { type PlacementRule, xxHash64Bytes } from '../../lib/model/index.ts';
import { ClusterFormatError } from '../../lib/rpc/index.ts';
import { type ShardEntry, type ShardTable, singleEntry } from '../ring/shard_table.ts';
import type { BucketChange } from './bucket_entries.ts';
import { readList, readText, writeList, writeText } from './lists.ts';
import {
  factsOfId,
  type MemberFacts,
  readChoice,
  readFacts,
  type SettableStatus,
  settableStatuses,
  writeFacts,
} from './members.ts';
import { type PlacementReport, readReport, readRule, writeReport, writeRule } from './placement_rules.ts';

/** What keyed entries are for. The position is the space's number in the log: append only, behind a cluster version. */
export const entrySpaces = [
  'notification',
  'silence',
  'deletion',
  'feature',
  'alert',
  'rule',
  'history',
  'push',
  'pushState',
  'policy',
  'session',
  'audit',
  'ruleGroup',
  'bucket',
  'pushRemoval',
  'alertmanagerConfig',
  'dashboard',
  'size',
] as const;
export type EntrySpace = (typeof entrySpaces)[number];

/** What users store. Nothing is evicted: an entry that does not fit is not stored, and its proposer reports that. */
const documentSpaces = ['ruleGroup', 'alertmanagerConfig', 'dashboard'] as const;
export type DocumentSpace = (typeof documentSpaces)[number];

export const isDocumentSpace = (space: EntrySpace): boolean =>
  documentSpaces.includes(space as DocumentSpace);

/** A value that the group remembers under a key until it expires. */
export interface KeyedEntry {
  readonly key: string;
  readonly payload: Uint8Array;
  readonly expiresAtMs: number;
}

export type EntryUpdate =
  | { readonly space: EntrySpace; readonly put: KeyedEntry }
  | { readonly space: EntrySpace; readonly remove: string };

/** Changes with the entry's payload. Empty for an absent entry. */
export const entryVersion = (entry: KeyedEntry | undefined): string =>
  entry === undefined ? '' : xxHash64Bytes(entry.payload).toString(16);

/** One ownership of a shard. It fences off writes from an actor that has since moved to another node. */
export interface ShardFence {
  readonly shard: number;
  readonly epoch: number;
}

/** Shards of one node. The command applies to all shards that they have become since. */
export interface NodeShards {
  readonly nodeId: string;
  readonly shards: readonly number[];
  /** The number of splits that the shard numbers reflect. Default 0. */
  readonly splits?: number;
}

/** The commands that can give up a node's samples. */
export type MemberChange =
  /**
   * The node has lost its disk, and all the data that the table of this version lists for it. No effect under any
   * other table.
   */
  | { readonly kind: 'diskLost'; readonly nodeId: string; readonly version: number }
  /** The node may have lost its latest writes. Harmless however late it is applied. */
  | { readonly kind: 'powerLost'; readonly nodeId: string }
  /** No effect when it is refused; `refusalOf` gives the reason. */
  | { readonly kind: 'setMember'; readonly nodeId: string; readonly status: SettableStatus };

export type ControlCommand =
  | { readonly kind: 'updateBucket'; readonly change: BucketChange }
  /**
   * Doubles the shards if there are `from` of them. `rules` repeat a split that stored data has been through; the default
   * is the rules in force.
   */
  | { readonly kind: 'split'; readonly from: number; readonly rules?: readonly PlacementRule[] }
  /** Applies all updates atomically, or none if the fence's shard has another epoch.  */
  | { readonly kind: 'updateEntries'; readonly updates: readonly EntryUpdate[]; readonly fence?: ShardFence }
  /** No effect unless the `entryVersion` of the update's key is `expected`. */
  | { readonly kind: 'updateEntryIf'; readonly update: EntryUpdate; readonly expected: string }
  /** Applied only if it follows the current version. `members` are those that the table was computed for. */
  | { readonly kind: 'setTable'; readonly table: ShardTable; readonly members: readonly MemberFacts[] }
  /** The node has completed its handoff to the shard's owner in this epoch. No effect in any other epoch. */
  | {
      readonly kind: 'holderDone';
      readonly shard: number;
      readonly epoch: number;
      readonly nodeId: string;
    }
  /** The node has data of these shards that the table does not list: written without a quorum, or left by a crash. */
  | ({
      readonly kind: 'holderFound';
      /** No older sample is among it. */
      readonly fromMs?: number;
    } & NodeShards)
  /**
   * The node, a replica of these shards, joins or leaves their in-sync sets. No effect for a shard whose epoch
   * differs (one is given per shard), or on its owner. A join asserts that the node has every write acknowledged
   * under table `version`, and that no write is acknowledged without it until a table's `lastLeave` is newer. So a
   * delayed command has no effect.
   */
  | {
      readonly kind: 'changeInSync';
      readonly nodeId: string;
      readonly isInSync: boolean;
      readonly version: number;
      readonly shards: readonly number[];
      readonly epochs: readonly number[];
    }
  | MemberChange
  /** Changes the table and the gaps together, if exactly these `shards` rely on the node. */
  | {
      readonly kind: 'recordLoss';
      readonly change: MemberChange;
      readonly shards: readonly number[];
      readonly gaps: readonly EntryUpdate[];
    }
  /** As `powerLost`, for these shards only. */
  | ({ readonly kind: 'shardsDamaged' } & NodeShards)
  | { readonly kind: 'recordNotification'; readonly entry: KeyedEntry }
  | { readonly kind: 'setSilence'; readonly entry: KeyedEntry }
  /** Records a series deletion, so that nodes that missed it apply it too. */
  | { readonly kind: 'recordDeletion'; readonly entry: KeyedEntry }
  /** Asks the leader of the proposal's term to transfer leadership to this voter. */
  | { readonly kind: 'transfer'; readonly nodeId: string }
  /** The node is about to stop, and the others would lose the quorum if it remained a voter. */
  | { readonly kind: 'resign'; readonly nodeId: string }
  /** No effect unless the node is a member. */
  | { readonly kind: 'reportPlacement'; readonly report: PlacementReport }
  /**
   * Removes the entries that expired before this time. The leader proposes it, so that all nodes drop the
   * same entries.
   */
  | { readonly kind: 'expire'; readonly nowMs: number }
  /** Raises the cluster version; never lowers it. Proposed only when every member understands that version. */
  | { readonly kind: 'raiseVersion'; readonly version: number };

/** Version 1 had only a shard's owner and pending handoffs, and the members' IDs. It is read, not written. */
const commandVersion = 2;
const kinds = [
  'setTable',
  'holderDone',
  'recordNotification',
  'setSilence',
  'expire',
  'holderFound',
  'setMember',
  'transfer',
  'resign',
  'reportPlacement',
  'changeInSync',
  'diskLost',
  'recordDeletion',
  'powerLost',
  'updateEntries',
  'raiseVersion',
  'shardsDamaged',
  'split',
  'updateBucket',
  'updateEntryIf',
  'recordLoss',
] as const;
const shardsMax = 65_536;

/** The bytes of one log entry. Numbers must be whole and not negative, or the writer's AssertionError is thrown. */
export function encodeCommand(command: ControlCommand): Uint8Array {
  const writer = new ByteWriter();
  writer.u8(commandVersion);
  writer.u8(kinds.indexOf(command.kind));
  writeBody(writer, command);
  return writer.finish();
}

function writeBody(writer: ByteWriter, command: ControlCommand): void {
  switch (command.kind) {
    case 'setTable':
      writeTable(writer, command.table);
      writeList(writer, command.members, writeFacts);
      break;
    case 'holderDone':
      writer.varint(command.shard);
      writer.varint(command.epoch);
      writer.text(command.nodeId);
      break;
    case 'shardsDamaged':
    case 'holderFound':
      writer.text(command.nodeId);
      writeList(writer, command.shards, writeNumber);
      if (command.splits || 'fromMs' in command) writer.varint(command.splits ?? 0);
      if ('fromMs' in command) writer.varint(command.fromMs);
      break;
    case 'recordLoss':
      writer.block(encodeCommand(command.change));
      writeList(writer, command.shards, writeNumber);
      writeList(writer, command.gaps, writeUpdate);
      break;
    case 'split':
      writer.varint(command.from);
      if (command.rules !== undefined) writeList(writer, command.rules, writeRule);
      break;
    case 'changeInSync':
      writer.text(command.nodeId);
      writer.u8(command.isInSync ? 1 : 0);
      writer.varint(command.version);
      writeList(writer, command.shards, writeNumber);
      writeList(writer, command.epochs, writeNumber);
      break;
    case 'diskLost':
      writer.text(command.nodeId);
      writer.varint(command.version);
      break;
    case 'setMember':
      writer.text(command.nodeId);
      writer.u8(settableStatuses.indexOf(command.status));
      break;
    case 'recordNotification':
    case 'setSilence':
    case 'recordDeletion':
      writeKeyed(writer, command.entry);
      break;
    case 'transfer':
    case 'resign':
    case 'powerLost':
      writer.text(command.nodeId);
      break;
    case 'reportPlacement':
      writeReport(writer, command.report);
      break;
    case 'updateEntries':
      writeUpdates(writer, command.updates, command.fence);
      break;
    case 'updateEntryIf':
      writeUpdate(writer, command.update);
      writer.text(command.expected);
      break;
    case 'updateBucket':
      writer.text(JSON.stringify(command.change));
      break;
    case 'expire':
      writer.varint(command.nowMs);
      break;
    case 'raiseVersion':
      writer.varint(command.version);
      break;
  }
}

/** Throws ClusterFormatError. */
export function decodeCommand(bytes: Uint8Array): ControlCommand {
  try {
    const reader = new ByteReader(bytes);
    const version = reader.u8();
    if (version < 1 || version > commandVersion) throw new Error(`version ${version} is not known`);
    const number = reader.u8();
    const kind = kinds[number];
    if (kind === undefined) throw new Error(`kind ${number} is not known`);
    const command = readBody(kind, reader, version);
    if (reader.remaining !== 0) throw new Error(`${reader.remaining} bytes too many`);
    return command;
  } catch (cause) {
    const why = cause instanceof Error ? cause.message : String(cause);
    throw new ClusterFormatError(`cannot decode a Raft command: ${why}`, { cause });
  }
}

function readBody(kind: ControlCommand['kind'], reader: ByteReader, version: number): ControlCommand {
  switch (kind) {
    case 'setTable':
      if (version === 1) {
        return { kind, table: readTableV1(reader), members: readList(reader, readText).map(factsOfId) };
      }
      return { kind, table: readTable(reader), members: readList(reader, readFacts) };
    case 'holderDone':
      return { kind, shard: reader.varint(), epoch: reader.varint(), nodeId: reader.text() };
    case 'shardsDamaged':
    case 'holderFound': {
      const nodeId = reader.text();
      return {
        kind,
        nodeId,
        shards: readNumbers(reader),
        ...(reader.remaining > 0 && { splits: reader.varint() }),
        ...(reader.remaining > 0 && { fromMs: reader.varint() }),
      };
    }
    case 'recordLoss':
      return {
        kind,
        change: readMemberChange(reader),
        shards: readNumbers(reader),
        gaps: readList(reader, readUpdate),
      };
    case 'split':
      return {
        kind,
        from: reader.varint(),
        ...(reader.remaining > 0 && { rules: readList(reader, readRule) }),
      };
    case 'changeInSync': {
      const [nodeId, isInSync, version] = [reader.text(), readChoice(reader, [false, true]), reader.varint()];
      return { kind, nodeId, isInSync, version, shards: readNumbers(reader), epochs: readNumbers(reader) };
    }
    case 'diskLost':
      return { kind, nodeId: reader.text(), version: reader.varint() };
    case 'setMember':
      return { kind, nodeId: reader.text(), status: readChoice(reader, settableStatuses) };
    case 'recordNotification':
    case 'setSilence':
    case 'recordDeletion':
      return { kind, entry: readKeyed(reader) };
    case 'transfer':
    case 'resign':
    case 'powerLost':
      return { kind, nodeId: reader.text() };
    case 'reportPlacement':
      return { kind, report: readReport(reader) };
    case 'updateEntries':
      return { kind, ...readUpdates(reader) };
    case 'updateEntryIf':
      return { kind, update: readUpdate(reader), expected: reader.text() };
    case 'updateBucket':
      return { kind, change: JSON.parse(reader.text()) };
    case 'expire':
      return { kind, nowMs: reader.varint() };
    case 'raiseVersion':
      return { kind, version: reader.varint() };
  }
}

function readMemberChange(reader: ByteReader): MemberChange {
  const change = decodeCommand(reader.block());
  if (change.kind === 'diskLost' || change.kind === 'powerLost' || change.kind === 'setMember') return change;
  throw new Error(`${change.kind} is no loss`);
}

function writeUpdate(writer: ByteWriter, update: EntryUpdate): void {
  writer.u8(entrySpaces.indexOf(update.space));
  writer.u8('put' in update ? 1 : 0);
  if ('put' in update) writeKeyed(writer, update.put);
  else writer.text(update.remove);
}

const readFlag = (reader: ByteReader): boolean => readChoice(reader, [false, true]);

function readUpdate(reader: ByteReader): EntryUpdate {
  const space = readChoice(reader, entrySpaces);
  return readFlag(reader) ? { space, put: readKeyed(reader) } : { space, remove: reader.text() };
}

function writeUpdates(writer: ByteWriter, updates: readonly EntryUpdate[], fence?: ShardFence): void {
  writeList(writer, updates, writeUpdate);
  writer.u8(fence === undefined ? 0 : 1);
  if (fence === undefined) return;
  writer.varint(fence.shard);
  writer.varint(fence.epoch);
}

function readUpdates(reader: ByteReader): { updates: EntryUpdate[]; fence?: ShardFence } {
  const updates = readList(reader, readUpdate, reader.remaining);
  return readFlag(reader)
    ? { updates, fence: { shard: reader.varint(), epoch: reader.varint() } }
    : { updates };
}

const writeNumber = (writer: ByteWriter, number: number): void => writer.varint(number);

/** A number per shard. */
const readNumbers = (reader: ByteReader): number[] => readList(reader, (from) => from.varint(), shardsMax);

/** Writes the node IDs once, and then the shards, which refer to nodes by index. */
export function writeTable(writer: ByteWriter, table: ShardTable): void {
  const numbers = new Map<string, number>();
  const add = (node: string): void => {
    if (!numbers.has(node)) numbers.set(node, numbers.size);
  };
  for (const { owner, replicas, inSync, holders } of table.shards) {
    add(owner);
    for (const nodes of [replicas, inSync, holders]) nodes.forEach(add);
  }
  writer.varint(table.version);
  writeList(writer, [...numbers.keys()], writeText);
  writer.varint(table.shards.length);
  const writeNode = (_: ByteWriter, node: string): void => writer.varint(numbers.get(node) ?? 0);
  for (const { owner, epoch, replicas, inSync, holders } of table.shards) {
    writeNode(writer, owner);
    writer.varint(epoch);
    for (const nodes of [replicas, inSync, holders]) writeList(writer, nodes, writeNode);
  }
}

/** Throws for an unknown node number, more than shardsMax shards, or more replicas than nodes. */
export function readTable(reader: ByteReader): ShardTable {
  return readShards(reader, (node, nodes) => {
    const [owner, epoch] = [node(), reader.varint()];
    return { owner, epoch, replicas: nodes(), inSync: nodes(), holders: nodes() };
  });
}

/** As version 1 wrote it: one replica per shard, and the owner first among the holders. */
export function readTableV1(reader: ByteReader): ShardTable {
  return readShards(reader, (node, nodes) => {
    const [owner, epoch] = [node(), reader.varint()];
    return singleEntry(
      owner,
      epoch,
      nodes().filter((holder) => holder !== owner),
    );
  });
}

function readShards(
  reader: ByteReader,
  readEntry: (node: () => string, nodes: () => string[]) => ShardEntry,
): ShardTable {
  const version = reader.varint();
  const names = readList(reader, readText);
  const node = (): string => {
    const number = reader.varint();
    const name = names[number];
    if (name === undefined) throw new Error(`node number ${number} of ${names.length}`);
    return name;
  };
  const nodes = (): string[] => {
    const length = reader.varint();
    if (length > names.length) throw new Error(`${length} nodes of ${names.length} have a shard`);
    return Array.from({ length }, node);
  };
  const count = reader.varint();
  if (count > shardsMax) throw new Error(`a table of ${count} shards`);
  return { version, shards: Array.from({ length: count }, () => readEntry(node, nodes)) };
}

/** Key, payload with its length, and expiry time in milliseconds since 1970. */
export function writeKeyed(writer: ByteWriter, { key, payload, expiresAtMs }: KeyedEntry): void {
  writer.text(key);
  writer.block(payload);
  writer.varint(expiresAtMs);
}

/** The inverse of `writeKeyed`. Throws as ByteReader does if the input is truncated. */
export function readKeyed(reader: ByteReader): KeyedEntry {
  // Copy the payload, so that it does not keep the whole network or log buffer alive.
  return { key: reader.text(), payload: new Uint8Array(reader.block()), expiresAtMs: reader.varint() };
}
