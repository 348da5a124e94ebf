/** The cardinality of one block. */

import type { Pace } from '../../../../lib/base/index.ts';
import { type Cardinality, PairCounts } from '../../cardinality.ts';
import type { Block } from '../block.ts';

export async function countCardinality(block: Block, topMax: number, pace: Pace): Promise<Cardinality> {
  const counts = new PairCounts(topMax);
  for await (const { name, value, series } of block.index.pairCounts()) {
    counts.add(name, value, series);
    await pace.pauseIfDue();
  }
  return counts.cardinality(block.header.series);
}
