/** Stops new samples before the disk is full, and tells the control thread whether this worker's stores accept samples. */
import { Gauge, type Logger, Problems, type Registry } from '../../../lib/base/index.ts';
import { callThread, type Thread } from '../../../lib/calls/index.ts';
import { diskReserveBytes, type GuardedStore, writableCall } from '../../shards/index.ts';

/** Writing resumes above this multiple of the reserve, so that ownership does not move back and forth. */
const resumeFactor = 1.5;
/** Below this multiple, a grace period ends, so that deleting comes before refusing. */
const shortFactor = 2;

interface Deps {
  readonly control: Thread;
  readonly workerIndex: number;
  readonly view: { readonly isSplitStalled: boolean; readonly yieldsShards: boolean };
  /** 0 selects the default. */
  readonly minFreeBytes: number;
  readonly log: Logger;
  readonly registry: Registry;
}

export class DiskWatch {
  readonly #stores: readonly GuardedStore[];
  readonly #deps: Deps;
  readonly #low = new Set<GuardedStore>();
  readonly #freeBytes: Gauge;
  #toldState: string | undefined;

  constructor(stores: readonly GuardedStore[], deps: Deps) {
    this.#stores = stores;
    this.#deps = deps;
    this.#freeBytes = new Gauge({
      name: 'torchring_tsdb_disk_free_bytes',
      help: 'Free space on the file system of the data directory.',
      aggregator: 'min',
      registers: [deps.registry],
    });
    Problems.of(deps.registry).watch(() => {
      if (this.#refusal === undefined) return [];
      const message = `This node serves reads but stores no samples: ${this.#refusal}`;
      return [{ code: 'disk_full', severity: 'error', message }];
    });
  }

  get #refusal(): string | undefined {
    return this.#stores.map(({ directory }) => directory.refusal).find((reason) => reason !== undefined);
  }

  async measure(): Promise<void> {
    this.#freeBytes.set(Math.min(...(await Promise.all(this.#stores.map((store) => this.#measure(store))))));
  }

  async tell(): Promise<void> {
    const { control, view, workerIndex: worker } = this.#deps;
    // Other replicas have to take over from a worker that cannot split its stores, whatever the cause.
    const ofSplit = view.isSplitStalled ? 'splitStalled' : view.yieldsShards ? 'refusing' : 'writable';
    const state = this.#refusal === undefined ? ofSplit : 'refusing';
    if (state === this.#toldState) return;
    this.#toldState = undefined;
    await callThread(control, writableCall, { worker, state });
    this.#toldState = state;
  }

  async #measure(store: GuardedStore): Promise<number> {
    const { log, minFreeBytes } = this.#deps;
    const { files } = store.integrity;
    const { freeBytes, totalBytes } = await files.space();
    const reserve = diskReserveBytes(minFreeBytes, totalBytes);
    const fields = { store: files.name, freeBytes };
    if (freeBytes < reserve * shortFactor) store.directory.history.noteShortDisk();
    if (freeBytes < reserve && !this.#low.has(store)) {
      this.#low.add(store);
      const needed = `${Math.ceil((reserve * resumeFactor) / 2 ** 20)} MiB`;
      store.directory.setLowSpace(`the disk is almost full, and writing resumes when ${needed} are free`);
      log.error(
        { ...fields, needed },
        'The disk is almost full; refusing new samples until there is free space',
      );
    } else if (freeBytes >= reserve * resumeFactor && this.#low.delete(store)) {
      store.directory.setLowSpace(undefined);
      log.info(fields, 'The disk has free space again; accepting samples');
    }
    return freeBytes;
  }
}
