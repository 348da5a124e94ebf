/**
 * Gathers the concurrent writes of a worker's shards into rounds. In a round a shard logs one record, and all shards share
 * the messages to their followers and the commits, which cost more than a few hundred samples do.
 *
 * A request waits only if others have lately been under way beside it, and only until that many are there again. So a lone
 * sender never waits, and rounds grow with the load.
 */
import { type Clock, endOfTurn, type Timer } from '../../lib/base/index.ts';

/** The longest wait, as a multiple of the last round's duration. Receiving the next requests takes longer than storing them. */
const waitRoundsMax = 3;
/** Keeps a slow disk or follower from delaying the writes of other shards. */
const waitMaxMs = 20;
/** A round with this many samples has little to gain from more, and would hold the thread for long. */
const samplesMax = 16_384;

interface Group<Write, Outcome> {
  readonly writes: Write[];
  readonly outcomes: PromiseWithResolvers<Outcome>[];
}

/** A request's part for one shard. */
interface Part {
  /** The same object for all parts of a request. */
  readonly request: object;
}

export class WriteRounds<Write extends Part, Outcome> {
  readonly #clock: Clock;
  readonly #store: (writes: readonly Write[]) => Promise<readonly Outcome[]>;
  /** The next round, by shard. */
  #groups = new Map<number, Group<Write, Outcome>>();
  #samples = 0;
  readonly #requests = new Set<object>();
  /** By request: the writes that wait or are being stored. */
  readonly #underWay = new Map<object, number>();
  /** The most requests that were under way while the next round was gathered, and the one before. */
  #depth = 0;
  #lastDepth = 0;
  #lastRoundMs = 0;
  #timer: Timer | undefined;
  #isDue = false;

  /** `store` gets writes of one shard, in their order, and resolves with an outcome for each. */
  constructor(clock: Clock, store: (writes: readonly Write[]) => Promise<readonly Outcome[]>) {
    this.#clock = clock;
    this.#store = store;
  }

  add(shard: number, write: Write, samples: number): Promise<Outcome> {
    const group = this.#groups.get(shard) ?? { writes: [], outcomes: [] };
    const outcome = Promise.withResolvers<Outcome>();
    group.writes.push(write);
    group.outcomes.push(outcome);
    this.#groups.set(shard, group);
    this.#samples += samples;
    this.#requests.add(write.request);
    this.#count(write, 1);
    this.#depth = Math.max(this.#depth, this.#underWay.size);
    const waitMs = Math.min(waitMaxMs, Math.floor(this.#lastRoundMs * waitRoundsMax));
    if (this.#samples >= samplesMax) this.#begin();
    else if (waitMs === 0 || this.#requests.size >= Math.max(this.#depth, this.#lastDepth)) this.#beginSoon();
    else this.#timer ??= this.#clock.after(waitMs, () => this.#beginSoon());
    return outcome.promise;
  }

  #count({ request }: Part, added: number): void {
    const count = (this.#underWay.get(request) ?? 0) + added;
    if (count === 0) this.#underWay.delete(request);
    else this.#underWay.set(request, count);
  }

  /** The other parts of a request, and requests that have already arrived, join the round. */
  #beginSoon(): void {
    if (this.#isDue) return;
    this.#isDue = true;
    void endOfTurn(this.#clock).then(() => {
      this.#isDue = false;
      if (this.#groups.size > 0) this.#begin();
    });
  }

  #begin(): void {
    const groups = this.#groups;
    this.#timer?.cancel();
    this.#timer = undefined;
    this.#groups = new Map();
    this.#requests.clear();
    this.#samples = 0;
    this.#lastDepth = this.#depth;
    this.#depth = 0;
    const beganMs = this.#clock.monotonicMs();
    for (const group of groups.values()) void this.#run(group, beganMs);
  }

  async #run({ writes, outcomes }: Group<Write, Outcome>, beganMs: number): Promise<void> {
    try {
      const stored = await this.#store(writes);
      for (const [at, outcome] of stored.entries()) outcomes[at]?.resolve(outcome);
    } catch (error) {
      for (const { reject } of outcomes) reject(error);
    }
    for (const write of writes) this.#count(write, -1);
    this.#lastRoundMs = this.#clock.monotonicMs() - beganMs;
  }
}
