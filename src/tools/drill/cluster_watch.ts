/** Shows what happens to the cluster during a drill, and keeps the endpoints current. */
import type { ClusterOverview } from '../../server/api/index.ts';
import { dataOf } from './connection.ts';
import { type Context, runEvery } from './context.ts';
import { clusterRequest } from './endpoints.ts';

const lookMs = 1_000;
const discoverMs = 5_000;

export class ClusterWatch {
  readonly #context: Context;
  view: ClusterOverview;
  changes = 0;

  constructor(context: Context, view: ClusterOverview) {
    this.#context = context;
    this.view = view;
  }

  async run(discovers: boolean, signal: AbortSignal): Promise<void> {
    const { clock, endpoints } = this.#context;
    const probe = (): Promise<unknown> =>
      Promise.all(endpoints.all.filter(({ isUp }) => !isUp).map((endpoint) => endpoint.probe(signal)));
    await Promise.all([
      runEvery(clock, lookMs, signal, () => this.#look(signal)),
      runEvery(clock, lookMs / 2, signal, probe),
      discovers && runEvery(clock, discoverMs, signal, () => endpoints.discover(this.view, signal)),
    ]);
  }

  async #look(signal: AbortSignal): Promise<void> {
    const { endpoints, tell } = this.#context;
    // Stays with one endpoint, because the two sides of a partition disagree.
    const endpoint = endpoints.all.find(({ isUp }) => isUp) ?? endpoints.next('cluster');
    const view = dataOf<ClusterOverview>(await endpoint.send({ ...clusterRequest, signal }));
    // A node that has lost its disk knows no cluster at first.
    if (view?.members === undefined || view.version === 0) return;
    const changes = changesOf(this.view, view);
    this.view = view;
    this.changes += changes.length;
    for (const change of changes) tell(change);
  }
}

const stateTexts: Readonly<Record<string, string>> = { alive: 'is up', dead: 'is down', left: 'has left' };

/** The evidence, by node. Nodes of early releases send no verdict. */
function slowNodes({ verdict }: Partial<ClusterOverview>): Map<string | undefined, string> {
  const problems = verdict?.problems.filter(
    ({ scope, code }) => scope === 'cluster' && code.endsWith('_slow'),
  );
  return new Map(problems?.map(({ nodes, reason }) => [nodes[0], reason]));
}

function changesOf(before: ClusterOverview, now: ClusterOverview): string[] {
  const known = new Map(before.members.map((member) => [member.id, member]));
  const changes = now.members.flatMap(({ id, state, status }) => {
    const old = known.get(id);
    if (old === undefined) return [`${id} has joined`];
    return [
      ...(state === old.state ? [] : [`${id} ${stateTexts[state] ?? `is ${state}`}`]),
      ...(status === old.status ? [] : [`${id} is ${status}`]),
    ];
  });
  const [slowBefore, slow] = [slowNodes(before), slowNodes(now)];
  for (const [id, reason] of slow) if (slowBefore.get(id) !== reason) changes.push(reason);
  if (!now.frozen)
    for (const id of slowBefore.keys()) if (!slow.has(id)) changes.push(`${id} is no longer slow`);
  if (now.shards.length > before.shards.length)
    changes.push(`The cluster has split into ${now.shards.length} shards`);
  if (now.leader === before.leader) return changes;
  return [...changes, now.leader === null ? `${now.self} sees no leader` : `${now.leader} is the leader`];
}
