/**
 * Tracks whether this node has samples that the shard table does not list: stored without a quorum, as an owner or as
 * a replica. The flag is persisted before the samples are acknowledged, and gossiped until they are declared, so
 * queries find them even if their owner never returns.
 */

import { type Clock, errorText, type Logger, type Timer } from '../../lib/base/index.ts';
import { type Backdating, backdatedTo, joinBackdating } from '../../lib/model/index.ts';
import { type PeerClient, requestKinds } from '../../lib/rpc/index.ts';
import type { ClusterStorage } from '../storage/level_storage.ts';

/**
 * An owner without a quorum may keep replicating to this node, so nothing is declared for this long after its last
 * write.
 */
const sharedMs = 10_000;

const requestDeadlineMs = 1_000;

/** The writes here that may have come after a deletion that this node has yet to learn of. */
export interface UnorderedWrites {
  readonly backdating?: Backdating | undefined;
  /** If set, a Raft group that a recovery has replaced may have accepted samples of any age. The time itself is not read. */
  readonly formerGroupUntilMs?: number | undefined;
}

export const inFormerGroup: UnorderedWrites = { formerGroupUntilMs: Number.MAX_SAFE_INTEGER };

interface Deps {
  readonly clock: Clock;
  readonly log: Logger;
  readonly storage: Pick<ClusterStorage, 'readNote' | 'setNote'>;
  /** Announces the flag to the other members. */
  readonly tell: (isThere: boolean) => void;
  /** This node's current gossip incarnation. */
  readonly incarnation: () => number;
  /** The data can be declared now, or a peer's flag has changed. */
  readonly onChange: () => void;
}

export class UnlistedData {
  readonly #deps: Deps;
  #isThere: boolean;
  #writes: UnorderedWrites;
  #shared: Timer | undefined;
  /** How often this node has begun to have more unlisted data. */
  times = 0;
  /** Peers that set the flag on their Raft messages, with the incarnation from which gossip is authoritative. */
  readonly #voters = new Map<string, number>();
  /** Notes reach the disk in their order. */
  #written: Promise<void> = Promise.resolve();
  /** The text of that write, unless it has failed. */
  #text: string | undefined;

  private constructor(note: string | undefined, deps: Deps) {
    this.#isThere = note !== undefined;
    // The note can be empty, as in a rebuilt Raft store, and then any write may have been backdated.
    this.#writes = note === '' ? { backdating: backdatedTo(0) } : { ...JSON.parse(note ?? '{}') };
    this.#deps = deps;
  }

  /** Restores the flag from the disk. */
  static async open(deps: Deps): Promise<UnlistedData> {
    return new UnlistedData(await deps.storage.readNote('unlistedData'), deps);
  }

  get isThere(): boolean {
    return this.#isThere;
  }

  get writes(): UnorderedWrites {
    return this.#writes;
  }

  /** Must be awaited before acknowledging those writes. Rejects if the disk refuses. */
  noteBackdating(backdating: Backdating | undefined): Promise<void> {
    this.#writes = { ...this.#writes, backdating: joinBackdating(this.#writes.backdating, backdating) };
    return this.#mark();
  }

  /** The value that this node sends with its Raft messages: 0 without unlisted data. */
  get incarnation(): number {
    return this.#isThere ? this.#deps.incarnation() : 0;
  }

  /**
   * Records the flag on a peer's Raft messages. Gossip may be slower, and a quorum that this peer restores must not
   * assume that its own replicas are complete. Only gossip clears the flag, because followers send each other no Raft
   * messages.
   */
  hear(nodeId: string, incarnation: number): void {
    if (incarnation <= (this.#voters.get(nodeId) ?? 0)) return;
    this.#voters.set(nodeId, incarnation);
    this.#deps.onChange();
  }

  /** Whether gossip, at this incarnation of the node, does not show the flag yet. */
  isNewsOf(nodeId: string, incarnation: number): boolean {
    return (this.#voters.get(nodeId) ?? 0) > incarnation;
  }

  /** Whether there is unlisted data, and other nodes have stopped sending more. */
  get canBeSettled(): boolean {
    return this.#isThere && this.#shared === undefined;
  }

  /** Resolves also if the disk refuses, because scraping and paging must go on. */
  async begin(writes: UnorderedWrites = {}): Promise<void> {
    this.times++;
    this.#writes = { ...this.#writes, ...writes };
    try {
      await this.#mark();
    } catch (error) {
      const text = 'Failed to persist the marker for samples stored without a quorum';
      this.#deps.log.error({ err: errorText(error) }, text);
    }
  }

  #mark(): Promise<void> {
    if (!this.#isThere) {
      this.#isThere = true;
      this.#deps.tell(true);
    }
    return this.#write(JSON.stringify(this.#writes));
  }

  /** Must be awaited before acknowledging a write to an owner that has no quorum. Rejects if the disk refuses. */
  async share(backdating?: Backdating): Promise<void> {
    const isNews = this.#shared === undefined;
    this.#shared?.cancel();
    this.#shared = this.#deps.clock.after(sharedMs, () => {
      this.#shared = undefined;
      this.#deps.onChange();
    });
    if (isNews) this.times++;
    await this.noteBackdating(backdating);
    if (isNews) this.#deps.onChange();
  }

  /** The table now lists all data. */
  settle(): Promise<void> {
    this.#isThere = false;
    this.#writes = {};
    this.#deps.tell(false);
    return this.#write('');
  }

  stop(): void {
    this.#shared?.cancel();
  }

  /** An empty text clears the note. */
  #write(text: string): Promise<void> {
    if (text === this.#text) return this.#written;
    this.#text = text;
    const write = (): Promise<void> => this.#deps.storage.setNote('unlistedData', text !== '', text);
    this.#written = this.#written.then(write, write).catch((error: unknown) => {
      this.#text = undefined;
      throw error;
    });
    return this.#written;
  }
}

/**
 * Asks the peers to set their flag too, because they may have records that the unreachable replicas lack. No
 * acknowledgement depends on their responses: a follower also sets it with each record that it gets from now on.
 */
export async function askToNote(others: readonly Pick<PeerClient, 'request'>[]): Promise<void> {
  const request = { kind: requestKinds.noteUnlisted, deadlineMs: requestDeadlineMs };
  await Promise.allSettled(others.map((node) => node.request(request)));
}
