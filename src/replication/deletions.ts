/**
 * Deletions of series as one node makes them, each once. Those that somebody was too far away for are remembered by the control
 * group: a node makes up for them before it says what it has, or the deleted would come back with it.
 */
import { readFileSync, renameSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { type Clock, errorText, type Logger, type Timer } from '../base/index.ts';
import type { ClusterNode } from '../cluster/index.ts';
import type { StoreAction } from '../shards/index.ts';

export type Deletion = Omit<Extract<StoreAction, { type: 'delete' }>, 'type'>;

const fileName = 'deletions.json';
const formatVersion = 1;
const retryMs = 2_000;
/** Made here lately, of which the group may yet be told. */
const untoldMax = 100;
const encoder = new TextEncoder();
const decoder = new TextDecoder();

interface Parts {
  readonly cluster: Pick<ClusterNode, 'keyed' | 'propose' | 'subscribe'>;
  /** Deletes here. Rejects when not all of it could be done. */
  readonly perform: (deletion: Deletion) => Promise<void>;
  /** Nothing is behind any more. */
  readonly onLevel: () => void;
  readonly dataPath: string;
  readonly clock: Clock;
  readonly log: Logger;
}

export class Deletions {
  readonly #parts: Parts;
  readonly #file: string;
  /** Keys of those that were made here, the latest last. */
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

  /** Whether the node, since its start, may have what the group wants deleted: then it has to keep to itself. */
  get isBehind(): boolean {
    return this.#isBehind;
  }

  /** Follows the group; to be called before anybody else does. */
  start(): void {
    this.#unsubscribe = this.#parts.cluster.subscribe({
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

  /** Deletes here, unless that was done under this key. Rejects as `perform` does. */
  make(key: string, deletion: Deletion): Promise<void> {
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

  /** Has the group remember it until then, for those who have not made it. Rejects with ProposalError. */
  async record(key: string, deletion: Deletion, expiresAtMs: number): Promise<void> {
    const payload = encoder.encode(JSON.stringify({ version: formatVersion, deletion }));
    await this.#parts.cluster.propose({ kind: 'recordDeletion', entry: { key, payload, expiresAtMs } });
  }

  #check(): void {
    this.#retry?.cancel();
    const missing = [...this.#parts.cluster.keyed('deletion').entries()].filter(
      ({ key }) => !this.#made.has(key),
    );
    const made = missing.map(({ key, payload }) => {
      const { deletion } = JSON.parse(decoder.decode(payload)) as { readonly deletion: Deletion };
      return this.make(key, deletion);
    });
    if (made.length === 0) this.#setLevel();
    else
      Promise.all(made).then(
        () => this.#setLevel(),
        (error: unknown) => {
          this.#parts.log.warn({ err: errorText(error) }, 'Failed to apply missed deletions; retrying');
          this.#retry = this.#parts.clock.after(retryMs, () => this.#check());
        },
      );
  }

  #setLevel(): void {
    if (!this.#isBehind) return;
    this.#isBehind = false;
    this.#parts.onLevel();
  }

  /** Keys that the group has forgotten are not needed any more. */
  #write(): void {
    const group = this.#parts.cluster.keyed('deletion');
    const untold = [...this.#made].filter((key) => group.get(key) === undefined);
    for (const key of untold.slice(0, -untoldMax)) this.#made.delete(key);
    const text = JSON.stringify({ formatVersion, made: [...this.#made] });
    writeFileSync(`${this.#file}.new`, text, { flush: true });
    renameSync(`${this.#file}.new`, this.#file);
  }
}

/** None when there is no file, or it is damaged: to delete once more does less harm than to forget it. */
function readKeys(file: string): readonly string[] {
  try {
    return (JSON.parse(readFileSync(file, 'utf8')) as { readonly made: readonly string[] }).made;
  } catch {
    return [];
  }
}
