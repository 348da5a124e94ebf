/**
 * A node that returns with a new disk or an older copy of it, or lost unsynced writes in a power failure, is still in the
 * shard table as if it had all its data. It reports the loss to the Raft group before it uses any table; otherwise it
 * would serve incomplete results.
 */
import { type Clock, errorText, type Logger, type Problem } from '../lib/base/index.ts';
import { type KnownGap, withGap, withoutDiskOf } from '../lib/model/index.ts';
import type { ControlCommand } from './control/commands.ts';
import { changeGaps } from './control/gap_entries.ts';
import type { GroupNode } from './control/group_node.ts';
import { shardsLostWithCopy, shardsLostWithDisk, shardsLostWithPower } from './lost_disk.ts';
import type { ClusterOptions } from './options.ts';
import type { ShardTable } from './ring/shard_table.ts';
import type { ClusterStorage, Note } from './storage/level_storage.ts';

interface Deps {
  readonly clock: Clock;
  readonly log: Logger;
  readonly storage: ClusterStorage;
  readonly propose: (command: ControlCommand) => Promise<void>;
  /** Resolves with whether this node has applied all committed entries within a deadline. */
  readonly catchUp: () => Promise<boolean>;
  /** The table may now be used. */
  readonly onSettled: () => void;
}

/** In the order of reporting. */
const allLosses = [
  'lostSoleVoter',
  'freshDisk',
  'lostUnlisted',
  'lostPower',
] as const satisfies readonly Note[];
type Loss = (typeof allLosses)[number];

const wentBackShownMs = 60 * 60_000;
const wentBack = 'This node was started from an older copy of its data directory: its Raft log went back';

export class DiskReporter {
  readonly #nodeId: string;
  readonly #deps: Deps;
  /** The losses that are not reported yet, with the texts of their notes. */
  readonly #losses: Map<Loss, string>;
  /** The shards with samples that an older copy of the disk may lack. */
  #lostWithCopy: KnownGap['shards'];
  #lostPowerSinceMs: number | undefined;
  /** When the node had caught up after starting from an older copy. */
  #wentBackMs: number | undefined;
  #isTelling = false;
  #isStopped = false;

  private constructor(nodeId: string, losses: Map<Loss, string>, deps: Deps) {
    this.#nodeId = nodeId;
    this.#losses = losses;
    this.#deps = deps;
  }

  /** Must be called before anything else is written to the storage. */
  static async open(
    { nodeId, lostPowerSinceMs }: Pick<ClusterOptions, 'nodeId' | 'lostPowerSinceMs'>,
    deps: Deps,
  ): Promise<DiskReporter> {
    const { storage, log } = deps;
    if ((await storage.loadBootstrap()) === undefined) await storage.setNote('freshDisk', true);
    const noted = await storage.readNote('lostPower');
    let sinceMs = noted ? Number(noted) : undefined;
    if (lostPowerSinceMs !== undefined) {
      log.warn(
        'The machine rebooted without a clean shutdown; recovering unsynced samples from other replicas',
      );
      sinceMs = Math.min(sinceMs ?? lostPowerSinceMs, lostPowerSinceMs);
      await storage.setNote('lostPower', true, String(sinceMs));
      if ((await storage.readNote('unlistedData')) !== undefined) await storage.setNote('lostUnlisted', true);
    }
    const losses = new Map<Loss, string>();
    for (const loss of allLosses) {
      const text = await storage.readNote(loss);
      if (text !== undefined) losses.set(loss, text);
    }
    const reporter = new DiskReporter(nodeId, losses, deps);
    reporter.#lostPowerSinceMs = sinceMs;
    return reporter;
  }

  /** Whether the table may still credit this node with the data of a former disk. */
  get isFresh(): boolean {
    return this.#losses.has('freshDisk');
  }

  /** Whether this node has all the data that the table lists for it. */
  get isSettled(): boolean {
    return this.#losses.size === 0;
  }

  stop(): void {
    this.#isStopped = true;
  }

  problems({ guard }: GroupNode): Problem[] {
    const code = 'raft_log_went_back';
    if (guard.abstains)
      return [
        {
          code,
          severity: 'error',
          message: `${wentBack}. It does not vote until it has caught up with a leader`,
        },
      ];
    const isRecent = this.#deps.clock.monotonicMs() < (this.#wentBackMs ?? -Infinity) + wentBackShownMs;
    return isRecent ? [{ code, severity: 'warning', message: wentBack }] : [];
  }

  /** An older copy lacks the latest samples, so it is handled like a power failure. */
  #noteOlderCopy({ state: { table } }: GroupNode): void {
    const { clock, log } = this.#deps;
    this.#wentBackMs = clock.monotonicMs();
    log.warn(`${wentBack}; recovering the missing samples from other replicas`);
    this.#lostWithCopy = table && {
      numbers: shardsLostWithCopy(table, this.#nodeId),
      of: table.shards.length,
    };
    void this.#note('lostPower', String(this.#lostPowerSinceMs ?? ''));
  }

  /** That node lost its disk while it was the only voter. Undefined withdraws the finding. Never rejects. */
  async noteSoleVoter(nodeId: string | undefined): Promise<void> {
    if (nodeId === undefined) this.#settle('lostSoleVoter');
    else await this.#note('lostSoleVoter', nodeId);
  }

  #note(loss: Loss, text: string): Promise<void> {
    const { log, storage } = this.#deps;
    this.#losses.set(loss, text);
    return storage.setNote(loss, true, text).catch((error: unknown) => {
      log.warn(
        { loss, err: errorText(error) },
        'Failed to record that data was lost; a crash now would hide it',
      );
    });
  }

  /** To be called whenever Raft entries were applied. */
  check(node: GroupNode): void {
    if (node.isCurrent && node.guard.hasGoneBack && this.#wentBackMs === undefined) this.#noteOlderCopy(node);
    if (this.#isTelling || !node.isCurrent) return;
    if (this.isFresh && node.hasToldOfDisk) this.#settle('freshDisk');
    if (this.isSettled || this.#isStopped) return;
    this.#isTelling = true;
    void this.#tell(node).finally(() => {
      this.#isTelling = false;
      this.check(node);
    });
  }

  async #tell(node: GroupNode): Promise<void> {
    const { log, propose, catchUp } = this.#deps;
    const nodeId = this.#nodeId;
    try {
      // A table from before this node joined says nothing about its disk.
      if (!(await catchUp())) return;
      const { table } = node.state;
      const loss = allLosses.find((one) => this.#losses.has(one));
      if (loss === undefined) return;
      if (loss === 'lostSoleVoter') {
        const { shards = [] } = table ?? {};
        await this.#recordGap(
          node,
          { numbers: [...shards.keys()], of: shards.length },
          this.#losses.get(loss),
        );
        this.#settle(loss);
      } else if (table === undefined) this.#settle(loss);
      else if (loss === 'freshDisk') {
        const numbers = shardsLostWithDisk(node.state, nodeId);
        await this.#recordGap(node, { numbers, of: table.shards.length });
        if (numbers.length === 0 && isReliedOn(table, nodeId))
          log.warn('The data directory is new; restoring its shards from other replicas');
        // No effect if the table has changed meanwhile. Reported even if the table does not name this node, because
        // peers may remember one that did.
        await propose({ kind: 'diskLost', nodeId, version: table.version });
      } else if (loss === 'lostUnlisted') {
        // Without a quorum, this node may have been the only replica of any shard.
        await this.#recordPowerGap(node, [...table.shards.keys()], table.shards.length);
        this.#settle(loss);
      } else {
        if (this.#lostWithCopy !== undefined) await this.#recordGap(node, this.#lostWithCopy);
        await propose({ kind: 'powerLost', nodeId });
        await this.#recordPowerLoss(node);
        this.#settle(loss);
      }
    } catch (error) {
      log.warn({ err: errorText(error) }, 'Failed to report lost data to the Raft group; retrying');
    }
  }

  /** Must precede the change of the table, after which nothing shows which shards this node had. */
  async #recordGap(
    node: GroupNode,
    shards: NonNullable<KnownGap['shards']>,
    nodeId = this.#nodeId,
  ): Promise<void> {
    const { clock, log } = this.#deps;
    const gap = {
      cause: 'disk_lost',
      fromMs: 0,
      toMs: clock.nowMs(),
      nodes: [nodeId],
      shards,
    } as const;
    const isLost = shards.numbers.length > 0;
    await this.#changeGaps(node, (known) => {
      const gaps = withoutDiskOf(known, nodeId);
      return isLost ? withGap(gaps, gap) : gaps;
    });
    if (isLost)
      log.error(
        { shards: shards.numbers.length },
        'Samples that no other node has were lost with the data directory',
      );
  }

  #recordPowerLoss(node: GroupNode): Promise<void> {
    const current = node.state.table?.shards ?? [];
    // The report may have arrived here as part of a snapshot.
    const shards = node.disks.tableAtPowerReport?.shards ?? current;
    const lost = shardsLostWithPower(shards, current, this.#nodeId).filter(
      (shard) => !node.disks.leftWithData.has(shard),
    );
    return this.#recordPowerGap(node, lost, shards.length);
  }

  async #recordPowerGap(node: GroupNode, numbers: readonly number[], of: number): Promise<void> {
    const [fromMs, toMs] = [this.#lostPowerSinceMs, this.#deps.clock.nowMs()];
    if (fromMs === undefined || fromMs > toMs || numbers.length === 0) return;
    const gap = { cause: 'power_lost', fromMs, toMs, shards: { numbers, of } } as const;
    await this.#changeGaps(node, (gaps) => withGap(gaps, gap));
  }

  async #changeGaps({ state }: GroupNode, change: Parameters<typeof changeGaps>[1]): Promise<void> {
    const command = changeGaps(state.entries('feature'), change);
    if (command !== undefined) await this.#deps.propose(command);
  }

  #settle(loss: Loss): void {
    if (this.#isStopped || !this.#losses.delete(loss)) return;
    const { log, storage, onSettled } = this.#deps;
    storage.setNote(loss, false).catch((error: unknown) => {
      log.warn(
        { loss, err: errorText(error) },
        'Failed to record that lost data was reported; it will be reported again at the next start',
      );
    });
    if (this.isSettled) onSettled();
  }
}

/** A node that has just joined may be a replica already, but is in no in-sync set. */
function isReliedOn({ shards }: ShardTable, nodeId: string): boolean {
  return shards.some(({ inSync, holders }) => inSync.includes(nodeId) || holders.includes(nodeId));
}
