/** A plausible past for the series of one scrape, so that dashboards made for real exporters have something to draw. */

import { encodeRemoteWrite } from '../../src/formats/remote/testing/encode_write.ts';
import { seededRandom } from '../../src/lib/base/index.ts';
import { Labels } from '../../src/lib/model/index.ts';

export interface Sample {
  readonly labels: Readonly<Record<string, string>>;
  readonly value: number;
  /** Undefined for a gauge. */
  readonly perSecond: number | undefined;
}

/** The samples of a node exporter's response. Counters are taken to have grown evenly since the machine started. */
export function samplesOf(
  text: string,
  target: Readonly<Record<string, string>>,
  uptimeSeconds: number,
): Sample[] {
  return Array.from(text.matchAll(/^(\w+)(?:\{(.*)\})? (\S+)$/gm), ([, name = '', pairs = '', given]) => {
    const own = Array.from(pairs.matchAll(/(\w+)="((?:[^"\\]|\\.)+)"/g), ([, label, value]) => [
      label,
      value,
    ]);
    const value = Number(given);
    const perSecond = text.includes(`# TYPE ${name} counter`) ? value / uptimeSeconds : undefined;
    return { labels: { ...Object.fromEntries(own), ...target, __name__: name }, value, perSecond };
  });
}

const intervalMs = 15_000;
/** Well inside the hour by which samples may lag behind the newest. */
const requestSpanMs = 900_000;
const varying = /load|Free|Available|Cached|Active|Dirty|avail|running|inuse|usage|duration|connect/;

/** Remote write requests, in the order of time. */
export function* historyOf(
  samples: readonly Sample[],
  startMs: number,
  endMs: number,
): Generator<Uint8Array<ArrayBuffer>> {
  const random = seededRandom(1);
  const series = samples.map(({ labels }) => Labels.fromRecord(labels));
  const totals = samples.map(() => 0);
  for (let fromMs = startMs; fromMs < endMs; fromMs += requestSpanMs) {
    const rounds = Math.ceil(Math.min(requestSpanMs, endMs - fromMs) / intervalMs);
    const refs = new Uint32Array(series.length * rounds).map((_, at) => Math.floor(at / rounds));
    const timestamps = new Float64Array(refs.length).map((_, at) => fromMs + (at % rounds) * intervalMs);
    const values = timestamps.map((timeMs, at) => {
      const ref = refs[at] as number;
      const { labels, value, perSecond } = samples[ref] as Sample;
      const wave = (Math.sin((12 * timeMs) / (endMs - startMs) + ref) + random.next() - 0.5) / 1.5;
      if (perSecond === undefined)
        return varying.test(labels['__name__'] ?? '') ? value * (0.9 + wave / 10) : value;
      totals[ref] = (totals[ref] as number) + (perSecond * (1 + wave / 4) * intervalMs) / 1000;
      return totals[ref] as number;
    });
    yield encodeRemoteWrite({ series, refs, timestamps, values });
  }
}
