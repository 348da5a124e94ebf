/** `torchring cluster bucket`: the requests and the output of each subcommand. */

import { counted, Progress, shownBytes, shownTime } from '../../../bulk/migrate/index.ts';
import { type Clock, delay, errorText } from '../../../lib/base/index.ts';
import {
  type BucketAction,
  type BucketOutcome,
  type BucketReport,
  formatDuration,
} from '../../../lib/model/index.ts';
import type { ClusterOverview } from '../../../server/api/index.ts';
import type { ApiClient } from '../../client/api_client.ts';
import type { CliOutput } from '../../command.ts';
import { refusal } from './cluster.ts';
import { problemLines } from './report.ts';

const statusDeadlineMs = 15_000;
/** Adopting downloads a manifest for each shard. */
const actionDeadlineMs = 15 * 60_000;
const pollMs = 1_000;
const stalledMs = 30 * 60_000;
/** Workers learn of a recall shortly after it is committed, and report `active` until then. */
const activePollsMax = 30;

const stateTexts: Readonly<Record<BucketReport['state'], string>> = {
  off: 'no node has --storage.bucket.url',
  waiting: 'blocks stay local until all nodes can use the bucket',
  active: 'old blocks move to the bucket',
  recalling: 'blocks are moving back to local disks',
  recalled: 'all blocks stay local until "torchring cluster bucket resume"',
};

/** Each method rejects with a message for the user. */
export class BucketCommand {
  readonly #client: Pick<ApiClient, 'ask'>;
  readonly #output: CliOutput;
  readonly #clock: Clock;
  readonly #isJson: boolean;

  constructor(client: Pick<ApiClient, 'ask'>, output: CliOutput, clock: Clock, isJson: boolean) {
    this.#client = client;
    this.#output = output;
    this.#clock = clock;
    this.#isJson = isJson;
  }

  /** Resolves with whether the bucket has no problem. */
  async status(): Promise<boolean> {
    const { data, warnings = [] } = await this.#request<BucketReport>('cluster/bucket');
    const problems = await this.#problems(/^bucket_/);
    this.#print(data, statusLines(data, problems.length > 0));
    for (const line of [...warnings, ...problems]) this.#output.error(`${line}\n`);
    return problems.length === 0;
  }

  async adopt(isConfirmed: boolean): Promise<void> {
    const outcome = await this.#act('adopt', { confirm: String(isConfirmed) });
    const { notes = [] } = outcome;
    const plan = [
      `Would adopt ${blocksText(outcome)}.`,
      ...notes,
      "The cluster that wrote them would lose the bucket, and this cluster's retention and policy would apply to them.",
      'Nothing was changed. Run again with --yes to adopt.',
    ];
    this.#print(outcome, isConfirmed ? [`Adopted ${blocksText(outcome)}.`, ...notes] : plan);
  }

  async recall(waits: boolean): Promise<void> {
    const outcome = await this.#act('recall');
    this.#print(outcome, [`Recalling ${blocksText(outcome)}.`]);
    if (!waits) return;
    const progress = new Progress(this.#output.error, this.#clock, process.stderr.isTTY === true);
    await this.#untilRecalled(outcome.bytes, progress).finally(() => progress.clear());
    if (!this.#isJson)
      this.#output.out('All blocks are on local disks. The nodes no longer need --storage.bucket.url.\n');
  }

  async resume(): Promise<void> {
    this.#print(await this.#act('resume'), ['Uploads to the bucket are enabled.']);
  }

  async discard(object: string): Promise<void> {
    const outcome = await this.#act('discard', { object });
    this.#print(outcome, [
      `Discarded ${blocksText(outcome)}.`,
      'Queries of that time warn, and backups fail, until "torchring restore" brings the samples back or "torchring cluster gaps --accept" accepts the loss.',
    ]);
  }

  /** A recall can take hours, so the wait outlasts a restart of the node. */
  async #untilRecalled(totalBytes: number, progress: Progress): Promise<void> {
    const clock = this.#clock;
    let [leftBytes, changedMs, activePolls] = [totalBytes, clock.monotonicMs(), 0];
    let shown: readonly string[] = [];
    progress.begin('Recalling', totalBytes);
    for (; clock.monotonicMs() - changedMs < stalledMs; await delay(clock, pollMs)) {
      let obstacles: readonly string[];
      try {
        const { state, bucketBytes } = (await this.#request<BucketReport>('cluster/bucket')).data;
        if (state === 'recalled' && bucketBytes === 0) return;
        activePolls = state === 'active' ? activePolls + 1 : 0;
        if (bucketBytes !== leftBytes) [leftBytes, changedMs] = [bucketBytes, clock.monotonicMs()];
        obstacles = await this.#problems(/^(bucket_|disk_full|no_quorum|data_unavailable)/);
      } catch (error) {
        obstacles = [`Failed to get the progress; retrying: ${errorText(error)}`];
      }
      if (activePolls > activePollsMax)
        throw new Error('the recall was cancelled by "torchring cluster bucket resume"');
      for (const line of obstacles) if (!shown.includes(line)) progress.say(line);
      shown = obstacles;
      progress.update(
        Math.max(0, totalBytes - leftBytes),
        undefined,
        `${shownBytes(leftBytes)} in the bucket`,
      );
    }
    throw new Error(
      `the recall made no progress for ${formatDuration(stalledMs)}, and the nodes keep trying; see "torchring cluster status"`,
    );
  }

  async #problems(codes: RegExp): Promise<string[]> {
    const { verdict } = (await this.#request<ClusterOverview>('cluster')).data;
    return verdict.problems
      .filter(({ code }) => codes.test(code))
      .map((problem) => problemLines(problem).join('\n'));
  }

  async #act(type: BucketAction['type'], params: Record<string, string> = {}): Promise<BucketOutcome> {
    return (await this.#request<BucketOutcome>(`admin/bucket/${type}`, new URLSearchParams(params))).data;
  }

  async #request<T>(path: string, form?: URLSearchParams): Promise<{ data: T; warnings?: string[] }> {
    const response = await (form === undefined
      ? this.#client.ask('GET', path, statusDeadlineMs)
      : this.#client.ask('POST', path, actionDeadlineMs, form));
    const body = response.json as { data: T } | undefined;
    if (body?.data === undefined) throw refusal(response);
    return body;
  }

  #print(data: object, lines: readonly string[]): void {
    this.#output.out(`${this.#isJson ? JSON.stringify(data, undefined, 2) : lines.join('\n')}\n`);
  }
}

function blocksText({ blocks, bytes, minTimeMs, maxTimeMs }: BucketOutcome): string {
  if (blocks === 0) return '0 blocks';
  return `${counted(blocks, 'block')} (${shownBytes(bytes)}) from ${shownTime(minTimeMs)} to ${shownTime(maxTimeMs)}`;
}

function statusLines(report: BucketReport, hasProblems: boolean): string[] {
  const reads = report.cacheHits + report.cacheMisses;
  const hitRate = reads === 0 ? 'no reads yet' : `${Math.floor((100 * report.cacheHits) / reads)}% hit rate`;
  return [
    `Location:     ${report.location || '-'}`,
    `State:        ${report.state} (${hasProblems ? 'with the problems below' : stateTexts[report.state]})`,
    `Bucket:       ${shownBytes(report.bucketBytes)} in ${counted(report.bucketBlocks, 'block')}`,
    `Local disks:  ${shownBytes(report.localBytes)} including replicas, ${shownBytes(report.pendingBytes)} of it waiting to move`,
    ...(report.nextDueMs === undefined
      ? []
      : [`Next block:   due to move at ${shownTime(report.nextDueMs)}`]),
    `Cache:        ${shownBytes(report.cacheBytes)}, ${hitRate}`,
    `Traffic:      ${counted(report.requestsLastDay, 'request')} in the last 24 hours, or since each node started`,
  ];
}
