/** The problems that follow from the member list and the shard table. Every node derives them for itself. Pure. */

import { type HealthRecord, shardsMax } from '../../cluster/index.ts';
import type { Problem } from '../../lib/base/index.ts';
import { formatDuration } from '../../lib/model/index.ts';
import type { ClusterLayout, ClusterMemberView } from '../../server/api/index.ts';
import { healthProblem } from './health_problems.ts';

export interface ClusterFacts {
  readonly view: ClusterLayout;
  readonly nowMs: number;
  readonly sick?: readonly HealthRecord[];
  /** 0 unless the cluster is short of CPU. */
  readonly starvedNodes?: number;
  /** The shortage has lasted for five minutes. */
  readonly isShortageLasting?: boolean;
  /** Active members that gossip does not know: down for over a day, or since all nodes restarted. */
  readonly unseen?: readonly string[];
  /** For members that gossip does not know. */
  readonly maintenanceUntil?: (id: string) => string | undefined;
  /** Members with samples from a time without a quorum, which may belong to any shard. */
  readonly unlisted?: readonly string[];
  readonly awaitsPlacement?: (id: string) => boolean;
  /** Voters that have returned without their Raft logs. */
  readonly lostVoters?: readonly string[];
  /** Live members whose own problems could not be read. */
  readonly silent?: readonly string[];
  /** This node's workers. The other nodes are assumed to have the same. */
  readonly workers?: { readonly count: number; readonly ofShard: (shard: number) => number };
}

export interface ClusterProblem extends Problem {
  /** The member that the problem is about, if it is about one. */
  readonly member?: string;
}

/** A node that stopped cleanly counts as down after this time, which is longer than a restart. */
const stoppedMsMax = 3 * 60_000;

const absenceCodes: readonly Problem['code'][] = ['node_down', 'node_stopped', 'node_maintenance'];
/** With one of these, some data is unreachable, or this node's shard table may be out of date. */
const incompleteCodes: readonly Problem['code'][] = [
  'data_unavailable',
  'no_quorum',
  'no_leader',
  'node_demoted',
  'awaiting_bootstrap',
];

const isUp = ({ state }: ClusterMemberView): boolean => state === 'alive' || state === 'suspect';
const shardCount = (count: number): string => `${count} ${count === 1 ? 'shard' : 'shards'}`;

export function clusterProblems(facts: ClusterFacts): ClusterProblem[] {
  const { view, unseen = [] } = facts;
  const up = new Set(view.members.filter(isUp).map(({ id }) => id));
  const problems = [
    ...leadership(facts, up),
    ...(facts.sick ?? []).flatMap((record) => healthProblem(record) ?? []),
    ...unavailableData(facts, up),
    ...view.members.flatMap((member) => memberProblem(member, facts) ?? []),
    ...unseen.map((member): ClusterProblem => {
      const until = facts.maintenanceUntil?.(member);
      if (until !== undefined) return downForMaintenance(member, until);
      const message = `${member} is down: it is a member, but no running node knows its address`;
      return { code: 'node_down', severity: 'error', message, member };
    }),
    ...underReplicated(view, up),
    ...tooFewShards(facts),
  ];
  if (problems.some(({ code }) => incompleteCodes.includes(code))) return problems;
  return problems.map((one) =>
    absenceCodes.includes(one.code)
      ? { ...one, message: `${one.message}. Query results stay complete` }
      : one,
  );
}

function leadership(facts: ClusterFacts, up: ReadonlySet<string>): Problem[] {
  const { view } = facts;
  const error = (code: Problem['code'], message: string): Problem[] => [{ code, severity: 'error', message }];
  if (view.controlGroup === null)
    return error('awaiting_bootstrap', 'The cluster is waiting for more nodes to bootstrap');
  const isDemoted = view.members.some((one) => one.id === view.self && one.isDemoted);
  if (isDemoted && facts.sick?.some(({ node }) => node === view.self) !== true)
    return error(
      'node_demoted',
      `${view.self} is demoted, and cannot follow the leader. The other nodes have a quorum, and do its work`,
    );
  if (view.frozen) return error('no_quorum', noQuorum(facts, view.controlGroup.voters, up));
  if (view.leader === null) return error('no_leader', 'The cluster has no leader');
  return view.version === 0 ? error('awaiting_bootstrap', 'There is no shard table yet') : [];
}

function noQuorum(
  { view: { notifier }, lostVoters = [] }: ClusterFacts,
  voters: readonly string[],
  up: ReadonlySet<string>,
): string {
  const down = voters.filter((voter) => !up.has(voter) && !lostVoters.includes(voter));
  const names = Object.entries({ down, 'data lost': lostVoters })
    .filter(([, ids]) => ids.length > 0)
    .map(([why, ids]) => ` (${why}: ${ids.join(', ')})`);
  const count =
    voters.length === 0
      ? 'and this node does not know the voters'
      : `${voters.length - down.length - lostVoters.length} of ${voters.length} voters are up${names.join('')}`;
  const paging =
    notifier === null
      ? 'Notifications are on hold'
      : `${notifier} sends notifications; duplicates are possible`;
  return `No quorum, ${count}: shard placement and silences are frozen. ${paging}`;
}

function downForMaintenance(member: string, until: string): ClusterProblem {
  const message = `${member} is down for maintenance, and keeps its replicas until ${until.replace(/\.\d+/, '')}`;
  return { code: 'node_maintenance', severity: 'warning', message, member };
}

function memberProblem(one: ClusterMemberView, facts: ClusterFacts): ClusterProblem | undefined {
  const { id, state, status } = one;
  const problem = (code: Problem['code'], severity: Problem['severity'], text: string): ClusterProblem => ({
    code,
    severity,
    message: `${id} ${text}`,
    member: id,
  });
  if (status === 'drained' || status === 'forgotten') {
    if (isUp(one))
      return problem('node_drained', 'warning', `is ${status} but still running, with no shards`);
    return status === 'drained'
      ? problem('node_drained', 'warning', 'is drained and stopped, but still a member')
      : undefined;
  }
  // Clamped at zero, because clocks differ.
  const downMs = Math.max(0, Math.round((facts.nowMs - Date.parse(one.since)) / 1000)) * 1000;
  const ago = `${formatDuration(downMs)} ago`;
  if (one.isStarting === true)
    return problem('node_starting', 'warning', `is replaying its WAL; it was started ${ago}`);
  if (!isUp(one) && one.maintenanceUntil !== undefined) return downForMaintenance(id, one.maintenanceUntil);
  if (state === 'dead') return problem('node_down', 'error', `is down: it stopped responding ${ago}`);
  if (state === 'left') {
    return downMs < stoppedMsMax
      ? problem('node_stopped', 'warning', `was stopped ${ago}`)
      : problem('node_down', 'error', `is down: it was stopped ${ago} and has not returned`);
  }
  if (state === 'suspect') return problem('node_unresponsive', 'warning', 'does not respond to probes');
  if (one.role === 'node' && !facts.view.frozen && facts.awaitsPlacement?.(id) === true)
    return problem(
      'node_starting',
      'warning',
      'has joined, and gets shards once it has reported its capacity',
    );
  return facts.silent?.includes(id) === true
    ? problem('node_unresponsive', 'warning', 'did not report in time, so its own problems are unknown')
    : undefined;
}

/** Queries need one in-sync replica of each shard, and every node with a pending handoff. */
function unavailableData(
  { view, unlisted = [] }: ClusterFacts,
  running: ReadonlySet<string>,
): ClusterProblem[] {
  // A node that was restarted as a witness serves none of its data.
  const up = new Set(
    view.members.flatMap(({ id, role }) => (running.has(id) && role !== 'witness' ? id : [])),
  );
  const needed = view.shards.flatMap(({ owner, inSync, holders }) => {
    const replicas = [owner, ...inSync].filter((id) => id !== '');
    const handoffs = holders.filter((id) => id !== owner);
    const nodes = [...handoffs, ...unlisted, ...(replicas.some((id) => up.has(id)) ? [] : replicas)];
    return [...new Set(nodes)].filter((id) => !up.has(id));
  });
  return Array.from(
    Map.groupBy(needed, (id) => id),
    ([member, shards]) => ({
      code: 'data_unavailable',
      severity: 'error',
      message: `Query results are incomplete: ${member} ${running.has(member) ? 'runs with --cluster.role=witness' : 'is unreachable'}, and has samples of ${shardCount(shards.length)} that no running node may have`,
      member,
    }),
  );
}

function underReplicated(
  { shards, members, frozen, replicationFactor = 0 }: ClusterLayout,
  up: ReadonlySet<string>,
): Problem[] {
  const nodes = members.filter((one) => isUp(one) && one.role === 'node' && one.status === 'active').length;
  // The table lists no replica for which there is no room.
  const possible = frozen ? 0 : Math.min(replicationFactor, nodes);
  // A draining node's replica counts until its replacement has caught up.
  const lacking = shards.filter(({ owner, inSync, replicas }) => {
    const current = new Set([owner, ...inSync].filter((id) => up.has(id))).size;
    return current > 0 && current < Math.max(replicas.length, possible);
  }).length;
  if (lacking === 0) return [];
  const message = `${shardCount(lacking)} ${lacking === 1 ? 'is' : 'are'} under-replicated: fewer replicas are in sync than configured`;
  return [{ code: 'shards_under_replicated', severity: 'warning', message }];
}

function tooFewShards({ view: { members, shards }, workers }: ClusterFacts): Problem[] {
  if (workers === undefined || shards.length === 0) return [];
  const nodes = members.filter((one) => isUp(one) && one.role === 'node' && one.status === 'active').length;
  const total = nodes * workers.count;
  // With enough shards, idle workers belong to new nodes that are still receiving theirs.
  if (shards.length >= total || 2 * shards.length > shardsMax) return [];
  const idle = total - new Set(shards.map(({ owner, shard }) => `${owner}/${workers.ofShard(shard)}`)).size;
  const message = `The cluster has outgrown its ${shardCount(shards.length)}: ${idle} of its ${total} workers own none, so they scrape nothing`;
  return [{ code: 'too_few_shards', severity: 'warning', message }];
}
