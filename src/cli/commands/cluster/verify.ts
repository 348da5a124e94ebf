/** `torchring cluster verify`: scrubs all nodes at full speed and shows the progress. */

import { delay, systemClock } from '../../../lib/base/index.ts';
import type { NodeVerification } from '../../../server/api/index.ts';
import type { ApiClient } from '../../client/api_client.ts';
import { type ClusterOutput, refusal } from './cluster.ts';
import { count } from './report.ts';

const exitCodes = { intact: 0, findings: 3 } as const;
const requestDeadlineMs = 15_000;
const pollMs = 500;
/** A worker that repairs its store does not respond until it has finished. */
const stalledMs = 15 * 60_000;

/** Resolves with the exit code: 3 when damage was found or some data could not be verified. */
export async function runVerify(client: ApiClient, isJson: boolean, output: ClusterOutput): Promise<number> {
  const nodes = await follow(client, output);
  const isIntact = nodes.every((node) => findingsOf(node).length === 0);
  output.out(`${isJson ? JSON.stringify({ nodes }, undefined, 2) : report(nodes, isIntact)}\n`);
  return isIntact ? exitCodes.intact : exitCodes.findings;
}

async function follow(client: ApiClient, output: ClusterOutput): Promise<readonly NodeVerification[]> {
  let nodes = await request(client, 'POST');
  // Such a node would later report the result of an earlier scrub.
  const unstarted = nodes
    .filter(({ state }) => state !== 'running')
    .map((node) => ({ ...node, state: 'failed' as const }));
  let [shown, seen, changedMs] = ['', '', 0];
  for (; ; nodes = await request(client, 'GET')) {
    nodes = nodes.map((one) => unstarted.find(({ node }) => node === one.node) ?? one);
    if (!nodes.some(({ state }) => state === 'running' || state === 'unavailable')) return nodes;
    const line = nodes.map(progressText).join(', ');
    if (line !== shown) output.error(`Verifying: ${line}\n`);
    shown = line;
    if (JSON.stringify(nodes) !== seen)
      [seen, changedMs] = [JSON.stringify(nodes), systemClock.monotonicMs()];
    if (systemClock.monotonicMs() - changedMs > stalledMs)
      throw new Error(`no progress for 15 minutes: ${line}`);
    await delay(systemClock, pollMs);
  }
}

async function request(client: ApiClient, method: 'GET' | 'POST'): Promise<readonly NodeVerification[]> {
  const response = await client.ask(method, 'cluster/verify', requestDeadlineMs);
  const { data } = (response.json ?? {}) as { data?: { nodes?: readonly NodeVerification[] } };
  if (data?.nodes === undefined) throw refusal(response);
  if (data.nodes.length === 0) throw new Error('the node does not know the members of its cluster yet');
  return data.nodes;
}

const progressText = ({ node, state, progress }: NodeVerification): string =>
  `${node} ${state === 'running' ? `${Math.floor(progress * 100)}%` : state}`;

function findingsOf({ state, skippedShards, findings }: NodeVerification): string[] {
  const all = [...findings];
  if (state === 'idle') all.push('the node restarted during the verification');
  if (skippedShards > 0)
    all.push(`${count(skippedShards, 'shard')} not compared: a replica is down, catching up or changing`);
  return all;
}

function report(nodes: readonly NodeVerification[], isIntact: boolean): string {
  const lines = nodes.flatMap((one) => {
    const findings = findingsOf(one);
    const inBucket =
      one.bucketBlocks > 0 ? `, ${count(one.bucketBlocks, 'block')} verified in the bucket` : '';
    const intact = `checksums OK, ${count(one.comparedShards, 'shard')} compared with other replicas${inBucket}`;
    return (findings.length === 0 ? [intact] : findings).map((text) => `${one.node}: ${text}`);
  });
  const advice =
    'Not all data is verified as intact. Any damage on local disks is repaired automatically. Follow the remedies of "torchring cluster status", then verify again.';
  return [...lines, isIntact ? 'No damage found.' : advice].join('\n');
}
