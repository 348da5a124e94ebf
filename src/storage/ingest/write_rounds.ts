/**
 * Gathers concurrent writes into rounds. The writes of a round begin in one turn of the event loop, so they share packets,
 * WAL records and commits, each of which costs more than a few hundred samples.
 *
 * Nothing waits for writes that may come. While no round is under way, a write begins at the end of its turn. What arrives
 * during a round joins the next one, so rounds grow with the load.
 */
import { type Clock, endOfTurn, type Timer } from '../../lib/base/index.ts';

/**
 * After this long a round no longer holds up the next one, which may not need the slow disk or peer that it waits for. It covers
 * the round trip to a follower that is merely busy, or rounds would stay small when CPU is short.
 */
const holdMaxMs = 30;

interface RoundOptions<Write, Outcome> {
  /** Gets the writes of one group, in their order. Resolves with an outcome for each. */
  readonly run: (writes: readonly Write[]) => Promise<readonly Outcome[]>;
  /** A round of this size begins at once, because a larger one would hold the thread for long. */
  readonly sizeMax: number;
}

interface Group<Write, Outcome> {
  readonly writes: Write[];
  readonly outcomes: PromiseWithResolvers<Outcome>[];
}

export class WriteRounds<Write, Outcome> {
  readonly #clock: Clock;
  readonly #options: RoundOptions<Write, Outcome>;
  #next = new Map<unknown, Group<Write, Outcome>>();
  #nextSize = 0;
  /** The latest round, while it holds up the next one. */
  #holding: { readonly untilMs: number; timer?: Timer } | undefined;
  #isDue = false;

  constructor(clock: Clock, options: RoundOptions<Write, Outcome>) {
    this.#clock = clock;
    this.#options = options;
  }

  /** The writes of a round that have the same `key` form a group. */
  add(key: unknown, write: Write, size: number): Promise<Outcome> {
    const group = this.#next.get(key) ?? { writes: [], outcomes: [] };
    const outcome = Promise.withResolvers<Outcome>();
    group.writes.push(write);
    group.outcomes.push(outcome);
    this.#next.set(key, group);
    this.#nextSize += size;
    if (this.#nextSize >= this.#options.sizeMax) void this.#begin();
    else this.#schedule();
    return outcome.promise;
  }

  #schedule(): void {
    if (this.#isDue || this.#holding?.timer !== undefined) return;
    const leftMs = Math.ceil((this.#holding?.untilMs ?? 0) - this.#clock.monotonicMs());
    if (this.#holding !== undefined && leftMs > 0) {
      this.#holding.timer = this.#clock.after(leftMs, () => this.#release());
      return;
    }
    // The other shards of a request, and requests that have already arrived, join the round.
    this.#isDue = true;
    void endOfTurn(this.#clock).then(() => {
      this.#isDue = false;
      if (this.#next.size > 0) void this.#begin();
    });
  }

  #release(): void {
    this.#holding?.timer?.cancel();
    this.#holding = undefined;
    if (this.#next.size > 0) this.#schedule();
  }

  async #begin(): Promise<void> {
    const groups = this.#next;
    this.#next = new Map();
    this.#nextSize = 0;
    this.#holding?.timer?.cancel();
    const round = { untilMs: this.#clock.monotonicMs() + holdMaxMs };
    this.#holding = round;
    await Promise.all(Array.from(groups.values(), (group) => this.#run(group)));
    if (this.#holding === round) this.#release();
  }

  async #run({ writes, outcomes }: Group<Write, Outcome>): Promise<void> {
    try {
      const results = await this.#options.run(writes);
      for (const [at, outcome] of results.entries()) outcomes[at]?.resolve(outcome);
    } catch (error) {
      for (const { reject } of outcomes) reject(error);
    }
  }
}
