/**
 * Tracks whether this node has samples that the shard table does not list: stored without a quorum, as an owner or as
 * a replica. The flag is persisted before the samples are acknowledged, and gossiped until they are declared, so
 * queries find them even if their owner never returns.
 */
import { type Clock, errorText, type Logger, type Timer } from '../lib/base/index.ts';
import { type PeerClient, requestKinds } from '../lib/rpc/index.ts';
import type { ClusterStorage } from './storage/level_storage.ts';

/**
 * An owner without a quorum may keep replicating to this node, so nothing is declared for this long after its last
 * write.
 */
const sharedMs = 10_000;

/** A peer that does not respond by then counts as down. */
const requestDeadlineMs = 1_000;

/** Clients wrote to this node without a quorum until `untilMs`, and no sample was older than `ageMs` on arrival. */
export interface Backdating {
  readonly untilMs: number;
  readonly ageMs: number;
}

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
  #backdating: Backdating | undefined;
  #shared: Timer | undefined;
  /** How often owners without a quorum have started to replicate to this node. */
  times = 0;
  /** Peers that set the flag on their Raft messages, with the incarnation from which gossip is authoritative. */
  readonly #voters = new Map<string, number>();
  /** Notes reach the disk in their order. */
  #written: Promise<void> = Promise.resolve();

  private constructor(note: string | undefined, deps: Deps) {
    this.#isThere = note !== undefined;
    // A rebuilt Raft store and release 0.6.0 leave the note empty, so any write may have been backdated.
    const nowMs = deps.clock.nowMs();
    if (note !== undefined)
      this.#backdating = note === '' ? { untilMs: nowMs, ageMs: nowMs } : (JSON.parse(note) ?? undefined);
    this.#deps = deps;
  }

  /** Restores the flag from the disk. */
  static async open(deps: Deps): Promise<UnlistedData> {
    return new UnlistedData(await deps.storage.readNote('unlistedData'), deps);
  }

  get isThere(): boolean {
    return this.#isThere;
  }

  /** Undefined if no client has written any of the unlisted data. */
  get backdating(): Backdating | undefined {
    return this.#backdating;
  }

  /** Resolves when it is persisted with the flag. */
  noteBackdating({ untilMs, ageMs }: Backdating): Promise<void> {
    this.#backdating = {
      untilMs: Math.max(untilMs, this.#backdating?.untilMs ?? 0),
      ageMs: Math.max(ageMs, this.#backdating?.ageMs ?? 0),
    };
    return this.#persist();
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

  /** Resolves when the flag is persisted. */
  begin(): Promise<void> {
    this.#isThere = true;
    this.#deps.tell(true);
    return this.#persist();
  }

  async #persist(): Promise<void> {
    try {
      await this.#write(true);
    } catch (error) {
      const text = 'Failed to persist the marker for samples stored without a quorum';
      this.#deps.log.error({ err: errorText(error) }, text);
    }
  }

  /** Must be awaited before acknowledging a write to an owner that has no quorum. */
  async share(): Promise<void> {
    const isNews = this.#shared === undefined;
    this.#shared?.cancel();
    this.#shared = this.#deps.clock.after(sharedMs, () => {
      this.#shared = undefined;
      this.#deps.onChange();
    });
    if (!isNews) return this.#written;
    this.times++;
    await this.begin();
    this.#deps.onChange();
  }

  /** The table now lists all data. */
  settle(): Promise<void> {
    this.#isThere = false;
    this.#backdating = undefined;
    this.#deps.tell(false);
    return this.#write(false);
  }

  stop(): void {
    this.#shared?.cancel();
  }

  #write(isThere: boolean): Promise<void> {
    const text = JSON.stringify(this.#backdating ?? null);
    const write = (): Promise<void> => this.#deps.storage.setNote('unlistedData', isThere, text);
    this.#written = this.#written.then(write, write);
    return this.#written;
  }
}

/**
 * Asks the peers to set their flag too, because they may already have received writes that this node is about to
 * acknowledge without the unreachable replicas. Resolves when they have, or are down.
 */
export async function askToNote(
  others: readonly Pick<PeerClient, 'request'>[],
  backdating?: Backdating,
): Promise<void> {
  const payload = backdating && new TextEncoder().encode(JSON.stringify(backdating));
  const request = {
    kind: requestKinds.noteUnlisted,
    deadlineMs: requestDeadlineMs,
    ...(payload && { payload }),
  };
  await Promise.allSettled(others.map((node) => node.request(request)));
}
