/**
 * Keeps a deletion from running during a backup, whose blocks no manifest lists yet. Each side writes a lock
 * and then looks for one of the other kind, so at least one sees the other. Backups do not exclude each
 * other.
 */
import { randomUUID } from 'node:crypto';
import { type Clock, repeat, type Timer } from '../../lib/base/index.ts';
import type { ObjectStore, StoredObject } from '../../storage/objects/index.ts';

type LockKind = 'backup' | 'delete';

const renewMs = 60_000;
/** A lock that has not been renewed for this long belongs to a process that has ended. */
export const lockExpiryMs: number = 10 * 60_000;
const lockPattern = /^locks\/[0-9a-f-]{36}\.(backup|delete)$/;

export class Lock {
  readonly #store: ObjectStore;
  readonly #clock: Clock;
  readonly #kind: LockKind;
  readonly #key: string;
  #renewedMs = Number.NEGATIVE_INFINITY;
  #renewing: Promise<void> = Promise.resolve();
  #timer: Timer | undefined;

  constructor(store: ObjectStore, kind: LockKind, clock: Clock) {
    this.#store = store;
    this.#clock = clock;
    this.#kind = kind;
    this.#key = `locks/${randomUUID()}.${kind}`;
  }

  /** Resolves with false, and holds nothing, while the other kind of work is running. */
  async tryAcquire(): Promise<boolean> {
    await this.#write();
    const locks: StoredObject[] = [];
    for await (const lock of this.#store.list('locks')) if (lockPattern.test(lock.key)) locks.push(lock);
    // Ages count by the store's clock, which may differ from this one.
    const own = locks.find(({ key }) => key === this.#key);
    if (own === undefined)
      throw new Error(`${this.#store.location} does not list an object that was just written`);
    const isExpired = ({ modifiedMs }: StoredObject): boolean => own.modifiedMs - modifiedMs > lockExpiryMs;
    if (locks.some((lock) => !lock.key.endsWith(this.#kind) && !isExpired(lock))) {
      await this.release();
      return false;
    }
    if (this.#kind === 'delete')
      for (const { key } of locks.filter(isExpired)) await this.#store.delete(key).catch(() => undefined);
    this.#timer = repeat(this.#clock, renewMs, () => {
      if (this.isHeld) this.#renewing = this.#renewing.then(() => this.#write()).catch(() => undefined);
      else this.#timer?.cancel();
    });
    return true;
  }

  /**
   * Becomes false permanently once others may consider the lock expired, as after a suspend of this machine.
   */
  get isHeld(): boolean {
    return this.#clock.nowMs() - this.#renewedMs < lockExpiryMs / 2;
  }

  /** Never rejects: a lock that cannot be deleted expires. */
  async release(): Promise<void> {
    this.#timer?.cancel();
    await this.#renewing;
    this.#renewedMs = Number.NEGATIVE_INFINITY;
    await this.#store.delete(this.#key).catch(() => undefined);
  }

  async #write(): Promise<void> {
    const nowMs = this.#clock.nowMs();
    await this.#store.put(this.#key, Buffer.from(`${new Date(nowMs).toISOString()}\n`));
    this.#renewedMs = nowMs;
  }
}
