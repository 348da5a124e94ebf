/** A worker's requests to the bucket: bounded in number and time, retried and counted. */

import {
  type Backoff,
  backoffMs,
  type Clock,
  Counter,
  type Destination,
  delay,
  errorText,
  Gate,
  type Logger,
  type OutsideWork,
  type Random,
  type Registry,
  repeat,
  type Timer,
  untilAborted,
} from '../../lib/base/index.ts';
import { bucketReason } from '../../lib/model/index.ts';
import { ArchivedError, type Bucket, isBucketUrl } from '../objects/index.ts';
import { BlockError, blockErrorCodes } from '../tsdb/index.ts';
import { claimKey } from './manifest.ts';

export const bucketError = (reason: string): BlockError =>
  new BlockError(blockErrorCodes.bucket, `${bucketReason} (${reason})`);

/** The object is intact, but cannot be read until the operator restores it. */
export class ArchivedObjectError extends BlockError {
  readonly fault: string;

  constructor(fault: string) {
    super(blockErrorCodes.bucket, bucketError(fault).message);
    this.fault = fault;
  }
}

type Operation = 'get' | 'put' | 'list' | 'delete';

/** `query` is for the small reads that a query waits for. */
const deadlinesMs = { probe: 3_000, query: 10_000, queue: 60_000, bulk: 120_000, list: 1_800_000 } as const;
/** A failed deletion is repeated in the background. */
const attemptsMax = { failed: 8, delete: 3, timedOut: 3, probe: 2 } as const;
const backoff: Backoff = { firstMs: 25, jitter: [0.5, 1.5] };
/** A request to a directory occupies a thread of the pool that the local disk needs too. */
const requestsMax = { remote: 64, directory: 4 } as const;
const waitTickMs = 50;
const hourMs = 3_600_000;

interface Deps {
  readonly clock: Clock;
  readonly random: Random;
  readonly log: Logger;
  readonly registry: Registry;
}

export class BucketClient implements OutsideWork {
  readonly location: string;
  /** Why the bucket as a whole is down or too slow. Until `probe` succeeds, requests fail at once, so that queries do not pile up. */
  outage: string | undefined;
  /** A moving average over the reads for queries, and when the last of them ended. */
  latency: { readonly meanMs: number; readonly atMs: number } = { meanMs: 0, atMs: 0 };
  readonly #open: () => Promise<Bucket>;
  readonly #clock: Clock;
  readonly #gate: Gate;
  readonly #counters: Record<'requests' | 'failures' | 'bytes', Counter<'operation'>>;
  readonly #requestsByHour = new Map<number, number>();
  readonly #running = new Set<AbortController>();
  #bucket: Promise<Bucket> | undefined;
  #isClosed = false;
  readonly #random: Random;
  readonly #log: Logger;
  #probing: Promise<void> | undefined;
  /** A probe of a hung directory is not repeated, since each would keep a thread. */
  #directoryProbe: Promise<Uint8Array | undefined> | undefined;

  constructor(location: string, open: () => Promise<Bucket>, { clock, random, log, registry }: Deps) {
    this.#random = random;
    this.#log = log;
    this.location = location;
    this.#open = open;
    this.#clock = clock;
    this.#gate = new Gate({
      max: requestsMax[this.#isRemote ? 'remote' : 'directory'],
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

  get #isRemote(): boolean {
    return isBucketUrl(this.location);
  }

  get requestsLastDay(): number {
    this.#countRequests(0);
    return [...this.#requestsByHour.values()].reduce((sum, count) => sum + count, 0);
  }

  /** Undefined for a missing object. All methods throw BlockError (`bucket_unreadable`). */
  get(key: string, purpose: 'query' | 'bulk' = 'query'): Promise<Uint8Array | undefined> {
    return this.#request('get', purpose, (bucket) => bucket.get(key));
  }

  getRange(key: string, offset: number, length: number): Promise<Uint8Array | undefined> {
    return this.#request('get', 'query', (bucket) => bucket.getRange(key, offset, length));
  }

  async put(key: string, bytes: Uint8Array): Promise<void> {
    await this.#request('put', 'bulk', (bucket) => bucket.put(key, bytes).then(() => bytes));
  }

  list(folder: string): Promise<string[]> {
    return this.#request('list', 'list', async (bucket) => {
      const keys: string[] = [];
      for await (const { key } of bucket.list(folder)) keys.push(key);
      return keys;
    });
  }

  delete(key: string): Promise<void> {
    return this.#request('delete', 'bulk', (bucket) => bucket.delete(key));
  }

  /** Reads the claim, which begins or ends an outage. If the claim `isRequired`, its absence does not end one. */
  probe(isRequired: boolean): Promise<void> {
    this.#probing ??= this.#probe(isRequired).finally(() => {
      this.#probing = undefined;
    });
    return this.#probing;
  }

  failing(): Destination[] {
    return this.outage === undefined ? [] : [{ name: this.location, title: `the bucket ${this.location}` }];
  }

  /** Neither begins nor ends an outage. A directory that is not mounted lacks the claim. */
  async reaches(location: string): Promise<boolean> {
    if (location !== this.location || this.#isClosed) return false;
    if ((await this.#readClaim()) === undefined && this.outage !== undefined) throw new Error(this.outage);
    return true;
  }

  #readClaim(): Promise<Uint8Array | undefined> {
    const send = (bucket: Bucket): Promise<Uint8Array | undefined> => {
      if (this.#isRemote) return bucket.get(claimKey);
      this.#directoryProbe ??= bucket.get(claimKey).finally(() => {
        this.#directoryProbe = undefined;
      });
      return this.#directoryProbe;
    };
    return this.#attempt('get', 'probe', send, new AbortController());
  }

  async #probe(isRequired: boolean): Promise<void> {
    for (let attempt = 1; !this.#isClosed; attempt++) {
      try {
        const found = await this.#readClaim();
        if (found !== undefined || !isRequired) this.outage = undefined;
        return;
      } catch (error) {
        if (attempt === attemptsMax.probe || this.outage !== undefined)
          return this.beginOutage(reasonOf(error));
      }
    }
  }

  beginOutage(reason: string): void {
    if (this.outage === undefined)
      this.#log.warn({ err: reason }, 'The bucket is unavailable; queries of old samples are incomplete');
    this.outage = reason;
    for (const abort of this.#running) abort.abort(new Error(reason));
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
    purpose: keyof typeof deadlinesMs,
    send: (bucket: Bucket) => Promise<T>,
  ): Promise<T> {
    if (this.location === '') throw bucketError('--storage.bucket.url is not set');
    for (let attempt = 1, timeouts = 0; ; attempt++) {
      if (this.#isClosed || this.outage !== undefined)
        throw bucketError(this.outage ?? 'the node is stopping');
      const abort = new AbortController();
      try {
        return await this.#attempt(operation, purpose, send, abort);
      } catch (error) {
        if (error instanceof ArchivedError) throw new ArchivedObjectError(error.message);
        if (abort.signal.aborted) timeouts++;
        if (
          attempt === attemptsMax[operation === 'delete' ? 'delete' : 'failed'] ||
          timeouts === attemptsMax.timedOut
        ) {
          // One bad object, or a bucket that refuses writes, must not fail the other queries.
          await this.probe(true);
          throw bucketError(reasonOf(error));
        }
      }
      await delay(this.#clock, backoffMs(backoff, attempt, this.#random));
    }
  }

  async #attempt<T>(
    operation: Operation,
    purpose: keyof typeof deadlinesMs,
    send: (bucket: Bucket) => Promise<T>,
    abort: AbortController,
  ): Promise<T> {
    const { signal } = abort;
    const limit = (ms: number) =>
      this.#clock.after(ms, () =>
        abort.abort(new Error(`${this.location} did not respond within ${ms / 1000} s`)),
      );
    let timer = limit(deadlinesMs.queue);
    let slow: Timer | undefined;
    let ticks: Timer | undefined;
    let waitedMs = 0;
    this.#running.add(abort);
    try {
      // Loading a cloud's client takes seconds on a busy machine.
      const bucket = await untilAborted(this.#opened(), signal);
      if (purpose !== 'probe') await this.#gate.enter(signal);
      timer.cancel();
      timer = limit(deadlinesMs[purpose]);
      if (purpose === 'query') slow = this.#clock.after(deadlinesMs.probe, () => void this.probe(true));
      this.#counters.requests.inc({ operation });
      this.#countRequests(1);
      // A busy or paused thread misses ticks, so its own delay is not blamed on the bucket.
      if (purpose === 'query') ticks = repeat(this.#clock, waitTickMs, () => (waitedMs += waitTickMs));
      const sent = send(bucket);
      const response = untilAborted(sent, signal);
      // A call to a hung file system keeps its thread beyond the deadline.
      if (purpose !== 'probe')
        void (this.#isRemote ? response : sent).catch(() => undefined).then(() => this.#gate.leave());
      const result = await response;
      const atMs = this.#clock.monotonicMs();
      if (ticks !== undefined) this.latency = { meanMs: 0.8 * this.latency.meanMs + 0.2 * waitedMs, atMs };
      if (result instanceof Uint8Array) this.#counters.bytes.inc({ operation }, result.length);
      return result;
    } catch (error) {
      this.#counters.failures.inc({ operation });
      throw error;
    } finally {
      timer.cancel();
      slow?.cancel();
      ticks?.cancel();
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
