/**
 * What is not flushed yet on its way to another replica, by the thread's CPU: to one that has the owner's newest
 * samples already, as every replica has that joins under load, and once more, when it has everything, as most of what
 * is handed over after a split.
 */
import { join } from 'node:path';
import type { ShardStore } from '../../src/storage/tsdb/index.ts';
import type { Figure } from '../figure.ts';
import { DataSet } from '../workload/data_set.ts';
import { answer, childArguments, fromChild, isChild } from './support/child.ts';
import { chosenSeries, countText } from './support/size.ts';
import { stopwatch } from './support/stopwatch.ts';
import { BenchStore, blockStartBefore, inFolder } from './support/store.ts';

const rounds = 480;
const samplesPerPiece = 5_000;

export default async function* copy(): AsyncGenerator<Figure> {
  yield* fromChild<Figure>(import.meta.filename, [chosenSeries(20_000)]);
}

async function* copied(
  what: string,
  from: BenchStore,
  to: BenchStore,
  nowMs: number,
): AsyncGenerator<Figure> {
  const spent = stopwatch();
  let [samples, refused] = [0, 0];
  for (const [shard, store] of from.shards.entries()) {
    for await (const piece of store.copy(samplesPerPiece)) {
      if ('head' in piece) continue;
      const options = { epoch: piece.epoch, nowMs, bypassOutOfOrder: true };
      refused += (await (to.shards[shard] as ShardStore).append(piece, options)).limited;
      samples += piece.refs.length;
    }
  }
  yield { figure: what, value: (samples / spent().threadMs) * 1000, unit: 'samples/s' };
  yield { figure: `${what}: no room for`, value: refused, unit: 'samples' };
}

async function* measure(path: string, series: number): AsyncGenerator<Figure> {
  const set = new DataSet({ series, startMs: blockStartBefore((rounds + 1) * 15_000) });
  const owner = await BenchStore.open(join(path, 'owner'));
  const replica = await BenchStore.open(join(path, 'replica'));
  for (let k = 0; k < rounds; k++) await owner.appendRound(set);
  await replica.appendRound(set);
  const of = `2 h of ${countText(series)} series`;
  yield* copied(`${of} behind newer samples`, owner, replica, set.nowMs);
  // The receiver of a handoff is an owner, and replicates the samples again.
  for (const shard of replica.shards) shard.setReplicator(() => undefined);
  yield* copied(`${of} that are there`, owner, replica, set.nowMs);
  await replica.close();
  await owner.close();
}

if (isChild(import.meta.filename)) {
  await answer(inFolder((path) => measure(path, Number(childArguments[0]))));
}
