/** Estimates from its index how many of a block's bytes the series with each value of a label take. */
import type { Pace } from '../../../../lib/base/index.ts';
import type { Block } from '../block.ts';

/** The series without the label have the empty value. */
export type BytesByValue = ReadonlyMap<string, number>;

const entryBytes = 80;
/** A series with one sample takes about as much of a page as this time of an ordinary series. */
const spanMinMs = 60_000;

/** The series of a page share its bytes by the time that they span. The rest of the block is divided equally. */
function bytesOfSeries(block: Block, pace: Pace): Promise<Float32Array> {
  // No selector's key in the cache starts with this character.
  return block.source.derived('#', async () => {
    const [spans, pages] = [await block.index.spansMs(pace), await block.index.pages()];
    const fraction = block.share?.fraction ?? 1;
    const rest = block.bytes - fraction * pages.reduce((sum, { bytes }) => sum + bytes, 0);
    const value = new Float32Array(spans.length).fill(rest / spans.length);
    for (const { firstOrdinal, lastOrdinal, bytes } of pages) {
      const ofPage = spans.subarray(firstOrdinal, lastOrdinal + 1);
      const perMs = (fraction * bytes) / ofPage.reduce((sum, spanMs) => sum + spanMs + spanMinMs, 0);
      for (let at = firstOrdinal; at <= lastOrdinal; at++)
        value[at] = (value[at] as number) + ((spans[at] as number) + spanMinMs) * perMs;
      await pace.pauseIfDue();
    }
    return { value, bytes: value.byteLength };
  });
}

export function blockBytesBy(block: Block, label: string, pace: Pace): Promise<BytesByValue> {
  return block.source.derived(`#=${label}`, async () => {
    const ofSeries = await bytesOfSeries(block, pace);
    const value = new Map<string, number>();
    let [left, unlabeled, bytes] = [block.bytes, block.header.series, 0];
    for await (const { value: text, ordinals } of block.index.postingsOf(label)) {
      const sum = ordinals.reduce((total, at) => total + (ofSeries[at] as number), 0);
      value.set(text, sum);
      left -= sum;
      unlabeled -= ordinals.length;
      bytes += entryBytes + 2 * text.length;
      await pace.pauseIfDue();
    }
    if (unlabeled > 0) value.set('', left);
    return { value, bytes };
  });
}
