/**
 * Joins the remote writes that have waited for admission together. Each shard, owner and follower then gets one part of all
 * of them, so a sample gets cheaper as the load grows.
 */
import { type Clock, endOfTurn, snappySize } from '../../lib/base/index.ts';
import type { RemoteWriteOutcome } from '../shards/index.ts';

/** Uncompressed. Less than is admitted at once, so that one group is decoded while another is replicated. */
const groupBytesMax = 2 * 2 ** 20;
/** After a failure, the sender's requests stay apart for so long, or each would be written twice. */
const apartMs = 10_000;

/** Resolves with an outcome for each body, or with none if they must be written one by one to tell their errors apart. */
type WriteAll = (bodies: readonly Uint8Array[]) => Promise<readonly RemoteWriteOutcome[]>;

interface Group {
  readonly bodies: Uint8Array[];
  readonly outcomes: ReturnType<WriteAll>;
  bytes: number;
}

export class JoinedWrites {
  readonly #clock: Clock;
  readonly #open = new Map<string, Group>();
  readonly #apart = new Set<string>();

  constructor(clock: Clock) {
    this.#clock = clock;
  }

  /** Requests with the same `sender` differ only in their bodies. Undefined if this one must be written alone. */
  async write(sender: string, body: Uint8Array, writeAll: WriteAll): Promise<RemoteWriteOutcome | undefined> {
    if (this.#apart.has(sender)) return undefined;
    const bytes = snappySize(body);
    let group = this.#open.get(sender);
    if (group === undefined || group.bytes + bytes > groupBytesMax) {
      const bodies: Uint8Array[] = [];
      group = { bodies, bytes: 0, outcomes: this.#writeSoon(sender, bodies, writeAll) };
      this.#open.set(sender, group);
    }
    group.bytes += bytes;
    const at = group.bodies.push(body) - 1;
    return (await group.outcomes)[at];
  }

  async #writeSoon(sender: string, bodies: readonly Uint8Array[], writeAll: WriteAll): ReturnType<WriteAll> {
    await endOfTurn(this.#clock);
    if (this.#open.get(sender)?.bodies === bodies) this.#open.delete(sender);
    if (bodies.length === 1) return [];
    const outcomes = await writeAll(bodies);
    if (outcomes[0]?.status !== 204) {
      this.#apart.add(sender);
      this.#clock.after(apartMs, () => this.#apart.delete(sender));
    }
    return outcomes;
  }
}
