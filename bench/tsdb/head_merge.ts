/** The CPU that a replica needs to take in a head of 90 minutes, by what it has of those series already. */
import { Labels } from '../../src/lib/model/index.ts';
import { openStoreDirectory, type ShardStore } from '../../src/storage/tsdb/index.ts';
import { storeOptions } from '../../src/storage/tsdb/testing/fixtures.ts';
import type { Figure } from '../figure.ts';
import { chosenSeries } from './support/size.ts';
import { inFolder } from './support/store.ts';

const rounds = 360;
const nowMs = rounds * 15_000;
const series = Array.from({ length: chosenSeries(10_000) }, (_, i) =>
  Labels.fromRecord({ __name__: 'requests_total', path: `/${i}` }),
);
const cases = {
  nothing: [0, 0],
  everything: [0, rounds],
  'the older half': [0, rounds / 2],
  'the last minute': [rounds - 4, rounds],
} as const;

async function scrape(shard: ShardStore, from: number, to: number): Promise<void> {
  const refs = Uint32Array.from(series.keys());
  const storeRefs = new Int32Array(series.length).fill(-1);
  for (let round = from; round < to; round++) {
    const timestamps = new Float64Array(series.length).fill(round * 15_000);
    const values = timestamps.map((_, i) => round * i + ((round * round) % (i + 1)));
    await shard.append({ series, refs, storeRefs, timestamps, values }, { epoch: 1, nowMs });
  }
}

export default function headMerge(): AsyncIterable<Figure> {
  return inFolder(async function* (path) {
    const store = await openStoreDirectory(path, storeOptions());
    const sender = await store.openShard(0);
    await scrape(sender, 0, rounds);
    const parts = [...sender.syncSource.head()] as Uint8Array[];
    for (const [i, [name, [from, to]]] of Object.entries(cases).entries()) {
      const receiver = await store.openShard(i + 1);
      await scrape(receiver, from, to);
      const before = process.cpuUsage();
      for (const part of parts) await receiver.syncTarget.appendHeadPart(part, {}, nowMs);
      const { user, system } = process.cpuUsage(before);
      const { samples } = receiver.stats();
      if (samples !== series.length * rounds) throw new Error(`the replica has ${samples} samples`);
      yield { figure: `it has ${name}`, value: samples / (user + system), unit: 'M samples/s' };
    }
    await store.close();
  });
}
