/** Fills a head by remote write, up to the moment before its flush is due. */
import { Labels } from '../../../../src/lib/model/index.ts';
import { progress } from '../../../figure.ts';
import { encodeLabels, Requests } from '../../../kubernetes/support/history.ts';
import { deliver } from '../../../kubernetes/support/replay.ts';
import { valueAt } from '../../../kubernetes/support/series.ts';
import type { Fleet, Pod } from './fleet.ts';
import { labelsIn } from './pod_series.ts';

const hourMs = 3_600_000;
const blockMs = 2 * hourMs;
const historyMs = 3 * hourMs;
/** Prometheus refuses samples that are an hour behind its newest. */
const windowMs = hourMs / 2;
const connections = 6;
const podLabels = ['instance', 'pod'] as const;

/** Encodes one pod's request, and returns a function that copies it for any pod of the same job. */
function templateOf(fleet: Fleet, first: Pod, fromMs: number): (pod: Pod) => Uint8Array<ArrayBuffer> {
  const [requests, age] = [new Requests(fleet.intervalMs), fleet.ageAt(fromMs)];
  for (const series of first.job.series) {
    const labels = Labels.fromRecord({ ...first.labels, ...labelsIn(first.labels.pod, series) });
    const count = Math.floor(windowMs / fleet.intervalMs);
    requests.add(encodeLabels(labels), fromMs, count, (i) => valueAt(series, age + i));
  }
  const template = Buffer.concat([...requests.take()]);
  const places = podLabels.flatMap((name) => {
    const found: { name: typeof name; at: number }[] = [];
    const next = (from: number): number => template.indexOf(first.labels[name], from);
    for (let at = next(0); at >= 0; at = next(at + 1)) found.push({ name, at });
    return found;
  });
  return ({ labels }) => {
    const body = Buffer.from(template);
    for (const { name, at } of places) body.write(labels[name], at, 'latin1');
    return body;
  };
}

function* bodiesFrom(fleet: Fleet, fromMs: number): Generator<Uint8Array<ArrayBuffer>> {
  for (const pods of Map.groupBy(fleet.pods, ({ job }) => job).values()) {
    const bodyOf = templateOf(fleet, pods[0] as Pod, fromMs);
    for (const pod of pods) yield bodyOf(pod);
  }
}

/**
 * Writes three hours from the start of a two-hour range, and resolves with their end, which is up to two hours ago. The first
 * scrape then makes the same flush due in Prometheus and in Torchring, at any time of day.
 */
export async function loadHistory(fleet: Fleet, urls: readonly string[]): Promise<number> {
  const startMs = Math.floor((Date.now() - historyMs) / blockMs) * blockMs;
  for (let fromMs = startMs; fromMs < startMs + historyMs; fromMs += windowMs) {
    progress(`history: ${(fromMs - startMs) / 60_000} of ${historyMs / 60_000} minutes are written`);
    const bodies = bodiesFrom(fleet, fromMs);
    const send = async (_: unknown, connection: number): Promise<void> => {
      for (const body of bodies) await deliver({ url: urls[connection % urls.length] ?? '' }, body);
    };
    await Promise.all(Array.from({ length: connections }, send));
  }
  return startMs + historyMs;
}
