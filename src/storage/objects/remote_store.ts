/** What the stores of all clouds share: the prefix, retries, paging and the checks of a response. */
import { type Backoff, backoffMs, type Clock, delay, errorText } from '../../lib/base/index.ts';
import { type CloudLimits, TransportError } from '../../lib/http/index.ts';
import { ArchivedError, type Bucket, type StoredObject } from './object_store.ts';

/** A request has failed. Status 0 means that the credentials could not be obtained. */
export class ServiceError extends Error {
  readonly status: number;
  readonly code: string | undefined;

  constructor(status: number, code: string | undefined, message: string) {
    super(message);
    this.status = status;
    this.code = code;
  }
}

export interface Page {
  readonly objects: readonly StoredObject[];
  /** The token of the next page. Undefined on the last page. */
  readonly token: string | undefined;
}

/**
 * Each call makes one request, and keys include the prefix. Rejects with ServiceError, TransportError, or an
 * Error that is not worth retrying.
 */
export interface Driver {
  /** The service's name in error messages. */
  readonly service: string;
  put(key: string, bytes: Uint8Array): Promise<void>;
  /** `range` is the value of a Range header. */
  get(key: string, range?: string): Promise<Uint8Array>;
  list(prefix: string, token?: string): Promise<Page>;
  delete(key: string): Promise<void>;
  /** Called when the credentials were refused. Returns whether the next request may use different ones. */
  refused(): boolean;
  close(): Promise<void>;
}

export interface Place {
  /** As the user gave it. */
  readonly location: string;
  readonly scheme: string;
  /** The name of the bucket or container. */
  readonly name: string;
  /** Empty, or with a trailing slash. */
  readonly prefix: string;
}

export const limitsOf = (isUnmanaged: boolean): CloudLimits =>
  isUnmanaged ? { perOriginMax: 256, deadlineMs: 120_000 } : { perOriginMax: 8, deadlineMs: 600_000 };

/** An endpoint that has never responded is more likely wrong than down. */
const attemptsMax = { known: 10, unknown: 3 } as const;
const backoff: Backoff = { firstMs: 200, maxMs: 20_000 };
const missingCodes: readonly unknown[] = ['NoSuchKey', 'BlobNotFound'];
const archivedCodes: readonly unknown[] = ['InvalidObjectState', 'BlobArchived', 'BlobBeingRehydrated'];
const expiredCodes: readonly unknown[] = ['ExpiredToken', 'InvalidToken', 'TokenRefreshRequired'];
const transientCodes: readonly unknown[] = [
  'RequestTimeout',
  'RequestTimeTooSkewed',
  'ExpiredToken',
  'OperationAborted',
  'BadDigest',
  'Md5Mismatch',
];

export class RemoteStore implements Bucket {
  readonly location: string;
  readonly #place: Place;
  readonly #driver: Driver;
  readonly #clock: Clock;
  readonly #isUnmanaged: boolean;
  readonly #closed = new AbortController();
  #hasResponded = false;

  /** With `isUnmanaged`, the caller retries and detects truncated objects by itself. */
  constructor(place: Place, driver: Driver, clock: Clock, isUnmanaged: boolean) {
    this.location = place.location;
    this.#place = place;
    this.#driver = driver;
    this.#clock = clock;
    this.#isUnmanaged = isUnmanaged;
  }

  put(key: string, bytes: Uint8Array): Promise<void> {
    return this.#request('upload', key, (whole) => this.#driver.put(whole, bytes));
  }

  get(key: string): Promise<Uint8Array | undefined> {
    return this.#request('download', key, (whole) => this.#unlessMissing(whole, this.#driver.get(whole)));
  }

  getRange(key: string, offset: number, length: number): Promise<Uint8Array | undefined> {
    const range = `bytes=${offset}-${offset + length - 1}`;
    return this.#request('download', key, async (whole) => {
      const bytes = await this.#unlessMissing(whole, this.#driver.get(whole, range)).catch(
        (error: unknown) => {
          if (this.#isUnmanaged && error instanceof ServiceError && error.status === 416)
            return new Uint8Array();
          throw error;
        },
      );
      if (bytes === undefined || bytes.length === length || (this.#isUnmanaged && bytes.length < length))
        return bytes;
      throw new Error(`the server sent ${bytes.length} bytes for the range ${range}`);
    });
  }

  async *list(folder: string): AsyncGenerator<StoredObject> {
    const below = folder === '' ? '' : `${folder}/`;
    let token: string | undefined;
    do {
      // Later pages are always retried, because the caller could only restart the whole list.
      const retries = !this.#isUnmanaged || token !== undefined;
      const page: Page = await this.#request(
        'list',
        below,
        (whole) => this.#driver.list(whole, token),
        retries,
      );
      for (const { isArchived, ...object } of page.objects) {
        const key = object.key.slice(this.#place.prefix.length);
        yield {
          ...object,
          key,
          ...(isArchived && { isArchived: () => this.#request('check', key, isArchived) }),
        };
      }
      token = page.token;
    } while (token !== undefined);
  }

  delete(key: string): Promise<void> {
    return this.#request('delete', key, (whole) => this.#unlessMissing(whole, this.#driver.delete(whole)));
  }

  close(): Promise<void> {
    this.#closed.abort();
    return this.#driver.close();
  }

  /**
   * If listing is allowed only below a prefix, Ceph and Amazon S3 may respond AccessDenied for a missing key.
   * Listing that key then shows whether it exists.
   */
  async #unlessMissing<T>(key: string, response: Promise<T>): Promise<T | undefined> {
    try {
      return await response;
    } catch (error) {
      if (!(error instanceof ServiceError)) throw error;
      if (missingCodes.includes(error.code)) return undefined;
      if (error.code !== 'AccessDenied') throw error;
      const { objects, token } = await this.#driver.list(key).catch((failure: unknown) => {
        throw isTransient(failure) ? failure : error;
      });
      // An existing key sorts first among the keys with its prefix, so one page is enough.
      if (objects.some((one) => one.key === key) || (objects.length === 0 && token !== undefined))
        throw error;
      return undefined;
    }
  }

  async #request<T>(
    verb: string,
    key: string,
    send: (wholeKey: string) => Promise<T>,
    retries = !this.#isUnmanaged,
  ): Promise<T> {
    const { scheme, name, prefix } = this.#place;
    const object = `${scheme}://${name}/${prefix}${key}`;
    for (let attempt = 1; ; attempt++) {
      try {
        const result = await send(prefix + key);
        this.#hasResponded = true;
        return result;
      } catch (cause) {
        const { status = 0, code } = cause instanceof ServiceError ? cause : {};
        this.#hasResponded ||= status > 0;
        if (archivedCodes.includes(code))
          throw new ArchivedError(
            `${object} is in an archive storage class; restore it in ${this.#driver.service} first`,
          );
        const isRenewed =
          (status === 401 || status === 403 || expiredCodes.includes(code)) && this.#driver.refused();
        const isLast = !retries || attempt >= attemptsMax[this.#hasResponded ? 'known' : 'unknown'];
        if (isLast || !(isRenewed || isTransient(cause)))
          throw new Error(`cannot ${verb} ${object}: ${errorText(cause)}`);
      }
      await delay(this.#clock, backoffMs(backoff, attempt), this.#closed.signal);
    }
  }
}

function isTransient(failure: unknown): boolean {
  if (!(failure instanceof ServiceError)) return failure instanceof TransportError;
  const { status, code } = failure;
  return status >= 500 || [0, 408, 429].includes(status) || transientCodes.includes(code);
}
