/** Writes series as a block in memory, for another node or a backup. */

import type { Pace } from '../../../../lib/base/index.ts';
import { Block } from '../block.ts';
import type { BlockHeader } from '../format/block_header.ts';
import { BlockWriter, type FlushSeries } from '../format/block_writer.ts';
import { ByteCache } from '../read/byte_cache.ts';
import { MemoryContents, type WrittenBlock } from '../stored/contents.ts';
import { type BlockCopy, copyOfBlock } from './block_copy.ts';

/** For the index, which is read in order. */
const cacheBytes = 4 << 20;
/** A copy ends with the series that reaches one of these. */
const copyMax = { samples: 16_000_000, series: 50_000 } as const;

type Span = Pick<BlockHeader, 'startMs' | 'lengthMs' | 'epoch'>;

export const blockIn = ({ header, contents }: WrittenBlock): Block =>
  new Block(0, header, { contents, cache: new ByteCache(cacheBytes) });

/** Undefined when there is no sample. */
export async function copyOfSeries(
  { startMs, lengthMs, epoch }: Span,
  series: AsyncIterable<FlushSeries>,
  pace: Pace,
): Promise<BlockCopy | undefined> {
  const plan = { startMs, lengthMs, epoch, generation: 0, sequence: 0, skipsDigests: true };
  const written = await new BlockWriter(plan, new MemoryContents(), pace).write(series);
  return written && copyOfBlock(blockIn(written));
}

/** The same for any number of series, as several blocks of bounded size. */
export async function* copiesOfSeries(
  span: Span,
  series: AsyncGenerator<FlushSeries>,
  pace: Pace,
): AsyncGenerator<BlockCopy> {
  async function* some(): AsyncGenerator<FlushSeries> {
    for (let count = 0, samples = 0; count < copyMax.series && samples < copyMax.samples; count++) {
      const next = await series.next();
      if (next.done === true) return;
      samples += next.value.count;
      yield next.value;
    }
  }
  try {
    for (;;) {
      const copy = await copyOfSeries(span, some(), pace);
      if (copy === undefined) return;
      yield copy;
    }
  } finally {
    await series.return(undefined);
  }
}
