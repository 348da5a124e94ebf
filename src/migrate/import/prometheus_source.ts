/** A Prometheus data directory, snapshot or block as the source of an import. */
import { errorText } from '../../base/index.ts';
import { Labels } from '../../model/index.ts';
import { DataDirectory } from '../../promdata/index.ts';
import { counted, type Progress } from '../progress.ts';
import { BlockParts } from './block_parts.ts';
import { headBytes, readHead } from './head_part.ts';
import type { Scope } from './scope.ts';
import { SeriesSorter } from './series_sorter.ts';
import type { Source } from './source.ts';
import { Spill, spillBytesDefault } from './spill.ts';

export function openPrometheus(
  path: string,
  scope: Scope,
  progress: Progress,
  spillBytes: number = spillBytesDefault,
): Source {
  const directory = openDirectory(path, scope);
  const sorter = new SeriesSorter(spillBytes);
  const lists = new Spill(spillBytes);
  const close = (): void => {
    for (const opened of [directory, sorter, lists]) opened.close();
  };
  try {
    const { minMs, maxMs } = scope.selected;
    const blocks = directory.blocks.filter(({ meta }) => meta.minTimeMs <= maxMs && meta.maxTimeMs >= minMs);
    const bytes = blocks.reduce((sum, block) => sum + block.bytes, 0);
    progress.begin('Reading the WAL', headBytes(directory));
    const head = readHead(directory, scope, sorter, (done) => progress.update(done));
    progress.begin('Reading the indexes', bytes);
    const { parts } = new BlockParts(blocks, scope, lists, (done) => progress.update(done));
    warnAboutThanos(directory, scope);
    const description = `${counted(blocks.length, 'block')}${head === undefined ? '' : ' and the WAL'}`;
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

function warnAboutThanos({ blocks, downsampled }: DataDirectory, { findings }: Scope): void {
  if (downsampled.length > 0) {
    findings.warnings.add(
      `Skipping ${counted(downsampled.length, 'downsampled block')}, such as ${downsampled[0]}: only raw samples are imported.`,
    );
  }
  const external = new Set(blocks.map(({ meta }) => String(Labels.fromRecord(meta.externalLabels))));
  external.delete(String(Labels.empty));
  if (external.size > 0) {
    findings.warnings.add(
      `The external labels in meta.json are not added to the series: ${[...external].slice(0, 5).join(', ')}. Use --label to add them.`,
    );
  }
}
