/** `torchring rules backfill`: has a node compute each rule's missing results, and stores them as an import does. */
import { type BackfillPlan, decodeBackfillPart } from '../../../alerts/replay/index.ts';
import { counted, type Progress, shownTime } from '../../../bulk/migrate/index.ts';
import { describeGap } from '../../../lib/model/index.ts';
import type { TransferClient, WriteCounts } from '../../../storage/transfer/index.ts';
import { reportFilled } from '../../client/filled_gaps.ts';
import { type ReplayedFile, replayRequest } from './requests.ts';

interface Session {
  readonly client: TransferClient;
  readonly progress: Progress;
  readonly out: (text: string) => void;
}

/** Resolves with whether every rule was filled in. */
export async function backfillRules(given: ReplayedFile, session: Session): Promise<boolean> {
  const { client, progress, out } = session;
  const { nowMs, retentionMs } = client.info;
  const since = Math.ceil(Math.max(given.since, retentionMs > 0 ? nowMs - retentionMs : 0));
  const file = { ...given, since, until: Math.floor(Math.min(given.until, nowMs)) };
  if (since > file.until) throw new Error('the range is older than the retention, or in the future');
  const plan: BackfillPlan = JSON.parse(
    new TextDecoder().decode(await client.call(replayRequest('backfill', file))),
  );
  for (const warning of plan.warnings ?? []) progress.say(`Warning: ${warning}`);
  for (const name of plan.circular)
    progress.say(`Skipping ${name}: it reads its own results, or those of a rule that does`);
  if (plan.rules.length === 0) throw new Error(`${file.path} has no recording rule that can be backfilled`);
  const note = since > given.since + 1 ? ', where the retention begins,' : '';
  out(
    `Backfilling ${counted(plan.rules.length, 'rule')} from ${shownTime(since)}${note} to ${shownTime(file.until)}\n`,
  );
  let isComplete = plan.circular.length === 0;
  const unfilled = new Set<string>();
  for (const [index, name] of plan.rules.entries()) {
    progress.begin(`${name} (${index + 1} of ${plan.rules.length})`, file.until - since);
    const outcome = await backfillRule(
      { ...file, reachesPresent: given.until > nowMs },
      index,
      name,
      session,
    );
    if (outcome === 'failed') isComplete = false;
    if (outcome !== 'filled') {
      unfilled.add(name);
      continue;
    }
    const { labels, isLast = true } = plan.outputs[index] ?? {};
    const filled = { fromMs: since, toMs: file.until, metric: name };
    const isWhole = isLast && !unfilled.has(name);
    await reportFilled(client, isWhole ? filled : { ...filled, labels }, (text) => progress.say(text));
  }
  return isComplete;
}

/** Resolves once the results are on every in-sync replica, where the next rule finds them. */
async function backfillRule(
  file: ReplayedFile & { readonly reachesPresent: boolean },
  index: number,
  name: string,
  { client, progress, out }: Session,
): Promise<'filled' | 'lacksInputs' | 'failed'> {
  let { since } = file;
  const showProgress = (): void => progress.update(Math.min(since, file.until) - file.since, samples);
  const writer = client.writer({ onProgress: showProgress });
  const warnings = new Set<string>();
  let [samples, present, failed] = [0, 0, 0];
  let fillsGaps = true;
  let firstError: string | undefined;
  const fillUpTo = async (until: number): Promise<WriteCounts> => {
    while (since <= until) {
      const part = decodeBackfillPart(
        await client.call(replayRequest('backfill', { ...file, since, until }, index)),
      );
      for (const series of part.series) {
        await writer.add(series);
        samples += series.timestamps.length;
      }
      for (const warning of part.warnings) warnings.add(warning);
      fillsGaps &&= part.fillsGaps;
      present += part.present;
      failed += part.failedEvaluations;
      firstError ??= part.error;
      since = part.nextMs;
      showProgress();
    }
    return writer.flush();
  };
  let counts = await fillUpTo(file.until);
  // A live rule that started meanwhile did not see these results, so it wrote no staleness markers for series
  // that had ended.
  if (file.reachesPresent) counts = await fillUpTo(Math.floor(await client.presentMs()));
  const skipped = Object.entries({
    'already present': present + counts.present + counts.conflicting,
    'older than the retention': counts.expired,
  })
    .filter(([, count]) => count > 0)
    .map(([reason, count]) => `; ${count.toLocaleString('en-US')} ${reason}`);
  progress.clear();
  out(`${name}: added ${counted(counts.added, 'sample')}${skipped.join('')}\n`);
  for (const warning of warnings) progress.say(`Warning: ${warning}`);
  if (failed > 0)
    progress.say(`${name}: ${counted(failed, 'evaluation')} failed and left gaps, first ${firstError}`);
  // A power failure costs the inputs a second at most, which leaves no step without its result.
  const harmless = [describeGap({ cause: 'power_lost' })];
  // A range that spans the missed scrapes has results all the same, and the gap of the scrapes warns of those.
  if (fillsGaps) harmless.push(describeGap({ cause: 'not_scraped' }));
  if (failed > 0) return 'failed';
  return [...warnings].every((text) => harmless.some((one) => text.includes(one))) ? 'filled' : 'lacksInputs';
}
