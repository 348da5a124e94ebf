/** Sends recorded requests as fast as a cluster takes them, as many senders behind a load balancer would. */
import { setTimeout as sleep } from 'node:timers/promises';
import { until } from '../../../src/lib/base/testing/until.ts';
import { BenchCluster, type BenchClusterOptions, viewOf } from '../../cluster/support/bench_cluster.ts';
import { remoteWriteHeaders } from '../../peers/measure.ts';
import type { PeerProcess } from '../../peers/process.ts';
import { withPlacement } from './programs.ts';
import type { WriteRequest } from './recording.ts';

const deliveryMsMax = 120_000;
/** Prometheus' `min_backoff` and `max_backoff`. */
const backoffMs = { min: 30, max: 5_000 };

/** Each request goes to the next node, once those that it follows are acknowledged. */
export async function replay(
  nodes: readonly PeerProcess[],
  requests: readonly WriteRequest[],
  connections = 48,
): Promise<void> {
  const deliveries: Promise<void>[] = [];
  const waiting = requests.entries();
  const connection = async (): Promise<void> => {
    for (const [index, { body, follows }] of waiting) {
      const earlier = Promise.all(follows.map((distance) => deliveries[index - distance]));
      deliveries[index] = earlier.then(() => deliver(nodes[index % nodes.length] as PeerProcess, body));
      await deliveries[index];
    }
  };
  await Promise.all(Array.from({ length: connections }, connection));
}

/** Retries after a 429, a 5xx or a broken connection, as Prometheus does. */
export async function deliver(
  { url }: Pick<PeerProcess, 'url'>,
  body: Uint8Array<ArrayBuffer>,
): Promise<void> {
  const signal = AbortSignal.timeout(deliveryMsMax);
  for (let waitMs = backoffMs.min; ; waitMs = Math.min(backoffMs.max, 2 * waitMs)) {
    const options = { method: 'POST', headers: remoteWriteHeaders, body, signal };
    const { status, text } = await fetch(`${url}/api/v1/write`, options)
      .then(async (response) => ({ status: response.status, text: await response.text() }))
      .catch((error: unknown) => ({ status: undefined, text: String(error) }));
    if (status !== undefined && status < 300) return;
    const mayRetry = status === undefined || status === 429 || status >= 500;
    if (!mayRetry || signal.aborted)
      throw new Error(`A write to ${url} failed: ${status ?? 'no response'} ${text.slice(0, 300)}`);
    await sleep(waitMs);
  }
}

export const samplesIn = (requests: readonly WriteRequest[]): number =>
  requests.reduce((sum, { samples }) => sum + samples, 0);

export interface ReceiverLayout {
  readonly nodes: number;
  readonly workers: number;
  /** kube-state-metrics is spread over the shards, as in a cluster that has run for a while. */
  readonly isSpread: boolean;
}

/** A cluster whose placement stays as it is during the replay. */
export async function startReceivers(
  { nodes, workers, isSpread }: ReceiverLayout,
  place: Pick<BenchClusterOptions, 'directory' | 'program' | 'flags'>,
): Promise<BenchCluster> {
  const cluster = await BenchCluster.start({
    ...place,
    nodes,
    copies: Math.min(2, nodes),
    flags: [`--workers=${workers}`, ...(place.flags ?? [])],
    config: JSON.stringify({ scrape_configs: isSpread ? withPlacement(undefined) : [] }),
    policy: 'spread_large_targets: false',
  });
  try {
    if (isSpread) await untilPlaced(cluster);
  } catch (error) {
    await cluster.kill();
    throw error;
  }
  return cluster;
}

export async function untilPlaced({ nodes }: BenchCluster): Promise<void> {
  for (const node of nodes)
    await until('the placement has settled', async () => (await viewOf(node))?.placement[0]?.settled);
}
