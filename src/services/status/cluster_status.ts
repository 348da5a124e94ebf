/** Gathers the inputs of the verdict, for `/api/v1/cluster` and for the status metrics. */

import { problemsCall } from '../../actors/index.ts';
import type { ClusterParts } from '../../cluster/index.ts';
import type { Clock, Problem } from '../../lib/base/index.ts';
import type { Calls } from '../../lib/calls/index.ts';
import type { ClusterLayout, ClusterOverview, Verdict } from '../../server/api/index.ts';
import { movesCall } from '../../storage/replication/index.ts';
import { type StoreLayout, workerOfShard } from '../../storage/shards/index.ts';
import { clusterView, type KnownCluster, maintenanceUntil } from './cluster_view.ts';
import { withProgress } from './movements.ts';
import { prometheusFilesCall } from './prometheus_files.ts';
import { awaitsPlacement } from './unplaced.ts';
import { verdictOf } from './verdict.ts';

/** How long to wait to catch up with the leader before this node's own state is returned. */
const catchUpMs = 1_000;
/**
 * A node waits for its workers for half of a call's deadline. The first call is short, so that a hung node delays the
 * status by only a second. But on a shared core, a garbage collection can pause a healthy worker for up to a second.
 * So a node that responds without a worker is asked again, with this deadline.
 */
const pausedWorkerDeadlineMs = 4_000;

/** The nodes' own problems. A node that has not responded in time has undefined. */
type Reported = ReadonlyMap<string, readonly Problem[] | undefined>;

interface Deps {
  readonly name: string;
  readonly cluster: KnownCluster & ClusterParts<'raft' | 'recovery'>;
  readonly calls: Pick<Calls, 'node' | 'all'>;
  readonly notifier: () => string | undefined;
  readonly takeover?: () => ClusterOverview['takeover'];
  readonly layout: StoreLayout;
  readonly clock: Clock;
}

export class ClusterStatus {
  readonly #deps: Deps;

  constructor(deps: Deps) {
    this.#deps = deps;
  }

  /** Includes the problems of all live nodes. */
  async view(): Promise<ClusterOverview> {
    const { cluster, calls } = this.#deps;
    // Makes a change just made through another node visible here. That needs a leader.
    if (!cluster.raft.lacksQuorum && cluster.raft.leader() !== undefined)
      await cluster.raft.catchUp(catchUpMs);
    const state = this.#state();
    const senders = new Set(state.movements.filter(({ waiting }) => !waiting).map(({ from }) => from));
    const live = state.members.filter((member) => member.state === 'alive').map(({ id }) => id);
    const [moves, files, view] = await Promise.all([
      calls.all(movesCall, undefined, { nodes: [...senders] }),
      calls.all(prometheusFilesCall, undefined, { nodes: live }),
      this.#problemsOf(live).then((reported) => this.#judge(state, reported)),
    ]);
    const members = view.members.map((member) => {
      const prometheusBytes = files.results.find(({ node }) => node === member.id)?.bytes;
      return prometheusBytes ? { ...member, prometheusBytes } : member;
    });
    const movements = withProgress(state.movements, moves.results);
    return { ...view, members, movements, takeover: this.#deps.takeover?.() };
  }

  /** With this node's problems only. If every scrape asked every node, the cost would be quadratic. */
  async ownVerdict(): Promise<Verdict> {
    return this.#judge(this.#state(), await this.#problemsOf([this.#deps.cluster.nodeId])).verdict;
  }

  /** For a caller that has asked the nodes itself. */
  viewWith(reported: Reported): ClusterOverview {
    return { ...this.#judge(this.#state(), reported), takeover: this.#deps.takeover?.() };
  }

  /** The members in the format of HTTP service discovery. Peers may be unable to resolve the host name of `httpAddress`. */
  targets(): { readonly targets: readonly string[] }[] {
    return this.#state()
      .members.filter(({ status }) => status === 'active' || status === 'draining')
      .map(({ address, httpAddress }) => ({
        targets: [address.replace(/\d+$/, httpAddress.replace(/^.*:/, ''))],
      }));
  }

  #state(): ClusterLayout {
    const { name, cluster, notifier, clock } = this.#deps;
    return clusterView(name, cluster, notifier(), clock);
  }

  #judge(state: ClusterLayout, reported: Reported): ClusterOverview {
    const { cluster, layout, clock } = this.#deps;
    const known = new Set(state.members.map(({ id }) => id));
    const expected = cluster.members.committed().filter(({ status }) => status !== 'forgotten');
    const unlisted = cluster.members.all().filter((one) => cluster.members.hasUnlistedData(one));
    const problems = [...reported].flatMap(([node, own = []]) => {
      // Several workers of a node may report the same problem.
      const distinct = new Map(own.map((one) => [`${one.code}/${one.message}`, one]));
      return [...distinct.values()].map(({ code, severity, message }) => ({ node, code, severity, message }));
    });
    problems.sort((a, b) => Number(b.severity === 'error') - Number(a.severity === 'error'));
    const view = { ...state, problems };
    const verdict = verdictOf({
      view,
      nowMs: clock.nowMs(),
      sick: cluster.health.records,
      starvedNodes: cluster.health.starvedNodes,
      isShortageLasting: cluster.health.isShortageLasting,
      unseen: expected.filter(({ id, status }) => status !== 'drained' && !known.has(id)).map(({ id }) => id),
      unlisted: unlisted.map(({ meta }) => meta.id).filter((id) => expected.some((one) => one.id === id)),
      maintenanceUntil: (id) => maintenanceUntil(cluster, id, clock),
      awaitsPlacement: (id) => awaitsPlacement(cluster, id),
      lostVoters: cluster.recovery.lostVoters,
      silent: [...reported].flatMap(([node, own]) => (own === undefined ? node : [])),
      workers: { count: layout.workers, ofShard: (shard) => workerOfShard(shard, layout) },
    });
    return { ...view, verdict };
  }

  async #problemsOf(nodes: readonly string[]): Promise<Reported> {
    const ask = (node: string, deadlineMs: number): Promise<Problem[] | undefined> =>
      this.#deps.calls.node(node, problemsCall, undefined, { deadlineMs }).catch(() => undefined);
    const lists = nodes.map(async (node) => {
      const own = await ask(node, problemsCall.deadlineMs);
      const lacksWorker = own?.some(({ code }) => code === 'worker_unavailable');
      return [node, lacksWorker ? ((await ask(node, pausedWorkerDeadlineMs)) ?? own) : own] as const;
    });
    return new Map(await Promise.all(lists));
  }
}
