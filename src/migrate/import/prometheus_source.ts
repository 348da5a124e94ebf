/** A Prometheus data directory, snapshot or block as the source of an import. */
import { errorText } from '../../base/index.ts';
import { type Block, DataDirectory } from '../../promdata/index.ts';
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
    const external = externalNames(blocks);
    warnAboutSkipped(directory, scope);
    warnAboutReplicas(external, head !== undefined, scope);
    const labelled = external.length === 0 ? '' : ` with the external labels ${external.join(', ')}`;
    const description = `${counted(blocks.length, 'block')}${labelled}${head === undefined ? '' : ' and the WAL'}`;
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

function warnAboutSkipped({ downsampled, markedForDeletion }: DataDirectory, { findings }: Scope): void {
  if (downsampled.length > 0) {
    findings.warnings.add(
      `Skipping ${counted(downsampled.length, 'downsampled block')}, such as ${downsampled[0]}: only raw samples are imported.`,
    );
  }
  if (markedForDeletion.length > 0) {
    findings.warnings.add(
      `Skipping ${counted(markedForDeletion.length, 'block')} marked for deletion, such as ${markedForDeletion[0]}.`,
    );
  }
}

function warnAboutReplicas(
  external: readonly string[],
  hasWal: boolean,
  { findings, replicaLabels }: Scope,
): void {
  for (const name of external.filter((name) => /replica/i.test(name) && !replicaLabels.includes(name))) {
    findings.warnings.add(
      `Each value of the external label ${name} gets its own series. If they are replicas of one server, import with --replica-label=${name}.`,
    );
  }
  if (replicaLabels.length === 0) return;
  if (!findings.hasReplicas)
    findings.warnings.add(
      `--replica-label has no effect: no series in a block has ${replicaLabels.join(' or ')}.`,
    );
  if (hasWal)
    findings.warnings.add(
      '--replica-label does not apply to the samples in the WAL. Import a snapshot to merge those too.',
    );
}

function externalNames(blocks: readonly Block[]): string[] {
  const names = blocks.flatMap(({ meta }) => meta.externalLabels.flat.filter((_, at) => at % 2 === 0));
  return [...new Set(names)].sort();
}
