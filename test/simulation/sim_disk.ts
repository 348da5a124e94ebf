/**
 * A disk that survives its node's crashes. A persist is one checksummed record, so a crash leaves either all
 * of it or none. The broken variant forgets terms and votes, to show that the checkers notice.
 */

import type { BootstrapRecord } from '../../src/cluster/raft/bootstrap_types.ts';
import {
  type Entry,
  emptyRaft,
  type HardState,
  type Persist,
  type Snapshot,
  type StoredRaft,
} from '../../src/cluster/raft/types.ts';
import { assert } from '../../src/lib/base/index.ts';

export class SimDisk {
  readonly #forgetful: boolean;
  #bootstrap: BootstrapRecord | undefined;
  #hardState: HardState = emptyRaft.hardState;
  #snapshot: Snapshot | undefined;
  #entries: Entry[] = [];

  constructor(forgetful: boolean) {
    this.#forgetful = forgetful;
  }

  get bootstrap(): BootstrapRecord | undefined {
    return this.#bootstrap;
  }
  get snapshotIndex(): number {
    return this.#snapshot?.lastIndex ?? 0;
  }

  /** The term of the stored entry, or undefined when there is none. */
  termAt(index: number): number | undefined {
    if (index === this.snapshotIndex) return this.#snapshot?.lastTerm ?? 0;
    return this.#entries[index - this.snapshotIndex - 1]?.term;
  }

  /** Whether a candidate with this log would get the vote of a node with the other (section 3.6.1). */
  isUpToDateWith(other: SimDisk): boolean {
    const [term, otherTerm] = [this.#lastTerm, other.#lastTerm];
    return term > otherTerm || (term === otherTerm && this.#lastIndex >= other.#lastIndex);
  }

  get #lastIndex(): number {
    return this.snapshotIndex + this.#entries.length;
  }
  get #lastTerm(): number {
    return this.#entries.at(-1)?.term ?? this.#snapshot?.lastTerm ?? 0;
  }

  copy(): SimDisk {
    const copy = new SimDisk(this.#forgetful);
    [copy.#bootstrap, copy.#hardState, copy.#snapshot] = [this.#bootstrap, this.#hardState, this.#snapshot];
    copy.#entries = [...this.#entries];
    return copy;
  }

  load(): StoredRaft {
    return { hardState: this.#hardState, snapshot: this.#snapshot, entries: [...this.#entries] };
  }

  saveBootstrap(record: BootstrapRecord): void {
    this.#bootstrap = record;
  }

  persist({ hardState, snapshot, truncateFrom, entries }: Persist): void {
    if (hardState !== undefined && !this.#forgetful) this.#hardState = hardState;
    if (truncateFrom !== undefined) this.#entries.splice(Math.max(0, truncateFrom - this.snapshotIndex - 1));
    if (snapshot !== undefined) {
      this.#entries = this.#entries.filter(({ index }) => index > snapshot.lastIndex);
      this.#snapshot = snapshot;
    }
    for (const entry of entries) {
      const next = this.snapshotIndex + this.#entries.length + 1;
      assert(entry.index === next, `entry ${entry.index} is written where ${next} belongs`);
      this.#entries.push(entry);
    }
  }
}
