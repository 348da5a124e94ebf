/** The sentences about capacity that the status, `cluster capacity` and the UI share. Pure. */
import { diskOf, limitsOf, type Scenario, sumOf } from '../../cluster/index.ts';
import type { Problem } from '../../lib/base/index.ts';
import type { CapacityView } from '../../server/api/index.ts';
import type { Assessment, Loss } from './assessment.ts';
import { usableCores } from './pinned_work.ts';

const names = { memory: 'memory', disk: 'disk space', cpu: 'CPU' } as const;
const shardsNamedMax = 5;

const number = (value: number): string => String(value).replace(/\B(?=(\d{3})+$)/g, ',');
const count = (value: number, what: string): string => `${number(value)} ${what}${value === 1 ? '' : 's'}`;
const percent = (share: number): string => `${Math.ceil(share * 100)}%`;

function shardList(shards: readonly number[]): string {
  const distinct = [...new Set(shards)];
  const more = distinct.length > shardsNamedMax ? ` and ${distinct.length - shardsNamedMax} more` : '';
  return `${distinct.length === 1 ? 'shard' : 'shards'} ${distinct.slice(0, shardsNamedMax).join(', ')}${more}`;
}

const oversizedText = (shards: readonly number[]): string =>
  `No node is large enough for ${shardList(shards)}: run "torchring cluster split", spread a large target with placement_labels, or use larger nodes`;

function lossText({ outcome, of, lacking }: Loss, what: 'node' | 'zone'): string {
  return {
    rebuilt: `If a ${what} is lost, the other nodes have room for its replicas`,
    fewer_replicas: `If a ${what} is lost, all data stays available, but too few nodes are left to replace its replicas`,
    no_room: `If a ${what} is lost, the other nodes lack the ${names[lacking]} for its replicas, so some shards stay under-replicated`,
    unavailable: `If ${what} ${of} is lost, some data has no other replica`,
  }[outcome];
}

/** `unplaced` has a shard for each replica that fits nowhere. */
export function capacityProblems(
  scenario: Scenario,
  { nodeLoss, oversizedShards }: Assessment,
  unplaced: readonly number[],
): Problem[] {
  const oversized = oversizedShards.length > 0 ? `. ${oversizedText(oversizedShards)}` : '';
  if (unplaced.length > 0) {
    const message = `No node has the ${names[scenario.tighterResource]} for ${count(unplaced.length, 'replica')}, of ${shardList(unplaced)}${oversized}`;
    return [{ code: 'replicas_refused', severity: 'error', message }];
  }
  if (nodeLoss.outcome !== 'no_room') return [];
  return [
    {
      code: `${nodeLoss.lacking}_headroom_low`,
      severity: 'warning',
      message: lossText(nodeLoss, 'node') + oversized,
    },
  ];
}

/** `absent` are the active members that the scenario leaves out, and `down` those that it counts although they are down. */
export function verdictTexts(
  scenario: Scenario,
  assessment: Assessment,
  zoneLoss: Loss | undefined,
  absent: readonly string[],
  down: readonly string[] = [],
): Pick<CapacityView, 'state' | 'summary' | 'details'> {
  const {
    scarcest,
    series,
    moreSeries,
    moreSeriesWithHeadroom,
    nodesNeeded,
    neededFor,
    nodeLoss,
    oversizedShards,
  } = assessment;
  const { ids, reports } = scenario;
  const lacking = nodesNeeded - ids.length;
  const withHeadroom =
    nodeLoss.outcome === 'rebuilt' ? `, or ${number(moreSeriesWithHeadroom)} with room to lose a node` : '';
  const details = [
    `The scarcest resource is ${names[scarcest.resource]}: ${scarcest.node} uses ${percent(scarcest.used)} of its capacity`,
    `The cluster has ${number(series)} series. ${moreSeries === 0 ? 'It has no room to spare for more' : `About ${number(moreSeries)} more fit${assessment.countsCpu ? '' : ' in memory and on disk'}${withHeadroom}`}`,
    assessment.fullNodes.length > 0 &&
      `Nodes that refuse work for lack of memory: ${assessment.fullNodes.join(', ')}`,
    pinnedText(scenario),
    lossText(nodeLoss, 'node'),
    zoneLoss !== undefined && lossText(zoneLoss, 'zone'),
    forecastText(scenario, assessment),
    oversizedShards.length > 0 && oversizedText(oversizedShards),
    new Set(reports.map(({ host }) => host.id)).size < ids.length &&
      'Some nodes share a machine. Its memory, cores and disks count once, however many nodes it runs',
    absent.length > 0 &&
      `Nodes that are down or have not reported their sizes are left out: ${absent.join(', ')}`,
  ];
  const advice =
    lacking > 0
      ? `Add ${count(lacking, 'node')}, or more ${names[neededFor]}`
      : 'No more nodes are needed for this load';
  const premise =
    down.length === 0
      ? ''
      : `These figures assume that ${down.join(', ')} ${down.length === 1 ? 'returns' : 'return'}. `;
  return {
    state: lacking > 0 || oversizedShards.length > 0 ? 'warning' : 'ok',
    summary: `${premise}${advice}: the cluster has ${count(ids.length, 'node')} and needs ${nodesNeeded}`,
    details: details.filter((text) => text !== false),
  };
}

function pinnedText(scenario: Scenario): string | false {
  const { ids, reports } = scenario;
  const pinned = ids.filter(
    (id) => usableCores(scenario.report(id), reports) < limitsOf(scenario.report(id), reports).cores,
  );
  return (
    pinned.length > 0 &&
    `Nodes that cannot use all their cores, because one worker routes the writes of one address: ${pinned.join(', ')}. More cores will not help them: send the writes to more nodes, or from more addresses`
  );
}

/** The verdict about a change of the members. */
export function afterwardsText({ ids, facts }: Scenario, nodesNeeded: number): string {
  const size = `Afterwards the cluster has ${count(ids.length, 'node')}`;
  if (ids.length >= nodesNeeded) return `${size}, and needs ${nodesNeeded}`;
  if (ids.length < facts.copies) return `${size}, too few for ${facts.copies} replicas of each shard`;
  return `${size}, but needs ${nodesNeeded} to carry this load and bear the loss of one`;
}

function forecastText({ reports }: Scenario, { diskForecast }: Assessment): string {
  if (reports.every((report) => diskOf(report, reports).isBounded))
    return 'The retention size keeps the disks from filling: more data shortens the history instead';
  if (diskForecast === null)
    return 'There is too little history to forecast the disk use, so only the present use counts. A forecast needs about five hours of samples';
  const share = diskForecast.bytes / sumOf(reports, (report) => diskOf(report, reports).capacity);
  return `In ${diskForecast.days} days, the samples that stay on the disks will take ${percent(share)} of their capacity`;
}
