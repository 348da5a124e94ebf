/** `torchring cluster`: shows and changes a running cluster through any of its nodes. */

import { delay, systemClock } from '../../../lib/base/index.ts';
import { statusText as httpStatusText } from '../../../lib/http/index.ts';
import type { CapacityView, ClusterAction, ClusterOverview } from '../../../server/api/index.ts';
import type { ApiClient, NodeResponse } from '../../client/api_client.ts';
import { count, membersText, shardsText, statusText, timeLeft } from './report.ts';

export type ClusterArguments =
  | {
      readonly action: 'status' | 'members' | 'shards';
      /** Prints the API's data instead of text. */
      readonly json: boolean;
    }
  | {
      readonly action: ClusterAction;
      readonly nodeId: string;
      /** For a drain: waits until all shards are handed off. */
      readonly wait: boolean;
      /** Forgets a node also if it has the only copy of some samples. */
      readonly yes: boolean;
    };

export interface ClusterOutput {
  readonly out: (text: string) => void;
  readonly error: (text: string) => void;
}

/** The exit code for a cluster that needs attention. */
const exitUnwell = 3;
const deadlineMs = 10_000;
const lookMs = 1_000;

/** Resolves with the exit code: 0 or, of `status`, 3 when something is wrong in the cluster. Rejects when the node fails or refuses. */
export async function runCluster(
  client: ApiClient,
  asked: ClusterArguments,
  output: ClusterOutput,
): Promise<number> {
  if ('json' in asked) return show(asked.action, asked.json, await queryCluster(client), output);
  const forecast = asked.action === 'drain' ? await drainForecast(client, asked.nodeId) : undefined;
  await change(client, asked.action, asked.nodeId, asked.yes);
  if (forecast !== undefined) output.error(`${forecast}\n`);
  output.out(`${outcomes[asked.action](asked.nodeId)}\n`);
  if (asked.yes) output.out('"torchring cluster gaps" lists any samples that only it had\n');
  if (asked.wait) await waitUntilDrained(client, asked.nodeId, output);
  return 0;
}

export async function queryCapacity(
  client: ApiClient,
  without: readonly string[],
  add = 0,
): Promise<CapacityView> {
  const query = new URLSearchParams({ add: String(add) });
  for (const id of without) query.append('without', id);
  const response = await client.ask('GET', `cluster/capacity?${query}`, deadlineMs);
  const { data } = (response.json ?? {}) as { data?: CapacityView };
  if (data?.nodesNeeded === undefined) throw refusal(response);
  return data;
}

/** Undefined if the node cannot tell, which must not prevent the drain. */
async function drainForecast(client: ApiClient, nodeId: string): Promise<string | undefined> {
  const { changeText } = await import('./capacity.ts');
  return queryCapacity(client, [nodeId]).then(changeText, () => undefined);
}

const outcomes: Readonly<Record<ClusterAction, (nodeId: string) => string>> = {
  drain: (nodeId) => `Draining ${nodeId}; "torchring cluster status" shows the progress`,
  undrain: (nodeId) => `${nodeId} takes shards again`,
  transfer: (nodeId) => `${nodeId} leads`,
  forget: (nodeId) => `${nodeId} is forgotten`,
};

function show(
  action: 'status' | 'members' | 'shards',
  json: boolean,
  view: ClusterOverview,
  output: ClusterOutput,
): number {
  const nowMs = systemClock.nowMs();
  const texts = {
    status: () => (json ? view : statusText(view, nowMs)),
    members: () => (json ? view.members : membersText(view, nowMs)),
    shards: () => (json ? view.shards : shardsText(view)),
  };
  const shown = texts[action]();
  output.out(`${typeof shown === 'string' ? shown : JSON.stringify(shown, undefined, 2)}\n`);
  // Scripts wait for exit code 0 before they stop the next node, which warnings and a node's own problems must not block.
  const isUnwell = view.verdict.problems.some(
    ({ scope, severity }) => scope === 'cluster' && severity === 'error',
  );
  return action === 'status' && isUnwell ? exitUnwell : 0;
}

const twoVotersNote =
  'A drained node does not vote. The two remaining nodes lose their quorum if either crashes; add a node or a witness\n';

/** Prints every change. Rejects if the drain is cancelled. */
async function waitUntilDrained(client: ApiClient, nodeId: string, output: ClusterOutput): Promise<void> {
  for (let told = ''; ; await delay(systemClock, lookMs)) {
    const { members, shards, movements, verdict } = await queryCluster(client);
    const member = members.find(({ id }) => id === nodeId);
    if (member?.status === 'drained') {
      if (members.filter(({ status }) => status === 'active').length === 2) output.out(twoVotersNote);
      break;
    }
    if (member?.status !== 'draining')
      throw new Error(`${nodeId} is ${member?.status ?? 'gone'}, not draining`);
    const needed = shards.filter((one) => named(one).includes(nodeId)).map(({ shard }) => shard);
    const time = timeLeft(movements.filter(({ shard }) => needed.includes(shard)));
    const obstacle = [...verdict.problems, ...(verdict.notes ?? [])].find(
      ({ code }) => code === 'replicas_refused',
    );
    const text =
      needed.length === 0 && member.hasUnlistedData
        ? `${nodeId} has yet to pass on the samples that it stored without a quorum`
        : `${count(needed.length, 'shard')} left to transfer${obstacle ? `. ${obstacle.reason}` : ''}`;
    if (text !== told) output.out(`${text}${time === '-' ? '' : `, ${time} to go`}\n`);
    told = text;
  }
  output.out(`${nodeId} is drained: it can be stopped\n`);
}

/** The nodes that have needed data of a shard. */
const named = ({ replicas, inSync, holders }: ClusterOverview['shards'][number]): readonly string[] => [
  ...replicas,
  ...inSync,
  ...holders,
];

async function queryCluster(client: ApiClient): Promise<ClusterOverview> {
  const response = await client.ask('GET', 'cluster', deadlineMs);
  const { data } = (response.json ?? {}) as { data?: ClusterOverview };
  if (data?.verdict !== undefined) return data;
  throw refusal(response);
}

async function change(client: ApiClient, action: ClusterAction, nodeId: string, yes: boolean): Promise<void> {
  const path = `cluster/${action}?${new URLSearchParams({ id: nodeId, ...(yes && { confirm: 'true' }) })}`;
  const response = await client.ask('POST', path, deadlineMs);
  if (response.status < 200 || response.status > 299) throw refusal(response);
}

/** Uses the node's error message if there is one. */
export function refusal({ status, json, line }: NodeResponse): Error {
  const { error } = (json ?? {}) as { error?: string };
  if (status === 401) return new Error('authentication failed: see --http.config.file');
  if (status === 403) return new Error(error ?? `permission denied: ${line}`);
  return new Error(
    error ??
      `unexpected response ${httpStatusText(status)} ${JSON.stringify(line)}; is this a Torchring node?`,
  );
}
