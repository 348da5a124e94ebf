/**
 * Limits a request or a reply by the memory that it becomes. Its reader estimates each piece before it builds it.
 * docs/reference/limits.md lists the limits.
 */
import { getEnvironmentData, setEnvironmentData } from 'node:worker_threads';
import { CodedError } from '../errors.ts';

/** An input exceeds a limit, or the node has no memory for it now. */
export class InputLimitError extends CodedError {
  override readonly name = 'InputLimitError';
  /** The same input may fit later. */
  readonly isTemporary: boolean;
  readonly statusCode: number;

  constructor(message: string, isTemporary = false) {
    super(isTemporary ? 'unavailable' : 'bad_data', message);
    this.isTemporary = isTemporary;
    this.statusCode = isTemporary ? 503 : 400;
  }
}

/** Building more would block a thread for too long, however much memory there is. */
const bytesCap = 2 ** 31;
/** Threads without a memory account inherit the limit under this key. */
const limitKey = 'torchring.inputBytesMax';
/** Shares of the limit of one input. A smaller input is never refused, and a larger one asks again at each step. */
const share = { unasked: 1 / 4, step: 1 / 8 } as const;

/** Reserves memory for the rest of the thread's synchronous work. Returns false if the node has too little. */
type Reserve = (bytes: number) => boolean;

let bytesMax = Number(getEnvironmentData(limitKey) ?? bytesCap);
let reserve: Reserve | undefined;

/** Sets the limit of this thread, and of the threads that it starts afterwards. */
export function limitInputs(bytes: number, reserveOnNode?: Reserve): void {
  bytesMax = Math.min(bytes, bytesCap);
  reserve = reserveOnNode;
  setEnvironmentData(limitKey, bytesMax);
}

export const inputBytesMax = (): number => bytesMax;

export function tooLargeInput(subject: string): InputLimitError {
  const reason =
    bytesMax < bytesCap
      ? "a quarter of the node's memory limit; make it smaller, or raise --memory.limit"
      : 'the limit of one input; make it smaller';
  return new InputLimitError(`${subject} would take more than ${bytesMax} bytes of memory, ${reason}`);
}

export const noRoomForInput = (subject: string): InputLimitError =>
  new InputLimitError(`the node has too little free memory for ${subject}, try again later`, true);

export class InputBudget {
  /** What errors call the input, such as `the request`. */
  readonly subject: string;
  #bytes = 0;
  /** The part of `#bytes` that the node already sees as used. */
  #residentBytes = 0;
  #grantedBytes = bytesMax * share.unasked;

  constructor(subject: string) {
    this.subject = subject;
  }

  /** Counts memory that the reader allocates next. Throws InputLimitError. */
  take(bytes: number): void {
    this.#bytes += bytes;
    if (this.#bytes > this.#grantedBytes) this.#grant();
  }

  /** Counts memory that the reader has just allocated, and keeps. Throws InputLimitError. */
  hold(bytes: number): void {
    this.#residentBytes += bytes;
    this.take(bytes);
  }

  /** Refuses an input that will take at least this much more, before it fills the node. Throws InputLimitError. */
  expect(bytes: number): void {
    if (this.#bytes + bytes > bytesMax) throw tooLargeInput(this.subject);
  }

  #grant(): void {
    if (this.#bytes > bytesMax) throw tooLargeInput(this.subject);
    // Part of what was taken earlier is only allocated after the reader has finished, so all of it must be free.
    const neededBytes = Math.max(this.#bytes - this.#residentBytes, bytesMax * share.step);
    if (reserve?.(neededBytes) === false) throw noRoomForInput(this.subject);
    this.#grantedBytes = Math.min(bytesMax, this.#bytes + bytesMax * share.step);
  }
}
