/** Which metrics, labels and pairs make the head's series many: the status page's cardinality tables of what is live. */
import { type Cardinality, PairCounts } from '../cardinality.ts';
import type { HeadIndex } from './head_index.ts';

/** Pairs counted between two pauses. */
const pairsPerStep = 1024;
/** Counting a pair with more series may have to read them all after a split, and is a step of its own. */
const quickSeriesMax = 256;

/** Cardinality of the given shards, or of all; each list has the `topMax` largest entries. */
export function* headCardinality(
  index: HeadIndex,
  shards: readonly number[] | undefined,
  topMax: number,
): Generator<void, Cardinality> {
  const { pairs, postings, table } = index;
  const counts = new PairCounts(topMax);
  const wanted = shards && new Set(shards);
  for (let pair = 0; pair < pairs.end; pair++) {
    if (pair % pairsPerStep === pairsPerStep - 1 || pairs.uses(pair) > quickSeriesMax) yield;
    if (pairs.uses(pair) === 0) continue;
    const series = wanted === undefined ? pairs.uses(pair) : postings.count(pair, wanted);
    if (series > 0) counts.add(pairs.name(pair), pairs.value(pair), series);
  }
  const counted = shards ?? [...table.numbers()];
  return counts.cardinality(counted.reduce((sum, shard) => sum + index.seriesCount(shard), 0));
}
