/**
 * Deletions without a number: those that a cluster of version 0.3 left in the Raft group for nodes that were down.
 * Each is applied once on this node, before the node reports its data.
 */
import { readFileSync, renameSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import type { ClusterParts } from '../../../cluster/index.ts';
import { type Clock, errorText, type Logger, type Timer } from '../../../lib/base/index.ts';
import type { Deletion } from '../../shards/index.ts';

const fileName = 'deletions.json';
const formatVersion = 1;
const retryMs = 2_000;
const decoder = new TextDecoder();

interface Parts {
  readonly cluster: ClusterParts<'events' | 'raft'>;
  /** Deletes locally. Rejects if that failed in part. */
  readonly perform: (deletion: Deletion) => Promise<void>;
  /** Called when no missed deletion is left. */
  readonly onCaughtUp: () => void;
  readonly dataPath: string;
  readonly clock: Clock;
  readonly log: Logger;
}

export class Deletions03 {
  readonly #parts: Parts;
  readonly #file: string;
  /** Keys of the deletions applied here, the latest last. */
  readonly #made: Set<string>;
  readonly #making = new Map<string, Promise<void>>();
  #isBehind = true;
  #retry: Timer | undefined;
  #unsubscribe: (() => void) | undefined;

  constructor(parts: Parts) {
    this.#parts = parts;
    this.#file = join(parts.dataPath, fileName);
    this.#made = new Set(readKeys(this.#file));
  }

  /** Whether the node may still have series that were deleted while it was down. It must not share data until then. */
  get isBehind(): boolean {
    return this.#isBehind;
  }

  /** Subscribes to the Raft group; must be the first subscriber. */
  start(): void {
    this.#unsubscribe = this.#parts.cluster.events.subscribe({
      onTable: () => this.#check(),
      onEntries: (space) => {
        if (space === 'deletion') this.#check();
      },
    });
  }

  stop(): void {
    this.#unsubscribe?.();
    this.#retry?.cancel();
  }

  /** Deletes locally, unless that was already done under this key. Rejects as `perform` does. */
  #makeOnce(key: string, deletion: Deletion): Promise<void> {
    if (this.#made.has(key)) return Promise.resolve();
    const making = this.#making.get(key) ?? this.#make(key, deletion);
    this.#making.set(key, making);
    return making;
  }

  async #make(key: string, deletion: Deletion): Promise<void> {
    try {
      await this.#parts.perform(deletion);
      this.#made.add(key);
      this.#write();
    } finally {
      this.#making.delete(key);
    }
  }

  #check(): void {
    this.#retry?.cancel();
    const missing = [...this.#parts.cluster.raft.keyed('deletion').entries()].filter(
      ({ key }) => !key.startsWith('#') && !this.#made.has(key),
    );
    const made = missing.map(({ key, payload }) => {
      const { deletion } = JSON.parse(decoder.decode(payload)) as { readonly deletion: Deletion };
      return this.#makeOnce(key, deletion);
    });
    if (made.length === 0) this.#setCaughtUp();
    else
      Promise.all(made).then(
        () => this.#setCaughtUp(),
        (error: unknown) => {
          this.#parts.log.warn({ err: errorText(error) }, 'Failed to apply missed deletions; retrying');
          this.#retry = this.#parts.clock.after(retryMs, () => this.#check());
        },
      );
  }

  #setCaughtUp(): void {
    if (!this.#isBehind) return;
    this.#isBehind = false;
    this.#parts.onCaughtUp();
  }

  #write(): void {
    const text = JSON.stringify({ formatVersion, made: [...this.#made] });
    writeFileSync(`${this.#file}.new`, text, { flush: true });
    renameSync(`${this.#file}.new`, this.#file);
  }
}

/** Empty if the file is missing or damaged: repeating a deletion does less harm than forgetting it. */
function readKeys(file: string): readonly string[] {
  try {
    return (JSON.parse(readFileSync(file, 'utf8')) as { readonly made: readonly string[] }).made;
  } catch {
    return [];
  }
}
