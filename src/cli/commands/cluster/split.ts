/** `torchring cluster split`: shows the plan, or doubles the shards and follows the progress. */
import { shownBytes } from '../../../bulk/migrate/index.ts';
import { type Clock, delay, errorText } from '../../../lib/base/index.ts';
import type { NodeSplitView, SplitView } from '../../../server/api/index.ts';
import type { ApiClient } from '../../client/api_client.ts';
import { type ClusterOutput, refusal } from './cluster.ts';
import { count, table } from './report.ts';

const requestDeadlineMs = 30_000;
const pollMs = 1_000;
const stalledMs = 30 * 60_000;
const exitBlocked = 3;
const bucketNote = 'All blocks in the bucket are downloaded and uploaded again, in the background.';

export interface SplitArguments {
  readonly yes?: boolean;
  /** The number of shards afterwards. */
  readonly to?: number;
  readonly json?: boolean;
}

interface Deps extends ClusterOutput {
  readonly client: Pick<ApiClient, 'ask'>;
  readonly clock: Clock;
  readonly signal?: AbortSignal;
}

const isSplitting = ({ nodes }: SplitView): boolean =>
  nodes.some(({ state }) => state !== 'done' && state !== 'unavailable');

/** Resolves with the exit code. Rejects with a message for the operator. */
export async function runSplit({ yes, to, json }: SplitArguments, deps: Deps): Promise<number> {
  const plan = await requestView(deps);
  // A split cannot be undone, so repeating an interrupted command must not start another.
  const shards = to ?? (isSplitting(plan) ? plan.shards : 2 * plan.shards);
  if (shards !== plan.shards && shards !== 2 * plan.shards)
    throw new Error(`the cluster has ${count(plan.shards, 'shard')}, so --to must be ${2 * plan.shards}`);
  const show = (view: SplitView, lines: readonly string[]): void =>
    deps.out(`${json ? JSON.stringify(view, undefined, 2) : lines.join('\n')}\n`);
  if (!yes) {
    show(plan, shards === plan.shards ? stateLines(plan) : planLines(plan));
    return shards > plan.shards && plan.obstacles.length > 0 ? exitBlocked : 0;
  }
  if (shards > plan.shards) {
    const response = await deps.client.ask('POST', `cluster/split?shards=${shards}`, requestDeadlineMs);
    if (response.status !== 204) throw refusal(response);
    deps.error(`Splitting into ${shards} shards. The split continues if you interrupt this command.\n`);
  } else if (isSplitting(plan))
    deps.error(`Following the split into ${shards} shards that is in progress.\n`);
  const result = await follow(shards, deps);
  show(result, stateLines(result));
  return 0;
}

async function requestView({ client }: Deps): Promise<SplitView> {
  const response = await client.ask('GET', 'cluster/split', requestDeadlineMs);
  const { data } = (response.json ?? {}) as { data?: SplitView };
  if (data?.obstacles === undefined) throw refusal(response);
  if (data.shards === 0) throw new Error('the cluster has not bootstrapped');
  return data;
}

/** Outlasts restarts of the queried node. */
async function follow(shards: number, deps: Deps): Promise<SplitView> {
  const { clock, signal } = deps;
  let [shown, changedMs, wasDone] = ['', 0, false];
  for (; ; await delay(clock, pollMs, signal)) {
    const view = await requestView(deps).catch(errorText);
    const isKnown = typeof view !== 'string';
    const isDone =
      isKnown &&
      view.shards >= shards &&
      view.transfers === 0 &&
      view.nodes.every(({ state }) => state === 'done');
    // The leader places the new shards a moment after the split.
    if (isDone && wasDone) return view;
    wasDone = isDone;
    const line = isKnown ? progressText(view) : `Failed to read the progress; retrying: ${view}`;
    if (line !== shown) {
      deps.error(`${line}\n`);
      [shown, changedMs] = [line, clock.monotonicMs()];
    } else if (clock.monotonicMs() - changedMs > stalledMs)
      throw new Error(
        `no progress for ${stalledMs / 60_000} minutes; the nodes keep trying, and "torchring cluster status" shows their problems`,
      );
  }
}

function planLines(view: SplitView): string[] {
  const { shards, nodes, obstacles } = view;
  const rows = nodes.map(({ node, state, neededBytes, freeBytes }) => [
    node,
    ...[neededBytes, freeBytes].map((bytes) => (state === 'unavailable' ? '-' : shownBytes(bytes))),
  ]);
  return [
    `Would split ${count(shards, 'shard')} into ${2 * shards}. This cannot be undone.`,
    ...(rows.length === 0 ? [] : ['', table(['NODE', 'SPARE DISK NEEDED', 'AVAILABLE'], rows), '']),
    ...(nodes.some(({ hasBucket }) => hasBucket) ? [bucketNote] : []),
    ...restartLines(view),
    ...(obstacles.length === 0
      ? ['Nothing was changed. Run again with --yes to split.']
      : ['The split cannot start now:', ...obstacles.map((text) => `  ${text}`)]),
  ];
}

function stateLines(view: SplitView): string[] {
  if (!isSplitting(view)) return [`The cluster has ${count(view.shards, 'shard')}.`, ...restartLines(view)];
  return [`The split into ${view.shards} shards is in progress.`, progressText(view)];
}

function restartLines({ nodes }: SplitView): string[] {
  const names = nodes.filter(({ idleWorkers }) => idleWorkers > 0).map(({ node }) => node);
  if (names.length === 0) return [];
  return [
    `Idle workers get shards only at a restart. After the split, restart one at a time: ${names.join(', ')}`,
  ];
}

function progressText({ nodes, transfers }: SplitView): string {
  const parts = nodes.map((one) => `${one.node}: ${stepText(one)}`);
  return [...parts, ...(transfers > 0 ? [`${count(transfers, 'shard transfer')} pending`] : [])].join('; ');
}

function stepText({ state, walCopies, sharedBlocks, sharedBytes }: NodeSplitView): string {
  if (state === 'copying') return `copying the WAL of ${count(walCopies, 'shard')}`;
  if (state === 'rewriting') return `rewriting ${count(sharedBlocks, 'block')} (${shownBytes(sharedBytes)})`;
  return state === 'dividing' ? 'dividing its shards' : state;
}
