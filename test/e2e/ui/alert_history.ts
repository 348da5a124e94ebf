/** A week of latencies for the alert editor's test. */

import { encodeRemoteWrite } from '../../../src/formats/remote/testing/encode_write.ts';
import { Labels } from '../../../src/lib/model/index.ts';

const stepMinutes = 2;
const samples = (7 * 24 * 60) / stepMinutes;
const instances = ['web-1', 'web-2'];

/** Usually below 0.4 s. Three spikes last long enough to page, and the last of them still goes on. */
const spikes = [
  { instance: 0, hoursAgo: 130, minutes: 90, value: 1.4 },
  { instance: 1, hoursAgo: 85, minutes: 2, value: 1.1 },
  { instance: 1, hoursAgo: 50, minutes: 40, value: 0.9 },
  { instance: 0, hoursAgo: 1, minutes: 61, value: 1.6 },
];

const series = instances.map((instance) =>
  Labels.fromRecord({ __name__: 'checkout_latency_seconds', instance, job: 'shop' }),
);

export function latencyHistory(endMs: number): Uint8Array<ArrayBuffer> {
  const refs = new Uint32Array(instances.length * samples).map((_, at) => Math.floor(at / samples));
  const minutesAgo = (at: number): number => (samples - 1 - (at % samples)) * stepMinutes;
  const timestamps = new Float64Array(refs.length).map((_, at) => endMs - minutesAgo(at) * 60_000);
  const values = timestamps.map((_, at) => {
    const ago = minutesAgo(at);
    const spike = spikes.find(
      ({ instance, hoursAgo, minutes }) =>
        instance === refs[at] && ago <= hoursAgo * 60 && ago > hoursAgo * 60 - minutes,
    );
    return (
      spike?.value ??
      0.2 + 0.06 * (refs[at] ?? 0) + 0.07 * Math.sin(ago / 229) + 0.02 * Math.sin(at / 11) * Math.sin(at / 29)
    );
  });
  return encodeRemoteWrite({ series, refs, timestamps, values });
}

/** A sample of the first instance. */
export function latencyNow(value: number): Uint8Array<ArrayBuffer> {
  return encodeRemoteWrite({
    series: series.slice(0, 1),
    refs: Uint32Array.of(0),
    timestamps: Float64Array.of(Date.now()),
    values: Float64Array.of(value),
  });
}
