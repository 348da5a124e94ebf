/** The policy that the nodes have agreed on (see src/node/config/shared). Its text is part of the Raft state. */

import { readJson } from '../../alerts/state/index.ts';
import type { Consensus, KeyedEntry } from '../../cluster/index.ts';
import { CodedError, type Problem } from '../../lib/base/index.ts';
import {
  type ChangedPolicy,
  changeTo,
  historyOf,
  isUndone,
  type Policy,
} from '../../storage/policy/index.ts';

const inForceKey = 'in-force';

export interface PolicyInForce extends ChangedPolicy {
  readonly digest: string;
  /** When it was proposed. */
  readonly sinceMs: number;
}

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

/** What is committed with the digest when `policy` takes effect. */
export function policyDecision(policy: Policy, raft: Consensus, sinceMs: number): object {
  return { policy, sinceMs, historyChange: changeTo(policy, policyInForce(raft), sinceMs) };
}

export function pendingPolicyChange(raft: Consensus, nowMs: number): Problem[] {
  const inForce = policyInForce(raft);
  if (inForce === undefined) return [];
  const { graceEndMs } = historyOf(inForce);
  if (nowMs >= graceEndMs) return [];
  const end = new Date(graceEndMs).toISOString();
  const message = isUndone(inForce)
    ? `The change of the policy is undone. Samples that are older than the restored retention may be removed from ${end} on`
    : `The policy's retention or downsampling has changed, and may remove stored samples from ${end} on`;
  return [{ code: 'history_change_pending', severity: 'warning', message }];
}
