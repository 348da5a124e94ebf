/** The groups of the rules API in the Raft state, one entry each, and the limits on them. */
import {
  type Consensus,
  type EntryUpdate,
  entryVersion,
  type KeyedEntry,
  spaceLimits,
} from '../../cluster/index.ts';
import { CodedError } from '../../lib/base/index.ts';
import type { AccessEntry, RuleOwner } from '../../lib/model/index.ts';
import { apiFile, type GroupDefinition, ruleGroupKey } from '../rules/index.ts';
import { neverMs, readJson } from './replication.ts';

const space = 'ruleGroup';
const deadlineMs = 5_000;
const groupBytesMax = 256 * 1024;
const ownerLimits = { entries: 1_000, bytes: 2 * 1024 * 1024 };

/** Also the form in backups. */
export interface StoredGroup {
  readonly namespace: string;
  readonly group: GroupDefinition;
  /**
   * The owners, with their selectors at the time of saving. Those apply if an owner is removed from the
   * access file.
   */
  readonly owners?: readonly RuleOwner[] | undefined;
  /** The last editor of a group with `source_tenants`, whose present rights decide which of them it reads. */
  readonly savedBy?: readonly AccessEntry[] | undefined;
  /**
   * The policy's tenant label when the group was saved. It applies if the policy loses its tenants section.
   */
  readonly tenantLabel?: string | undefined;
}

/**
 * The consumer whose limits the group counts against. A restricted editor has one share, whichever tenants
 * they name.
 */
export const consumerOfGroup = ({ owners, group }: StoredGroup): string | undefined =>
  owners?.map(({ name }) => name).join(', ') ?? group.tenant;

const keyOf = ({ namespace, group }: StoredGroup): string =>
  ruleGroupKey(apiFile(group.tenant, namespace), group.name);

const parsed = new WeakMap<KeyedEntry, StoredGroup>();

function groupOf(entry: KeyedEntry): StoredGroup {
  const stored = parsed.get(entry) ?? readJson<StoredGroup>(entry);
  parsed.set(entry, stored);
  return stored;
}

const bytesOf = (entries: readonly KeyedEntry[]): number =>
  entries.reduce((sum, { key, payload }) => sum + key.length + payload.length, 0);

const refusal = (message: string): CodedError => new CodedError('bad_data', message);

function overLimit(whose: string, { entries, bytes = 0 }: typeof spaceLimits.ruleGroup): CodedError {
  return refusal(
    `the rule groups of ${whose} would exceed the limit of ${entries} groups or ${bytes >> 20} MiB; delete some first`,
  );
}

const conflict = ({ namespace, group }: StoredGroup): CodedError =>
  new CodedError(
    'precondition_failed',
    `group "${group.name}" in namespace "${namespace}" was changed by another request; repeat your change on its current version`,
  );

export class RuleGroupStore {
  readonly #raft: Consensus;
  /** Proposed by this node, and counted against the limits already. */
  readonly #pending = new Set<KeyedEntry>();

  constructor(raft: Consensus) {
    this.#raft = raft;
  }

  /** Each group keeps its object identity until it changes. */
  all(): StoredGroup[] {
    return Array.from(this.#raft.keyed(space).entries(), groupOf);
  }

  /** The stored group with the same tenant, namespace and name. */
  replacedBy(stored: StoredGroup): StoredGroup | undefined {
    const entry = this.#raft.keyed(space).get(keyOf(stored));
    return entry && groupOf(entry);
  }

  /** The version of the stored group with the same tenant, namespace and name. Empty if there is none. */
  versionOf(stored: StoredGroup): string {
    return entryVersion(this.#raft.keyed(space).get(keyOf(stored)));
  }

  /** Resolves once this node has every acknowledged change. Rejects with CodedError `unavailable`. */
  async catchUp(): Promise<void> {
    if (await this.#raft.catchUp(deadlineMs)) return;
    throw new CodedError(
      'unavailable',
      'the cluster has no quorum, so rule groups cannot be read or changed',
    );
  }

  /**
   * Rejects with CodedError `bad_data` at a limit, `precondition_failed` if the group's version is not `expected`, or
   * with ProposalError.
   */
  async put(stored: StoredGroup, expected?: string): Promise<void> {
    const put = {
      key: keyOf(stored),
      payload: new TextEncoder().encode(JSON.stringify(stored)),
      expiresAtMs: neverMs,
    };
    const current = (): KeyedEntry | undefined => this.#raft.keyed(space).get(put.key);
    const before = current();
    // Clients send unchanged groups again and again.
    if (before !== undefined && Buffer.compare(before.payload, put.payload) === 0) return;
    if (expected !== undefined && entryVersion(before) !== expected) throw conflict(stored);
    this.#checkLimits(put);
    this.#pending.add(put);
    await this.#commit([{ space, put }], expected).finally(() => this.#pending.delete(put));
    if (current() === before) throw overLimit('the cluster', spaceLimits[space]);
    if (expected !== undefined && entryVersion(current()) !== entryVersion(put)) throw conflict(stored);
  }

  /** `expected` is the version of a single group, as for `put`. */
  async remove(groups: readonly StoredGroup[], expected?: string): Promise<void> {
    const checked = expected === undefined ? undefined : groups[0];
    if (checked && this.versionOf(checked) !== expected) throw conflict(checked);
    await this.#commit(
      groups.map((stored) => ({ space, remove: keyOf(stored) })),
      expected,
    );
    if (checked && this.versionOf(checked) !== '') throw conflict(checked);
  }

  #checkLimits(put: KeyedEntry): void {
    if (put.payload.length > groupBytesMax)
      throw refusal(
        `the group takes ${put.payload.length} bytes, and the limit is ${groupBytesMax}; split it`,
      );
    const consumer = consumerOfGroup(groupOf(put));
    const held = [...this.#raft.keyed(space).entries(), ...this.#pending].filter(
      (entry) => consumerOfGroup(groupOf(entry)) === consumer,
    );
    const after = [...new Map([...held, put].map((entry) => [entry.key, entry])).values()];
    // Concurrent requests on several nodes can exceed the limit together. Their groups must stay editable.
    const hasTooMany = after.length > ownerLimits.entries && !held.some(({ key }) => key === put.key);
    if (hasTooMany || bytesOf(after) > Math.max(ownerLimits.bytes, bytesOf(held)))
      throw overLimit(consumer ?? 'unrestricted editors', ownerLimits);
  }

  async #commit(updates: readonly EntryUpdate[], expected: string | undefined): Promise<void> {
    const [update] = updates;
    await this.#raft.propose(
      update !== undefined && expected !== undefined
        ? { kind: 'updateEntryIf', update, expected }
        : { kind: 'updateEntries', updates },
      deadlineMs,
    );
  }
}
