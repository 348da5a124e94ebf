/** What a node remembers of the log's reports of lost disks and power. A snapshot does not carry this. */
import { descendantsOf } from '../../lib/model/index.ts';
import type { ShardTable } from '../ring/shard_table.ts';
import type { ControlCommand } from './commands.ts';

interface AppliedEntry {
  readonly index: number;
  /** It was committed after this node had caught up. Earlier reports may be about an earlier disk or start. */
  readonly isNews: boolean;
  readonly before: ShardTable | undefined;
  readonly after: ShardTable | undefined;
}

export class DiskReports {
  /** Whether this node's new disk has been reported. */
  hasToldOfDisk = false;
  /** The table to which this node's last report of a power failure since its start was applied. */
  tableAtPowerReport: ShardTable | undefined;
  /** Shards whose in-sync set another node has left with all its data, since this one has caught up. */
  readonly leftWithData: Set<number> = new Set();
  /** The last index of the latest snapshot that was restored. */
  knownFrom = 0;
  readonly #nodeId: string;
  /** The log index of each node's last report. */
  readonly #reportedAt = new Map<string, number>();

  constructor(nodeId: string) {
    this.#nodeId = nodeId;
  }

  /** A number that changes with the first table that no longer relies on the node's previous disk. */
  diskOf(nodeId: string): number {
    return Math.max(this.knownFrom, this.#reportedAt.get(nodeId) ?? 0);
  }

  observe(command: ControlCommand, entry: AppliedEntry): void {
    const { index, isNews, before } = entry;
    if (command.kind === 'split') this.#followSplit(entry);
    if (!('nodeId' in command)) return;
    const { kind, nodeId } = command;
    const isLost = lostDisk(command, before) !== undefined;
    if (isLost || kind === 'powerLost' || kind === 'shardsDamaged') this.#reportedAt.set(nodeId, index);
    if (!isNews) return;
    if (nodeId === this.#nodeId) {
      this.hasToldOfDisk ||= isLost;
      if (kind === 'powerLost') this.tableAtPowerReport = before;
    } else if (kind === 'holderFound') this.#noteLeaving(nodeId, entry);
  }

  #noteLeaving(nodeId: string, { before, after }: AppliedEntry): void {
    for (const [shard, { inSync }] of after?.shards.entries() ?? [])
      if (before?.shards[shard]?.inSync.includes(nodeId) && !inSync.includes(nodeId))
        this.leftWithData.add(shard);
  }

  #followSplit({ before, after }: AppliedEntry): void {
    const later = after?.splits?.slice(before?.splits?.length ?? 0) ?? [];
    for (const half of [...this.leftWithData].flatMap((shard) => descendantsOf(shard, later)))
      this.leftWithData.add(half);
  }
}

/** The node whose disk the command reports as lost. A report for another table has no effect. */
export const lostDisk = (command: ControlCommand, table: ShardTable | undefined): string | undefined =>
  command.kind === 'diskLost' && command.version === table?.version ? command.nodeId : undefined;
