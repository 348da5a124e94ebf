/** What users store through an API, such as rule groups: JSON documents in the Raft state, one entry each. */
import {
  type Consensus,
  type DocumentSpace,
  type EntryUpdate,
  entryVersion,
  type KeyedEntry,
  spaceLimits,
} from '../../cluster/index.ts';
import { CodedError } from '../../lib/base/index.ts';
import { consumerOf, type Ownership } from './owners.ts';

const deadlineMs = 5_000;

export interface DocumentKind<Stored> {
  readonly space: DocumentSpace;
  /** For messages, such as "rule groups". */
  readonly plural: string;
  /**
   * The size limit of one stored document. It is at most 512 KiB, so that a document fits into a Raft message beside
   * other entries.
   */
  readonly bytesMax: number;
  readonly consumerLimits: { readonly entries: number; readonly bytes: number };
  keyOf(stored: Stored): string;
  /** What the document must remember of its owners when it gets another. */
  keptByTransfer?(stored: Stored): Partial<Stored>;
  /** For messages, such as `dashboard "shop"`. */
  nameOf(stored: Stored): string;
  /** Unique among the documents of one owner. */
  localNameOf(stored: Stored): string;
  ownershipOf(stored: Stored): Ownership;
}

interface Cluster {
  readonly raft: Pick<Consensus, 'keyed' | 'catchUp' | 'propose'>;
}

const bytesOf = (entries: readonly KeyedEntry[]): number =>
  entries.reduce((sum, { key, payload }) => sum + key.length + payload.length, 0);

export class DocumentStore<Stored extends object> {
  readonly kind: DocumentKind<Stored>;
  readonly #cluster: Cluster;
  readonly #parsed = new WeakMap<KeyedEntry, Stored>();
  /** Proposed by this node, and counted against the limits already. */
  readonly #pending = new Set<KeyedEntry>();

  constructor(kind: DocumentKind<Stored>, cluster: Cluster) {
    this.kind = kind;
    this.#cluster = cluster;
  }

  /** Each document keeps its object identity until it changes. */
  all(): Stored[] {
    return this.#entries().map((entry) => this.#read(entry));
  }

  get(key: string): Stored | undefined {
    const entry = this.#entry(key);
    return entry && this.#read(entry);
  }

  /** The stored document with the same key. */
  replacedBy(stored: Stored): Stored | undefined {
    return this.get(this.kind.keyOf(stored));
  }

  /** The version of the stored document with the same key. Empty if there is none. */
  versionOf(stored: Stored): string {
    return entryVersion(this.#entry(this.kind.keyOf(stored)));
  }

  /** Resolves once this node has every acknowledged change. Rejects with CodedError `unavailable`. */
  async catchUp(): Promise<void> {
    if (await this.#cluster.raft.catchUp(deadlineMs)) return;
    throw new CodedError(
      'unavailable',
      `the cluster has no quorum, so ${this.kind.plural} cannot be read or changed`,
    );
  }

  /**
   * Rejects with CodedError `bad_data` at a limit, `unavailable` during an upgrade, `precondition_failed` if the
   * document's version is not `expected`, or with ProposalError.
   */
  put(stored: Stored, expected?: string): Promise<void> {
    return this.putAll([stored], expected);
  }

  /** As `put`, in one command. With `expected`, which is the first one's version, the others follow in a second. */
  async putAll(documents: readonly Stored[], expected?: string): Promise<void> {
    const { space } = this.kind;
    const changes = documents
      .map((stored, at) => {
        const put = {
          key: this.kind.keyOf(stored),
          payload: new TextEncoder().encode(JSON.stringify(stored)),
          expiresAtMs: Number.MAX_SAFE_INTEGER,
        };
        return { stored, put, before: this.#entry(put.key), isChecked: at === 0 && expected !== undefined };
      })
      // Clients send unchanged documents again and again.
      .filter(({ before, put }) => before === undefined || Buffer.compare(before.payload, put.payload) !== 0);
    try {
      for (const { stored, put, before, isChecked } of changes) {
        if (isChecked && entryVersion(before) !== expected) throw this.#conflict(stored);
        this.#checkLimits(put);
        this.#pending.add(put);
      }
      for (const [isChecked, part] of Map.groupBy(changes, (change) => change.isChecked)) {
        await this.#commit(
          part.map(({ put }) => ({ space, put })),
          isChecked ? expected : undefined,
        );
        if (part.some(({ put, before }) => this.#entry(put.key) === before))
          throw this.#overLimit('the cluster', spaceLimits[space]);
        const lost = part.find(
          ({ stored, put }) => isChecked && this.versionOf(stored) !== entryVersion(put),
        );
        if (lost !== undefined) throw this.#conflict(lost.stored);
      }
    } finally {
      for (const { put } of changes) this.#pending.delete(put);
    }
  }

  /** Adds a validated document of a backup, unless the cluster has one with its key. */
  async restore(stored: Stored): Promise<'added' | 'present'> {
    if (this.replacedBy(stored) !== undefined) return 'present';
    await this.put(stored);
    return 'added';
  }

  /** `expected` is the first one's version, as for `putAll`. */
  async remove(documents: readonly Stored[], expected?: string): Promise<void> {
    const checked = expected === undefined ? undefined : documents[0];
    if (checked && this.versionOf(checked) !== expected) throw this.#conflict(checked);
    await this.#commit(
      documents.map((stored) => ({ space: this.kind.space, remove: this.kind.keyOf(stored) })),
      expected,
    );
    if (checked && this.versionOf(checked) !== '') throw this.#conflict(checked);
    if (checked && documents.length > 1) await this.remove(documents.slice(1));
  }

  #entry(key: string): KeyedEntry | undefined {
    return this.#cluster.raft.keyed(this.kind.space).get(key);
  }

  #entries(): KeyedEntry[] {
    return [...this.#cluster.raft.keyed(this.kind.space).entries()];
  }

  #read(entry: KeyedEntry): Stored {
    const stored = this.#parsed.get(entry) ?? (JSON.parse(new TextDecoder().decode(entry.payload)) as Stored);
    this.#parsed.set(entry, stored);
    return stored;
  }

  #checkLimits(put: KeyedEntry): void {
    const { bytesMax, consumerLimits, ownershipOf, nameOf } = this.kind;
    if (put.payload.length > bytesMax)
      throw new CodedError(
        'bad_data',
        `${nameOf(this.#read(put))} takes ${put.payload.length} bytes, and the limit is ${bytesMax}; make it smaller`,
      );
    const consumer = consumerOf(ownershipOf(this.#read(put)));
    const held = [...this.#entries(), ...this.#pending].filter(
      (entry) => consumerOf(ownershipOf(this.#read(entry))) === consumer,
    );
    const after = [...new Map([...held, put].map((entry) => [entry.key, entry])).values()];
    // Concurrent requests on several nodes can exceed the limit together. Their documents must stay editable.
    const hasTooMany = after.length > consumerLimits.entries && !held.some(({ key }) => key === put.key);
    if (hasTooMany || bytesOf(after) > Math.max(consumerLimits.bytes, bytesOf(held)))
      throw this.#overLimit(consumer ?? 'unrestricted editors', consumerLimits);
  }

  #overLimit(whose: string, { entries, bytes = 0 }: { entries: number; bytes?: number }): CodedError {
    const { plural } = this.kind;
    const limit = `${entries} ${plural.split(' ').at(-1)} or ${bytes / 2 ** 20} MiB`;
    return new CodedError(
      'bad_data',
      `the ${plural} of ${whose} would exceed the limit of ${limit}; delete some first`,
    );
  }

  #conflict(stored: Stored): CodedError {
    return new CodedError(
      'precondition_failed',
      `${this.kind.nameOf(stored)} was changed by another request; repeat your change on its current version`,
    );
  }

  async #commit(updates: readonly EntryUpdate[], expected: string | undefined): Promise<void> {
    const [update] = updates;
    await this.#cluster.raft.propose(
      update !== undefined && expected !== undefined
        ? { kind: 'updateEntryIf', update, expected }
        : { kind: 'updateEntries', updates },
      deadlineMs,
    );
  }
}
