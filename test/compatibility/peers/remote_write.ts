/** What tests of remote write need: the samples that servers have, and the queue of a real Prometheus that sends. */
import assert from 'node:assert/strict';
import { until, waitMs } from '../../../src/lib/base/testing/until.ts';
import type { Server } from '../../harness/child.ts';
import { api, type LabelRecord, labelText } from './compare.ts';

/** The sum over all label sets of one of the program's own metrics. */
export async function ownMetric(program: Server, name: string): Promise<number> {
  const response = await fetch(`${program.url}/metrics`, { signal: AbortSignal.timeout(waitMs) });
  let sum = 0;
  for (const line of (await response.text()).split('\n')) {
    if (line.startsWith(`${name}{`) || line.startsWith(`${name} `)) sum += Number(line.split(' ').at(-1));
  }
  return sum;
}

interface RawSeries {
  readonly metric: LabelRecord;
  readonly values?: readonly (readonly [number, string])[];
}

/** All float samples of a range, by label set. */
export async function samplesOf(
  url: string,
  endSeconds: number,
  rangeSeconds: number,
): Promise<Map<string, string[]>> {
  const query = `{job=~"prometheus|node|alertmanager|down"}[${rangeSeconds}s]`;
  const { data, error } = await api(url, 'query', { query, time: String(endSeconds) });
  assert.equal(error, undefined);
  const all = new Map<string, string[]>();
  for (const { metric, values } of (data as { result: RawSeries[] }).result) {
    if (values !== undefined)
      all.set(
        labelText(metric),
        values.map(([at, value]) => `${at} ${value}`),
      );
  }
  return all;
}

/** What of `expected` is missing or otherwise in `actual`, shortened; undefined when they are equal. */
function missing(actual: Map<string, string[]>, expected: Map<string, string[]>): string | undefined {
  const found: string[] = [];
  for (const [key, samples] of expected) {
    const present = new Set(actual.get(key));
    const lost = samples.filter((sample) => !present.has(sample));
    if (lost.length > 0) found.push(`${key} lacks ${lost.length} of ${samples.length}, first ${lost[0]}`);
    else if (present.size !== samples.length) found.push(`${key} has ${present.size}, not ${samples.length}`);
  }
  for (const key of actual.keys()) if (!expected.has(key)) found.push(`${key} is too much`);
  return found.length === 0 ? undefined : `${found.length} series: ${found.slice(0, 3).join('; ')}`;
}

/**
 * Waits until the receiver has exactly the sender's float samples of a range, and returns the number of series. The sender's
 * highest sent timestamp does not prove that: a scrape can be stored after a later one, and the queue's shards send independently.
 */
export async function untilSameSamples(
  receiver: Server,
  sender: Server,
  endSeconds: number,
  rangeSeconds: number,
): Promise<number> {
  const expected = await samplesOf(sender.url, endSeconds, rangeSeconds);
  const hasAll = async (): Promise<true> => {
    const found = missing(await samplesOf(receiver.url, endSeconds, rangeSeconds), expected);
    if (found !== undefined) throw new Error(found);
    return true;
  };
  await until(`all samples at ${receiver.name}`, hasAll, { intervalMs: 500 });
  return expected.size;
}

/** Resolves when the program has scraped for so much longer. */
export async function passSeconds(program: Server, seconds: number): Promise<void> {
  const from = await ownMetric(program, 'prometheus_remote_storage_highest_timestamp_in_seconds');
  await until(`${seconds} s more of samples`, async () => {
    const now = await ownMetric(program, 'prometheus_remote_storage_highest_timestamp_in_seconds');
    return now >= from + seconds ? true : undefined;
  });
}
