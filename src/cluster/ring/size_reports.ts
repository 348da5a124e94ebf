/** What each node reports about its shards and its machine, and the sizes that placement derives from all reports. */
import { type MemoryClass, roomFor } from '../../lib/base/index.ts';
import type { ShardTable } from './shard_table.ts';
import { equalSizes, fillMax, type NodeSize, type ReplicaSize, type Sizes } from './sizes.ts';

export interface ShardReport {
  readonly shard: number;
  /** The number of series in the head. */
  readonly series: number;
  /** The WAL and the local blocks. */
  readonly bytes: number;
  readonly transferBytes: number;
  /** The forecast of `bytes`. Absent with too little history. */
  readonly laterBytes?: number;
  /** The rule evaluations per minute of the groups that run on the shard's owner. */
  readonly rulesPerMinute: number;
}

export interface SizeReport {
  /** The number of shards in the table at the time. */
  readonly shardCount: number;
  /** Empty shards are left out, which keeps the Raft entry small. */
  readonly shards: readonly ShardReport[];
  /** Nodes with the same `id` share the host's memory and cores. */
  readonly host: { readonly id: string; readonly memory: number; readonly cores: number };
  readonly memory: {
    readonly limit: number;
    readonly used: number;
    /** What the other processes of the host leave. Only from a node whose limit follows that. */
    readonly free?: number;
    /** The use was much lower a moment ago, so it may be that of a burst. */
    readonly isRising?: boolean;
    /** The node refuses work for lack of memory. */
    readonly isFull?: boolean;
  };
  /** In cores. */
  readonly cpu: {
    readonly limit: number;
    readonly used: number;
    /**
     * The cores that the busiest worker spends on splitting and forwarding write requests, minus the average of all
     * workers. The load is uneven because all requests from one client address go to the same worker.
     */
    readonly pinned?: number;
  };
  readonly disk: {
    /** Nodes with the same `id` share a file system. */
    readonly id: string;
    readonly total: number;
    readonly free: number;
    /** The free space below which the node refuses samples. */
    readonly reserve: number;
    /** The retention size; 0 without one. */
    readonly retained: number;
  };
}

/** By node, oldest first. */
export type SizeReports = ReadonlyMap<string, SizeReport>;

/** What a node takes without data. */
export const idleBytes: number = 150 * 2 ** 20;
/** The share of a very small limit that counts as room for series, although `idleBytes` leaves less. */
const dataShareMin = 0.25;
/** A measured cost above `planned` is believed only as far as caches and garbage of `slack` bytes cannot explain it. */
const seriesBytes = { min: 200, planned: 1_500, slack: 400 * 2 ** 20 } as const;
/** One rule evaluation a minute takes about the CPU of this many series that are scraped every 15 s. */
const seriesPerRule = 30;

export const sumOf = <T>(items: readonly T[], value: (item: T) => number): number =>
  items.reduce((sum, item) => sum + value(item), 0);

export const storedBytes = ({ shards }: SizeReport): number => sumOf(shards, ({ bytes }) => bytes);

/** What work of this class may still take, by the node's own account. */
export const memoryRoom = (
  work: MemoryClass,
  { memory: { limit, used, free = Infinity } }: SizeReport,
): number => roomFor(work, { limitBytes: Math.min(limit, used + free), usedBytes: used });

/** 1 where the node refuses new series. Its series may cost more than the estimate that all nodes share. */
export const measuredFullness = (report: SizeReport): number =>
  report.memory.used / (report.memory.used + memoryRoom('growth', report));

/** The node with the lowest cost has the least garbage, and the least memory that former replicas have left behind. */
export function bytesPerSeries(reports: SizeReports): number {
  const costs = [...reports.values()].flatMap(({ shards, memory }) => {
    const series = sumOf(shards, (shard) => shard.series);
    const bytes = memory.used - idleBytes;
    // A nearly idle node is left out, because the error of `idleBytes` would outweigh the memory of its series.
    if (series === 0 || bytes < idleBytes / 2) return [];
    return Math.max(Math.min(bytes / series, seriesBytes.planned), (bytes - seriesBytes.slack) / series);
  });
  return costs.length === 0 ? seriesBytes.planned / 2 : Math.max(seriesBytes.min, Math.min(...costs));
}

/** `ids` are the members that hold or may take replicas. The reports of others only tell the sizes of their shards. */
export function sizesOf(reports: SizeReports, table: ShardTable, ids: readonly string[]): Sizes {
  const current = [...reports].filter(([id]) => ids.includes(id));
  if (current.length === 0) return equalSizes;
  const rows = new Map(Array.from(reports, ([id, report]) => [id, shardsAt(report, table.shards.length)]));
  const shards = shardSizes(table, rows, bytesPerSeries(reports));
  const all = current.map(([, report]) => report);
  const nodes = new Map(
    current.map(([id, report]): [string, NodeSize] => {
      const stored = new Map<number, number>();
      for (const row of rows.get(id)?.values() ?? [])
        stored.set(
          row.shard,
          storedShare(row, shards[row.shard] as ReplicaSize, table.shards[row.shard]?.inSync.includes(id)),
        );
      return [id, { ...roomOf(report, all), stored }];
    }),
  );
  const typical = [...nodes.values()].sort((a, b) => a.capacity.memory - b.capacity.memory)[
    (nodes.size - 1) >> 1
  ] as NodeSize;
  return {
    shard: (shard) => shards[shard] as ReplicaSize,
    node: (id) => nodes.get(id) ?? { ...typical, spare: typical.capacity, diskId: id, stored: new Map() },
  };
}

/** Complete replicas differ in their bytes, but a transfer sends the series last. A report may be older than the table. */
function storedShare(row: ShardReport, size: ReplicaSize, isInSync = false): number {
  const ofBytes = size.transferBytes && row.transferBytes / size.transferBytes;
  return Math.min(1, isInSync && row.series > 0 && ofBytes > 0.5 ? row.series / size.series : ofBytes);
}

/** Until a node reports again after a split, both halves count as half of their parent. */
function shardsAt({ shards, shardCount }: SizeReport, count: number): ReadonlyMap<number, ShardReport> {
  const share = shardCount / count;
  const rows = new Map<number, ShardReport>();
  for (const row of shards)
    for (let shard = row.shard; shard < count; shard += shardCount)
      rows.set(shard, {
        shard,
        series: row.series * share,
        bytes: row.bytes * share,
        transferBytes: row.transferBytes * share,
        rulesPerMinute: row.rulesPerMinute * share,
      });
  return rows;
}

/** A shard counts as large as its largest replica, or as the mean shard if no node with its data has reported. */
function shardSizes(
  table: ShardTable,
  rows: ReadonlyMap<string, ReadonlyMap<number, ShardReport>>,
  seriesCost: number,
): ReplicaSize[] {
  type Field = Exclude<keyof ShardReport, 'laterBytes'>;
  const everywhere = Map.groupBy(
    [...rows.values()].flatMap((ofNode) => [...ofNode.values()]),
    ({ shard }) => shard,
  );
  const replicas = table.shards.map(({ inSync, holders }, shard) => {
    const nodes = [...inSync, ...holders].filter((id) => rows.has(id));
    const listed = nodes.flatMap((id) => rows.get(id)?.get(shard) ?? []);
    // Right after a move, only the former replica has reported the shard.
    return listed.length > 0 ? listed : (everywhere.get(shard) ?? (nodes.length > 0 ? [] : undefined));
  });
  const largest = (of: readonly ShardReport[], field: Field): number =>
    Math.max(0, ...of.map((row) => row[field]));
  const sizeOf = (value: (field: Field) => number): ReplicaSize => ({
    series: value('series'),
    memory: value('series') * seriesCost,
    // A new replica logs what it is sent, which can be more than a young WAL.
    disk: Math.max(value('bytes'), value('transferBytes')),
    transferBytes: value('transferBytes'),
    work: value('series') + value('rulesPerMinute') * seriesPerRule,
  });
  const known = replicas.filter((of) => of !== undefined);
  const mean = sizeOf((field) => sumOf(known, (of) => largest(of, field)) / Math.max(1, known.length));
  return replicas.map((of) => (of === undefined ? mean : sizeOf((field) => largest(of, field))));
}

/** What the nodes of a host can have together. */
const hostMemory = ({ host, memory }: SizeReport, onHost: readonly SizeReport[]): number =>
  Math.min(host.memory, sumOf(onHost, (one) => one.memory.used) + (memory.free ?? Infinity));

/** The node's limits, reduced in proportion where those of a host's nodes add up to more than it has. */
export function limitsOf(report: SizeReport, all: readonly SizeReport[]): { memory: number; cores: number } {
  const onHost = all.filter(({ host }) => host.id === report.host.id);
  return {
    memory:
      report.memory.limit *
      Math.min(1, hostMemory(report, onHost) / sumOf(onHost, ({ memory }) => memory.limit)),
    cores: report.cpu.limit * Math.min(1, report.host.cores / sumOf(onHost, ({ cpu }) => cpu.limit)),
  };
}

/** The highest share of its cores that one of these nodes has used lately. */
export function highestCpuShare(reports: SizeReports, ids: readonly string[]): number {
  const all = [...reports.values()];
  const shares = ids
    .flatMap((id) => reports.get(id) ?? [])
    .map((one) => one.cpu.used / limitsOf(one, all).cores);
  return Math.max(0, ...shares);
}

/** The node's part of the space for samples, and what is free of the whole. Other programs' files are part of neither. */
export function diskOf(
  report: SizeReport,
  all: readonly SizeReport[],
): { capacity: number; spare: number; isBounded: boolean } {
  const onDisk = all.filter(({ disk }) => disk.id === report.disk.id);
  const free = Math.max(0, (onDisk.at(-1) ?? report).disk.free - report.disk.reserve);
  const whole = sumOf(onDisk, storedBytes) + free;
  const capacity = Math.max(1, whole / onDisk.length);
  // A retention size keeps the disk from filling, however many replicas the node has.
  const isBounded = report.disk.retained > 0 && report.disk.retained <= capacity;
  return { capacity, spare: free - (1 - fillMax) * whole, isBounded };
}

function roomOf(report: SizeReport, all: readonly SizeReport[]): Omit<NodeSize, 'stored'> {
  const { memory: limit, cores } = limitsOf(report, all);
  const onHost = all.filter(({ host }) => host.id === report.host.id);
  const spareOfHost = roomFor('growth', {
    limitBytes: hostMemory(report, onHost),
    usedBytes: sumOf(onHost, ({ memory }) => memory.used),
  });
  const { isBounded, ...disk } = diskOf(report, all);
  const unbounded = equalSizes.node('').capacity.disk;
  return {
    capacity: {
      memory: Math.max(roomFor('growth', { limitBytes: limit, usedBytes: idleBytes }), limit * dataShareMin),
      disk: isBounded ? unbounded : disk.capacity,
    },
    spare: {
      memory: Math.min(memoryRoom('spare', report), spareOfHost / onHost.length),
      disk: isBounded ? unbounded : disk.spare,
    },
    ...(isBounded && { retainedBytes: report.disk.retained }),
    // A neighbour without a retention size must not draw on unbounded space.
    diskId: isBounded ? '' : report.disk.id,
    cores,
  };
}
