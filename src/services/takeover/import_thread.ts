/** The control thread's handle of an import thread, which starts with its first task. Samples pass here only as encoded blocks. */
import { mkdirSync } from 'node:fs';
import { Worker } from 'node:worker_threads';
import { CodedError, errorText } from '../../lib/base/index.ts';
import type { ImportMemory } from './import_memory.ts';
import type { CopyProgress, FromThread, Tasks, ThreadSettings, ToThread } from './thread/messages.ts';

const entry = new URL('./thread/takeover_thread.ts', import.meta.url);

interface Running extends Pick<PromiseWithResolvers<unknown>, 'resolve' | 'reject'> {
  readonly onProgress: ((progress: CopyProgress) => void) | undefined;
}

export class ImportThread {
  readonly #settings: ThreadSettings;
  readonly #transfer: (request: Uint8Array) => Promise<Uint8Array>;
  readonly #memory: ImportMemory;
  readonly #running = new Map<number, Running>();
  #worker: Worker | undefined;
  #lastId = 0;

  constructor(
    settings: ThreadSettings,
    transfer: (request: Uint8Array) => Promise<Uint8Array>,
    memory: ImportMemory,
  ) {
    this.#settings = settings;
    this.#memory = memory;
    this.#transfer = transfer;
  }

  /** Rejects with a message for the status. */
  run<Name extends keyof Tasks>(
    name: Name,
    request: Parameters<Tasks[Name]>[0],
    onProgress?: (progress: CopyProgress) => void,
  ): ReturnType<Tasks[Name]> {
    const done = new Promise((resolve, reject) => {
      const id = ++this.#lastId;
      this.#running.set(id, { resolve, reject, onProgress });
      this.#post(id, name, request).catch((error: unknown) => {
        this.#running.delete(id);
        reject(error);
      });
    });
    return done as ReturnType<Tasks[Name]>;
  }

  /** Ends the thread, which frees its memory and fails its tasks. A later task starts another. */
  stop(reason = 'the import was interrupted'): void {
    const worker = this.#worker;
    void worker?.terminate().finally(() => this.#memory.release(worker));
    this.#worker = undefined;
    for (const { reject } of this.#running.values()) reject(new Error(reason));
    this.#running.clear();
  }

  async #post(id: number, name: keyof Tasks, request: unknown): Promise<void> {
    while (this.#worker === undefined && this.#settings.isBulk && this.#memory.isTaken) {
      await this.#memory.turn();
      if (!this.#running.has(id)) return;
    }
    this.#worker ??= this.#start();
    const memoryShare = this.#memory.share;
    this.#worker.postMessage({ type: 'task', id, name, request, memoryShare } satisfies ToThread);
  }

  #start(): Worker {
    const { isBulk } = this.#settings;
    if (isBulk) this.#memory.assertRoom();
    mkdirSync(this.#settings.temporaryDirectory, { recursive: true });
    const worker = new Worker(entry, { name: 'takeover', workerData: this.#settings });
    if (isBulk) this.#memory.take(worker);
    worker.on('message', (message: FromThread) => this.#receive(message, worker));
    worker.on('error', (error) => {
      if (this.#worker === worker) this.stop(errorText(error));
    });
    return worker;
  }

  #receive(message: FromThread, worker: Worker): void {
    const { id } = message;
    if (message.type === 'transfer') {
      void this.#respond(message.body).then((response) =>
        worker.postMessage({ type: 'transferred', id, ...response } satisfies ToThread),
      );
      return;
    }
    const running = this.#running.get(id);
    if (message.type === 'progress') running?.onProgress?.(message.progress);
    else this.#running.delete(id);
    if (message.type === 'done') running?.resolve(message.result);
    if (message.type === 'failed') running?.reject(new Error(message.error));
  }

  /** With the statuses of the HTTP route, so that the client retries what the import command would. */
  async #respond(request: Uint8Array): Promise<{ status: number; body: Uint8Array }> {
    try {
      if (this.#settings.isBulk) await this.#memory.pause();
      return { status: 200, body: await this.#transfer(request) };
    } catch (error) {
      const status = error instanceof CodedError && error.code === 'bad_data' ? 400 : 503;
      return { status, body: new TextEncoder().encode(JSON.stringify({ error: errorText(error) })) };
    }
  }
}
