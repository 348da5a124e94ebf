/** The Raft entry with the cluster's retention time, which gives a shorter time the policy's grace period. */
import { neverMs, putJson, readJson } from '../../alerts/state/index.ts';
import type { Consensus, ControlCommand } from '../../cluster/index.ts';
import type { Problem } from '../../lib/base/index.ts';
import { formatDuration, type HistoryInForce } from '../../lib/model/index.ts';
import {
  type AgreedRetention,
  emptyPolicy,
  historyOf,
  shorteningEndMs,
  withRetention,
} from '../../storage/policy/index.ts';
import { policyInForce } from './policy_agreement.ts';

const key = 'retention';

/** Undefined in a cluster of agents, and until a node has committed its settings. */
export function agreedRetention(raft: Consensus): AgreedRetention | undefined {
  const entry = raft.keyed('feature').get(key);
  return entry && readJson<AgreedRetention>(entry);
}

/** The command that records the longest retention time of all nodes, unless that is recorded. */
export function retentionUpdate(raft: Consensus, timeMs: number, nowMs: number): ControlCommand | undefined {
  const agreed = agreedRetention(raft);
  if (agreed?.timeMs === timeMs) return undefined;
  const next = withRetention(agreed, timeMs, policyInForce(raft)?.policy ?? emptyPolicy, Math.floor(nowMs));
  return { kind: 'updateEntries', updates: [putJson('feature', key, next, neverMs)] };
}

/** The policy's rules, with the grace period of their last change or of a shorter retention time. */
export function historyInForce(raft: Consensus): HistoryInForce | undefined {
  const [inForce, shortening] = [policyInForce(raft), agreedRetention(raft)?.shortening];
  return (inForce ?? shortening) && historyOf(inForce ?? { policy: emptyPolicy }, shortening);
}

/** Names the samples that only the grace period keeps. `oldestMs` is the time of the cluster's oldest sample. */
export function shorteningProblems(raft: Consensus, oldestMs: number, nowMs: number): Problem[] {
  const agreed = agreedRetention(raft);
  if (agreed?.shortening === undefined) return [];
  const policy = policyInForce(raft)?.policy ?? emptyPolicy;
  const { formerMs } = agreed.shortening;
  const endMs = shorteningEndMs(agreed.shortening, policy);
  const beforeMs = endMs - agreed.timeMs;
  if (nowMs >= endMs || oldestMs >= nowMs - agreed.timeMs) return [];
  const [from, before, end] = [oldestMs, beforeMs, endMs].map((ms) => new Date(ms).toISOString());
  const former = formerMs >= Number.MAX_SAFE_INTEGER ? 'unlimited' : formatDuration(formerMs);
  const spared = policy.retention?.length ? ", except those that the policy's retention keeps" : '';
  const message =
    `The retention time was lowered from ${former} to ${formatDuration(agreed.timeMs)}, which hides older samples. ` +
    `At ${end}, or sooner if a disk is almost full, the samples from ${from} to ${before} will be deleted${spared}`;
  return [{ code: 'history_change_pending', severity: 'warning', message }];
}
