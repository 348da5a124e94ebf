/**
 * Puts a policy in force for the whole cluster at one point of the Raft log. Each node votes with the digest of its own
 * policy file. A node whose digest has the majority then commits the policy itself.
 */

import { neverMs, putJson, readJson } from '../../alerts/state/index.ts';
import {
  type ClusterParts,
  type Consensus,
  type ControlCommand,
  castsVote,
  type EntryUpdate,
  type KeyedEntry,
  majorityVote,
  VoteProposer,
} from '../../cluster/index.ts';
import { type Clock, CodedError, type Logger, type Problem } from '../../lib/base/index.ts';
import { digestOf } from '../../lib/config/index.ts';
import {
  type ChangedPolicy,
  changeTo,
  emptyPolicy,
  historyOf,
  isUndone,
  type Policy,
} from '../../storage/policy/index.ts';

const inForceKey = 'in-force';
const votePrefix = 'node/';
/** Nodes reload one after the other, so a difference is reported only when it lasts. */
const differenceToleranceMs = 60_000;

export interface PolicyInForce extends ChangedPolicy {
  readonly digest: string;
  /** When it was proposed. */
  readonly sinceMs: number;
}

type Cluster = ClusterParts<'events' | 'members' | 'nodeId' | 'raft' | 'shards'>;

const parsed = new WeakMap<KeyedEntry, PolicyInForce>();

/** The same object until it changes. Undefined in a cluster that has never agreed on a policy. */
export function policyInForce(raft: Consensus): PolicyInForce | undefined {
  const entry = raft.keyed('policy').get(inForceKey);
  if (entry !== undefined && !parsed.has(entry)) parsed.set(entry, readJson<PolicyInForce>(entry));
  return entry && parsed.get(entry);
}

/**
 * A section of the policy in force that changes how samples are stored. Throws CodedError `unavailable` while this node's
 * file has the section and the cluster has no policy yet, as just after the first start.
 */
export function agreedSection<Name extends keyof Policy>(
  name: Name,
  raft: Consensus | undefined,
  own: Policy,
): Policy[Name] | undefined {
  const inForce = raft && policyInForce(raft);
  if (inForce === undefined && own[name] !== undefined)
    throw new CodedError('unavailable', "the cluster has not agreed on this node's policy file yet");
  return inForce?.policy[name];
}

export class PolicyAgreement {
  readonly #cluster: Cluster;
  readonly #clock: Clock;
  readonly #log: Logger;
  readonly #unsubscribe: () => void;
  /** Undefined before the configuration is loaded, and after the stop. */
  #own: PolicyInForce | undefined;
  readonly #proposer: VoteProposer;
  #loggedDigest: string | undefined;

  constructor({ cluster, clock, log }: { cluster: Cluster; clock: Clock; log: Logger }) {
    this.#cluster = cluster;
    this.#clock = clock;
    this.#log = log;
    const next = (): ControlCommand | undefined => {
      const updates = this.#updates();
      return updates.length === 0 ? undefined : { kind: 'updateEntries', updates };
    };
    this.#proposer = new VoteProposer(next, {
      clock,
      log,
      propose: (command) => cluster.raft.propose(command),
    });
    const check = (): void => this.#check();
    const onEntries = (space: string): void => (space === 'policy' ? check() : undefined);
    this.#unsubscribe = cluster.events.subscribe({
      onEntries,
      onMembers: check,
      onTable: check,
      onLeader: check,
    });
  }

  /** The policy of this node's file. */
  configure(policy: Policy): void {
    const digest = digestOf(policy);
    if (digest !== this.#own?.digest) this.#own = { policy, digest, sinceMs: this.#clock.nowMs() };
    this.#check();
  }

  problems(): Problem[] {
    return [...this.#differingFile(), ...this.#pendingChange()];
  }

  #pendingChange(): Problem[] {
    const inForce = policyInForce(this.#cluster.raft);
    if (inForce === undefined) return [];
    const { graceEndMs } = historyOf(inForce);
    if (this.#clock.nowMs() >= graceEndMs) return [];
    const end = new Date(graceEndMs).toISOString();
    const message = isUndone(inForce)
      ? `The change of the policy is undone. Samples that are older than the restored retention may be removed from ${end} on`
      : `The policy's retention or downsampling has changed, and may remove stored samples from ${end} on`;
    return [{ code: 'history_change_pending', severity: 'warning', message }];
  }

  #differingFile(): Problem[] {
    const own = this.#own;
    const digest = policyInForce(this.#cluster.raft)?.digest ?? digestOf(emptyPolicy);
    if (own === undefined || own.digest === digest) return [];
    if (this.#clock.nowMs() - own.sinceMs < differenceToleranceMs) return [];
    const message = "This node's --policy.file is not the policy in force";
    return [{ code: 'policy_not_in_force', severity: 'warning', message }];
  }

  stop(): void {
    this.#own = undefined;
    this.#unsubscribe();
    this.#proposer.stop();
  }

  #check(): void {
    const digest = policyInForce(this.#cluster.raft)?.digest;
    if (digest !== this.#loggedDigest) this.#log.info({ digest }, 'The policy is in force');
    this.#loggedDigest = digest;
    this.#proposer.check();
  }

  #updates(): EntryUpdate[] {
    const cluster = this.#cluster;
    const own = this.#own;
    // Under a provisional table the votes may be uncommitted or out of date.
    if (own === undefined || cluster.shards.isProvisional) return [];
    const space = cluster.raft.keyed('policy');
    // A cluster in which no node has ever had a policy stores nothing.
    if (Object.keys(own.policy).length === 0 && [...space.entries()].length === 0) return [];
    const members = cluster.members.committed();
    if (!castsVote(members, cluster.nodeId)) return [];
    const voteOf = (id: string): string | undefined => {
      const entry = space.get(votePrefix + id);
      return entry && readJson<string>(entry);
    };
    if (voteOf(cluster.nodeId) !== own.digest)
      return [putJson('policy', votePrefix + cluster.nodeId, own.digest, neverMs)];

    if (majorityVote(members, voteOf) !== own.digest || policyInForce(cluster.raft)?.digest === own.digest)
      return [];
    const forgotten = members.filter(({ status }) => status === 'forgotten');
    const sinceMs = Math.floor(this.#clock.nowMs());
    const historyChange = changeTo(own.policy, policyInForce(cluster.raft), sinceMs);
    return [
      putJson('policy', inForceKey, { ...own, sinceMs, historyChange }, neverMs),
      ...forgotten.map(({ id }): EntryUpdate => ({ space: 'policy', remove: votePrefix + id })),
    ];
  }
}
