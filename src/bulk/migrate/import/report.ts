/** What an import tells the user before it starts and when it has ended. */

import { formatDuration } from '../../../lib/model/index.ts';
import type { TransferClient, WriteCounts } from '../../../storage/transfer/index.ts';
import { counted, grouped, roughDuration, shownTime } from '../progress.ts';
import { expiredOf, keptMsMax } from './expired.ts';
import type { Findings } from './findings.ts';
import type { Scope } from './scope.ts';
import type { Agreement, Part, Source } from './source.ts';

function estimatedSamples({ parts }: Source): number {
  return parts.reduce((sum, part) => sum + part.samples, 0);
}

export function planLines(source: Source, scope: Scope, info: TransferClient['info']): string[] {
  const { findings } = scope;
  const lines: string[] = [];
  if (source.parts.length > 0) {
    const estimate = Math.ceil(estimatedSamples(source));
    const found = estimate > 0 ? `Found about ${counted(estimate, 'sample')}` : 'Reading the samples';
    lines.push(
      `${found} from ${shownTime(findings.minMs)} to ${shownTime(findings.maxMs)} in ${source.description}.`,
    );
  }
  if (source.needs !== undefined) lines.push(source.needs);
  return [
    ...lines,
    ...findings.notes,
    ...warningsOf(source, scope, info).map((warning) => `Warning: ${warning}`),
  ];
}

export function warningsOf(source: Source, scope: Scope, info: TransferClient['info']): string[] {
  const { findings, stored } = scope;
  const warnings = [...findings.warnings];
  const expired = expiredOf(scope);
  const samples =
    findings.expired > 0 ? `about ${counted(Math.ceil(findings.expired), 'sample')}` : 'the samples';
  if (expired !== undefined) {
    warnings.push(
      `Skipping ${samples} from about ${shownTime(expired.minMs)} to ${shownTime(expired.maxMs)}: they are older than the cluster's retention of ${formatDuration(expired.retentionMs)}. ` +
        `To keep them, set --storage.tsdb.retention.time=${expired.neededDays}d or more on every node and import again.`,
    );
  } else if (findings.expired > 0) warnings.push(`Skipping ${samples} from before 1970.`);
  if (info.retentionBytes > 0 && source.bytes > info.retentionBytes) {
    const megabytes = (bytes: number): string => `${grouped(bytes / 2 ** 20)} MiB`;
    warnings.push(
      `The blocks take ${megabytes(source.bytes)}, and the size retention is ${megabytes(info.retentionBytes)} per node. A node that exceeds it deletes its oldest samples.`,
    );
  }
  if (findings.future > 0) {
    warnings.push(
      `Skipping about ${counted(Math.ceil(findings.future), 'sample')} with timestamps after ${shownTime(stored.maxMs)}, which is ahead of the cluster's clock. OpenMetrics timestamps must be in seconds.`,
    );
  }
  if (findings.unnormalized !== undefined) {
    warnings.push(
      `Some le or quantile values are spelled as in Prometheus 2, for example in ${findings.unnormalized}. Torchring and Prometheus 3 ` +
        'scrape "1" as "1.0", so new samples go to another series. To join the two, import with --normalize-le-quantile. ' +
        'Do not use that flag if vmagent or another sender keeps writing these series with the old spelling.',
    );
  }
  return warnings;
}

export interface Outcome {
  readonly counts: WriteCounts;
  /** Samples that an earlier run wrote. */
  readonly resumed: number;
  readonly elapsedMs: number;
}

export function summaryLines({ counts, resumed, elapsedMs }: Outcome, findings: Findings): string[] {
  const { added, present, conflicting, expired, future } = counts;
  const lines = [
    `Imported ${counted(added + present, 'sample')} in ${roughDuration(elapsedMs)}: ${grouped(added)} new, ${grouped(present)} already in the cluster.`,
  ];
  if (resumed > 0) lines.push(`An earlier run had imported ${counted(resumed, 'sample')}.`);
  if (conflicting > 0)
    lines.push(
      `Skipped ${counted(conflicting, 'sample')} for which the cluster has another value at the same timestamp.`,
    );
  const old = Math.ceil(expired + findings.expired);
  if (old > 0) lines.push(`Skipped about ${counted(old, 'sample')} older than the retention.`);
  const ahead = Math.ceil(future + findings.future);
  if (ahead > 0) lines.push(`Skipped about ${counted(ahead, 'sample')} with timestamps in the future.`);
  return lines;
}

/** Only the parts that were read from a server have an agreement. */
type Agreements = ReadonlyMap<Part, Agreement | undefined>;

/** Why the cluster does not have all selected samples. `missing` are those that were read but are not stored. */
export function failureLines(
  missing: ReadonlyMap<Part, number>,
  agreements: Agreements,
  scope: Scope,
): string[] {
  const lines = [...missing].map(
    ([{ name }, count]) =>
      `the cluster lacks ${counted(count, 'sample')} of ${name}. Check its size retention and its logs.`,
  );
  for (const [{ name }, agreement] of agreements) {
    if (agreement?.difference !== undefined)
      lines.push(
        `in ${name}, ${agreement.difference}. Run the same command again to read that period once more.`,
      );
  }
  const expired = expiredOf(scope);
  if (expired !== undefined && scope.cluster.nowMs - expired.minMs > keptMsMax(expired.retentionMs)) {
    const retention = formatDuration(expired.retentionMs);
    lines.push(
      `the samples from about ${shownTime(expired.minMs)} to ${shownTime(expired.maxMs)} are not imported, because the cluster's retention is ${retention}. ` +
        `Set --storage.tsdb.retention.time=${expired.neededDays}d or more on every node and import again, or exclude them with --start=${retention}.`,
    );
  }
  return lines.map((line) => `Verification failed: ${line}`);
}

export function successLines(
  samples: number,
  agreements: Agreements,
  { closedMs }: Source,
  findings: Findings,
): string[] {
  const verified = `Verified ${counted(samples, 'sample')}`;
  if (findings.damage.size > 0) return [`${verified} in the cluster, but the import is incomplete.`];
  const lines = [`${verified}: none is missing in the cluster.`];
  if (closedMs === undefined || closedMs < findings.minMs) return lines;
  const total = (field: 'counted' | 'received'): number =>
    agreements.values().reduce((sum, one) => sum + (one?.[field] ?? 0), 0);
  return [
    ...lines,
    `Up to ${shownTime(Math.min(closedMs, findings.maxMs))}, the source counts ${counted(total('counted'), 'sample')} and the import received ${grouped(total('received'))}, without staleness markers.`,
  ];
}
