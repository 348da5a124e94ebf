/**
 * A replica of 128 shards that follows their owner in the steady state: what it costs to append an owner's records, reading
 * them included, beside what the same scrapes cost the owner, with and without copies for the replica. All in one
 * thread and by its CPU, round for round in turn.
 */
import { join } from 'node:path';
import { ReplicaBatches } from '../../src/storage/tsdb/index.ts';
import type { Figure } from '../figure.ts';
import { DataSet } from '../workload/data_set.ts';
import { answer, childArguments, fromChild, isChild } from './support/child.ts';
import { chosenSeries, countText } from './support/size.ts';
import { type Spent, stopwatch } from './support/stopwatch.ts';
import { BenchStore, blockStartBefore, inFolder } from './support/store.ts';

const warmUpRounds = 20;
const rounds = 288;
/** One round of so many is not followed. Series pack their samples every 16th round, which must not fall to one side alone. */
const turn = 3;
const durationMs = (warmUpRounds + rounds) * 15_000;

export default async function* replica(): AsyncGenerator<Figure> {
  yield* fromChild<Figure>(import.meta.filename, [chosenSeries(20_000)]);
}

/** Follows all shards of an owner, a round at a time. */
class Follower {
  readonly #owner: BenchStore;
  readonly #store: BenchStore;
  readonly #batches: readonly ReplicaBatches[];
  #records: { readonly shard: number; readonly record: Uint8Array }[] = [];

  constructor(owner: BenchStore, store: BenchStore) {
    this.#owner = owner;
    this.#store = store;
    this.#batches = store.shards.map(() => new ReplicaBatches());
  }

  follow(isOn: boolean): void {
    for (const [shard, store] of this.#owner.shards.entries()) {
      const keep = (record: Uint8Array): undefined => {
        this.#records.push({ shard, record });
      };
      store.setReplicator(isOn ? keep : undefined);
    }
  }

  async append(nowMs: number): Promise<Spent> {
    const records = this.#records;
    this.#records = [];
    this.#store.setTime(nowMs);
    const spent = stopwatch();
    await Promise.all(
      records.map(({ shard, record }) => {
        const { batch, epoch } = (this.#batches[shard] as ReplicaBatches).batchOf(record);
        return this.#store.shards[shard]?.append(batch, { epoch, nowMs, isReplica: true });
      }),
    );
    return spent();
  }

  close(): Promise<void> {
    return this.#store.close();
  }
}

async function* measure(path: string, series: number): AsyncGenerator<Figure> {
  const set = new DataSet({ series, startMs: blockStartBefore(durationMs) });
  const owner = await BenchStore.open(join(path, 'owner'));
  const follower = new Follower(owner, await BenchStore.open(join(path, 'replica')));
  const threadMs = { alone: 0, followed: 0, replica: 0 };
  const samples = { alone: 0, followed: 0 };
  for (let k = 0; k < warmUpRounds + rounds; k++) {
    const mode = k < warmUpRounds || k % turn > 0 ? 'followed' : 'alone';
    follower.follow(mode === 'followed');
    const nowMs = set.nowMs;
    const round = await owner.appendRound(set);
    const replica = await follower.append(nowMs);
    if (k < warmUpRounds) continue;
    threadMs[mode] += round.threadMs;
    samples[mode] += round.samples;
    threadMs.replica += replica.threadMs;
  }
  const of = `${countText(series)} series, 128 shards`;
  const rate = (count: number, ms: number): Pick<Figure, 'value' | 'unit'> => ({
    value: (count / ms) * 1000,
    unit: 'samples/s',
  });
  yield { figure: `owner alone, ${of}`, ...rate(samples.alone, threadMs.alone) };
  yield { figure: `owner with a replica, ${of}`, ...rate(samples.followed, threadMs.followed) };
  yield { figure: `replica, ${of}`, ...rate(samples.followed, threadMs.replica) };
  await follower.close();
  await owner.close();
}

if (isChild(import.meta.filename)) {
  await answer(inFolder((path) => measure(path, Number(childArguments[0]))));
}
