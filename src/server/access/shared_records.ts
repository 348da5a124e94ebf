/** JSON records that every node can read, kept in the Raft log until they expire. */
export interface SharedRecords<T> {
  get(key: string): T | undefined;
  list(): T[];
  /**
   * Takes effect on this node at once. Resolves with whether it was committed within a short wait. If not, the
   * other nodes get it later. `undefined` removes the record.
   */
  set(key: string, value: T | undefined, expiresAtMs: number): Promise<boolean>;
  /** Waits briefly for changes that were committed through other nodes. False if some may be missing. */
  catchUp(): Promise<boolean>;
}
