/** Derives the conditions of the built-in alerts from the status and from the nodes' readings. Pure. */
import type { Trend, WatchedMetric } from '../../../actors/index.ts';
import { isBalancingTo } from '../../../cluster/index.ts';
import type { ProblemCode } from '../../../lib/base/index.ts';
import { MatchType, scopeText } from '../../../lib/model/index.ts';
import type { ClusterOverview, StatusProblem } from '../../../server/api/index.ts';
import { churnBound } from '../../../storage/tsdb/index.ts';
import type { NearGroup } from '../../limits/index.ts';
import { isHealthCode } from '../health_problems.ts';
import { type BuiltinAlertName, builtinAlerts, type Condition } from './definitions.ts';
import { crashingNodes, type Starts } from './starts.ts';

const minuteMs = 60_000;
const descriptionLengthMax = 4_000;

export interface Facts {
  readonly view: ClusterOverview;
  /** The trends from all threads of the nodes that have responded. */
  readonly trends: ReadonlyMap<string, readonly Trend[]>;
  /** The owners of shards whose disks are full. */
  readonly fullOwners: readonly string[];
  readonly starts: Starts;
  readonly nearGroups?: readonly NearGroup[];
}

const metrics = {
  hasLeader: 'torchring_raft_has_leader',
  nodesNeeded: 'torchring_cluster_nodes_needed',
  memory: 'process_resident_memory_bytes',
  memoryLimit: 'torchring_memory_limit_bytes',
  crashes: 'torchring_thread_restarts_total',
  diskFree: 'torchring_tsdb_disk_free_bytes',
  compactionFailures: 'prometheus_tsdb_compactions_failed_total',
  bucketBacklog: 'torchring_bucket_pending_bytes',
  synced: 'torchring_replication_sync_bytes_total',
} as const;
const refusedSamples = [
  'torchring_remote_write_refused_samples_total',
  'torchring_tsdb_limited_samples_total',
  'prometheus_tsdb_out_of_order_samples_total',
  'prometheus_tsdb_too_old_samples_total',
  'prometheus_tsdb_out_of_bound_samples_total',
];
const ruleFailures = ['prometheus_rule_evaluation_failures_total', 'torchring_rule_evaluations_held_total'];
const notificationFailures = 'alertmanager_notifications_failed_total';

export const watchedMetrics: readonly WatchedMetric[] = [
  ...[...Object.values(metrics), ...refusedSamples, ...ruleFailures].map((name) => ({ name })),
  // A stop or a change of the leader cancels notifications, and the next leader sends them.
  { name: notificationFailures, by: 'integration', except: ['reason', 'contextCanceled'] },
];

/** These need no action, end by themselves, or follow from a flag that the operator chose. Missing replicas have their own alert. */
const quietWarnings: ReadonlySet<ProblemCode> = new Set([
  'shards_under_replicated',
  'split_in_progress',
  'storage_migrating',
  'takeover_running',
  'node_maintenance',
  'gap_recorded',
  'shadow_mode',
  'cluster_unauthenticated',
] as const);
/** An upgrade may rest for a day, while a team watches the new release. */
const upgradeWarnings: ReadonlySet<ProblemCode> = new Set(['upgrade_pending', 'version_held'] as const);
/** These last for as long as a rollout does. */
const rolloutProblems: ReadonlySet<ProblemCode> = new Set([
  'config_mismatch',
  'settings_mismatch',
  'shadow_mismatch',
  'previous_secret',
] as const);
/** Their reasons concern only disks. */
const diskCodes: ReadonlySet<ProblemCode> = new Set([
  'disk_full',
  'raft_log_unwritable',
  'split_stalled',
] as const);
/** A full disk causes many problems, and its alert lists them. */
const besideFullDisk: ReadonlySet<BuiltinAlertName> = new Set([
  'TorchringDiskFull',
  'TorchringNodeDown',
  'TorchringNoLeader',
] as const);

const noLeader = {
  name: 'TorchringNoLeader',
  summary: 'A Torchring node cannot reach a Raft leader.',
} as const;
const rulesFailing = {
  name: 'TorchringRulesFailing',
  summary: 'Rules fail or lack data, so their alerts cannot fire.',
} as const;

export function conditionsOf(facts: Facts): Condition[] {
  const { view, trends, fullOwners, starts } = facts;
  const all = [
    ...view.verdict.problems.flatMap((problem) =>
      (problem.nodes.length > 0 ? problem.nodes : ['']).flatMap((id) => ofProblem(problem, id, facts)),
    ),
    ...[...trends].flatMap(([node, own]) =>
      own
        .flatMap((trend) => ofTrend(trend, own, node, starts.episode) ?? [])
        .map((one) => ({ ...one, node })),
    ),
    ...ofLayout(facts),
    ...(facts.nearGroups ?? []).map(nearLimit),
    ...crashingNodes(starts).map(
      (member): Condition => ({
        name: 'TorchringNodeCrashing',
        labels: { member },
        summary: `Torchring node ${member} keeps crashing.`,
      }),
    ),
  ];
  if (fullOwners.length === 0) return all;
  return [
    diskFull(facts),
    ...all.map((one) => (besideFullDisk.has(one.name) ? one : { ...one, forMinutes: Infinity })),
  ];
}

/** The alert has the labels that all series of the group have, so that the team's own route receives it. */
function nearLimit({ selector, maxSeries, isChurn }: NearGroup): Condition {
  const own = selector.filter(
    ({ type, name, value }) =>
      type === MatchType.Equal && value !== '' && !/^(__.*|alertname|severity)$/.test(name),
  );
  const group = scopeText([selector]);
  return {
    name: 'TorchringSeriesLimitNear',
    labels: { selector: group, ...Object.fromEntries(own.map(({ name, value }) => [name, value])) },
    summary: isChurn
      ? `The series ${group} are replaced almost as fast as their limit of ${maxSeries} allows, or faster.`
      : `The series ${group} use 80% or more of their limit of ${maxSeries}.`,
    description:
      `New series are refused at the limit, or after ${churnBound.times} times as many were created in ${churnBound.minutes} minutes. ` +
      'The Usage page shows the largest metric. Drop series, or ask for a higher max_series.',
  };
}

/** A node's own reason may quote a tenant's rules, queries or labels, which the receiver may not be allowed to see. */
function descriptionOf({ scope, title, reason, remedy }: StatusProblem, isPublic = false): string {
  return scope === 'cluster' || isPublic
    ? `${reason}. ${remedy}`
    : `${title}; "torchring cluster status" shows the reason. ${remedy}`;
}

function diskFull({ view, fullOwners }: Facts): Condition {
  const errors = view.verdict.problems
    .filter(({ severity, code }) => severity === 'error' || code === 'split_stalled')
    .map(
      (problem) =>
        `${[problem.code, ...problem.nodes].join(' ')}: ${descriptionOf(problem, diskCodes.has(problem.code))}`,
    );
  return {
    name: 'TorchringDiskFull',
    summary: `The disk of ${fullOwners.join(', ')} is full or failing. Samples are lost, and no other alert can fire or resolve.`,
    description: errors.join('\n').slice(0, descriptionLengthMax),
  };
}

function ofProblem(problem: StatusProblem, id: string, { view, trends, starts }: Facts): Condition[] {
  const { code, scope, severity } = problem;
  const description = descriptionOf(problem);
  const common = { description, ...(scope === 'node' ? { node: id } : { episode: id }) };
  const own = ownAlertOf(problem, id);
  const ownAlerts = own === undefined ? [] : [{ ...common, ...own }];
  // An overload that is an error leaves targets unscraped, which a warning would understate.
  if (own !== undefined && !(code === 'overloaded' && severity === 'error')) return ownAlerts;
  const ofRollout = rolloutProblems.has(code) && {
    episode: starts.rollout,
    forMinutes: builtinAlerts.TorchringWarning.forMinutes,
  };
  if (severity === 'error') {
    // A node of 0.10 reports no trends, so its counter of failures is unknown.
    if (code === 'notifications_failing' && trends.get(id)?.length === 0)
      return [
        { ...common, name: 'TorchringNotificationsFailing', summary: 'Notifications fail.', forMinutes: 2 },
      ];
    const isSlowNode = view.verdict.problems.some((one) => isHealthCode(one.code));
    if (
      code === 'node_demoted' ||
      code === 'notifications_failing' ||
      (code === 'node_stalled' && isSlowNode)
    )
      return [];
    // The nodes that a shortage of CPU names change from one moment to the next.
    const about = code === 'cpu_short' ? '' : id;
    const labels = { code, [scope === 'node' ? 'instance' : 'member']: about };
    const summary = `Torchring reports ${code}${about && ` for node ${about}`}.`;
    return [
      ...ownAlerts,
      {
        ...common,
        name: 'TorchringError',
        labels,
        summary,
        episode: about,
        ...(code === 'shadow_mismatch' && ofRollout),
      },
    ];
  }
  if (quietWarnings.has(code)) return [];
  const warning: Condition = {
    ...common,
    name: 'TorchringWarning',
    labels: { code },
    summary: `Torchring reports ${code}.`,
    ...(upgradeWarnings.has(code) && { forMinutes: 24 * 60 }),
    ...ofRollout,
  };
  // A node that has just started takes a node that was stopped long ago for one that is restarting.
  return code === 'node_stopped'
    ? [warning, { ...common, ...nodeDown(id), forMinutes: Infinity }]
    : [warning];
}

const nodeDown = (member: string): Condition => ({
  name: 'TorchringNodeDown',
  labels: { code: 'node_down', member },
  summary: `Torchring node ${member} is down.`,
});

function ownAlertOf({ code }: StatusProblem, id: string): Condition | undefined {
  if (isHealthCode(code)) {
    const summary = `Torchring node ${id} has a slow disk, worker or network.`;
    return { name: 'TorchringNodeSlow', labels: { member: id }, summary };
  }
  switch (code) {
    case 'node_down':
      return nodeDown(id);
    case 'no_leader':
    case 'no_quorum':
      return noLeader;
    case 'rules_failing':
      return rulesFailing;
    case 'overloaded':
      return { name: 'TorchringOverloaded', labels: { code }, summary: 'Torchring is overloaded.' };
    case 'certificate_expiring': {
      const summary = `A certificate of Torchring node ${id} expires soon.`;
      return { name: 'TorchringCertificateExpiring', labels: { instance: id }, summary };
    }
    case 'reload_failed': {
      const summary = `Torchring node ${id} rejected its configuration, and cannot restart with it.`;
      return { name: 'TorchringReloadFailed', summary };
    }
    case 'bucket_unavailable': {
      const summary = `Torchring node ${id} cannot use the bucket. Queries of old data are incomplete.`;
      return { name: 'TorchringBucketUnavailable', summary };
    }
    default:
      return undefined;
  }
}

const grewWithin = ({ grewAgoMs = Infinity }: Trend, minutes: number): boolean =>
  grewAgoMs < minutes * minuteMs;

function ofTrend(trend: Trend, all: readonly Trend[], node: string, episode: string): Condition | undefined {
  const { name, of, value, hourAgo = 0, sixHoursAgo = value } = trend;
  const when = (holds: boolean, alert: BuiltinAlertName, summary: string): Condition | undefined =>
    holds ? { name: alert, labels: { instance: node }, summary } : undefined;
  if (ruleFailures.includes(name)) return grewWithin(trend, 5) ? { ...rulesFailing, episode } : undefined;
  if (refusedSamples.includes(name) && grewWithin(trend, 5))
    return {
      name: 'TorchringSamplesRefused',
      summary: 'Torchring keeps refusing samples.',
      episode,
    };
  if (name === notificationFailures && grewWithin(trend, 15)) {
    const summary = `Notifications through ${of} failed.`;
    return { name: 'TorchringNotificationsFailing', labels: { integration: of }, summary };
  }
  switch (name) {
    case metrics.crashes:
      return when(grewWithin(trend, 15), 'TorchringWorkerCrashed', `A shard worker of node ${node} crashed.`);
    case metrics.compactionFailures:
      return when(
        grewWithin(trend, 180),
        'TorchringCompactionFailing',
        `Node ${node} failed to write a block.`,
      );
    case metrics.memory: {
      const share = value / (all.find((one) => one.name === metrics.memoryLimit)?.value || Infinity);
      const summary = `Node ${node} uses ${Math.round(100 * share)}% of its memory limit.`;
      return when(share > 0.8, 'TorchringMemoryHigh', summary);
    }
    case metrics.diskFree: {
      // The WAL grows for hours before it is compressed, so the trend needs six hours of history.
      const isLow = value < 2 ** 30 || value < 4 * (sixHoursAgo - value);
      const summary = `The disk of node ${node} is almost full, or will be within a day.`;
      return when(isLow, 'TorchringDiskFillingUp', summary);
    }
    case metrics.bucketBacklog: {
      // The first upload of a long history may take days, but its backlog shrinks.
      const summary = `Old blocks on node ${node} are not moving to the bucket.`;
      return when(hourAgo > 0 && value >= hourAgo, 'TorchringBucketBacklog', summary);
    }
    default:
      return undefined;
  }
}

function ofLayout({ view, trends, starts }: Facts): Condition[] {
  const { members, shards, self, verdict, takeover } = view;
  const trendOf = (node: string, name: string) => trends.get(node)?.find((trend) => trend.name === name);
  const alive = members.filter(({ state }) => state === 'alive');
  const conditions: Condition[] = alive
    .filter(({ id, isDemoted }) => id !== self && !isDemoted && trendOf(id, metrics.hasLeader)?.value === 0)
    .map(({ id }) => ({ ...noLeader, description: `${id} has no contact with the leader.`, node: id }));

  // The operator has announced that a node is missing, or Prometheus still has the place of one.
  const isExpected =
    verdict.problems.some(({ code }) => code === 'node_maintenance') || takeover?.phase === 'following';
  const wait = isExpected ? { forMinutes: Infinity } : {};
  if (alive.length === 2) {
    const summary = 'Torchring runs on two nodes, and loses its quorum if either crashes.';
    conditions.push({
      name: 'TorchringTwoNodes',
      summary,
      episode: alive.map(({ id }) => id).join(),
      ...wait,
    });
  }
  const needed = trendOf(self, metrics.nodesNeeded)?.value ?? 0;
  if (needed > alive.filter(({ role }) => role === 'node').length) {
    const summary = `Torchring needs ${needed} nodes for its load. Run "torchring cluster capacity".`;
    conditions.push({ name: 'TorchringNeedsNodes', summary, node: self, episode: starts.episode, ...wait });
  }

  // A move keeps every shard fully replicated, and may take hours. Only a drain that has stopped is a fault.
  const isDrainStuck =
    members.some(({ status }) => status === 'draining') &&
    ![...trends.values()].flat().some((trend) => trend.name === metrics.synced && grewWithin(trend, 10));
  const late = shards.flatMap((entry) =>
    entry.replicas.filter(
      (id) => id !== entry.owner && !entry.inSync.includes(id) && (isDrainStuck || !isBalancingTo(entry, id)),
    ),
  );
  const summary = `Shard replicas that are not in sync: ${late.length}.`;
  for (const episode of new Set(late))
    conditions.push({ name: 'TorchringReplicasOutOfSync', summary, episode, ...wait });
  return conditions;
}
