/** Judges whether a cluster needs another node. Pure. */
import {
  bytesPerSeries,
  fillMax,
  memoryRoom,
  type Resource,
  resources,
  type Scenario,
  sumOf,
} from '../../cluster/index.ts';
import type { Steps } from '../../lib/base/index.ts';
import type { CapacityResource, CapacityView, LossOutcome } from '../../server/api/index.ts';
import { forecastDays } from './disk_forecast.ts';
import { usableCores } from './pinned_work.ts';

/** Below `telling`, idle work is too large a part of the CPU use to extrapolate it. */
const cpuShare = { telling: 0.25, max: 0.7 } as const;
/** A cluster with fewer nodes than this loses its quorum when one fails. */
const quorumNodes = 3;
/** Among so few nodes or zones, a lost replica has little choice, so one full node can prevent the rebuild of any other. */
const fewGroups = 5;
/** The disk forecast needs the history of this share of the series. */
const forecastCoverage = 0.8;

export interface Loss {
  readonly outcome: LossOutcome;
  /** The node or zone whose loss has that outcome. */
  readonly of: string;
  readonly lacking: Resource;
}

export interface Assessment
  extends Pick<
    CapacityView,
    'scarcest' | 'series' | 'moreSeries' | 'nodesNeeded' | 'diskForecast' | 'oversizedShards'
  > {
  readonly nodeLoss: Loss;
  /** The nodes that refuse work for lack of memory. */
  readonly fullNodes: readonly string[];
  /** The resource that sets `nodesNeeded`. */
  readonly neededFor: CapacityResource;
  /** Whether the CPU use is high enough to count towards `moreSeries`. */
  readonly countsCpu: boolean;
  /** Like `moreSeries`, but keeping room for the replicas of a lost node. */
  readonly moreSeriesWithHeadroom: number;
}

interface Supply {
  readonly resource: CapacityResource;
  /** What one replica of all shards takes. */
  readonly demand: number;
  /** What a further series would take. 0 if that is unknown. */
  readonly perSeries: number;
  /** What each node may use, in ascending order. */
  readonly ofNodes: readonly number[];
}

export function* assess(scenario: Scenario): Steps<Assessment> {
  const { ids, facts, sizes } = scenario;
  const copies = Math.min(facts.copies, ids.length);
  const series = Math.round(sumOf([...facts.table.shards.keys()], (shard) => sizes.shard(shard).series));
  const laterBytes = laterBytesOf(scenario, series);
  const supplies = suppliesOf(scenario, series, laterBytes);
  const nodeLoss = yield* worstLoss(scenario, new Map(ids.map((id) => [id, [id]])));
  const needs = supplies.map((supply) => ({
    resource: supply.resource,
    nodes: nodesFor(supply, facts.copies),
  }));
  if (nodeLoss.outcome === 'no_room') needs.push({ resource: nodeLoss.lacking, nodes: ids.length + 1 });
  const fullNodes = ids.filter((id) => scenario.report(id).memory.isFull);
  // A further node relieves the others only once there are more nodes than replicas.
  if (fullNodes.length > 0) needs.push({ resource: 'memory', nodes: Math.max(ids.length, facts.copies) + 1 });
  // The estimates count series alone, so they must not promise memory that something else has taken.
  const freeBytes = fullNodes.length > 0 ? 0 : sumOf(scenario.reports, (one) => memoryRoom('growth', one));
  const seriesInFreeBytes = freeBytes / copies / bytesPerSeries(facts.reports);
  const most = needs.reduce((a, b) => (b.nodes > a.nodes ? b : a));
  const moreSeries = (nodes: number): number => {
    const known = supplies.filter(({ perSeries }) => perSeries > 0);
    const counts = known.map(
      (one) => (roomIn(one.ofNodes.slice(0, nodes), copies) - one.demand) / one.perSeries,
    );
    return Math.floor(Number(Math.max(0, Math.min(seriesInFreeBytes, ...counts)).toPrecision(2)));
  };
  return {
    scarcest: scarcestOf(scenario),
    series,
    moreSeries: moreSeries(ids.length),
    moreSeriesWithHeadroom: nodeLoss.outcome === 'no_room' ? 0 : moreSeries(Math.max(copies, ids.length - 1)),
    countsCpu: supplies.some(({ resource, perSeries }) => resource === 'cpu' && perSeries > 0),
    nodesNeeded: most.nodes,
    neededFor: most.resource,
    nodeLoss,
    fullNodes,
    diskForecast:
      laterBytes === undefined ? null : { days: forecastDays, bytes: Math.round(laterBytes * copies) },
    oversizedShards: scenario.oversizedShards,
  };
}

/** Undefined without zones. */
export function* zoneLoss(scenario: Scenario): Steps<Loss | undefined> {
  const named = scenario.facts.nodes.filter(({ zone }) => zone !== '');
  if (named.length === 0) return undefined;
  const zones = Map.groupBy(named, ({ zone }) => zone);
  return yield* worstLoss(
    scenario,
    new Map(Array.from(zones, ([zone, nodes]) => [zone, nodes.map(({ id }) => id)])),
  );
}

/** Placing replicas takes time. Of many groups, only those with the most data and spare room are tried, by memory and by disk. */
function* worstLoss(scenario: Scenario, groups: ReadonlyMap<string, readonly string[]>): Steps<Loss> {
  const { ids, facts, sizes } = scenario;
  const groupOf = new Map([...groups].flatMap(([name, nodes]) => nodes.map((id) => [id, name] as const)));
  const lacking = scenario.tighterResource;
  for (const { replicas } of facts.table.shards) {
    const [of, ...others] = new Set(replicas.filter((id) => ids.includes(id)).map((id) => groupOf.get(id)));
    if (of !== undefined && others.length === 0) return { outcome: 'unavailable', of, lacking };
  }
  const largest = resources.map((resource) => {
    const size = (name: string): number =>
      sumOf(
        groups.get(name) ?? [],
        (id) => Math.max(0, sizes.node(id).spare[resource]) + scenario.use(id)[resource],
      );
    return [...groups.keys()].reduce((a, b) => (size(b) > size(a) ? b : a));
  });
  for (const of of groups.size <= fewGroups ? groups.keys() : new Set(largest)) {
    const rest = scenario.withNodes([], groups.get(of) ?? []);
    if (rest.ids.length < facts.copies) return { outcome: 'fewer_replicas', of, lacking };
    const { missingReplicas } = yield* rest.placed();
    if (missingReplicas.length > 0) return { outcome: 'no_room', of, lacking: rest.tighterResource };
  }
  return { outcome: 'rebuilt', of: largest[0] as string, lacking };
}

function scarcestOf(scenario: Scenario): CapacityView['scarcest'] {
  const { ids, sizes, reports } = scenario;
  const all = ids.flatMap((node): CapacityView['scarcest'][] => {
    const report = scenario.report(node);
    return [
      ...resources.map((resource) => ({
        resource,
        node,
        used: scenario.use(node)[resource] / sizes.node(node).capacity[resource],
      })),
      { resource: 'cpu', node, used: report.cpu.used / usableCores(report, reports) },
    ];
  });
  const most = all.reduce((a, b) => (b.used > a.used ? b : a));
  return { ...most, used: Math.min(1, most.used) };
}

/** For one replica of all shards. Shards without a history count like the others. */
function laterBytesOf({ reports, facts, sizes }: Scenario, series: number): number | undefined {
  const known = new Map<number, number>();
  for (const { shards } of reports.filter(({ shardCount }) => shardCount === facts.table.shards.length))
    for (const { shard, laterBytes, bytes } of shards)
      if (laterBytes !== undefined && bytes > 0)
        known.set(shard, Math.max(laterBytes, known.get(shard) ?? 0));
  const coverage = series === 0 ? 1 : sumOf([...known.keys()], (shard) => sizes.shard(shard).series) / series;
  const hasTooLittleHistory = known.size === 0 || coverage < forecastCoverage;
  return hasTooLittleHistory ? undefined : sumOf([...known.values()], Number) / coverage;
}

function suppliesOf(scenario: Scenario, series: number, laterBytes = 0): Supply[] {
  const { ids, facts, sizes, reports } = scenario;
  const total = (resource: Resource): number =>
    sumOf([...facts.table.shards.keys()], (shard) => sizes.shard(shard)[resource]);
  const ofNodes = (resource: Resource): number[] =>
    ids.map((id) => fillMax * sizes.node(id).capacity[resource]).sort((a, b) => a - b);
  // Data that is forecast to shrink needs its present room until then, but a further series costs what the forecast says.
  const disk = Math.max(total('disk'), laterBytes);
  const hasForecast = laterBytes > 0;
  const lastingBytes = hasForecast ? laterBytes : disk;
  const cores = reports.map((report) => usableCores(report, reports)).sort((a, b) => a - b);
  const usedCores = sumOf(reports, ({ cpu }) => cpu.used);
  const cpu = usedCores / Math.min(facts.copies, ids.length);
  const isCpuTelling = series > 0 && usedCores >= cpuShare.telling * sumOf(cores, Number);
  return [
    {
      resource: 'memory',
      demand: total('memory'),
      perSeries: bytesPerSeries(facts.reports),
      ofNodes: ofNodes('memory'),
    },
    {
      resource: 'disk',
      demand: disk,
      perSeries: series > 0 ? lastingBytes / series : 0,
      ofNodes: ofNodes('disk'),
    },
    {
      resource: 'cpu',
      demand: cpu,
      perSeries: isCpuTelling ? cpu / series : 0,
      ofNodes: cores.map((count) => count * cpuShare.max),
    },
  ];
}

/** The most data of which the nodes can hold that many replicas. The largest node holds at most one of them. */
function roomIn(ascending: readonly number[], copies: number): number {
  const even = sumOf(ascending, Number) / copies;
  return copies > 1 ? Math.min(even, roomIn(ascending.slice(0, -1), copies - 1)) : even;
}

/** Includes a node to lose. Further nodes have the mean size, and a smaller cluster has the smallest nodes. */
function nodesFor({ demand, ofNodes }: Supply, copies: number): number {
  for (
    let nodes = Math.min(ofNodes.length, Math.max(quorumNodes, copies));
    nodes <= ofNodes.length;
    nodes++
  ) {
    // With no more nodes than replicas, a lost replica has nowhere to go, so no room is kept for it.
    const left = nodes > copies ? nodes - 1 : nodes;
    if (roomIn(ofNodes.slice(0, left), Math.min(copies, left)) >= demand) return nodes;
  }
  const mean = sumOf(ofNodes, Number) / ofNodes.length;
  const lacking = demand * copies - sumOf(ofNodes.slice(0, -1), Number);
  return ofNodes.length + Math.max(1, Math.ceil(lacking / mean));
}
