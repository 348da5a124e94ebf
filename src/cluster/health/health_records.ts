/** The leader's decisions about sick nodes, which are one Raft entry. */
import type { ControlCommand, KeyedEntry } from '../control/commands.ts';
import type { ControlState } from '../control/control_state.ts';
import { unlimitedMs } from '../control/settings.ts';
import { type Finding, isFailing, isOneLink } from './diagnosis.ts';

/**
 * Why a sick node keeps its work. `needed`: a shard has too few other replicas. `load`: the symptom came with the work
 * of another node. `outnumbered`: demoted nodes must remain a minority. `divided`: no healthy node reaches all that it
 * reaches, or anything that it misses.
 */
export type Exemption = 'disabled' | 'needed' | 'load' | 'outnumbered' | 'divided';

export interface HealthRecord extends Finding {
  /** The record of a recovered node only makes its next probation longer. */
  readonly state: 'demoted' | 'recovered' | Exemption;
  /** For how long the node must be healthy to recover. */
  readonly probationMs: number;
  /** A demoted node that seems well is a follower again, once in each probation. */
  readonly trial?: 'running' | 'failed';
  /** Identifies the process that was sick. */
  readonly startedAtMs: number;
}

const key = 'health';
const none: readonly HealthRecord[] = [];
const parsed = new WeakMap<KeyedEntry, readonly HealthRecord[]>();

/** The same array until they change. */
export function healthRecords(state: Pick<ControlState, 'get'>): readonly HealthRecord[] {
  const entry = state.get('feature', key);
  if (entry === undefined) return none;
  if (!parsed.has(entry)) parsed.set(entry, JSON.parse(new TextDecoder().decode(entry.payload)));
  return parsed.get(entry) ?? none;
}

export function putHealthRecords(records: readonly HealthRecord[]): ControlCommand {
  const put = { key, payload: new TextEncoder().encode(JSON.stringify(records)), expiresAtMs: unlimitedMs };
  return { kind: 'updateEntries', updates: [{ space: 'feature', put }] };
}

export const demotedIn = (records: readonly HealthRecord[]): string[] =>
  records.filter(({ state }) => state === 'demoted').map(({ node }) => node);

/** The demoted nodes that count as down. One that only misses something outside the cluster stays an in-sync replica. */
export const excludedIn = (records: readonly HealthRecord[]): string[] =>
  demotedIn(records.filter(({ symptom, trial }) => symptom !== 'egress' && trial !== 'running'));

/** A leader must reach every member, so both ends of a slow link are unfit, even if neither can be demoted. */
export function unfitToLead(records: readonly HealthRecord[]): string[] {
  return records
    .filter(({ state }) => state === 'demoted' || state === 'needed')
    .flatMap((record) => [record.node, ...(isOneLink(record) ? record.peers : [])]);
}

/** The demoted nodes that would not respond to this node's reads. A node with a bad disk still reads from memory. */
export function unreachableFrom(self: string, records: readonly HealthRecord[]): string[] {
  const blocksReads = (record: HealthRecord): boolean =>
    isOneLink(record)
      ? record.peers.includes(self)
      : record.symptom !== 'wal' && record.symptom !== 'raftLog';
  return demotedIn(
    records.filter(
      (one) => one.trial !== 'running' && one.node !== self && isFailing(one) && blocksReads(one),
    ),
  );
}
