/** A Prometheus data directory, snapshot or block as the source of an import. */

import { DataDirectory } from '../../../formats/prometheus_files/index.ts';
import { errorText } from '../../../lib/base/index.ts';
import type { ProgressSink } from '../progress.ts';
import { BlockParts } from './block_parts.ts';
import { describeBlocks, warnAboutDownsampled, warnAboutMarked, warnAboutReplicas } from './block_report.ts';
import { withRanges } from './coverage.ts';
import { headBytes, readHead } from './head_part.ts';
import type { Scope } from './scope.ts';
import { SeriesSorter } from './series_sorter.ts';
import type { Source } from './source.ts';
import { Spill, spillBytesDefault } from './spill.ts';

export function openPrometheus(
  path: string,
  scope: Scope,
  progress: ProgressSink,
  spillBytes: number = spillBytesDefault,
  temporaryDirectory?: string,
): Source {
  const directory = openDirectory(path, scope);
  const sorter = new SeriesSorter(spillBytes, temporaryDirectory);
  const lists = new Spill(spillBytes, temporaryDirectory);
  const close = (): void => {
    for (const opened of [directory, sorter, lists]) opened.close();
  };
  try {
    const selected = directory.blocks.filter(({ meta }) => scope.mayAdmit(meta));
    const blocks = withRanges(selected.map((block) => ({ block, meta: block.meta })));
    const bytes = blocks.reduce((sum, { block }) => sum + block.bytes, 0);
    progress.begin('Reading the WAL', headBytes(directory));
    const head = readHead(directory, scope, sorter, (done) => progress.update(done));
    progress.begin('Reading the indexes', bytes);
    const days = new BlockParts((position) => blocks[position]?.block, scope, lists);
    let scanned = 0;
    for (const { block, ranges } of blocks) {
      days.scan(block, ranges, (share) => progress.update(scanned + share * block.bytes));
      scanned += block.bytes;
    }
    const parts = days.parts();
    const metas = blocks.map(({ meta }) => meta);
    warnAboutDownsampled(blocks, scope);
    warnAboutMarked(directory.markedForDeletion, scope);
    warnAboutReplicas(metas, head !== undefined, scope);
    const description = `${describeBlocks(metas)}${head === undefined ? '' : ' and the WAL'}`;
    return { description, bytes, parts: head === undefined ? parts : [head, ...parts], close };
  } catch (error) {
    close();
    throw error;
  }
}

function openDirectory(path: string, { findings }: Scope): DataDirectory {
  let directory: DataDirectory;
  try {
    directory = DataDirectory.open(path, findings.onDamage);
  } catch (error) {
    throw new Error(`cannot read ${path}: ${errorText(error)}`);
  }
  if (!directory.isEmpty) return directory;
  throw new Error(
    `${path} has no Prometheus blocks and no WAL; give the --storage.tsdb.path of Prometheus, or a snapshot`,
  );
}
