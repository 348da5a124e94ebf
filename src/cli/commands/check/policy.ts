/** `torchring check policy --url`: shows what a policy's retention and downsampling would remove from a cluster. */
import { type Progress, shownBytes } from '../../../bulk/migrate/index.ts';
import { formatDuration, type HistoryRules, type MatcherSpec, scopeText } from '../../../lib/model/index.ts';
import { diskFiles } from '../../../node/index.ts';
import { parsePolicy } from '../../../storage/policy/index.ts';
import type { EntryUsage, TransferClient } from '../../../storage/transfer/index.ts';
import type { CliOutput } from '../../command.ts';

const none: EntryUsage = { series: 0, bytes: 0, matches: false, applies: false };

function effectOf({ series, bytes, matches, applies }: EntryUsage, verb: string): string {
  if (!matches) return 'matches no series';
  if (!applies) return 'no effect, because earlier entries match all its series';
  if (series === 0) return 'nothing is old enough';
  return `${verb} samples of ${series.toLocaleString('en-US')} series, about ${shownBytes(bytes)}`;
}

export async function previewPolicy(
  file: string,
  client: TransferClient,
  progress: Progress,
  output: CliOutput,
): Promise<void> {
  const { retention = [], downsampling = [] } = parsePolicy(await diskFiles.readText(file), file);
  const used = await usageOfCluster({ retention, downsampling }, client, progress);
  const line = (entry: string, verb: string, usage = none): string =>
    `  ${entry}: ${effectOf(usage, verb)}\n`;
  const textOf = (match: readonly MatcherSpec[]): string => scopeText([match]);
  const { nodeRetentionMs = 0 } = client.info;
  progress.clear();
  output.out(`Effect of ${file} on the samples stored now, not counting replicas:\n`);
  for (const [i, { match, timeMs }] of retention.entries())
    output.out(
      line(`retention ${formatDuration(timeMs)} for ${textOf(match)}`, 'removes', used.retention[i]),
    );
  if (nodeRetentionMs > 0)
    output.out(
      line(
        `retention ${formatDuration(nodeRetentionMs)} for all other series`,
        'removes',
        used.retention.at(-1),
      ),
    );
  for (const [i, { match, afterMs, resolutionMs }] of downsampling.entries()) {
    const entry = `resolution ${formatDuration(resolutionMs)} after ${formatDuration(afterMs)} for ${textOf(match)}`;
    output.out(line(entry, 'applies to', used.downsampling[i]));
  }
}

async function usageOfCluster(
  rules: HistoryRules,
  client: TransferClient,
  progress: Progress,
): Promise<Record<'retention' | 'downsampling', EntryUsage[]>> {
  const total = { retention: [] as EntryUsage[], downsampling: [] as EntryUsage[] };
  progress.begin('Reading the indexes', client.info.shards);
  for (let shard = 0; shard < client.info.shards; shard++) {
    const ofShard = await client.usage(shard, rules);
    for (const section of ['retention', 'downsampling'] as const) {
      total[section] = ofShard[section].map(({ series, bytes, matches, applies }, i) => {
        const sum = total[section][i] ?? none;
        return {
          series: sum.series + series,
          bytes: sum.bytes + bytes,
          matches: sum.matches || matches,
          applies: sum.applies || applies,
        };
      });
    }
    progress.update(shard + 1);
  }
  return total;
}
