/** Reads a backup's blocks with their checksums verified, and writes them into a cluster. */
import { lowerBound, type Matcher, matchesAll } from '../../lib/model/index.ts';
import { sliceOf, type TransferClient, type WriteCounts } from '../../storage/transfer/index.ts';
import { mapAhead } from './concurrency.ts';
import { blocksOf, type Manifest, type RangeEntry, totalOf } from './manifest.ts';
import type { Reporter } from './reporter.ts';
import { DamagedBlockError, type Repository } from './repository.ts';

export interface SampleFilter {
  /** Series that pass any of these; all series if there is none. */
  readonly anyOf: readonly (readonly Matcher[])[];
  readonly fromMs: number;
  readonly toMs: number;
}

export interface RestoreResult extends WriteCounts {
  readonly damagedBlocks: number;
}

interface ReadBlock {
  readonly range: RangeEntry;
  readonly samples: number;
  /** Undefined if the block is damaged, which has been reported. */
  readonly bytes: Uint8Array | undefined;
}

const iso = (timeMs: number): string => new Date(timeMs).toISOString();

async function* readBlocks(
  repository: Repository,
  ranges: readonly RangeEntry[],
  reporter: Reporter,
): AsyncGenerator<ReadBlock> {
  const entries = ranges.flatMap((range) => range.blocks.map((block) => ({ range, block })));
  const read = async ({ range, block }: (typeof entries)[number]): Promise<ReadBlock> => {
    const bytes = await repository.block(block).catch((error: unknown) => {
      if (!(error instanceof DamagedBlockError)) throw error;
      const lost = `${block.samples.toLocaleString('en-US')} samples of shard ${range.shard} from ${iso(range.fromMs)} to ${iso(range.toMs)}`;
      reporter.warn(`Damaged block: ${error.message} (${lost})`);
      return undefined;
    });
    return { range, samples: block.samples, bytes };
  };
  const { samples: total } = totalOf(blocksOf({ ranges }));
  let done = 0;
  for await (const block of mapAhead(entries, read)) {
    yield block;
    done += block.samples;
    reporter.progress(done, total);
  }
}

/** Resolves with the number of damaged blocks. */
export async function verifyBackup(
  repository: Repository,
  { ranges }: Manifest,
  reporter: Reporter,
): Promise<number> {
  let damagedBlocks = 0;
  for await (const { bytes } of readBlocks(repository, ranges, reporter)) if (!bytes) damagedBlocks++;
  return damagedBlocks;
}

/** Writes the newest samples first, and continues past damaged blocks. */
export async function restoreSamples(
  client: TransferClient,
  repository: Repository,
  manifest: Manifest,
  { anyOf, fromMs, toMs }: SampleFilter,
  reporter: Reporter,
): Promise<RestoreResult> {
  const ranges = manifest.ranges.filter((range) => range.toMs >= fromMs && range.fromMs <= toMs).reverse();
  const writer = client.writer();
  let [given, damagedBlocks] = [0, 0];
  for await (const { range, samples, bytes } of readBlocks(repository, ranges, reporter)) {
    if (bytes === undefined) damagedBlocks++;
    else if (anyOf.length === 0 && range.fromMs >= fromMs && range.toMs <= toMs) {
      given += samples;
      await writer.addBlock(
        bytes,
        (range.shards ?? manifest.shards) === client.info.shards ? range.shard : undefined,
      );
    } else {
      for await (const series of client.decode(bytes)) {
        const { labels, timestamps } = series;
        if (anyOf.length > 0 && !anyOf.some((matchers) => matchesAll(matchers, labels))) continue;
        const from = lowerBound(timestamps, 0, timestamps.length, fromMs);
        const to = lowerBound(timestamps, from, timestamps.length, toMs + 1);
        given += to - from;
        await writer.add(sliceOf(series, from, to));
      }
    }
  }
  const counts = await writer.flush();
  const confirmed = counts.added + counts.present + counts.conflicting + counts.expired + counts.future;
  if (confirmed !== given) throw new Error(`the cluster accounts for ${confirmed} of ${given} samples`);
  return { ...counts, damagedBlocks };
}
