/** An object store in memory. A request may fail before or after it takes effect, and outlives a process that crashes. */
import { delay } from '../../../../src/lib/base/index.ts';
import { ArchivedError, type Bucket } from '../../../../src/storage/objects/index.ts';
import type { VirtualProcess, World } from './world.ts';

export const bucketFlags = {
  'storage.bucket.url': 's3://virtual',
  'storage.bucket.after': '1h',
  'storage.bucket.delete-delay': '15s',
} as const;

const hangMs = 30_000;

export class VirtualBucket {
  /** A node takes the map at its start. */
  objects: Map<string, Uint8Array>;
  state: 'up' | 'flaky' | 'down' | 'hung' = 'up';
  addedDelayMs = 0;
  /** Every request for it fails. */
  forbiddenKey: string | undefined;
  archivedKey: string | undefined;
  /** Deleting a key that matches fails. */
  undeletable: RegExp | undefined;
  /** Called when a request has taken effect, before its response. */
  onRequest: ((nodeId: string, operation: string, key: string) => void) | undefined;
  /** Called for a request that hangs. It goes on hanging after the bucket has recovered. */
  onHang: ((durationMs: number) => void) | undefined;
  readonly #world: World;

  constructor(world: World, objects: Map<string, Uint8Array> = new Map()) {
    this.#world = world;
    this.objects = objects;
  }

  keys(folder: string): string[] {
    return [...this.objects.keys()].filter((key) => key.startsWith(`${folder}/`));
  }

  clientOf(nodeId: string, process: VirtualProcess): Bucket {
    const { objects } = this;
    const request = async <T>(operation: string, key: string, run: () => T): Promise<T> => {
      await (this.#world.egress.failure(nodeId, 'bucket', process, 30_000) ?? delay(process, 0));
      await delay(this.#world.clock, this.#world.stream('bucket').between(1, 30));
      if (operation === 'get' && key === this.archivedKey) throw new ArchivedError(`${key} is archived`);
      if (operation === 'delete' && this.undeletable?.test(key))
        throw new Error(`cannot delete ${key}: HTTP 403`);
      const isLost = this.#fails() || key === this.forbiddenKey;
      const result = isLost ? undefined : run();
      if (!isLost) this.onRequest?.(nodeId, operation, key);
      if (this.state === 'hung') this.onHang?.(hangMs);
      await delay(
        process,
        this.state === 'hung' ? hangMs : this.addedDelayMs + this.#world.stream('bucket').between(1, 30),
      );
      if (isLost || this.#fails()) throw new Error('HTTP 503');
      return result as T;
    };
    const list = (folder: string): Promise<string[]> => request('list', folder, () => this.keys(folder));
    return {
      location: bucketFlags['storage.bucket.url'],
      get: (key) => request('get', key, () => objects.get(key)?.slice()),
      getRange: (key, offset, length) =>
        request('get', key, () => objects.get(key)?.slice(offset, offset + length)),
      put: (key, bytes) => request('put', key, () => void objects.set(key, new Uint8Array(bytes))),
      delete: (key) => request('delete', key, () => void objects.delete(key)),
      async *list(folder) {
        for (const key of await list(folder)) yield { key, bytes: 0, modifiedMs: 0 };
      },
      close: async () => undefined,
    };
  }

  #fails(): boolean {
    return this.state === 'flaky' ? this.#world.stream('bucket').oneIn(10) : this.state !== 'up';
  }
}
