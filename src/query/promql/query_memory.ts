/** Counts the bytes that one query holds in one worker, against its own limit and the memory that the node has left. */
import { MemoryLimitError, NodeMemoryError } from './errors.ts';

/** Counts bytes before they are allocated; a negative number releases them. Throws a QueryError above a limit. */
export type Charge = (bytes: number) => void;

/** A query below this size is light and always runs. A larger one asks the node each time it has grown by as much. */
const grantBytes = 2 * 1024 * 1024;

export function queryMemory(bytesMax: number, hasRoom: (moreBytes: number) => boolean = () => true): Charge {
  let held = 0;
  let granted = grantBytes;
  return (bytes) => {
    held += bytes;
    if (bytes < 0) return;
    if (held > bytesMax) throw new MemoryLimitError(bytesMax);
    if (held <= granted) return;
    if (!hasRoom(bytes + grantBytes)) throw new NodeMemoryError();
    granted = held + grantBytes;
  };
}

/** A part of a query's memory that is released together. */
export class MemoryScope {
  readonly #parent: Charge;
  #bytes = 0;

  constructor(parent: Charge) {
    this.#parent = parent;
  }

  get bytes(): number {
    return this.#bytes;
  }

  readonly charge: Charge = (bytes) => {
    this.#bytes += bytes;
    this.#parent(bytes);
  };

  resize(bytes: number): void {
    if (bytes !== this.#bytes) this.charge(bytes - this.#bytes);
  }
}
