/** Checks that a drill can run, before it writes anything. */

import type { Clock } from '../../lib/base/index.ts';
import type { ClusterOverview } from '../../server/api/index.ts';
import { dataOf, failureText, get } from './connection.ts';
import { clusterRequest, type Endpoint } from './endpoints.ts';
import { rawRequest, writeRequest } from './samples.ts';

const deadlineMs = 15_000;

/** Rejects if an endpoint is not part of the cluster, or none responds. Those that are down join in when they return. */
export async function findCluster(endpoints: readonly Endpoint[]): Promise<ClusterOverview> {
  const responses = await Promise.all(
    endpoints.map((endpoint) => endpoint.send({ ...clusterRequest, deadlineMs })),
  );
  let first: ClusterOverview | undefined;
  for (const [index, endpoint] of endpoints.entries()) {
    const response = responses[index];
    if (response === undefined) continue;
    const view = dataOf<ClusterOverview>(response);
    if (response.status >= 500) {
      endpoint.isUp = false;
      endpoint.error = `${endpoint.name} is not ready: ${failureText(response)}`;
    } else if (view?.members === undefined) {
      const hint = response.status === 401 || response.status === 403 ? '' : '; is this a Torchring node?';
      throw new Error(`failed to read the cluster at ${endpoint.name}: ${failureText(response)}${hint}`);
    } else if (view.version === 0)
      throw new Error(`the cluster at ${endpoint.name} has not bootstrapped yet`);
    else if (first !== undefined && first.controlGroup?.id !== view.controlGroup?.id)
      throw new Error(`${endpoint.name} belongs to another cluster than the URL before it`);
    else first ??= view;
  }
  if (first === undefined) throw new Error(endpoints[0]?.error);
  return first;
}

export async function checkWrites(endpoint: Endpoint): Promise<void> {
  const response = await endpoint.send(writeRequest('', [], deadlineMs));
  if (response === undefined || response.status < 300 || response.status >= 500) return;
  const reason =
    response.status === 404
      ? 'start every node with --web.enable-remote-write-receiver'
      : failureText(response);
  throw new Error(`${endpoint.name} does not accept the drill's samples: ${reason}`);
}

export async function checkSelector(endpoint: Endpoint, selector: string): Promise<void> {
  const response = await endpoint.send(rawRequest(selector, 0, 0, deadlineMs));
  if (response?.status === 400) throw new Error(`invalid --targets: ${failureText(response)}`);
}

/** A clock that shows the cluster's time, late by at most the duration of one query. */
export async function clusterTime(endpoint: Endpoint, clock: Clock): Promise<() => number> {
  const response = await endpoint.send(get('/api/v1/query', { query: 'time()' }, deadlineMs));
  const time = dataOf<{ result?: [number, string] }>(response)?.result?.[0];
  if (typeof time !== 'number')
    throw new Error(`failed to query ${endpoint.name}: ${response ? failureText(response) : endpoint.error}`);
  const originMs = time * 1000 - clock.monotonicMs();
  return () => Math.floor(originMs + clock.monotonicMs());
}
