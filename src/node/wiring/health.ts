/** Wires the measurements of this node, and second opinions on its work outside the cluster. */

import { detourProblems, detoursCall, findTargetCall, type TargetAssigner } from '../../actors/index.ts';
import type { ClusterParts } from '../../cluster/index.ts';
import { type Problem, repeat } from '../../lib/base/index.ts';
import { callThread } from '../../lib/calls/index.ts';
import {
  HealthMonitor,
  SecondOpinions,
  suspectsOf,
  Trials,
  trialCall,
  type WorkByKind,
  workerTrialCall,
} from '../../services/health/index.ts';
import type { ClusterContext } from './context.ts';

const peersAskedMax = 4;
const detourReportMs = 5_000;

/** `outside` is the work of the control thread. */
export function wireHealth(context: ClusterContext, targets: TargetAssigner, outside: WorkByKind): void {
  const { cluster, calls, workers, clock } = context;
  const { nodeId, health } = cluster;
  calls.handle(trialCall, ({ kind, name }, { signal }) => {
    const own = outside[kind];
    if (own !== undefined) return own.reaches(name, signal);
    const [worker] = workers.running;
    if (worker === undefined) return false;
    return callThread(worker, workerTrialCall, { kind, name }, { signal });
  });
  const trials = new Trials(nodeId, calls, clock);
  const opinions = new SecondOpinions({ nodeId, trials, clock, peers: () => peersToAsk(cluster) });
  const monitor = new HealthMonitor({
    ...context,
    examine: (ofWorkers) => {
      const isJudged = health.isMeasured && workers.layout.workers > 0;
      const suspects = isJudged ? [...ofWorkers, ...suspectsOf(outside)] : [];
      opinions.round(suspects);
      return { unreached: opinions.unreached, isExamining: suspects.length > 0 };
    },
  });
  cluster.problems.watch(() => [...health.problems(), ...opinions.problems()]);
  context.onStop(() => {
    monitor.stop();
    trials.stop();
  });
  wireDetours(context, targets);
}

function wireDetours({ cluster, calls, clock, onStop }: ClusterContext, targets: TargetAssigner): void {
  calls.handle(findTargetCall, (name) => targets.find(name));
  let problems: Problem[] = [];
  const timer = repeat(clock, detourReportMs, async () => {
    if (cluster.members.all().length < 2 && problems.length === 0) return;
    const reports = await calls.here(detoursCall, undefined).catch(() => undefined);
    if (reports !== undefined) problems = detourProblems(cluster.nodeId, reports);
  });
  cluster.problems.watch(() => problems);
  onStop(() => timer.cancel());
}

/** Some sick nodes, which may be the only ones to reach a destination, and otherwise healthy ones that follow this node by name. */
function peersToAsk(cluster: ClusterParts<'nodeId' | 'members' | 'health'>): string[] {
  const { nodeId, health } = cluster;
  const ids = cluster.members
    .all()
    .flatMap(({ state, meta }) => (state === 'alive' && meta.role === 'node' ? meta.id : []))
    .sort();
  const peers = [...ids.filter((id) => id > nodeId), ...ids.filter((id) => id < nodeId)];
  const sick = peers.filter((id) => health.records.some(({ node }) => node === id));
  const healthy = peers.filter((id) => !sick.includes(id));
  return [...new Set([...healthy.slice(0, peersAskedMax / 2), ...sick, ...healthy])].slice(0, peersAskedMax);
}
