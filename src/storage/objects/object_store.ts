/** Where backups and old blocks are kept: a directory or a bucket. Keys are relative paths with forward slashes. */

export interface StoredObject {
  readonly key: string;
  readonly bytes: number;
  /** By the store's clock. */
  readonly modifiedMs: number;
  /** Whether `get` would reject with ArchivedError. Absent in a store that archives nothing. */
  readonly isArchived?: () => Promise<boolean>;
}

/** The object exists, but the store has moved it to where it cannot be read. */
export class ArchivedError extends Error {}

/** Every method rejects with a message that names the object. */
export interface ObjectStore {
  /** As the user gave it. */
  readonly location: string;
  /** Atomic and durable: after a crash the object is the old one or the new one. */
  put(key: string, bytes: Uint8Array): Promise<void>;
  /** Undefined if there is no such object. */
  get(key: string): Promise<Uint8Array | undefined>;
  /** All objects below the folder, at any depth and in any order. */
  list(folder: string): AsyncIterable<StoredObject>;
  /** Does nothing if there is no such object. */
  delete(key: string): Promise<void>;
  /** Closes the folder to other local users. Absent in a store that has its own access control. */
  protect?(folder: string): Promise<void>;
  close(): Promise<void>;
}

/** A store that also serves objects too large for memory. The folder '' lists everything. */
export interface Bucket extends ObjectStore {
  /** These bytes of the object, or undefined if there is no such object. A truncated file gives fewer. */
  getRange(key: string, offset: number, length: number): Promise<Uint8Array | undefined>;
}
