/**
 * Plans the recovery from a quorum that is lost for good: whether it is safe, and the new Raft group's first state.
 * See docs/design/membership.md.
 */
import { ProposalError, proposalErrorCodes } from '../errors.ts';
import { generationOf, termsPerGeneration } from '../raft/generation.ts';
import { quorumOf } from '../raft/progress.ts';
import { nodeOf } from '../raft/raft_id.ts';
import type { Snapshot } from '../raft/types.ts';
import { provisionalTable } from '../ring/provisional.ts';
import type { ShardEntry, ShardTable } from '../ring/shard_table.ts';
import type { ControlState } from './control_state.ts';
import { changeGaps } from './gap_entries.ts';
import { forgetHandoffStarts } from './handoff_starts.ts';
import { withLostShards } from './lost_shards.ts';

/**
 * Each generation skips these amounts. They exceed what the old group can have used in entries that no
 * survivor has.
 */
const skipped = { indexes: 1_000_000_000, tableVersions: 1_000_000, epochs: 100 };
const generationStepMax = 64;

/** What a running node knows of its own Raft log. */
export interface LogReport {
  readonly nodeId: string;
  readonly raftId: string;
  /** Empty if the node knows no leader. */
  readonly leader: string;
  readonly term: number;
  readonly lastTerm: number;
  readonly lastIndex: number;
  /** Its data directory is new, so the samples that the table lists for it are lost. */
  readonly isFresh: boolean;
  /** It has a shard table to work by, and may own shards. */
  readonly canOwn: boolean;
}

export interface RecoveryPlan {
  /** The node whose log the new group continues. */
  readonly source: string;
  /** Members that run with a new data directory. */
  readonly emptied: readonly string[];
  /** Members that the operator has named; they are removed, and rejoin if they return. */
  readonly gone: readonly string[];
  /** Other members that did not respond; queries wait for their data. */
  readonly down: readonly string[];
  readonly shardCount: number;
  /** Shards with samples that only emptied or gone members had. */
  readonly lostShards: readonly number[];
}

const refusal = (why: string): ProposalError => new ProposalError(proposalErrorCodes.refused, why);

/** The report with the most complete log, by Raft's own order. Throws ProposalError if there is nothing to recover. */
export function mostCompleteLog(reports: readonly LogReport[]): LogReport {
  const leader = reports.find((report) => report.leader !== '')?.leader;
  if (leader !== undefined)
    throw refusal(`the cluster has a quorum and is led by ${leader}; there is nothing to recover`);
  const [best] = reports.toSorted(
    (a, b) => b.lastTerm - a.lastTerm || b.lastIndex - a.lastIndex || (a.nodeId < b.nodeId ? -1 : 1),
  );
  if (best !== undefined && best.lastIndex > 0) return best;
  throw refusal(noLogText);
}

const noLogText =
  'no running node has a Raft log with a shard table. Start a node that has kept its data directory. If there is none, stop all nodes, delete their control/ directories and start them again';

/** The voters that run under another Raft ID: they have lost their Raft logs, and their votes never return. */
export function lostVoters(
  voters: readonly string[],
  known: readonly { readonly nodeId: string; readonly raftId: string }[],
): string[] {
  const isLost = (voter: string): boolean =>
    known.some(({ nodeId, raftId }) => nodeId === nodeOf(voter) && raftId !== voter);
  return voters.filter(isLost).map(nodeOf).sort();
}

export interface RecoveryInput {
  /** The node with the most complete log. */
  readonly source: LogReport;
  /** The state by that whole log, committed or not. `planRecovery` turns it into the new group's state. */
  readonly state: ControlState;
  readonly voters: readonly string[];
  /** The reports of all nodes that responded. */
  readonly reports: readonly LogReport[];
  readonly gone: readonly string[];
  /** Members that have announced samples which the table does not list. */
  readonly unlisted: readonly string[];
  readonly nowMs: number;
}

/** Throws ProposalError while the old quorum could still exist. */
export function planRecovery(input: RecoveryInput): {
  readonly plan: RecoveryPlan;
  readonly snapshot: Snapshot;
} {
  const { source, state, reports } = input;
  const { table } = state;
  if (table === undefined) throw refusal(noLogText);
  const gone = checkedGone(input);
  checkQuorumIsLost(input, gone);
  const ids = state.members.filter(({ status }) => status !== 'forgotten').map(({ id }) => id);
  const emptied = ids.filter((id) => reports.some(({ nodeId, isFresh }) => nodeId === id && isFresh));
  const down = ids.filter((id) => !gone.includes(id) && !reports.some(({ nodeId }) => nodeId === id));
  const lost = new Set([...emptied, ...gone]);
  const isLost = (id: string): boolean => lost.has(id);
  const lostShards = table.shards.flatMap(({ inSync, holders }, shard) =>
    (inSync.length > 0 && inSync.every(isLost)) || holders.some(isLost) ? [shard] : [],
  );
  // Groups that were recovered separately from one log get different generations, so that one replaces the other.
  const step = 1 + (Math.max(0, ids.indexOf(source.nodeId)) % generationStepMax);
  const owners = reports.filter(({ canOwn }) => canOwn).map(({ nodeId }) => nodeId);
  const losses = changeGaps(state.entries('feature'), (gaps) =>
    withLostShards(gaps, table, { ...input, gone, emptied }),
  );
  if (losses !== undefined) state.apply(losses);
  state.apply(forgetHandoffStarts(ids));
  state.table = recoveredTable(table, { owners, lost, step });
  state.members = state.members.filter(({ id }) => !gone.includes(id));
  const generation = generationOf(Math.max(...reports.map(({ term }) => term))) + step;
  return {
    plan: { source: source.nodeId, emptied, gone, down, shardCount: table.shards.length, lostShards },
    snapshot: {
      lastIndex: Math.max(...reports.map(({ lastIndex }) => lastIndex)) + step * skipped.indexes,
      lastTerm: generation * termsPerGeneration,
      voters: [source.raftId],
      state: state.snapshot(),
    },
  };
}

/** Leaves out named members that already run with a new data directory. */
function checkedGone({ state, voters, reports, gone }: RecoveryInput): string[] {
  const known = new Set([...state.members.map(({ id }) => id), ...voters.map(nodeOf)]);
  return [...new Set(gone)].sort().filter((id) => {
    if (!known.has(id))
      throw refusal(`the cluster has no member ${id}; its members are ${[...known].join(', ')}`);
    const report = reports.find(({ nodeId }) => nodeId === id);
    if (report?.isFresh === false) throw refusal(`${id} is not gone: it is running with its data directory`);
    return report === undefined;
  });
}

function checkQuorumIsLost({ voters, reports }: RecoveryInput, gone: readonly string[]): void {
  const lost = [...lostVoters(voters, reports), ...gone];
  const left = voters.map(nodeOf).filter((id) => !lost.includes(id));
  if (left.length < quorumOf(voters.length)) return;
  const silent = left.filter((id) => !reports.some(({ nodeId }) => nodeId === id)).sort();
  if (left.length - silent.length >= quorumOf(voters.length))
    throw refusal(
      'enough voters are running for a quorum; check that they reach each other and can write to their disks',
    );
  throw refusal(
    `the old quorum could still exist, because these voters did not respond and may have their data: ${silent.join(', ')}. Start them again, or name those that will not return with --gone`,
  );
}

/** Every shard stays with the node that has been working on it without a quorum. */
function recoveredTable(
  table: ShardTable,
  { owners, lost, step }: { owners: readonly string[]; lost: ReadonlySet<string>; step: number },
): ShardTable {
  const provisional = provisionalTable(table, owners);
  const kept = (nodes: readonly string[]): string[] => [...new Set(nodes)].filter((id) => !lost.has(id));
  const shards = table.shards.map((entry, shard): ShardEntry => {
    const epoch = entry.epoch + step * skipped.epochs;
    const survivors = entry.inSync.filter((id) => owners.includes(id));
    // Without a complete replica, every other one may have a part of the data.
    const partial = kept([...entry.inSync, ...entry.holders, ...entry.replicas]);
    const owner = (owners.length > 0 ? provisional.shards[shard]?.owner : partial[0]) ?? '';
    if (owner === '') return { owner, epoch, replicas: [], inSync: [], holders: [] };
    if (!survivors.includes(owner))
      return {
        owner,
        epoch,
        replicas: [owner],
        inSync: [owner],
        holders: partial.filter((id) => id !== owner),
      };
    return {
      owner,
      epoch,
      replicas: kept([owner, ...entry.replicas]),
      inSync: survivors,
      holders: kept(entry.holders),
    };
  });
  return { ...table, version: table.version + step * skipped.tableVersions, shards };
}
