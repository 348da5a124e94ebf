/** The targets of one job that the control thread has assigned to this worker. Equal targets are scraped once. */

import type { Target } from '../../collect/scrape/index.ts';
import {
  fromFlat,
  type Labels,
  LabelsBuilder,
  type LabelsFlat,
  metricNameLabel,
} from '../../lib/model/index.ts';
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

type Added = TargetsUpdate['added'][number];

/** The memory of a small target once it has been scraped: its actor, caches, connection and series. */
export const targetBytes: number = 32 * 1024;

/** While so many scrapes wait, and so many targets are still to be scraped once, further targets would only join the queue. */
const backlogMax = 500;

export class AssignedTargets {
  /** The running targets that have not been scraped yet, and so have not taken their memory. */
  unscraped = 0;
  /** The targets that there is no memory or time for, by ID. */
  readonly refused: Map<number, Added> = new Map();
  /** Since when there have been refused targets without a break. */
  refusedSinceMs: number | undefined;
  /** Not empty if the job has more targets than its `target_limit`: all of them then fail. */
  refusal = '';
  #pool: ScrapePool;
  readonly #isStored: (series: Labels) => boolean;
  /** The refused targets that may have been scraped before, by another node or before a restart. */
  readonly #unchecked = new Set<number>();
  readonly #byId = new Map<number, AssignedTarget>();
  readonly #byKey = new Map<TargetKey, readonly AssignedTarget[]>();

  constructor(pool: ScrapePool, isStored: (series: Labels) => boolean) {
    this.#pool = pool;
    this.#isStored = isStored;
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
    for (const target of added) {
      if (this.#byId.has(target.id)) continue;
      this.refused.set(target.id, target);
      this.#unchecked.add(target.id);
    }
    for (const id of removed) this.#dequeue(id);
    const changed = [...this.admit(added.length), ...removed.map((id) => this.#remove(id))].filter(
      (key) => key !== undefined,
    );
    if (refusal === this.refusal) return changed;
    this.refusal = refusal;
    return [...this.keys(), ...changed];
  }

  /** Takes up to so many of the refused targets, as far as the memory and the backlog allow. Returns their keys. */
  admit(countMax: number): TargetKey[] {
    if (Math.min(this.unscraped, this.#pool.admission.waiting()) > backlogMax) return [];
    const keys: (TargetKey | undefined)[] = [];
    const take = ({ id, labels, isLocal }: Added): void => {
      this.#dequeue(id);
      keys.push(this.#add(id, withSharedStrings(labels), isLocal));
    };
    const { admission } = this.#pool;
    const promisedBytes = (): number => (this.unscraped + keys.length) * targetBytes;
    for (const target of this.refused.values()) {
      if (keys.length === countMax || !admission.mayGrow(targetBytes, promisedBytes())) break;
      take(target);
    }
    // A target whose series are stored is not growth, so it may use the memory that new ones must leave.
    let checks = countMax - keys.length;
    for (const id of this.#unchecked) {
      if (checks-- === 0 || !admission.mayResume(targetBytes + promisedBytes())) break;
      const target = this.refused.get(id) as Added;
      if (this.#wasScraped(target)) take(target);
      else this.#unchecked.delete(id);
    }
    return keys.filter((key) => key !== undefined);
  }

  #dequeue(id: number): void {
    this.refused.delete(id);
    this.#unchecked.delete(id);
  }

  #wasScraped({ labels }: Added): boolean {
    const target = this.#pool.targetOf(fromFlat(labels));
    return (
      target !== undefined &&
      this.#isStored(new LabelsBuilder(target.publicLabels).set(metricNameLabel, 'up').labels())
    );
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
