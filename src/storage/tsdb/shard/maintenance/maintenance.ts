/** Runs one kind of maintenance on a store's shards one at a time, in request order, which bounds its memory. */
import { errorText, type Logger } from '../../../../lib/base/index.ts';
import { isDiskTrouble, isSplitError } from '../../errors.ts';

export class Maintenance<Maintained extends { readonly shard: number }> {
  readonly #work: (shard: Maintained) => Promise<void>;
  readonly #log: Logger;
  /** Rounds that have not begun, by shard. A running round does not count: it used an older time. */
  readonly #waiting = new Map<Maintained, Promise<void>>();
  #last: Promise<void> = Promise.resolve();
  #isStopped = false;

  constructor(work: (shard: Maintained) => Promise<void>, log: Logger) {
    this.#work = work;
    this.#log = log;
  }

  /** Resolves when a round has been tried; a failure is logged, and the next round tries again. */
  request(shard: Maintained): Promise<void> {
    const known = this.#waiting.get(shard);
    if (known !== undefined || this.#isStopped) return known ?? Promise.resolve();
    const round = this.#last.then(() => {
      this.#waiting.delete(shard);
      return this.#run(shard);
    });
    this.#waiting.set(shard, round);
    this.#last = round;
    return round;
  }

  /** Nothing new is begun; resolves when what is under way has ended. */
  async stop(): Promise<void> {
    this.#isStopped = true;
    await this.#last;
  }

  async #run(shard: Maintained): Promise<void> {
    if (this.#isStopped) return;
    try {
      await this.#work(shard);
    } catch (error) {
      // Disk trouble was already logged where it began.
      if (isDiskTrouble(error) || isSplitError(error) || this.#isStopped) return;
      this.#log.error({ shard: shard.shard, err: errorText(error) }, 'Shard maintenance failed; retrying');
    }
  }
}
