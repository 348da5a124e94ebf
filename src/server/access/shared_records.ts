/** JSON records that every node can read, kept in the Raft log until they expire. */
export interface SharedRecords<T> {
  get(key: string): T | undefined;
  list(): T[];
  /**
   * Takes effect on this node at once. Resolves when it is committed, or after a short wait: without a quorum, the
   * other nodes get it later. `undefined` removes the record.
   */
  set(key: string, value: T | undefined, expiresAtMs: number): Promise<void>;
  /** Waits briefly for changes that were committed through other nodes. */
  catchUp(): Promise<void>;
}
