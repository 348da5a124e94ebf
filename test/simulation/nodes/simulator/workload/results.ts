/** Reads the cluster in every way, and compares the results with the model. */

import { errorText } from '../../../../../src/lib/base/index.ts';
import {
  type FloatHistogram,
  isStaleAt,
  Labels,
  MatchType,
  placementShard,
  type SeriesColumns,
} from '../../../../../src/lib/model/index.ts';
import type { VirtualNode } from '../node.ts';
import type { Clients } from './clients.ts';
import type { Point, Read } from './facts.ts';
import { dayMs, hourMs, metricName } from './features.ts';
import { type ModelSeries, seconds } from './model.ts';
import { acceptRealGaps, warnedRead } from './warnings.ts';

export const queryKinds = ['samples', 'count', 'sum', 'countByDay'] as const;
type QueryKind = (typeof queryKinds)[number];

interface JsonHistogram {
  readonly count: string;
  readonly sum: string;
  readonly buckets?: readonly (readonly [rule: number, lower: string, upper: string, count: string])[];
}
type JsonPoint = readonly [seconds: number, value: string | JsonHistogram];
interface JsonSeries {
  readonly metric: Record<string, string>;
  readonly value?: JsonPoint;
  readonly histogram?: JsonPoint;
  readonly values?: readonly JsonPoint[];
  readonly histograms?: readonly JsonPoint[];
}

/** Keyed by the series' labels as text. */
type Found = Map<string, Point[]>;

const days = 90;

function pointsOf({ value, histogram, values = [], histograms = [] }: JsonSeries): Point[] {
  return [value, histogram, ...values, ...histograms]
    .filter((point) => point !== undefined)
    .map(([time, one]) => [
      Math.round(time * 1000),
      typeof one === 'string' ? Number(one) : numberOfJson(one),
    ]);
}

/** Clients write histograms with one bucket, from 1 to 2, and a sum that equals the count. Any other gives NaN. */
function numberOfJson({ count, sum, buckets = [] }: JsonHistogram): number {
  return sum === count && String(buckets) === `0,1,2,${count}` ? Number(count) : Number.NaN;
}

function numberOfHistogram(histogram: FloatHistogram): number {
  const { count, sum, schema, zeroCount, positiveSpans, positiveBuckets, negativeBuckets } = histogram;
  const content = [sum, schema, zeroCount, positiveSpans[0]?.offset, ...positiveBuckets, ...negativeBuckets];
  return String(content) === `${count},0,0,1,${count}` ? count : Number.NaN;
}

function compare(
  clients: Clients,
  what: string,
  found: Found,
  faultOf: (series: ModelSeries, points: readonly Point[]) => string | undefined,
  tenant = '',
): void {
  for (const [id, series] of clients.series) {
    const { labels } = series;
    if (tenant !== '' && labels.get('tenant') !== tenant) continue;
    const fault = faultOf(series, found.get(String(labels)) ?? []);
    if (fault !== undefined)
      clients.cluster.fault(`${what}: ${id} of S${clients.shardsOf(labels).join('/')} ${fault}`);
    found.delete(String(labels));
  }
  for (const labels of found.keys()) clients.cluster.fault(`${what}: must not have ${labels}`);
}

function queryOf({ world }: Clients, kind: QueryKind): Parameters<VirtualNode['answer']> {
  const nowMs = world.clock.nowMs();
  const total = (expr: string): string => `sum by (job, instance, id, tenant) (${expr})`;
  if (kind === 'countByDay') {
    const endMs = Math.ceil(nowMs / dayMs) * dayMs;
    const range = { startMs: endMs - days * dayMs, endMs, stepMs: dayMs, instant: false };
    return [total(`count_over_time(${metricName}[1d])`), range];
  }
  const all = `${metricName}[${days}d] @ ${nowMs / 1000}`;
  // A query of recent data is small and is read locally; one of old data is executed by the owners.
  const atMs = nowMs - world.random.below(2) * 2 * hourMs;
  return [
    kind === 'samples' ? all : total(`${kind}_over_time(${all})`),
    { startMs: atMs, endMs: atMs, stepMs: 1, instant: true },
  ];
}

/** Resolves with whether the node gave a result without a warning. */
export async function checkQuery(
  clients: Clients,
  node: VirtualNode,
  kind: QueryKind,
  tenant = '',
): Promise<boolean> {
  const begun = { ...clients.beginRead(), mayBeCached: kind === 'countByDay' };
  const [expr, range] = queryOf(clients, kind);
  const scope = tenant === '' ? undefined : [[{ type: MatchType.Equal, name: 'tenant', value: tenant }]];
  const isDeleting = ({ deletions }: ModelSeries): boolean =>
    deletions.some(({ operation }) => operation.endedMs > begun.beganMs);
  const needsCause = (text: string): void => {
    if (text.includes('has yet to apply a deletion') && [...clients.series.values()].some(isDeleting)) return;
    if (!clients.cluster.causes.explains(text, begun.beganMs))
      clients.cluster.fault(
        `no fault explains the response of ${node.id} from ${seconds(begun.beganMs)}: ${text}`,
      );
  };
  const isReady = node.cluster?.shards.readyForService === true;
  const response = await node.answer(expr, range, scope).catch(errorText);
  if (typeof response === 'string') {
    if (!isReady) return false;
    needsCause(response);
    clients.count('failed queries');
    return false;
  }
  const warnings = response.warnings?.filter((text) => !text.startsWith('PromQL')) ?? [];
  // A gap outlasts its fault, and is judged when it is accepted.
  for (const text of warnings) if (!text.includes('see gap')) needsCause(text);
  const read = warnedRead(clients, begun, warnings);
  const found: Found = new Map();
  for (const one of (response.data as { result: readonly JsonSeries[] }).result) {
    const key = String(Labels.fromRecord({ __name__: metricName, ...one.metric }));
    found.set(key, [...(found.get(key) ?? []), ...pointsOf(one)]);
  }
  const faultOf = (series: ModelSeries, points: readonly Point[]): string | undefined => {
    if (kind === 'samples') return series.faultOfPoints(points, read);
    // Downsampling keeps no sum of native histograms.
    if (kind === 'sum' && series.traits.isHistogram && series.traits.resolutionMs) return undefined;
    const total = points.reduce((sum, [, value]) => sum + Number(value), 0);
    return series.faultOfTotal(kind === 'sum' ? kind : 'count', total, read);
  };
  compare(
    clients,
    [`${kind} at ${node.id} from ${seconds(begun.beganMs)}`, ...warnings].join('; '),
    found,
    faultOf,
    tenant,
  );
  clients.count(warnings.length === 0 ? 'results' : 'results with a warning');
  void acceptRealGaps(clients, node).catch(() => undefined);
  return warnings.length === 0;
}

/** `stored` is the content of all shards. A write that was repeated while its job was spread is in two of them. */
export function checkStored(
  clients: Clients,
  what: string,
  stored: readonly SeriesColumns[],
  read: Read,
): void {
  const found: Found = new Map();
  for (const columns of stored) {
    const { labels, timestamps, values, histograms, summaries } = columns;
    if (labels.get('__name__') !== metricName) continue;
    if (summaries !== undefined) clients.count('downsampled series');
    const points = Array.from(
      timestamps,
      (timeMs, i): Point => [
        timeMs,
        isStaleAt(columns, i)
          ? 'stale'
          : histograms?.at(i)
            ? numberOfHistogram(histograms.at(i) as FloatHistogram)
            : (values[i] as number),
      ],
    );
    const earlier = found.get(String(labels)) ?? [];
    const others = clients.has('spreading')
      ? earlier.filter(([timeMs]) => !timestamps.includes(timeMs))
      : earlier;
    found.set(String(labels), [...others, ...points]);
  }
  compare(clients, `${what} from ${seconds(read.beganMs)}`, found, (series, points) =>
    series.faultOfPoints(points, { ...read, hasMarkers: true }),
  );
}

/** Queries read one in-sync replica of each shard; the others must be right too. */
export async function checkReplicas(clients: Clients): Promise<void> {
  const { cluster, world } = clients;
  const read = clients.beginRead();
  // A restarted replica serves no query before it is verified, although the table lists it as in sync.
  await cluster.until('every replica is verified', () =>
    cluster.withData.every(
      (node) => node.cluster?.verification.replicas.unverifiedIn(cluster.table).length === 0,
    ),
  );
  await cluster.whole();
  const { shards } = cluster.table;
  for (let replica = 0; replica < cluster.shape.copies; replica++) {
    const ids = shards.map(({ inSync }) => inSync[replica] as string);
    const byShard = await Promise.all(
      ids.map((id, shard) => cluster.node(id).copyOf(shard, world.clock.nowMs())),
    );
    for (const [shard, series] of byShard.entries())
      for (const { labels } of series) {
        const isSpread = cluster.table.placement?.jobs.some(({ job }) => job === labels.get('job')) === true;
        if (!isSpread && placementShard(labels, shards.length) !== shard)
          cluster.fault(`S${shard} of ${ids[shard]} has ${labels}`);
      }
    const stored = byShard.flat();
    cluster.targets.checkStored(stored.filter(({ labels }) => labels.get('__name__') !== metricName));
    checkStored(clients, `the replicas on ${ids.join('').replaceAll('node-', '')}`, stored, read);
  }
}
