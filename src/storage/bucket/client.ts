/** A worker's requests to the bucket: bounded in number and time, retried and counted. */
import { type Clock, Counter, delay, errorText, Gate, type Registry } from '../../lib/base/index.ts';
import { bucketReason } from '../../query/distributed/index.ts';
import { ArchivedError, type Bucket } from '../objects/index.ts';
import { BlockError, blockErrorCodes } from '../tsdb/index.ts';

export const bucketError = (reason: string): BlockError =>
  new BlockError(blockErrorCodes.bucket, `${bucketReason} (${reason})`);

type Operation = 'get' | 'put' | 'list' | 'delete';

/** `query` is for the small reads that a query waits for. */
const deadlinesMs = { query: 10_000, queue: 60_000, bulk: 120_000, list: 1_800_000 } as const;
const attemptsMax = 7;
const firstPauseMs = 25;
/** A request to a directory occupies a thread of the pool that the local disk needs too. */
const requestsMax = { s3: 64, directory: 4 } as const;
const hourMs = 3_600_000;

export class BucketClient {
  readonly location: string;
  /** Why a read failed. Until `probe` succeeds, requests fail at once, so that queries do not pile up. */
  outage: string | undefined;
  readonly #open: () => Promise<Bucket>;
  readonly #clock: Clock;
  readonly #gate: Gate;
  readonly #counters: Record<'requests' | 'failures' | 'bytes', Counter<'operation'>>;
  readonly #requestsByHour = new Map<number, number>();
  readonly #running = new Set<AbortController>();
  #bucket: Promise<Bucket> | undefined;
  #isClosed = false;

  constructor(location: string, open: () => Promise<Bucket>, clock: Clock, registry: Registry) {
    this.location = location;
    this.#open = open;
    this.#clock = clock;
    this.#gate = new Gate({
      max: requestsMax[this.#isS3 ? 's3' : 'directory'],
      waitingMax: Infinity,
      whenFull: () => bucketError('too many requests'),
    });
    const counter = (name: string, help: string): Counter<'operation'> =>
      new Counter({ name, help, labelNames: ['operation'], registers: [registry] });
    this.#counters = {
      requests: counter('torchring_bucket_requests_total', 'Requests to the bucket, including retries.'),
      failures: counter(
        'torchring_bucket_request_failures_total',
        'Requests to the bucket that failed or timed out.',
      ),
      bytes: counter(
        'torchring_bucket_transferred_bytes_total',
        'Bytes read from and written to the bucket.',
      ),
    };
    for (const operation of location === '' ? [] : ['get', 'put', 'list', 'delete'])
      for (const one of Object.values(this.#counters)) one.inc({ operation }, 0);
  }

  get #isS3(): boolean {
    return this.location.startsWith('s3://');
  }

  get requestsLastDay(): number {
    this.#countRequests(0);
    return [...this.#requestsByHour.values()].reduce((sum, count) => sum + count, 0);
  }

  /** Undefined for a missing or archived object. All methods throw BlockError (`bucket_unreadable`). */
  get(key: string, purpose: 'query' | 'bulk' = 'query'): Promise<Uint8Array | undefined> {
    return this.#request('get', deadlinesMs[purpose], (bucket) => bucket.get(key).catch(unlessArchived));
  }

  getRange(key: string, offset: number, length: number): Promise<Uint8Array | undefined> {
    return this.#request('get', deadlinesMs.query, (bucket) =>
      bucket.getRange(key, offset, length).catch(unlessArchived),
    );
  }

  async put(key: string, bytes: Uint8Array): Promise<void> {
    await this.#request('put', deadlinesMs.bulk, (bucket) => bucket.put(key, bytes).then(() => bytes));
  }

  list(folder: string): Promise<string[]> {
    return this.#request('list', deadlinesMs.list, async (bucket) => {
      const keys: string[] = [];
      for await (const { key } of bucket.list(folder)) keys.push(key);
      return keys;
    });
  }

  delete(key: string): Promise<void> {
    return this.#request('delete', deadlinesMs.bulk, (bucket) => bucket.delete(key));
  }

  /** Ends an outage if the bucket responds, and has the object if it `isRequired`. */
  async probe(key: string, isRequired: boolean): Promise<void> {
    try {
      const found = await this.#attempt(
        'get',
        deadlinesMs.query,
        (bucket) => bucket.get(key),
        new AbortController(),
      );
      if (found !== undefined || !isRequired) this.outage = undefined;
    } catch (error) {
      this.outage = reasonOf(error);
    }
  }

  /** Loads the client, so that the first query need not. Makes no request. */
  prepare(): void {
    this.#opened().catch(() => undefined);
  }

  close(): void {
    this.#isClosed = true;
    for (const abort of this.#running) abort.abort(new Error('the node is stopping'));
    this.#bucket?.then((bucket) => bucket.close()).catch(() => undefined);
  }

  async #request<T>(
    operation: Operation,
    deadlineMs: number,
    send: (bucket: Bucket) => Promise<T>,
  ): Promise<T> {
    if (this.location === '') throw bucketError('--storage.bucket.url is not set');
    const abort = new AbortController();
    for (let attempt = 1; ; attempt++) {
      if (this.#isClosed || this.outage !== undefined)
        throw bucketError(this.outage ?? 'the node is stopping');
      try {
        return await this.#attempt(operation, deadlineMs, send, abort);
      } catch (error) {
        if (attempt === attemptsMax || abort.signal.aborted) throw this.#failed(operation, error);
      }
      await delay(this.#clock, firstPauseMs * 2 ** (attempt - 1));
    }
  }

  /** A bucket that only refuses writes still serves queries. */
  #failed(operation: Operation, error: unknown): BlockError {
    if (operation === 'get' && this.outage === undefined) {
      this.outage = reasonOf(error);
      for (const abort of this.#running) abort.abort(error);
    }
    return bucketError(reasonOf(error));
  }

  async #attempt<T>(
    operation: Operation,
    deadlineMs: number,
    send: (bucket: Bucket) => Promise<T>,
    abort: AbortController,
  ): Promise<T> {
    const { signal } = abort;
    const limit = (ms: number) =>
      this.#clock.after(ms, () =>
        abort.abort(new Error(`${this.location} did not respond within ${ms / 1000} s`)),
      );
    let timer = limit(deadlinesMs.queue);
    this.#running.add(abort);
    try {
      // Loading the S3 client takes seconds on a busy machine.
      const bucket = await untilAborted(this.#opened(), signal);
      await this.#gate.enter(signal);
      timer.cancel();
      timer = limit(deadlineMs);
      this.#counters.requests.inc({ operation });
      this.#countRequests(1);
      const sent = send(bucket);
      const response = untilAborted(sent, signal);
      // A call to a hung file system keeps its thread beyond the deadline.
      void (this.#isS3 ? response : sent).catch(() => undefined).then(() => this.#gate.leave());
      const result = await response;
      if (result instanceof Uint8Array) this.#counters.bytes.inc({ operation }, result.length);
      return result;
    } catch (error) {
      this.#counters.failures.inc({ operation });
      throw error;
    } finally {
      timer.cancel();
      this.#running.delete(abort);
    }
  }

  #opened(): Promise<Bucket> {
    this.#bucket ??= this.#open().catch((error: unknown) => {
      this.#bucket = undefined;
      throw error;
    });
    return this.#bucket;
  }

  #countRequests(count: number): void {
    const hour = Math.floor(this.#clock.monotonicMs() / hourMs);
    this.#requestsByHour.set(hour, (this.#requestsByHour.get(hour) ?? 0) + count);
    for (const old of this.#requestsByHour.keys()) if (old <= hour - 24) this.#requestsByHour.delete(old);
  }
}

const reasonOf = (error: unknown): string => errorText(error).replace('--s3', '--storage.bucket.s3');

function unlessArchived(error: unknown): undefined {
  if (!(error instanceof ArchivedError)) throw error;
}

function untilAborted<T>(promise: Promise<T>, signal: AbortSignal): Promise<T> {
  return new Promise((resolve, reject) => {
    const onAbort = (): void => reject(signal.reason);
    if (signal.aborted) onAbort();
    signal.addEventListener('abort', onAbort);
    void promise.then(resolve, reject).then(() => signal.removeEventListener('abort', onAbort));
  });
}
