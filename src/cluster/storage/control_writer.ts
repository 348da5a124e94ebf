/**
 * Writes to the Raft store, one synced batch at a time. What the disk refuses is kept, the latest operation for each key,
 * and is written in one batch when the disk has room again.
 */
import { join } from 'node:path';
import type { ClassicLevel } from 'classic-level';
import { errorText } from '../../lib/base/index.ts';
import { CommitCounter, logSyncer, openCommitMark, probeWrite } from '../../lib/disk/index.ts';

export type Store = ClassicLevel<string, Uint8Array>;
export type Operation =
  | { readonly type: 'put'; readonly key: string; readonly value: Uint8Array }
  | { readonly type: 'del'; readonly key: string };

const stampKey = 'commit';
/** Opening LevelDB turns its write buffer into a table. */
const reopenBytes = 4 << 20;

export class ControlWriter {
  /** Set while operations are in memory only. */
  failure: string | undefined;
  readonly #store: Store;
  readonly #counter: CommitCounter;
  readonly #syncLogs: () => Promise<void>;
  readonly #unwritten = new Map<string, Operation>();
  #last: Promise<void> = Promise.resolve();

  private constructor(store: Store, counter: CommitCounter) {
    this.#store = store;
    this.#counter = counter;
    this.#syncLogs = logSyncer(store.location);
  }

  static async open(store: Store): Promise<ControlWriter> {
    const stamp = await store.get(stampKey);
    const mark = openCommitMark(join(store.location, 'COMMITTED'));
    return new ControlWriter(store, new CommitCounter(mark, stamp === undefined ? [] : [stamp]));
  }

  get lostWrites(): number | undefined {
    return this.#counter.lostWrites;
  }

  /** Never rejects: `failure` says whether the operations are on the disk. */
  write(operations: readonly Operation[]): Promise<void> {
    return this.#inTurn(async () => {
      for (const operation of operations) this.#unwritten.set(operation.key, operation);
      if (this.failure === undefined) await this.#flush();
    });
  }

  /** After a failed write LevelDB's own log may end in half a record, so it is opened again first. */
  retry(): Promise<void> {
    return this.#inTurn(async () => {
      if (this.failure === undefined) return;
      await probeWrite(this.#store.location, reopenBytes);
      await this.#store.close();
      await this.#store.open();
      await this.#flush();
    });
  }

  async close(): Promise<void> {
    await this.retry();
    await this.#store.close();
    this.#counter.close();
  }

  async #flush(): Promise<void> {
    await this.#counter.commit((_, value) =>
      this.#store
        .batch([...this.#unwritten.values(), { type: 'put', key: stampKey, value }], { sync: true })
        .then(this.#syncLogs),
    );
    this.#unwritten.clear();
    this.failure = undefined;
  }

  #inTurn(run: () => Promise<void>): Promise<void> {
    this.#last = this.#last.then(run).catch((error: unknown) => {
      this.failure = errorText(error);
    });
    return this.#last;
  }
}
