/** `torchring rules preview`: prints a preview, and judges it for CI. */
import type { PreviewView, RulePreview } from '../../../alerts/replay/index.ts';
import { counted, shownTime } from '../../../bulk/migrate/index.ts';
import { formatDuration, Labels } from '../../../lib/model/index.ts';
import type { ApiClient } from '../../client/api_client.ts';
import type { CliOutput } from '../../command.ts';
import { type ReplayedFile, replayRequest } from './requests.ts';

/** The node's --query.timeout normally ends the request first. */
const deadlineMs = 30 * 60_000;
const tooNoisyExitCode = 3;
const periodsShownMax = 10;

export interface PreviewOptions {
  readonly maxNotifications?: number;
  readonly json?: boolean;
}

/** Resolves with the exit code. */
export async function previewRules(
  client: ApiClient,
  file: ReplayedFile & PreviewOptions,
  cli: CliOutput,
): Promise<number> {
  if (!file.json)
    cli.out(`Preview of ${file.path} from ${shownTime(file.since)} to ${shownTime(file.until)}\n`);
  const { status, json, line } = await client.request({ ...replayRequest('preview', file), deadlineMs });
  const {
    data,
    error = line,
    warnings = [],
  } = (json ?? {}) as { data?: PreviewView; error?: string; warnings?: string[] };
  if (data === undefined) throw new Error(`${error} (HTTP ${status})`);
  const lines = file.json
    ? [JSON.stringify(data, undefined, 2)]
    : [...data.rules.flatMap(ruleLines), '', ...receiverLines(data)];
  cli.out(`${lines.join('\n')}\n`);
  for (const warning of warnings) cli.error(`Warning: ${warning}\n`);
  if (
    data.rules.some((rule) => rule.failedEvaluations > 0) ||
    warnings.some((text) => text.startsWith('incomplete '))
  )
    throw new Error('some evaluations failed, so the counts may be wrong');
  if (file.maxNotifications === undefined) return 0;
  if (data.receivers === null)
    throw new Error('--max-notifications needs a node with --alertmanager.config.file');
  const total = data.receivers.reduce((sum, { firing }) => sum + firing, 0);
  if (total <= file.maxNotifications) return 0;
  cli.error(
    `torchring: ${counted(total, 'notification')} of firing alerts, which is more than --max-notifications=${file.maxNotifications}\n`,
  );
  return tooNoisyExitCode;
}

const duration = (seconds: number): string => formatDuration(Math.round(seconds) * 1000);
/** Annotations quote label values, which may hold terminal escapes. */
const oneLine = (text: string): string => text.replace(/\p{Cc}+/gu, ' ').trim();

function ruleLines(rule: RulePreview): string[] {
  const fired =
    rule.firingCount === 0
      ? 'never fired'
      : `fired ${counted(rule.firingCount, 'time')}, for ${duration(rule.firingSeconds)} in total`;
  const pending =
    rule.pendingCount === 0 ? '' : `; pending without firing ${counted(rule.pendingCount, 'time')}`;
  const lines = ['', `${rule.name} (group ${rule.group}): ${fired}${pending}`];
  if (rule.failedEvaluations > 0)
    lines.push(`  ${rule.failedEvaluations} of ${rule.evaluations} evaluations failed, first ${rule.error}`);
  for (const selector of rule.unmatchedSelectors)
    lines.push(`  Warning: ${selector} matches no series at the end of the range`);
  const shown = rule.alerts
    .flatMap(({ labels, periods }) =>
      periods.flatMap(({ firedAt, ...period }) => (firedAt === null ? [] : { ...period, firedAt, labels })),
    )
    .sort((a, b) => a.firedAt - b.firedAt)
    .slice(-periodsShownMax);
  if (shown.length < rule.firingCount) lines.push(`  The last ${shown.length}; --json lists more:`);
  for (const {
    firedAt,
    endedAt,
    labels: { alertname: _, ...labels },
    annotations,
  } of shown) {
    const length = endedAt === null ? 'still firing' : `for ${duration(endedAt - firedAt)}`;
    lines.push(`  ${shownTime(firedAt * 1000)}  ${length}  ${Labels.fromRecord(labels)}`);
    for (const [name, text] of Object.entries(annotations)) lines.push(`    ${name}: ${oneLine(text)}`);
  }
  return lines;
}

function receiverLines({ receivers, rules }: PreviewView): string[] {
  if (rules.length === 0) return ['The file has no alerting rules.'];
  if (receivers === null)
    return ['Notifications are not previewed, because the node has no --alertmanager.config.file.'];
  if (receivers.length === 0) return ['No receiver would have been notified.'];
  return receivers.map(
    ({ name, firing, repeats, resolved }) =>
      `${name} would have got ${counted(firing, 'notification')} of firing alerts${repeats > 0 ? `, including ${counted(repeats, 'repeat')},` : ''} and ${counted(resolved, 'resolution')}.`,
  );
}
