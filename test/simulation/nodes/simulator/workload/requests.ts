/** Samples as remote write and OTLP requests, which are repeated at random nodes until one gives a final response. */

import { loadOtlp } from '../../../../../src/formats/remote/index.ts';
import { encodeRemoteWrite } from '../../../../../src/formats/remote/testing/encode_write.ts';
import {
  FloatHistogram,
  Labels,
  setStaleNaN,
  WriteBatchBuilder,
} from '../../../../../src/lib/model/index.ts';
import type { Permit, RemoteBackend, WriteResponse } from '../../../../../src/server/api/index.ts';
import type { Clients } from './clients.ts';
import type { Point, Sample } from './facts.ts';
import { metricName, replicaLabel } from './features.ts';
import type { ModelSeries } from './model.ts';

// Virtual time would run on while a node reads the module from disk.
await loadOtlp();

export type Entry = readonly [series: ModelSeries, point: Point];
type Request = (backend: RemoteBackend) => Promise<WriteResponse>;

const marker = new Float64Array(1);
setStaleNaN(marker, 0);

export const histogramOf = (count: number): FloatHistogram =>
  new FloatHistogram({
    schema: 0,
    count,
    sum: count,
    isInteger: true,
    positiveSpans: [{ offset: 1, length: 1 }],
    positiveBuckets: Float64Array.of(count),
  });

function permitOf(series: ModelSeries | undefined): Permit {
  const value = series?.labels.get('tenant');
  return value ? { tenant: { label: 'tenant', value } } : {};
}

/** The series must have one tenant, which goes into the header. */
export function remoteWrite(entries: readonly Entry[], sender?: string): Request {
  const builder = new WriteBatchBuilder();
  for (const [series, [timeMs, value]] of entries) {
    const { tenant: _, ...own } = series.labels.toRecord();
    const labels = Labels.fromRecord({ ...own, ...(sender && { [replicaLabel]: sender }) });
    if (series.traits.isHistogram)
      builder.addHistogram(labels, timeMs, value === 'stale' ? FloatHistogram.stale : histogramOf(value));
    else if (value === 'stale') builder.addFrom(labels, timeMs, marker, 0);
    else builder.add(labels, timeMs, value);
  }
  const body = encodeRemoteWrite(builder.finish());
  return (backend) => backend.write(body.slice(), 1, new AbortController().signal, permitOf(entries[0]?.[0]));
}

export function otlpDelta(series: ModelSeries, timeMs: number, delta: number): Request {
  const attribute = (key: string, label: string): object => ({
    key,
    value: { stringValue: series.labels.get(label) },
  });
  const data = (point: object): object => ({
    aggregationTemporality: 1,
    dataPoints: [{ timeUnixNano: `${timeMs}000000`, attributes: [attribute('id', 'id')], ...point }],
  });
  const metric = series.traits.isHistogram
    ? { exponentialHistogram: data({ count: delta, sum: delta, positive: { bucketCounts: [delta] } }) }
    : { sum: { ...data({ asDouble: delta }), isMonotonic: true } };
  const resource = {
    attributes: [attribute('service.name', 'job'), attribute('service.instance.id', 'instance')],
  };
  const text = JSON.stringify({
    resourceMetrics: [{ resource, scopeMetrics: [{ metrics: [{ name: metricName, ...metric }] }] }],
  });
  return (backend) =>
    backend.otlp(
      { bytes: new TextEncoder().encode(text), isGzip: false, isJson: true },
      new AbortController().signal,
      permitOf(series),
    );
}

/** Records each attempt as a write of the samples. Resolves with the reason if any sample was refused. */
export async function deliver(
  clients: Clients,
  samples: readonly Sample[],
  request: Request,
): Promise<string | undefined> {
  const { cluster, world } = clients;
  for (; ; await cluster.pause(200)) {
    const node = world.oneOf(cluster.withData);
    if (node.cluster === undefined) continue;
    const [write, version] = [clients.begin(), node.cluster.shards.table()?.version];
    for (const { writes } of samples) writes.push(write);
    const attempt = async (): Promise<{ refusal: string | undefined } | undefined> => {
      const response = await node.receive(request).catch(() => undefined);
      if (/invariant violated|internal error/.test(response?.message ?? ''))
        cluster.fault(`${response?.message}`);
      if (response === undefined || response.status === 503) return void clients.end(write, 'unknown');
      const refusal = response.status === 400 ? response.message : response.dropped?.reason;
      const isPartial = response.samplesWritten + response.histogramsWritten > 0;
      // The response is that of the last owner. A former one may have stored the samples.
      const hasMoved = cluster.table.version !== version || cluster.wasForkedSince(write.beganMs);
      if (refusal === undefined) clients.end(write, 'acknowledged', node);
      else clients.end(write, isPartial || hasMoved ? 'unknown' : 'refused');
      clients.count(`writes ${write.outcome}`);
      cluster.note(`${node.id} ${refusal ?? 'acknowledges'}: write at ${samples.at(-1)?.timeMs}`);
      return { refusal };
    };
    const final = await Promise.race([attempt(), cluster.pause(world.between(1_000, 10_000))]);
    if (final !== undefined) return final.refusal;
  }
}

/** A refusal is a fault, unless the request is a retry and part of its first attempt has been deleted. */
export async function store(clients: Clients, entries: readonly Entry[], sender?: string): Promise<void> {
  if (entries.length === 0) return;
  const samples = entries.map(([series, point]) => series.add(point));
  const refusal = await deliver(clients, samples, remoteWrite(entries, sender));
  if (refusal === undefined) return;
  const isDeleted = entries.some(([series, [timeMs]]) =>
    series
      .deletionsNear(timeMs)
      .some(({ operation }) => operation.endedMs >= (samples[0]?.writes[0]?.beganMs ?? 0)),
  );
  if (!isDeleted) clients.cluster.fault(`a write is refused: ${refusal}`);
}
