/** A data set's history as remote write requests. */
import { encodeRemoteWrite } from '../../src/formats/remote/testing/encode_write.ts';
import type { Scrape, ScrapedTarget, ScrapeSource } from '../workload/data_set.ts';

const samplesPerRequest = 30_000;

/** Requests with several scrapes of each of their targets, which load much faster than single scrapes. */
export function* bodiesOf(set: ScrapeSource, rounds: number): Generator<Uint8Array<ArrayBuffer>> {
  const byTarget = new Map<ScrapedTarget, Scrape[]>();
  for (let round = 0; round < rounds; round++) {
    for (const scrape of set.round()) {
      const scrapes = byTarget.get(scrape.target) ?? [];
      scrapes.push({ ...scrape, values: scrape.values.slice() });
      byTarget.set(scrape.target, scrapes);
    }
  }
  let held: Scrape[][] = [];
  let samples = 0;
  for (const [target, scrapes] of byTarget) {
    held.push(scrapes);
    samples += target.series.length * rounds;
    if (samples < samplesPerRequest) continue;
    yield bodyOf(held, samples);
    held = [];
    samples = 0;
  }
  if (samples > 0) yield bodyOf(held, samples);
}

function bodyOf(targets: readonly (readonly Scrape[])[], samples: number): Uint8Array<ArrayBuffer> {
  const series = targets.flatMap((scrapes) => scrapes[0]?.target.series ?? []);
  const refs = new Uint32Array(samples);
  const timestamps = new Float64Array(samples);
  const values = new Float64Array(samples);
  let at = 0;
  let firstRef = 0;
  for (const scrapes of targets) {
    for (const scrape of scrapes) {
      values.set(scrape.values, at);
      timestamps.fill(scrape.timeMs, at, at + scrape.values.length);
      for (let i = 0; i < scrape.values.length; i++) refs[at++] = firstRef + i;
    }
    firstRef += scrapes[0]?.values.length ?? 0;
  }
  return encodeRemoteWrite({ series, refs, timestamps, values });
}
