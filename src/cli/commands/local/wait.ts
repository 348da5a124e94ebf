/** Polls a local cluster's progress over the public HTTP API. */

import { type Clock, pause } from '../../../lib/base/index.ts';
import type { ClusterOverview } from '../../../server/api/index.ts';
import type { LocalNode } from './layout.ts';

const requestTimeoutMs = 2_000;
const lookIntervalMs = 500;
const reportIntervalMs = 15_000;

export interface Readiness {
  /** Set, to the scheme of their URLs, once nodes are up that refuse requests without a credential or TLS. */
  readonly securedScheme?: 'http' | 'https';
  readonly leader: string | undefined;
  /** How many of the nodes are ready. */
  readonly ready: number;
  /** How many targets were found up, over the whole cluster. */
  readonly targetsUp: number;
  /** How many have not been scraped yet. */
  readonly targetsUnknown: number;
  readonly targets: number;
  /** Whether the example query has an answer already: a rate needs two scrapes. */
  readonly hasExample: boolean;
}

/** The query that a newcomer is shown. */
export const exampleQuery = 'sum by (job) (rate(process_cpu_seconds_total[1m]))';

export async function getJson(url: string): Promise<unknown> {
  const response = await fetch(url, { signal: AbortSignal.timeout(requestTimeoutMs) });
  return response.json();
}

/** The response to plain HTTP on a TLS port. */
const needsTls = 400;
const refusals: readonly number[] = [needsTls, 401, 403];

/** The web configuration also guards the probes. Then a refusal is the only sign that the node is up. */
const passesProbe = async (node: LocalNode, path: string): Promise<boolean> =>
  [200, ...refusals].includes(await statusOf(node, path));

async function statusOf(node: LocalNode, path: string): Promise<number> {
  try {
    const url = `http://127.0.0.1:${node.httpPort}${path}`;
    return (await fetch(url, { signal: AbortSignal.timeout(requestTimeoutMs) })).status;
  } catch {
    // The node is not listening yet.
    return 0;
  }
}

/** Undefined if the node does not respond. */
export async function clusterViewOf(node: LocalNode): Promise<ClusterOverview | undefined> {
  const reply = await getJson(`http://127.0.0.1:${node.httpPort}/api/v1/cluster`).catch(() => ({}));
  return (reply as { data?: ClusterOverview }).data;
}

/** `/-/in-sync` is not enough: once it has returned 200 it keeps doing so, even after the node was paused. */
export async function isInSync(node: LocalNode): Promise<boolean> {
  if (!(await passesProbe(node, '/-/in-sync'))) return false;
  const view = await clusterViewOf(node);
  return (
    view !== undefined &&
    view.leader !== null &&
    view.movements.length === 0 &&
    view.members.every(({ state }) => state === 'alive') &&
    view.shards.every(({ replicas, inSync }) => replicas.every((id) => inSync.includes(id)))
  );
}

interface ClusterResponse {
  readonly data?: { readonly leader?: string | null };
}

interface QueryResponse {
  readonly data?: { readonly result?: readonly unknown[] };
}

interface TargetsResponse {
  readonly data?: { readonly activeTargets?: readonly { readonly health: string }[] };
}

/** Polls every node once; nodes that do not respond count as not ready. */
export async function lookAtCluster(nodes: readonly LocalNode[]): Promise<Readiness> {
  const readiness = await Promise.all(nodes.map((node) => passesProbe(node, '/-/ready')));
  const first = nodes.find((_, index) => readiness[index]);
  const ready = readiness.filter(Boolean).length;
  const nothing: Readiness = {
    leader: undefined,
    ready,
    targets: 0,
    targetsUp: 0,
    targetsUnknown: 0,
    hasExample: false,
  };
  if (first === undefined) return nothing;
  const status = await statusOf(first, '/api/v1/status/flags');
  if (refusals.includes(status)) {
    const securedScheme = status === needsTls ? 'https' : 'http';
    return (await passesProbe(first, '/-/in-sync')) ? { ...nothing, securedScheme } : nothing;
  }
  const base = `http://127.0.0.1:${first.httpPort}`;
  try {
    const cluster = (await getJson(`${base}/api/v1/cluster`)) as ClusterResponse;
    const targets = (await getJson(`${base}/api/v1/targets?state=active`)) as TargetsResponse;
    const parameters = new URLSearchParams({ query: exampleQuery });
    const example = (await getJson(`${base}/api/v1/query?${parameters}`)) as QueryResponse;
    const active = targets.data?.activeTargets ?? [];
    return {
      leader: cluster.data?.leader ?? undefined,
      ready,
      targets: active.length,
      targetsUp: active.filter((target) => target.health === 'up').length,
      targetsUnknown: active.filter((target) => target.health === 'unknown').length,
      hasExample: (example.data?.result?.length ?? 0) > 0,
    };
  } catch {
    // A starting node may be slow. `waitUntilReady` reports a long wait.
    return nothing;
  }
}

/** With a long scrape interval, the cluster is up before its first scrapes. Those targets are not down. */
export function targetsText({
  targets,
  targetsUp,
  targetsUnknown,
}: Pick<Readiness, 'targets' | 'targetsUp' | 'targetsUnknown'>): string {
  if (targets === 0) return 'no targets yet';
  if (targetsUnknown === targets) return `${targets} ${targets === 1 ? 'target' : 'targets'} not scraped yet`;
  const scraped = `${targetsUp} of ${targets - targetsUnknown} targets up`;
  return targetsUnknown === 0 ? scraped : `${scraped}, ${targetsUnknown} more not scraped yet`;
}

interface Wait {
  readonly nodeCount: number;
  /** How long after the start to also wait for all targets to be scraped. */
  readonly targetsDeadlineMs: number;
  readonly look: () => Promise<Readiness>;
  readonly report: (text: string) => void;
  readonly clock: Clock;
  readonly stop: AbortSignal;
}

/** Waits until every node is ready and one leads, and reports the progress. Undefined if stopped before. */
export async function waitUntilReady(wait: Wait): Promise<Readiness | undefined> {
  const { nodeCount, clock, stop } = wait;
  const startedMs = clock.monotonicMs();
  for (let reportMs = reportIntervalMs; !stop.aborted; await pause(clock, lookIntervalMs, stop)) {
    const seen = await wait.look();
    if (seen.ready === nodeCount && seen.securedScheme !== undefined) return seen;
    const waitedMs = clock.monotonicMs() - startedMs;
    const isScraped = seen.targetsUp > 0 && seen.targetsUnknown === 0 && seen.hasExample;
    const isReady = seen.ready === nodeCount && seen.leader !== undefined;
    if (isReady && (isScraped || waitedMs > wait.targetsDeadlineMs)) return seen;
    if (waitedMs < reportMs) continue;
    reportMs = waitedMs + reportIntervalMs;
    const rest = seen.leader === undefined ? 'no leader yet' : targetsText(seen);
    wait.report(
      `Still starting after ${Math.round(waitedMs / 1000)} s: ${seen.ready} of ${nodeCount} nodes ready, ${rest}`,
    );
  }
  return undefined;
}
