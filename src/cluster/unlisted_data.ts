/**
 * Whether this node has samples that the shard table does not know of: stored without a majority, by itself or for an owner that
 * had none. It is written down before anybody relies on them, and told to all members until it is settled; so they are looked for here
 * even if that owner never comes back.
 */
import { type Clock, errorText, type Logger, type Timer } from '../base/index.ts';
import type { PeerClient } from '../rpc/index.ts';
import type { ClusterStorage } from './storage/level_storage.ts';

/** An owner that stored something here without a majority may go on doing so: nothing is settled for so long. */
const sharedMs = 10_000;

/** Who does not answer by then is not there. */
const askDeadlineMs = 1_000;

interface Deps {
  readonly clock: Clock;
  readonly log: Logger;
  readonly storage: Pick<ClusterStorage, 'hasNote' | 'setNote'>;
  /** Has the other members know. */
  readonly tell: (isThere: boolean) => void;
  /** By which they hear of this node now. */
  readonly incarnation: () => number;
  /** It can be settled now, or there is news for this node itself. */
  readonly onChange: () => void;
}

export class UnlistedData {
  readonly #deps: Deps;
  #isThere: boolean;
  #shared: Timer | undefined;
  /** How often others have begun to have something stored here. */
  times = 0;
  /** Others that have said so with messages of the control group, and from which incarnation on gossip says how it is. */
  readonly #voters = new Map<string, number>();
  /** Notes reach the disk in their order. */
  #written: Promise<void> = Promise.resolve();

  private constructor(isThere: boolean, deps: Deps) {
    this.#isThere = isThere;
    this.#deps = deps;
  }

  /** With what was written down in an earlier life. */
  static async open(deps: Deps): Promise<UnlistedData> {
    return new UnlistedData(await deps.storage.hasNote('unlistedData'), deps);
  }

  get isThere(): boolean {
    return this.#isThere;
  }

  /** What this node says with its messages of the control group: 0 when there is none. */
  get incarnation(): number {
    return this.#isThere ? this.#deps.incarnation() : 0;
  }

  /**
   * What a peer says with its messages of the control group. Gossip may come later, and a majority that this peer makes possible must not
   * take its own copies for all there is. That it is over comes by gossip alone: followers send each other nothing.
   */
  hear(nodeId: string, incarnation: number): void {
    if (incarnation <= (this.#voters.get(nodeId) ?? 0)) return;
    this.#voters.set(nodeId, incarnation);
    this.#deps.onChange();
  }

  /** Whether gossip, which has come to that incarnation of the node, doesn't know of it yet. */
  isNewsOf(nodeId: string, incarnation: number): boolean {
    return (this.#voters.get(nodeId) ?? 0) > incarnation;
  }

  /** Whether there is any, and no more of it will come from others for now. */
  get canBeSettled(): boolean {
    return this.#isThere && this.#shared === undefined;
  }

  /** Resolves when it is written down that there will be such data. */
  async begin(): Promise<void> {
    this.#isThere = true;
    this.#deps.tell(true);
    try {
      await this.#write(true);
    } catch (error) {
      const text = 'Failed to persist the marker for samples stored without a quorum';
      this.#deps.log.error({ err: errorText(error) }, text);
    }
  }

  /** An owner without a majority has had something stored here: to be awaited before it hears so. */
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

  /** The table knows of everything. */
  settle(): Promise<void> {
    this.#isThere = false;
    this.#deps.tell(false);
    return this.#write(false);
  }

  stop(): void {
    this.#shared?.cancel();
  }

  #write(isThere: boolean): Promise<void> {
    const write = (): Promise<void> => this.#deps.storage.setNote('unlistedData', isThere);
    this.#written = this.#written.then(write, write);
    return this.#written;
  }
}

/**
 * What a node is about to acknowledge without those that it can't reach, the others may have got from it before: should they have a
 * majority, they have to note that as well. Resolves when they have, or are not there.
 */
export async function askToNote(others: readonly Pick<PeerClient, 'store'>[]): Promise<void> {
  const copies = { shards: [], frames: new Uint8Array(), isAlone: true };
  await Promise.allSettled(others.map((node) => node.store({ copies }, { deadlineMs: askDeadlineMs })));
}
