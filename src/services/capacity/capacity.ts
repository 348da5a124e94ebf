/** Gathers the inputs of the verdict about capacity, for the API, the status and the metric. */
import {
  type ClusterParts,
  committedSettings,
  diskOf,
  idleBytes,
  isLiving,
  largestSetting,
  limitsOf,
  Scenario,
  type SizeReport,
  type SizeReports,
  sizeReportsIn,
  sumOf,
} from '../../cluster/index.ts';
import {
  type Clock,
  CodedError,
  delay,
  Gauge,
  inSlices,
  type Logger,
  Pace,
  type Problem,
  type Registry,
  type Steps,
} from '../../lib/base/index.ts';
import { type Calls, type ControlCall, controlCall } from '../../lib/calls/index.ts';
import type { CapacityView, NodeCapacityView, NodeLoadView } from '../../server/api/index.ts';
import { assess, zoneLoss } from './assessment.ts';
import { secondsUntilFull } from './disk_forecast.ts';
import { MemberEvents } from './member_events.ts';
import { usableCores } from './pinned_work.ts';
import { afterwardsText, capacityProblems, verdictTexts } from './texts.ts';

/** Null if the node cannot measure now. */
export const sizeReportCall: ControlCall<void, SizeReport | null> = controlCall('sizeReport');

/** For each shard, how long the status may be out of date. That bounds its share of the control thread's time. */
const reuseMsPerShard = 10;
/** A status that takes more steps, as in a large cluster, is completed in the background, and shown from then on. */
const statusStepsMax = 8;

export interface WhatIf {
  readonly add: number;
  readonly without: readonly string[];
}

interface Deps {
  readonly cluster: ClusterParts<'events' | 'members' | 'nodeId' | 'problems' | 'raft' | 'shards'>;
  readonly calls: Pick<Calls, 'node'>;
  /** The replication factor until the members have committed theirs. */
  readonly copies: number;
  /** `keptMs` is the age at which blocks leave the disk. */
  readonly retention: () => { readonly keptMs: number };
  readonly clock: Clock;
  readonly log: Logger;
  readonly registry: Registry;
}

interface Status {
  readonly problems: readonly Problem[];
  readonly nodesNeeded?: number;
  /** The reports from which the disk use was forecast. Absent with too little history. */
  readonly forecastFrom?: SizeReports;
}

export class Capacity {
  readonly stop: () => void;
  readonly #deps: Deps;
  readonly #events: MemberEvents;
  #status: Status = { problems: [] };
  #isOutdated = true;
  #reusedUntilMs = Number.NEGATIVE_INFINITY;
  readonly #stopped = new AbortController();
  /** Settles when the last computation has ended. */
  #turn: Promise<unknown> = Promise.resolve();

  constructor(deps: Deps) {
    const { cluster, clock, registry } = deps;
    this.#deps = deps;
    this.#events = new MemberEvents(clock);
    const outdate = (): void => {
      this.#isOutdated = true;
    };
    const unsubscribe = cluster.events.subscribe({
      onTable: outdate,
      onEntries: (space) => space === 'size' && outdate(),
      onMembers: (members) => {
        this.#events.observe(members);
        outdate();
      },
    });
    this.stop = () => {
      unsubscribe();
      this.#stopped.abort(new CodedError('unavailable', 'the node is stopping'));
    };
    cluster.problems.watch(() => this.#currentStatus().problems);
    const gauge: Gauge = new Gauge({
      name: 'torchring_cluster_nodes_needed',
      help: 'Nodes that the present load needs, with room for the replicas of a lost one. NaN until the nodes have reported their sizes.',
      registers: [registry],
      collect: () => gauge.set(this.#currentStatus().nodesNeeded ?? Number.NaN),
    });
  }

  /** The time until this node's disk is full, by the same forecast as `view`. */
  get diskSecondsUntilFull(): number | null {
    const { cluster, retention } = this.#deps;
    const reports = this.#currentStatus().forecastFrom;
    const own = reports?.get(cluster.nodeId);
    return reports && own ? secondsUntilFull(own, [...reports.values()], retention().keptMs) : null;
  }

  /** Rejects with CodedError: `bad_data` for an impossible change, `unavailable` if no node has reported. */
  async view(whatIf: WhatIf): Promise<CapacityView> {
    const now = this.#scenario(await this.#freshReports());
    if (now === undefined) throw new CodedError('unavailable', 'no node has reported its size yet');
    const assessment = await this.#inTurn(assess(now));
    const changed = await this.#change(now, whatIf, assessment.nodesNeeded);
    const ofZone = await this.#inTurn(zoneLoss(now));
    const { scarcest, series, moreSeries, nodesNeeded, nodeLoss, diskForecast, oversizedShards } = assessment;
    const absent = this.#active().flatMap(({ id }) => (now.ids.includes(id) ? [] : id));
    return {
      ...verdictTexts(
        now,
        assessment,
        ofZone,
        absent,
        now.ids.filter((id) => !this.#isUp(id)),
      ),
      ...{ scarcest, series, moreSeries, nodesNeeded, diskForecast, oversizedShards },
      nodeLoss: nodeLoss.outcome,
      zoneLoss: ofZone?.outcome ?? null,
      nodes: nodeViews(now, changed?.after),
      ...(changed && { change: changed.change }),
      events: this.#events.list,
    };
  }

  async #change(now: Scenario, { add, without }: WhatIf, nodesNeeded: number) {
    if (add === 0 && without.length === 0) return undefined;
    const members = this.#deps.cluster.members.committed().map(({ id }) => id);
    const unknown = without.find((id) => !members.includes(id));
    if (unknown !== undefined) throw new CodedError('bad_data', `the cluster has no member ${unknown}`);
    // These names cannot collide with a member's, because no node ID has a space.
    const changed = now.withNodes(
      Array.from({ length: add }, (_, i) => `new ${i + 1}`),
      without,
    );
    if (changed.ids.length === 0) throw new CodedError('bad_data', 'no node would be left');
    const { after, moves } = await this.#inTurn(changed.settled());
    const bytesToMove = Math.round(sumOf(moves, (shard) => now.sizes.shard(shard).transferBytes));
    return {
      after,
      change: {
        replicasToMove: moves.length,
        bytesToMove,
        replicasWithoutRoom: after.missingReplicas.length,
        summary: afterwardsText(after, nodesNeeded),
      },
    };
  }

  /** Raft runs on this thread, so computations run in slices, and one at a time however many requests there are. */
  #inTurn<T>(steps: Steps<T>): Promise<T> {
    const { clock } = this.#deps;
    const result = this.#turn
      .then(() => delay(clock, 1))
      .then(() => inSlices(steps, new Pace(clock, this.#stopped.signal)));
    this.#turn = result.catch(() => undefined);
    return result;
  }

  #committedReports(): SizeReports {
    return sizeReportsIn(this.#deps.cluster.raft.keyed('size').entries());
  }

  async #freshReports(): Promise<SizeReports> {
    const reports = new Map(this.#committedReports());
    const refresh = async (id: string): Promise<void> => {
      const report = await this.#deps.calls.node(id, sizeReportCall, undefined).catch(() => null);
      if (report !== null) reports.set(id, report);
    };
    await Promise.all(this.#active().flatMap(({ id }) => (this.#isUp(id) ? refresh(id) : [])));
    return reports;
  }

  #active(): { readonly id: string; readonly zone: string }[] {
    return this.#deps.cluster.members
      .committed()
      .filter(({ role, status }) => role === 'node' && status === 'active');
  }

  #isUp(id: string): boolean {
    return isLiving(this.#deps.cluster.members.get(id)?.state ?? 'dead');
  }

  /** A node that is down counts until it is replaced, so that a restart does not change the verdict. */
  #scenario(reports: SizeReports): Scenario | undefined {
    const { members, raft, shards } = this.#deps.cluster;
    const table = shards.committed;
    const hosts = new Set(table?.shards.flatMap(({ replicas }) => replicas));
    const nodes = this.#active().filter(({ id }) => reports.has(id) && (hosts.has(id) || this.#isUp(id)));
    if (table === undefined || nodes.length === 0) return undefined;
    const settings = committedSettings(members.committed(), (key) => raft.keyed('feature').get(key));
    return new Scenario({
      table,
      nodes,
      reports,
      copies: largestSetting(settings.values(), 'copies') || this.#deps.copies,
    });
  }

  #currentStatus(): Status {
    const nowMs = this.#deps.clock.monotonicMs();
    if (!this.#isOutdated || nowMs < this.#reusedUntilMs) return this.#status;
    this.#isOutdated = false;
    const reports = this.#committedReports();
    if (this.#active().some(({ id }) => this.#isUp(id) && !reports.has(id))) return this.#status;
    const scenario = this.#scenario(reports);
    if (scenario === undefined) return this.#status;
    const steps = this.#updateStatus(scenario);
    this.#reusedUntilMs = nowMs + reuseMsPerShard * scenario.facts.table.shards.length;
    for (let count = 0; count < statusStepsMax; count++) if (steps.next().done) return this.#status;
    this.#inTurn(steps).catch((error: unknown) => {
      if (!this.#stopped.signal.aborted)
        this.#deps.log.error(
          { err: error },
          'Failed to assess the capacity; the status keeps the last verdict',
        );
    });
    return this.#status;
  }

  *#updateStatus(scenario: Scenario): Steps<void> {
    const assessment = yield* assess(scenario);
    // The leader may be about to place the missing replicas.
    const unplaced = scenario.missingReplicas.length > 0 ? (yield* scenario.placed()).missingReplicas : [];
    // A burst raises no warning before it has lasted, and ends none either.
    const isBurst = scenario.ids.some((id) => this.#isUp(id) && scenario.report(id).memory.isRising);
    const isPremature = ({ code }: Problem): boolean =>
      isBurst &&
      code === 'memory_headroom_low' &&
      !this.#status.problems.some((shown) => shown.code === code);
    this.#status = {
      problems: capacityProblems(scenario, assessment, unplaced).filter((problem) => !isPremature(problem)),
      nodesNeeded: assessment.nodesNeeded,
      ...(assessment.diskForecast && {
        forecastFrom: new Map(scenario.ids.map((id) => [id, scenario.report(id)])),
      }),
    };
  }
}

function nodeViews(now: Scenario, after: Scenario | undefined): NodeCapacityView[] {
  const zones = new Map(
    [...now.facts.nodes, ...(after?.facts.nodes ?? [])].map(({ id, zone }) => [id, zone]),
  );
  return Array.from(zones, ([node, zone]) => {
    const load = loadOf(now, node);
    return {
      node,
      zone,
      now: load && {
        ...load,
        cpuCores: now.report(node).cpu.used,
        cpuLimitCores: usableCores(now.report(node), now.reports),
      },
      ...(after && { after: loadOf(after, node) }),
    };
  });
}

function loadOf(scenario: Scenario, node: string): NodeLoadView | null {
  if (!scenario.ids.includes(node)) return null;
  const { reports } = scenario;
  const { replicas, series, memory, disk } = scenario.use(node);
  return {
    replicas,
    series: Math.round(series),
    memoryBytes: Math.round(idleBytes + memory),
    memoryLimitBytes: Math.round(limitsOf(scenario.report(node), reports).memory),
    diskBytes: Math.round(disk),
    diskLimitBytes: Math.round(diskOf(scenario.report(node), reports).capacity),
  };
}
