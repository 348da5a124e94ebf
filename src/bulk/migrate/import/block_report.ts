/** What the user is told about the blocks of a directory or a bucket. */

import type { BlockMeta } from '../../../formats/prometheus_files/index.ts';
import { formatDuration } from '../../../lib/model/index.ts';
import { counted, shownTime } from '../progress.ts';
import type { Covering } from './coverage.ts';
import type { Scope } from './scope.ts';

export function describeBlocks(metas: readonly BlockMeta[]): string {
  const external = externalNames(metas);
  const labelled = external.length === 0 ? '' : ` with the external labels ${external.join(', ')}`;
  return `${counted(metas.length, 'block')}${labelled}`;
}

/** `blocks` are those to import. */
export function warnAboutDownsampled(
  blocks: readonly Covering<{ meta: BlockMeta }>[],
  { findings, stored }: Scope,
): void {
  const byResolution = Map.groupBy(blocks, ({ meta }) => meta.resolutionMs);
  for (const [resolutionMs, own] of [...byResolution].sort(([a], [b]) => a - b)) {
    const ranges = own
      .flatMap(({ ranges }) => ranges)
      .filter(({ minMs, maxMs }) => minMs <= stored.maxMs && maxMs >= stored.minMs);
    if (resolutionMs === 0 || ranges.length === 0) continue;
    const minMs = ranges.reduce((ms, range) => Math.min(ms, range.minMs), Infinity);
    const maxMs = ranges.reduce((ms, range) => Math.max(ms, range.maxMs), -Infinity);
    findings.warnings.add(
      `Importing downsampled data with a resolution of ${formatDuration(resolutionMs)} between ${shownTime(Math.max(minMs, stored.minMs))} and ` +
        `${shownTime(Math.min(maxMs, stored.maxMs))}, where no finer block remains. Each interval counts as one sample.`,
    );
  }
}

export function warnAboutMarked(markedForDeletion: readonly string[], { findings }: Scope): void {
  if (markedForDeletion.length > 0) {
    findings.warnings.add(
      `Skipping ${counted(markedForDeletion.length, 'block')} marked for deletion, such as ${markedForDeletion[0]}.`,
    );
  }
}

export function warnAboutReplicas(
  metas: readonly BlockMeta[],
  hasWal: boolean,
  { findings, replicaLabels }: Scope,
): void {
  for (const name of externalNames(metas).filter(
    (name) => /replica/i.test(name) && !replicaLabels.includes(name),
  )) {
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

function externalNames(metas: readonly BlockMeta[]): string[] {
  const names = metas.flatMap((meta) => meta.externalLabels.flat.filter((_, at) => at % 2 === 0));
  return [...new Set(names)].sort();
}
