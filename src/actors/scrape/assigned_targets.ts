/** The targets of one job that the control thread has assigned to this worker. Equal targets are scraped once. */

import type { Target } from '../../collect/scrape/index.ts';
import { fromFlat, type LabelsFlat } from '../../lib/model/index.ts';
import { withSharedStrings } from '../shared_strings.ts';
import type { TargetsUpdate } from '../worker/messages.ts';
import type { ScrapePool } from './scrape_pool.ts';

/** The hash of a target's labels after relabeling. */
export type TargetKey = bigint;

export interface AssignedTarget {
  readonly discovered: LabelsFlat;
  readonly isLocal: boolean;
  /** Undefined if a reload has dropped it, until the control thread removes it. */
  readonly target: Target | undefined;
}

export class AssignedTargets {
  /** Not empty if the job has more targets than its `target_limit`: all of them then fail. */
  refusal = '';
  #pool: ScrapePool;
  readonly #byId = new Map<number, AssignedTarget>();
  readonly #byKey = new Map<TargetKey, readonly AssignedTarget[]>();

  constructor(pool: ScrapePool) {
    this.#pool = pool;
  }

  get pool(): ScrapePool {
    return this.#pool;
  }

  keys(): Iterable<TargetKey> {
    return this.#byKey.keys();
  }

  get(key: TargetKey): AssignedTarget | undefined {
    return this.#byKey.get(key)?.at(-1);
  }

  /** Relabels all targets by another configuration. */
  setPool(pool: ScrapePool): void {
    this.#pool = pool;
    this.#byKey.clear();
    for (const [id, { discovered, isLocal }] of this.#byId) this.#add(id, discovered, isLocal);
  }

  /** Returns the keys of the targets that have changed. */
  apply({ added, removed, refusal }: TargetsUpdate): TargetKey[] {
    const changed = [
      ...added.map(({ id, labels, isLocal }) =>
        this.#byId.has(id) ? undefined : this.#add(id, withSharedStrings(labels), isLocal),
      ),
      ...removed.map((id) => this.#remove(id)),
    ].filter((key) => key !== undefined);
    if (refusal === this.refusal) return changed;
    this.refusal = refusal;
    return [...this.keys(), ...changed];
  }

  #add(id: number, discovered: LabelsFlat, isLocal: boolean): TargetKey | undefined {
    const assigned = { discovered, isLocal, target: this.#pool.targetOf(fromFlat(discovered)) };
    this.#byId.set(id, assigned);
    const key = assigned.target?.labels.hash();
    if (key !== undefined) this.#byKey.set(key, (this.#byKey.get(key) ?? []).concat(assigned));
    return key;
  }

  #remove(id: number): TargetKey | undefined {
    const assigned = this.#byId.get(id);
    this.#byId.delete(id);
    const key = assigned?.target?.labels.hash();
    if (key === undefined) return undefined;
    const left = this.#byKey.get(key)?.filter((other) => other !== assigned) ?? [];
    if (left.length > 0) this.#byKey.set(key, left);
    else this.#byKey.delete(key);
    return key;
  }
}
