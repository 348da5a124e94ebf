/**
 * A dashboard of 286 queries about one host, with the mix of the public Node Exporter Full dashboard: mostly plain selectors and
 * rates of one to four series, then arithmetic, CPU shares, joins and a few instant queries. And data for it.
 */

import { encodeRemoteWrite } from '../../src/formats/remote/testing/encode_write.ts';
import { seededRandom } from '../../src/lib/base/index.ts';
import { Labels } from '../../src/lib/model/index.ts';

const gauges = 130;
const counters = 100;
const modes = ['idle', 'iowait', 'irq', 'nice', 'softirq', 'steal', 'system', 'user'];
const times = <T>(count: number, make: (i: number) => T): T[] =>
  Array.from({ length: count }, (_, i) => make(i));

export function dashboardQueries(host: number): { readonly text: string; readonly isInstant: boolean }[] {
  const target = `instance="host-${host}:9100",job="node"`;
  const gauge = (i: number): string => `node_gauge_${i}{${target}}`;
  const rate = (i: number): string => `rate(node_counter_${i}_total{${target}}[2m15s])`;
  const cpu = (i: number): string => `rate(node_cpu_seconds_total{${target},mode="${modes[i]}"}[2m15s])`;
  const cores = `count(count by (cpu) (node_cpu_seconds_total{${target}}))`;
  const ranges = [
    ...times(130, gauge),
    ...times(100, rate),
    ...times(12, (i) => `(${gauge(i)} - ${gauge(i + 4)}) / ${gauge(i)}`),
    ...times(8, (i) => `(${rate(i)} > bool 0) * (${rate(i + 4)} / ${rate(i)})`),
    ...times(8, (i) => `sum(${cpu(i)}) / scalar(${cores})`),
    ...times(8, (i) => `avg(${cpu(i)})`),
    ...times(7, (i) => `${gauge(i * 4)} * on (device) group_left (model) node_device_info{${target}}`),
  ];
  const instants = [...times(4, rate), ...times(8, (i) => `${gauge(i)} / ${gauge(i + 4)}`), cores];
  return [...instants, ...ranges].map((text, i) => ({ text, isInstant: i < instants.length }));
}

function seriesOf(host: number): Labels[] {
  const devices = times(4, (i) => ({ device: `dev${i}` }));
  const named = (name: string, i: number): object[] =>
    (i % 4 === 0 ? devices : [{}]).map((own) => ({ __name__: name, ...own }));
  return [
    ...times(gauges, (i) => named(`node_gauge_${i}`, i)),
    ...times(counters, (i) => named(`node_counter_${i}_total`, i)),
    ...times(8, (cpu) => modes.map((mode) => ({ __name__: 'node_cpu_seconds_total', cpu: `${cpu}`, mode }))),
    devices.map((device) => ({ __name__: 'node_device_info', model: 'm1', ...device })),
  ]
    .flat()
    .map((own) => Labels.fromRecord({ ...own, instance: `host-${host}:9100`, job: 'node' }));
}

const intervalMs = 15_000;
/** Well inside the hour by which samples may lag behind the newest. */
const requestSpanMs = 1_800_000;

/** Remote write requests, in the order of time. Half of the series keep their value. */
export function* hostHistory(
  hosts: number,
  startMs: number,
  endMs: number,
): Generator<Uint8Array<ArrayBuffer>> {
  const random = seededRandom(1);
  const all = times(hosts, seriesOf).map((series) => ({
    series,
    levels: series.map(() => random.below(1e9)),
  }));
  for (let fromMs = startMs; fromMs < endMs; fromMs += requestSpanMs) {
    const rounds = Math.ceil(Math.min(requestSpanMs, endMs - fromMs) / intervalMs);
    for (const { series, levels } of all) {
      const refs = new Uint32Array(series.length * rounds).map((_, at) => Math.floor(at / rounds));
      const timestamps = new Float64Array(refs.length).map((_, at) => fromMs + (at % rounds) * intervalMs);
      const values = timestamps.map((_, at) => {
        const ref = refs[at] as number;
        if (ref % 2 === 0) levels[ref] = (levels[ref] as number) + random.below(1000);
        return levels[ref] as number;
      });
      yield encodeRemoteWrite({ series, refs, timestamps, values });
    }
  }
}
