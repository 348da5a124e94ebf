/**
 * Whether a replica has what the shard table credits it with. After a start it may not: its disk may be an older copy.
 * Pure, and without a clock, since only evidence ends the doubt. docs/design/replication.md has the rules.
 */
import type { ShardEntry, ShardTable } from './shard_table.ts';

export interface Verification {
  /**
   * `behind`: another replica has more, which the table does not show yet. `catchingUp`: it is out of sync, but a join that
   * was proposed for the former disk may still be committed.
   */
  readonly state: 'unverified' | 'behind' | 'catchingUp' | 'verified';
  /** The nodes that may have acknowledged samples which this replica lacks. */
  readonly peers: readonly string[];
  /** Those of them that have since lost their disk. */
  readonly emptied: readonly string[];
  /** The in-sync set when this replica was last in it. Each member has all that it had. */
  readonly equals: readonly string[];
  /** A handoff up to this epoch may have gone to the former disk. */
  readonly epoch: number;
}

/** `complete`: the other replica has nothing more, and is itself verified. `equal`: it has nothing more. */
export type Comparison = 'complete' | 'equal' | 'ahead';

export type Evidence =
  /** `formerTable`: one under which the node may have run after the end of its Raft log, before this start. */
  | { readonly type: 'formerTable' | 'table' }
  | { readonly type: 'compared'; readonly node: string; readonly result: Comparison }
  | { readonly type: 'diskLost' | 'gapRecorded'; readonly node: string }
  /** `synced`: the owner has completed a sync with this process. */
  | { readonly type: 'lossReported' | 'cleanStop' | 'synced' };

export type VerificationTask =
  | { readonly type: 'compare' | 'recordGap' | 'recordLastingGap'; readonly node: string }
  | { readonly type: 'reportLoss' | 'repeatHandoffs'; readonly node: '' };

export const verified: Verification = { state: 'verified', peers: [], emptied: [], equals: [], epoch: 0 };

/** Whether results from the replica need a warning. */
export const isInDoubt = ({ state }: Verification): boolean => state === 'unverified' || state === 'behind';

/** `entry` is that of the newest table. */
export function verify(
  known: Verification,
  self: string,
  entry: ShardEntry,
  evidence: Evidence,
): Verification {
  const { type } = evidence;
  if (known.state === 'verified' && type !== 'formerTable') return known;
  const next = withEvidence(known, self, entry, evidence);
  const mayJoin = entry.replicas.includes(self) && !entry.inSync.includes(self);
  return next.state === 'verified' && mayJoin && type !== 'synced' && type !== 'cleanStop'
    ? { ...next, state: 'catchingUp', epoch: type === 'formerTable' ? entry.epoch : known.epoch }
    : next;
}

function withEvidence(
  known: Verification,
  self: string,
  entry: ShardEntry,
  evidence: Evidence,
): Verification {
  switch (evidence.type) {
    case 'formerTable':
      return withFormerTable(known, self, entry);
    case 'table': {
      const { inSync, holders: pendingHandoffs } = entry;
      // Queries read one in-sync replica, and every node with a pending handoff.
      if (inSync.includes(self)) {
        const doubt = isInDoubt(known)
          ? known
          : { ...withFormerTable(known, self, entry), epoch: known.epoch };
        return without({ ...doubt, equals: inSync }, entry.epoch > doubt.epoch ? pendingHandoffs : []);
      }
      const isReplaced = except(known.equals, known.emptied).some((node) => inSync.includes(node));
      return pendingHandoffs.includes(self) && !isReplaced
        ? without(known, [...inSync, ...pendingHandoffs])
        : verified;
    }
    case 'synced':
      return isInDoubt(known) ? known : verified;
    case 'compared':
      if (!isInDoubt(known)) return known;
      if (known.state === 'behind' || evidence.result === 'ahead') return { ...known, state: 'behind' };
      return evidence.result === 'complete' ? verified : without(known, [evidence.node]);
    case 'diskLost':
      return known.peers.includes(evidence.node)
        ? { ...known, emptied: [...known.emptied, evidence.node] }
        : known;
    case 'gapRecorded':
      return without({ ...known, emptied: except(known.emptied, [evidence.node]) }, [evidence.node]);
    case 'lossReported':
      return isInDoubt(known) ? { ...known, state: 'unverified' } : known;
    case 'cleanStop':
      return known.state === 'behind' ? known : verified;
  }
}

/** What the node has to do for more evidence. */
export function tasksOf(
  { state, peers, emptied }: Verification,
  { inSync, holders: pendingHandoffs }: ShardEntry,
): VerificationTask[] {
  if (state === 'behind') return [{ type: 'reportLoss', node: '' }];
  const comparable = except(peers, emptied).filter((node) => inSync.includes(node));
  if (comparable.length > 0) return comparable.map((node) => ({ type: 'compare', node }));
  if (except(peers, emptied).some((node) => pendingHandoffs.includes(node)))
    return [{ type: 'repeatHandoffs', node: '' }];
  return peers.map((node) => ({ type: emptied.includes(node) ? 'recordLastingGap' : 'recordGap', node }));
}

/** The next table, in which a new epoch voids the handoffs of these shards that are still to be committed. */
export function withNewEpochs({ version, shards }: ShardTable, numbers: readonly number[]): ShardTable {
  const raised = new Set(numbers);
  return {
    version: version + 1,
    shards: shards.map((entry, shard) => (raised.has(shard) ? { ...entry, epoch: entry.epoch + 1 } : entry)),
  };
}

function withFormerTable(known: Verification, self: string, entry: ShardEntry): Verification {
  const { inSync, holders: pendingHandoffs } = entry;
  if (!inSync.includes(self)) return pendingHandoffs.includes(self) ? known : verified;
  const peers = except([...new Set([...known.peers, ...inSync, ...pendingHandoffs])], [self]);
  return peers.length === 0
    ? verified
    : {
        state: 'unverified',
        peers,
        emptied: except(known.emptied, inSync),
        equals: inSync,
        epoch: entry.epoch,
      };
}

/** The data of these nodes is accounted for. A new disk says nothing about the former one. */
function without(known: Verification, nodes: readonly string[]): Verification {
  const peers = except(known.peers, except(nodes, known.emptied));
  return peers.length === 0 ? verified : { ...known, peers };
}

const except = (nodes: readonly string[], others: readonly string[]): string[] =>
  nodes.filter((node) => !others.includes(node));
