/** Learns a selector for the series of a target whose labels `honor_labels` or metric relabeling can change. */
import type { Labels } from '../../lib/model/index.ts';
import { type Selector, selectorOf } from './writer.ts';

/** A label with more values is left out of the selector. */
const valuesMax = 32;
/** Without `job`, a selector could match every series of the cluster. Series of further jobs are not found. */
const jobsMax = 1_000;

/** The `job` labels of a target's series. Undefined if they are not all known. */
export function jobsOf({ selector }: { readonly selector: Selector }): readonly string[] | undefined {
  const jobs = selector.find(([name]) => name === 'job')?.[1];
  return jobs !== undefined && jobs.length <= jobsMax ? jobs : undefined;
}

export class TargetSelector {
  readonly #target: Labels;
  /** The values that series have in place of the target's, by label name. */
  readonly #others = new Map<string, Set<string>>();

  constructor(target: Labels) {
    this.#target = target;
  }

  /** Returns whether the selector has changed. */
  add(series: Labels): boolean {
    let hasChanged = false;
    for (const [name, own] of this.#target) {
      const value = series.get(name);
      if (value === own) continue;
      const values = this.#others.get(name) ?? new Set();
      if (values.has(value) || values.size > (name === 'job' ? jobsMax : valuesMax)) continue;
      this.#others.set(name, values.add(value));
      hasChanged = true;
    }
    return hasChanged;
  }

  get isShared(): boolean {
    return this.#others.has('job') || this.#others.has('instance');
  }

  get selector(): Selector {
    return selectorOf(this.#target).flatMap(([name, own]) => {
      const others = [...(this.#others.get(name) ?? [])].sort();
      return name !== 'job' && others.length > valuesMax ? [] : [[name, [...own, ...others]] as const];
    });
  }
}
