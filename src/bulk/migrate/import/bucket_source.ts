/**
 * The blocks in a bucket as the source of an import. The indexes are downloaded and scanned one at a time. After that,
 * the local disk holds only the blocks of the part that is being imported, and of those only the chunk files that are needed.
 */

import { tmpdir } from 'node:os';
import { type Block, chunkFileName } from '../../../formats/prometheus_files/index.ts';
import { diskSpaceSync } from '../../../lib/disk/index.ts';
import type { Bucket } from '../../../storage/objects/index.ts';
import { type Progress, shownBytes } from '../progress.ts';
import { type BlockPart, BlockParts } from './block_parts.ts';
import { describeBlocks, warnAboutDownsampled, warnAboutMarked, warnAboutReplicas } from './block_report.ts';
import { type Download, downloadBlock } from './bucket_download.ts';
import { type ListedBlock, listBlocks } from './bucket_listing.ts';
import { type Covering, withRanges } from './coverage.ts';
import type { Scope } from './scope.ts';
import type { Source } from './source.ts';
import { Spill, spillBytesDefault } from './spill.ts';
import { temporaryFileError } from './temporary_file.ts';

export interface BucketLimits {
  readonly pieceBytes: number;
  /** In the temporary directory. */
  readonly freeBytes: number;
}

/** Several days are imported together only if they need at most this much temporary space. */
const joinedBytesMax = 2 ** 30;

/** A scanned block. */
interface Wanted {
  readonly listed: ListedBlock;
  readonly chunkNames: readonly string[];
  /** The size of those chunk files and the index. */
  readonly bytes: number;
}

export async function openBucketSource(
  bucket: Bucket,
  scope: Scope,
  progress: Progress,
  { pieceBytes, freeBytes }: BucketLimits = { pieceBytes: 8 << 20, freeBytes: freeTemporaryBytes() },
): Promise<Source> {
  const { blocks, markedForDeletion } = await listBlocks(bucket, scope.findings, progress);
  const selected = blocks.filter(({ meta }) => !meta.isDeletable && scope.mayAdmit(meta));
  const chosen = withRanges(selected).filter(({ meta }) => !countIfExpired(meta, scope));
  const local = new LocalBlocks({ bucket, pieceBytes, onDamage: scope.findings.onDamage }, scope);
  try {
    await local.scan(chosen, progress);
    const parts = local.days.parts(
      (positions) => local.bytesOf(positions) <= Math.min(joinedBytesMax, freeBytes / 2),
    );
    const metas = local.wanted.map(({ listed }) => listed.meta);
    warnAboutDownsampled(chosen, scope);
    warnAboutMarked(markedForDeletion, scope);
    warnAboutReplicas(metas, false, scope);
    const bytes = local.bytesOf([...new Set(parts.flatMap(({ positions }) => positions))]);
    return {
      description: describeBlocks(metas),
      bytes,
      ...(parts.length > 0 && { needs: diskNeeds(parts, local, bytes, freeBytes) }),
      parts: parts.map((part) => ({
        ...part,
        fetch: async (onProgress): Promise<undefined> => {
          await local.keepOnly(part.positions, (bytes, total) =>
            onProgress(`downloaded ${shownBytes(bytes)} of ${shownBytes(total)} for ${part.name}`),
          );
        },
      })),
      close: () => local.close(),
    };
  } catch (error) {
    local.close();
    throw error;
  }
}

/** A block that is older than the retention is counted by its meta.json, to save the download of its index. */
function countIfExpired({ minTimeMs, maxTimeMs, samples }: ListedBlock['meta'], scope: Scope): boolean {
  if (maxTimeMs > scope.stored.minMs || samples === 0) return false;
  if (maxTimeMs > scope.selected.minMs) scope.admitChunk({ minMs: minTimeMs, maxMs: maxTimeMs - 1 }, samples);
  return true;
}

/** Throws if the blocks of a part do not fit. */
function diskNeeds(
  parts: readonly BlockPart[],
  local: LocalBlocks,
  bytes: number,
  freeBytes: number,
): string {
  const largest = parts.reduce((a, b) => (local.bytesOf(b.positions) > local.bytesOf(a.positions) ? b : a));
  const peakBytes = local.bytesOf(largest.positions);
  if (peakBytes <= freeBytes)
    return `The import downloads ${shownBytes(bytes)}, and keeps up to ${shownBytes(peakBytes)} at a time in ${tmpdir()}.`;
  throw new Error(
    `the blocks of ${largest.name} take ${shownBytes(peakBytes)}, but ${tmpdir()} has only ${shownBytes(freeBytes)} free. ` +
      'Set TMPDIR to a larger disk, or import one set of external labels at a time with --match',
  );
}

function freeTemporaryBytes(): number {
  try {
    return diskSpaceSync(tmpdir()).freeBytes;
  } catch (error) {
    throw temporaryFileError(error);
  }
}

class LocalBlocks {
  readonly days: BlockParts;
  readonly wanted: Wanted[] = [];
  readonly #lists = new Spill(spillBytesDefault);
  /** By position in `wanted`. Undefined for a damaged block. */
  readonly #open = new Map<number, Block | undefined>();
  readonly #download: Omit<Download, 'onBytes'>;

  constructor(download: Omit<Download, 'onBytes'>, scope: Scope) {
    this.#download = download;
    this.days = new BlockParts((position) => this.#open.get(position), scope, this.#lists);
  }

  async scan(blocks: readonly Covering<ListedBlock>[], progress: Progress): Promise<void> {
    const sizeOf = ({ sizes }: ListedBlock, paths: readonly string[]): number =>
      paths.reduce((sum, path) => sum + (sizes.get(path) ?? 0), 0);
    // Each byte counts once for its download and once for its scan.
    progress.begin(
      'Reading the indexes',
      2 * blocks.reduce((sum, listed) => sum + sizeOf(listed, ['index']), 0),
    );
    let done = 0;
    const onBytes = (bytes: number): void => {
      done += bytes;
      progress.update(done);
    };
    for (const listed of blocks) {
      const block = await downloadBlock(listed, [], { ...this.#download, onBytes });
      if (block === undefined) continue;
      try {
        const files = this.days.scan(block, listed.ranges, (share) =>
          progress.update(done + share * block.bytes),
        );
        const chunkNames = [...files].map(chunkFileName);
        const bytes = sizeOf(listed, ['index', ...chunkNames.map((name) => `chunks/${name}`)]);
        this.wanted.push({ listed, chunkNames, bytes });
        onBytes(block.bytes);
      } finally {
        block.close();
      }
    }
  }

  bytesOf(positions: readonly number[]): number {
    return positions.reduce((sum, position) => sum + (this.wanted[position] as Wanted).bytes, 0);
  }

  async keepOnly(
    positions: readonly number[],
    onProgress: (bytes: number, total: number) => void,
  ): Promise<void> {
    this.#dropAllBut(positions);
    const absent = positions.filter((position) => !this.#open.has(position));
    const total = this.bytesOf(absent);
    let done = 0;
    const onBytes = (bytes: number): void => {
      done += bytes;
      onProgress(done, total);
    };
    for (const position of absent) {
      const { listed, chunkNames } = this.wanted[position] as Wanted;
      this.#open.set(position, await downloadBlock(listed, chunkNames, { ...this.#download, onBytes }));
    }
  }

  close(): void {
    this.#dropAllBut([]);
    this.#lists.close();
  }

  #dropAllBut(positions: readonly number[]): void {
    const kept = new Set(positions);
    for (const [position, block] of this.#open) {
      if (kept.has(position)) continue;
      block?.close();
      this.#open.delete(position);
    }
  }
}
