/** The names and contents of the bucket's objects. docs/formats/bucket.md describes them. */
import { crc32 } from 'node:zlib';
import type { BucketPointer } from '../../cluster/index.ts';
import type { Random } from '../../lib/base/index.ts';
import type { Split } from '../../lib/model/index.ts';
import type { Deletion } from '../shards/index.ts';
import type { BucketBlock } from '../tsdb/index.ts';

const formatVersion = 1;
/** The unit of reading, caching and checksums. */
export const rangeBytes: number = 256 * 1024;
/** A block file is stored as objects of this size, so that an upload needs little memory and no spare disk. */
export const partBytes: number = 32 * rangeBytes;

export const claimKey = 'cluster.json';
export const deletionsFolder = 'deletions';
export const manifestKey = (name: string): string => `manifests/${name.split('-')[0]}/${name}`;
/** A manifest is stored twice, because the blocks are of no use without it. */
export const manifestKeys = (name: string): [string, string] => [
  manifestKey(name),
  `${manifestKey(name)}.copy`,
];
export const partKey = (id: string, offset: number): string =>
  `blocks/${id}.${Math.floor(offset / partBytes)}`;

/** The commit that an object was written for. */
export interface Origin {
  readonly shard: number;
  readonly shards: number;
  readonly revision: number;
}

export interface ParsedName extends Origin {
  readonly name: string;
}

/** No name is used twice, so deleting an object never races with writing it again. */
export function newName({ shard, shards, revision }: Origin, random: Random): string {
  const digits = (): string =>
    random
      .below(2 ** 24)
      .toString(16)
      .padStart(6, '0');
  return `${shard}-${shards}-${revision}-${digits()}${digits()}`;
}

/** Takes a name or a key. Undefined for an object that is not ours. */
export function parseName(key: string): ParsedName | undefined {
  const match = /^(?:\w+\/)*((\d+)-(\d+)-(\d+)-[0-9a-f]{12})(?:\.|$)/.exec(key);
  if (match === null) return undefined;
  return {
    name: match[1] as string,
    shard: Number(match[2]),
    shards: Number(match[3]),
    revision: Number(match[4]),
  };
}

export const revisionOf = (name: string): number => parseName(name)?.revision ?? 0;

export interface StoredFile {
  readonly id: string;
  readonly bytes: number;
  /** The CRC-32 of each range. */
  readonly checksums: readonly number[];
}

/** It depends on nothing else in its manifest, so manifests can be merged. */
export interface ManifestEntry extends StoredFile, Omit<BucketBlock, 'deleted' | 'read'> {
  /** A read outside this range does not need the block. */
  readonly fromMs: number;
  readonly toMs: number;
  readonly writtenMs: number;
  /** The deletions up to this number are applied, or listed in `deletions`. Later ones come from the Raft group. */
  readonly lastDeletion: number;
  readonly deletions: readonly Deletion[];
}

export interface Manifest {
  readonly name: string;
  readonly clusterId: string;
  readonly entries: readonly ManifestEntry[];
  /** These three are for a cluster that adopts the bucket. */
  readonly splits: readonly Split[];
  readonly placedJobs: readonly string[];
  /** 0: no limit. */
  readonly retentionMs: number;
}

/** For manifests and deletion records. */
export function encodeRecord(record: object): Uint8Array {
  const text = JSON.stringify({ version: formatVersion, ...record });
  return new TextEncoder().encode(`${text}\n${crc32(text)}\n`);
}

/** Undefined if it is damaged, or of an unknown version. */
export function decodeRecord<T>(bytes: Uint8Array | undefined): T | undefined {
  const [text = '', checksum] = new TextDecoder().decode(bytes).split('\n');
  if (text === '' || checksum !== `${crc32(text)}`) return undefined;
  const { version, ...record } = JSON.parse(text);
  return version === formatVersion ? record : undefined;
}

/** A block from before a split counts with the shard's share of its bytes. */
export function pointerTo(
  { name, entries }: Pick<Manifest, 'name' | 'entries'>,
  shards: number,
): BucketPointer {
  return {
    revision: revisionOf(name),
    manifest: name,
    blocks: entries.length,
    bytes: Math.ceil(entries.reduce((sum, entry) => sum + (entry.bytes * entry.shards) / shards, 0)),
    ...spanOf(entries),
  };
}

/** Both ends are 0 for an empty list. */
export function spanOf(
  all: readonly Pick<BucketPointer, 'fromMs' | 'toMs'>[],
): Pick<BucketPointer, 'fromMs' | 'toMs'> {
  if (all.length === 0) return { fromMs: 0, toMs: 0 };
  return {
    fromMs: Math.min(...all.map(({ fromMs }) => fromMs)),
    toMs: Math.max(...all.map(({ toMs }) => toMs)),
  };
}
