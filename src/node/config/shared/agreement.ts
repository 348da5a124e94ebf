/**
 * This node's part in the agreement on one kind of file. It commits a ballot with the digest of its own files, and
 * commits the decision when that digest wins.
 */
import { neverMs, putJson, readJson } from '../../../alerts/state/index.ts';
import {
  type ClusterParts,
  type ControlCommand,
  castsVote,
  type EntryUpdate,
  entryVersion,
  isLiving,
  type KeyedEntry,
  VoteProposer,
} from '../../../cluster/index.ts';
import type { Clock, Logger } from '../../../lib/base/index.ts';
import {
  type Ballot,
  type Decision,
  isOutage,
  nextDecision,
  numberOf,
  type Voter,
  winners,
} from './ballots.ts';

/** A rollout goes one machine at a time, so changed files are reported only if they wait longer for a majority. */
const rolloutMs = 60_000;
/** Nodes that reload together differ for a moment. */
const momentMs = 2_000;

export interface Subject {
  /** For the log. */
  readonly name: string;
  /** Of its keys in the Raft state. */
  readonly prefix: string;
  /** Nothing is committed while all nodes have files with this fingerprint. */
  readonly blank: string;
  /** Whether release 0.10.0 takes part. It reads a ballot as a digest, and decides by majority alone. */
  readonly isInPreviousRelease?: boolean;
  readonly digestOf: (fingerprint: string) => string;
  /** What the decision holds besides its digest. */
  readonly contents?: (nowMs: number) => object;
}

/** What an agreement keeps for the node's next start. */
export interface KeptVote {
  readonly fingerprint: string | undefined;
  readonly changedUnder: number | undefined;
  readonly inForce: Decision | undefined;
}

export interface AgreementDeps {
  readonly cluster: ClusterParts<'members' | 'nodeId' | 'raft' | 'shards'>;
  readonly clock: Clock;
  readonly log: Logger;
}

const parsed = new WeakMap<KeyedEntry, Ballot & Decision>();

function payloadOf(entry: KeyedEntry | undefined): (Ballot & Decision) | undefined {
  return (
    entry &&
    parsed.getOrInsertComputed(entry, () => {
      const value = readJson<string | Ballot>(entry);
      return typeof value === 'string' ? { digest: value } : value;
    })
  );
}

export class Agreement {
  readonly #subject: Subject;
  readonly #deps: AgreementDeps;
  readonly #proposer: VoteProposer;
  #fingerprint: string | undefined;
  #changedUnder: number | undefined;
  #inForce: Decision | undefined;
  /** Undefined from a read until its ballot, because a node that starts does not know yet which nodes are up. */
  #isInOutage: boolean | undefined;
  #compared = '';
  #comparedSinceMs = 0;
  #loggedDigest: string | undefined;

  constructor(subject: Subject, kept: KeptVote | undefined, deps: AgreementDeps) {
    this.#subject = subject;
    this.#deps = deps;
    this.#fingerprint = kept?.fingerprint;
    this.#changedUnder = kept?.changedUnder;
    this.#inForce = kept?.inForce;
    this.#proposer = new VoteProposer(() => this.#next(), {
      clock: deps.clock,
      log: deps.log,
      propose: (command) => deps.cluster.raft.propose(command),
    });
  }

  /** Until the node has caught up with the Raft group, this is the decision that it knew last. */
  get inForce(): Decision | undefined {
    if (this.#deps.cluster.shards.committed !== undefined) this.#inForce = payloadOf(this.#entry('in-force'));
    return this.#inForce;
  }

  /** The digest of this node's files. */
  get digest(): string {
    return this.#subject.digestOf(this.#fingerprint ?? this.#subject.blank);
  }

  /** Whether this node's files have changed since the last decision. */
  get isChanged(): boolean {
    return this.#changedUnder === numberOf(this.inForce);
  }

  /** Whether this node has files that are not in force. */
  get differs(): boolean {
    if (this.digest === '' || !this.#isOpen) return false;
    return this.digest !== (this.inForce?.digest ?? this.#subject.digestOf(this.#subject.blank));
  }

  /** Whether `differs` has lasted long enough to be reported. */
  get staysDifferent(): boolean {
    const toleranceMs = this.isChanged || this.inForce === undefined ? rolloutMs : momentMs;
    return this.differs && this.#deps.clock.monotonicMs() - this.#comparedSinceMs >= toleranceMs;
  }

  get isOnlyVoter(): boolean {
    const { members, nodeId } = this.#deps.cluster;
    const active = members.committed().filter(({ role, status }) => role === 'node' && status === 'active');
    return this.#canCommit && active.length === 1 && active[0]?.id === nodeId;
  }

  /** Whether this node's ballot is still to be committed. */
  get isVoting(): boolean {
    return this.#canCommit && !this.#deps.cluster.raft.lacksQuorum && this.#vote() !== undefined;
  }

  /** Whether a decision is still to be committed, by whichever node. */
  get isDeciding(): boolean {
    return this.#canCommit && !this.#deps.cluster.raft.lacksQuorum && this.#winners().length > 0;
  }

  get kept(): KeptVote {
    const { inForce } = this;
    return {
      fingerprint: this.#fingerprint,
      changedUnder: this.#changedUnder,
      inForce: inForce && { digest: inForce.digest, number: numberOf(inForce) },
    };
  }

  /** The active nodes that have not voted for this digest. */
  lacking(digest: string): string[] {
    return this.#voters().flatMap(({ id, ballot }) => (ballot?.digest === digest ? [] : id));
  }

  /** Call each time the node has read its files, and then `check`. */
  read(fingerprint: string): void {
    if (this.#fingerprint !== undefined && fingerprint !== this.#fingerprint)
      this.#changedUnder = numberOf(this.inForce);
    this.#fingerprint = fingerprint;
    this.#isInOutage = undefined;
  }

  /** Call when this node's files or the cluster have changed. */
  check(): void {
    const digest = this.inForce?.digest;
    if (digest !== this.#loggedDigest && digest !== undefined)
      this.#deps.log.info({ digest }, `The ${this.#subject.name} is in force`);
    this.#loggedDigest = digest;
    const compared = `${this.digest} ${digest} ${this.#isOpen}`;
    if (compared !== this.#compared) this.#comparedSinceMs = this.#deps.clock.monotonicMs();
    this.#compared = compared;
    this.#proposer.check();
  }

  stop(): void {
    this.#proposer.stop();
  }

  get #isUpgraded(): boolean {
    return this.#deps.cluster.members.hasVersion('0.11');
  }

  get #isOpen(): boolean {
    return this.#isUpgraded || this.#subject.isInPreviousRelease === true;
  }

  /** Under a provisional table the ballots may be uncommitted or out of date. */
  get #canCommit(): boolean {
    const { shards } = this.#deps.cluster;
    return this.#isOpen && shards.committed !== undefined && !shards.isProvisional;
  }

  #entry(key: string): KeyedEntry | undefined {
    return this.#deps.cluster.raft.keyed('policy').get(this.#subject.prefix + key);
  }

  #voters(): Voter[] {
    const { members } = this.#deps.cluster;
    return members.committed().flatMap(({ id, role, status }) => {
      const ballot = payloadOf(this.#entry(`node/${id}`));
      if (role !== 'node' || status !== 'active' || ballot?.digest === '') return [];
      return { id, ballot, isUp: isLiving(members.get(id)?.state ?? 'dead') };
    });
  }

  #winners(): string[] {
    const { inForce } = this;
    return winners(this.#voters(), this.#isUpgraded ? inForce : inForce && { digest: inForce.digest });
  }

  /** The update that this node's ballot still needs, if any. */
  #vote(): EntryUpdate | undefined {
    const { members, nodeId } = this.#deps.cluster;
    const { prefix, blank } = this.#subject;
    if (!castsVote(members.committed(), nodeId)) return undefined;
    const isUnused = (): boolean =>
      this.inForce === undefined && members.committed().every(({ id }) => !this.#entry(`node/${id}`));
    if (this.#fingerprint === blank && isUnused()) return undefined;
    const { digest } = this;
    const isChange = this.#isUpgraded && this.isChanged;
    this.#isInOutage ??= isOutage(this.#voters());
    const ballot: Ballot = { digest, changedUnder: this.#changedUnder, isInOutage: this.#isInOutage };
    const cast = payloadOf(this.#entry(`node/${nodeId}`));
    if (isChange ? JSON.stringify(cast) === JSON.stringify(ballot) : cast?.digest === digest)
      return undefined;
    return putJson('policy', `${prefix}node/${nodeId}`, isChange ? ballot : digest, neverMs);
  }

  #next(): ControlCommand | undefined {
    if (!this.#canCommit) return undefined;
    const { prefix, contents } = this.#subject;
    const vote = this.#vote();
    if (vote !== undefined) {
      const forgotten = this.#deps.cluster.members
        .committed()
        .filter(({ id, status }) => status === 'forgotten' && this.#entry(`node/${id}`) !== undefined)
        .map(({ id }): EntryUpdate => ({ space: 'policy', remove: `${prefix}node/${id}` }));
      return { kind: 'updateEntries', updates: [vote, ...forgotten] };
    }
    const { members, nodeId } = this.#deps.cluster;
    if (!castsVote(members.committed(), nodeId) || !this.#winners().includes(this.digest)) return undefined;
    const nowMs = Math.floor(this.#deps.clock.nowMs());
    const decision = { ...contents?.(nowMs), ...nextDecision(this.digest, this.inForce) };
    // Every node of the majority proposes this, and a late proposal must not undo the next decision.
    return {
      kind: 'updateEntryIf',
      update: putJson('policy', `${prefix}in-force`, decision, neverMs),
      expected: entryVersion(this.#entry('in-force')),
    };
  }
}
