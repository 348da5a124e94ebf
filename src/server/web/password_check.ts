/**
 * Checks passwords against bcrypt hashes in a separate thread, because one check takes 100 ms of CPU. Results are
 * cached, so a returning client costs nothing, and guesses are checked one at a time.
 */
import { createHash } from 'node:crypto';
import { Worker } from 'node:worker_threads';
import { CodedError, FairPool, type OnRefusal } from '../../lib/base/index.ts';

/** Outcomes that are remembered. */
const rememberedMax = 200;
/** Checks that wait; further ones are refused. */
const waitingMax = 100;

const entry = new URL('./password_thread.ts', import.meta.url);

interface Checked {
  readonly id: number;
  readonly isRight: boolean;
}

/** A dummy hash, so that timing does not reveal whether a user exists. */
const nobodysHash = '$2y$10$QOauhQNbBCuQDKes6eFzPeMqBSjb7Mr5DUmpZ/VcEd00UAV/LDeSi';

export class PasswordCheck {
  onRefusal: OnRefusal | undefined;
  readonly #outcomes = new Map<string, boolean>();
  readonly #remembered = new FairPool<string>();
  readonly #queue = new FairPool<number>();
  readonly #running = new Map<string, Promise<boolean>>();
  readonly #waiting = new Map<number, (outcome: boolean | Error) => void>();
  #worker: Worker | undefined;
  #lastId = 0;

  /** `hash`: undefined for a user that is unknown. Rejects with CodedError `unavailable` when too many checks wait. */
  async isRight(user: string, hash: string | undefined, password: string): Promise<boolean> {
    const text = JSON.stringify([user, hash ?? nobodysHash, password]);
    // The cache holds no password.
    const key = createHash('sha256').update(text).digest('base64');
    const known = this.#outcomes.get(key);
    if (known !== undefined) return known && hash !== undefined;
    const running = this.#running.get(key) ?? this.#check(user, hash ?? nobodysHash, password);
    this.#running.set(key, running);
    try {
      const isRight = await running;
      this.#remember(key, user, isRight);
      return isRight && hash !== undefined;
    } finally {
      this.#running.delete(key);
    }
  }

  async close(): Promise<void> {
    await this.#worker?.terminate();
  }

  #remember(key: string, user: string, isRight: boolean): void {
    this.#outcomes.set(key, isRight);
    // All wrong guesses count as one consumer, so they evict each other.
    this.#remembered.set(key, isRight ? user : '');
    for (const evicted of this.#remembered.evictTo(rememberedMax)) this.#outcomes.delete(evicted);
  }

  #check(user: string, hash: string, password: string): Promise<boolean> {
    const id = ++this.#lastId;
    if (!this.#queue.take({ limit: waitingMax }, id, user)) {
      // An unknown name may be a mistyped secret.
      this.onRefusal?.('password_queue', hash === nobodysHash ? '' : user);
      throw new CodedError('unavailable', 'too many passwords wait to be checked, try again later');
    }
    const worker = this.#start();
    return new Promise((resolve, reject) => {
      this.#waiting.set(id, (outcome) => {
        this.#waiting.delete(id);
        this.#queue.delete(id);
        if (typeof outcome === 'boolean') resolve(outcome);
        else reject(outcome);
      });
      worker.postMessage({ id, hash, password });
    });
  }

  #start(): Worker {
    if (this.#worker !== undefined) return this.#worker;
    const worker = new Worker(entry);
    // Does not keep a process alive that is done otherwise.
    worker.unref();
    worker.on('message', ({ id, isRight }: Checked) => this.#waiting.get(id)?.(isRight));
    worker.on('error', () => undefined);
    worker.on('exit', () => {
      this.#worker = undefined;
      const gone = new CodedError('unavailable', 'passwords can not be checked right now');
      for (const settle of [...this.#waiting.values()]) settle(gone);
    });
    this.#worker = worker;
    return worker;
  }
}
