/** Whether the targets of a cluster go on being scraped, and being seen, while its nodes are hurt. */
import type { Series } from './client.ts';

export interface Gap {
  readonly ms: number;
  /** Whose, and since when. */
  readonly text: string;
}

/** For how long answers of each node have lacked targets. */
export class TargetWatch {
  readonly #targets: number;
  /** Since when, by node. */
  readonly #short = new Map<string, number>();
  #longest: Gap = { ms: 0, text: '' };

  constructor(targets: number) {
    this.#targets = targets;
  }

  /** The longest so far. */
  get longest(): Gap {
    return this.#longest;
  }

  /** A node has given a result with so many targets. */
  saw(node: string, targets: number, nowMs: number): void {
    const sinceMs = this.#short.get(node) ?? nowMs;
    const ms = nowMs - sinceMs;
    const text = `at ${node} since ${new Date(sinceMs).toISOString()}`;
    if (ms > this.#longest.ms) this.#longest = { ms, text };
    if (targets < this.#targets) this.#short.set(node, sinceMs);
    else this.#short.delete(node);
  }

  /** The node is hurt: it counts again from its next answer on. */
  forget(node: string): void {
    this.#short.delete(node);
  }
}

/** The longest time between two neighbouring samples. */
export function longestGap(all: readonly Series[]): Gap {
  let longest = { ms: 0, text: '' };
  for (const { metric, values } of all) {
    for (const [i, [seconds]] of values.entries()) {
      const before = values[i - 1]?.[0] ?? seconds;
      const ms = Math.round((seconds - before) * 1000);
      const since = new Date(before * 1000).toISOString();
      if (ms > longest.ms) longest = { ms, text: `${metric['instance']} since ${since}` };
    }
  }
  return longest;
}
