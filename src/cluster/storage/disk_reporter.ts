/**
 * A node that returns with a new disk or an older copy of it, or lost unsynced writes in a power failure, is still in the
 * shard table as if it had all its data. It reports the loss to the Raft group before it uses any table; otherwise it
 * would serve incomplete results.
 */
import { type Clock, errorText, type Logger, type Problem } from '../../lib/base/index.ts';
import { type KnownGap, withGap, withoutDiskOf } from '../../lib/model/index.ts';
import type { ControlCommand, MemberChange } from '../control/commands.ts';
import { changeGaps } from '../control/gap_entries.ts';
import type { GroupNode } from '../control/group_node.ts';
import { lossCommand } from '../control/lost_shards.ts';
import type { ClusterOptions } from '../options.ts';
import { type ShardTable, shardsRelyingOn } from '../ring/shard_table.ts';
import type { ClusterStorage, Note } from './level_storage.ts';
import { diskMarkKey, ownSamples, shardsLostWithCopy } from './lost_disk.ts';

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
    const { log, catchUp } = this.#deps;
    try {
      // A table from before this node joined says nothing about its disk.
      if (!(await catchUp())) return;
      const { table } = node.state;
      const loss = allLosses.find((one) => this.#losses.has(one));
      if (loss === undefined) return;
      if (table === undefined) this.#settle(loss);
      else if (loss === 'freshDisk') await this.#reportDisk(node, table);
      else if (loss === 'lostPower') await this.#reportPower(node, table);
      else {
        // A sole voter, or a node without a quorum, may have been the only replica of any shard.
        const all = { numbers: [...table.shards.keys()], of: table.shards.length };
        const emptied = loss === 'lostSoleVoter' ? this.#losses.get(loss) : undefined;
        await this.#commit(
          node,
          emptied === undefined ? this.#powerGaps(all) : this.#diskGaps(all, 0, emptied),
          emptied,
        );
        this.#settle(loss);
      }
    } catch (error) {
      log.warn({ err: errorText(error) }, 'Failed to report lost data to the Raft group; retrying');
    }
  }

  /** Reported even if the table does not name this node, because peers may remember one that did. */
  #reportDisk(node: GroupNode, table: ShardTable): Promise<void> {
    const nodeId = this.#nodeId;
    const isNewNode = node.state.get('feature', diskMarkKey(nodeId)) === undefined;
    const gaps = (isNewNode ? [] : [...ownSamples(node.state, nodeId)]).flatMap(([fromMs, numbers]) =>
      this.#diskGaps({ numbers, of: table.shards.length }, fromMs),
    );
    if (gaps.length === 0 && isReliedOn(table, nodeId))
      this.#deps.log.warn('The data directory is new; restoring its shards from other replicas');
    return this.#commit(node, gaps, nodeId, { kind: 'diskLost', nodeId, version: table.version });
  }

  async #reportPower(node: GroupNode, table: ShardTable): Promise<void> {
    const [nodeId, { disks, state }] = [this.#nodeId, node];
    const own = new Set([...ownSamples(state, nodeId).values()].flat());
    const relying = shardsRelyingOn(table, nodeId);
    const numbers = relying.filter((shard) => own.has(shard) && !disks.leftWithData.has(shard));
    const gaps = [
      ...this.#diskGaps(this.#lostWithCopy, 0),
      ...this.#powerGaps({ numbers, of: table.shards.length }),
    ];
    await this.#commit(node, gaps, this.#lostWithCopy && nodeId, { kind: 'powerLost', nodeId });
    // Another node's report may have come first, and left this one as the last in sync.
    const atReport = disks.tableAtPowerReport;
    if (atReport && shardsRelyingOn(atReport, nodeId).every((shard) => relying.includes(shard)))
      this.#settle('lostPower');
    disks.tableAtPowerReport = undefined;
  }

  #diskGaps(shards: KnownGap['shards'], fromMs: number, nodeId = this.#nodeId): KnownGap[] {
    const toMs = Math.max(fromMs, this.#deps.clock.nowMs());
    return shards?.numbers.length ? [{ cause: 'disk_lost', fromMs, toMs, nodes: [nodeId], shards }] : [];
  }

  #powerGaps(shards: NonNullable<KnownGap['shards']>): KnownGap[] {
    const [fromMs = Infinity, toMs] = [this.#lostPowerSinceMs, this.#deps.clock.nowMs()];
    return fromMs <= toMs && shards.numbers.length > 0 ? [{ cause: 'power_lost', fromMs, toMs, shards }] : [];
  }

  /** `emptied` can no longer end the gaps that wait for its return. */
  async #commit(
    { state }: GroupNode,
    added: readonly KnownGap[],
    emptied = '',
    change?: MemberChange,
  ): Promise<void> {
    const { log, propose } = this.#deps;
    const withLoss = (known: readonly KnownGap[]) => added.reduce(withGap, withoutDiskOf(known, emptied));
    const command = change
      ? lossCommand(state, change, withLoss)
      : changeGaps(state.entries('feature'), withLoss);
    if (command !== undefined) await propose(command);
    for (const { cause, shards } of added)
      if (cause === 'disk_lost')
        log.error(
          { shards: shards?.numbers.length },
          'Samples that no other node has were lost with the data directory',
        );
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
