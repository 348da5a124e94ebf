/** Wires the measurements of this node, and second opinions on its work outside the cluster. */
import type { TargetAssigner } from '../../actors/index.ts';
import type { ClusterParts } from '../../cluster/index.ts';
import { callThread } from '../../lib/calls/index.ts';
import {
  HealthMonitor,
  SecondOpinions,
  type Suspect,
  suspectsOf,
  Trials,
  trialCall,
  type WorkByKind,
  workerTrialCall,
} from '../../services/health/index.ts';
import type { ClusterContext } from './context.ts';

const peersAskedMax = 4;

/** `outside` is the work of the control thread. */
export function wireHealth(context: ClusterContext, targets: TargetAssigner, outside: WorkByKind): void {
  const { cluster, calls, workers, clock, random } = context;
  const { nodeId, health } = cluster;
  calls.handle(trialCall, ({ kind, name }, { signal }) => {
    const own = outside[kind];
    if (own !== undefined) return own.reaches(name, signal);
    // Only this thread knows the targets of other nodes.
    const resolved = kind === 'scrape' ? targets.resolve(name) : name;
    const [worker] = workers.running;
    if (resolved === undefined || worker === undefined) return false;
    return callThread(worker, workerTrialCall, { kind, name: resolved }, { signal });
  });
  const trials = new Trials(nodeId, calls, clock);
  const opinions = new SecondOpinions({ nodeId, trials, clock, peers: () => peersToAsk(cluster) });
  /** A demoted node scrapes nothing, and the targets of its sample may go away. */
  const substitutes = (): Suspect[] => {
    const isOnProbation = health.isDemoted && health.servesClients && opinions.unreached.length === 0;
    const target = isOnProbation ? targets.anyTarget(random) : undefined;
    return target === undefined ? [] : [{ ...target, kind: 'scrape' }];
  };
  const monitor = new HealthMonitor({
    ...context,
    examine: (ofWorkers) => {
      const isJudged = health.isMeasured && workers.layout.workers > 0;
      opinions.round(isJudged ? [...ofWorkers, ...suspectsOf(outside), ...substitutes()] : []);
      return opinions.unreached;
    },
  });
  cluster.problems.watch(() => opinions.problems());
  context.onStop(() => {
    monitor.stop();
    trials.stop();
  });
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
