/**
 * A day of 5,000 active series that are all replaced every ten minutes, with a sample a minute. It is sent by remote write to
 * each server in turn, as fast as that takes it.
 */
import { mkdtemp, rm } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { systemClock } from '../../src/lib/base/index.ts';
import { Labels } from '../../src/lib/model/index.ts';
import type { Figure } from '../figure.ts';
import { feedInTurn } from '../peers/measure.ts';
import { prometheus, victoriaMetrics } from '../peers/peer.ts';
import { bytesBelow } from '../peers/process.ts';
import { recordRequests } from '../peers/requests.ts';
import { SideBySide } from '../peers/side_by_side.ts';
import type { Scrape, ScrapeSource } from '../workload/data_set.ts';

const pods = 100;
const seriesPerPod = 50;
const intervalMs = 60_000;
const roundsPerLife = 10;
const rounds = 1440;

class Pods implements ScrapeSource {
  nowMs: number = systemClock.nowMs() - rounds * intervalMs;
  readonly #targets = Array.from({ length: pods }, (_, index) => ({ index, series: [] as Labels[] }));
  #round = 0;

  *round(): Generator<Scrape> {
    const [life, age] = [Math.floor(this.#round / roundsPerLife), this.#round++ % roundsPerLife];
    for (const target of this.#targets) {
      const instance = `pod-${life}-${target.index}`;
      if (age === 0) {
        target.series = Array.from({ length: seriesPerPod }, (_, i) =>
          Labels.fromRecord({ __name__: `metric_${i % 10}`, job: 'app', instance, part: `${i}` }),
        );
      }
      yield { target, timeMs: this.nowMs, values: Float64Array.from(target.series, (_, i) => age * i) };
    }
    this.nowMs += intervalMs;
  }
}

export default async function* churn(): AsyncGenerator<Figure> {
  const root = await mkdtemp(join(tmpdir(), 'torchring-bench-churn-'));
  const path = join(root, 'requests');
  try {
    await recordRequests(path, new Pods(), rounds);
    for (const peer of [prometheus, victoriaMetrics, undefined]) {
      const all = await SideBySide.open();
      try {
        const server = await (peer === undefined ? all.cluster(1) : all.peer(peer));
        if (server === undefined) continue;
        await feedInTurn([`${server.urls[0]}${server.writePath}`], path);
        yield { figure: `${server.name}: CPU`, value: server.cpuSeconds(), unit: 's' };
        yield {
          figure: `${server.name}: peak memory`,
          value: (server.processes[0]?.usage().peakBytes ?? 0) / 1e6,
          unit: 'MB',
        };
        await server.processes[0]?.stop();
        const bytes = await bytesBelow(all.directory, (file) => !file.includes('/cache/'));
        yield { figure: `${server.name}: disk after a stop`, value: bytes / 1e6, unit: 'MB' };
      } finally {
        await all.close();
      }
    }
  } finally {
    await rm(root, { recursive: true, force: true });
  }
}
