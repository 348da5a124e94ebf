/**
 * Changes targets and rules while nodes stop, crash and move, and checks twice a second that a series which is still
 * exposed never disappears, and that one which has ended does.
 */
import { VirtualCluster } from '../../simulator/cluster.ts';
import { hurt } from '../../simulator/faults/injuries.ts';
import type { VirtualNode } from '../../simulator/node.ts';
import { type WriterChange, Writers } from '../../simulator/writers.ts';

export const nodeChanges = ['none', 'stop', 'kill', 'killAll', 'drain', 'partition'] as const;
export type NodeChange = (typeof nodeChanges)[number];
export type Step = readonly [WriterChange, NodeChange];

const lookMs = 500;
/** Until another node has taken over, beyond the two intervals that are promised from then on. */
const failoverMs: Readonly<Record<NodeChange, number>> = {
  none: 0,
  stop: 500,
  kill: 4_000,
  killAll: 0,
  drain: 0,
  partition: 0,
};

class Checker {
  /** Before this time, series may be missing that are new, and series may remain that have ended. */
  settledMs = Number.POSITIVE_INFINITY;
  settledLooks = 0;
  readonly #cluster: VirtualCluster;
  readonly #writers: Writers;
  #seen = new Set<string>();
  #surplusMs = new Map<string, number>();

  constructor(cluster: VirtualCluster, writers: Writers) {
    this.#cluster = cluster;
    this.#writers = writers;
  }

  async run(): Promise<never> {
    const { world, nodes } = this.#cluster;
    for (;;) {
      await this.#cluster.pause(lookMs);
      const node = nodes[world.random.below(nodes.length)] as VirtualNode;
      const [nowMs, expected] = [Math.floor(world.clock.nowMs()), this.#writers.series];
      const isSettled = nowMs >= this.settledMs;
      const found = await node.query('{of!=""}', nowMs).catch(() => undefined);
      if (found === undefined) continue;
      const names = found
        .map(({ metric }) => `${metric['__name__']} ${metric['of']}`)
        .filter((name) => !name.startsWith('scrape_'));
      this.#check(names, expected, isSettled, nowMs);
    }
  }

  #check(names: readonly string[], expected: ReadonlySet<string>, isSettled: boolean, nowMs: number): void {
    const fault = (text: string): void => this.#cluster.fault(text);
    const current = this.#writers.series;
    // A scrape that spans shards is not stored at one instant, so its new series may come after the marker.
    const isSteady = (name: string): boolean => !name.startsWith('churn');
    for (const name of expected) {
      const isDue = isSettled || this.#seen.has(name);
      if (isDue && isSteady(name) && current.has(name) && !names.includes(name)) fault(`${name} is missing`);
    }
    this.#seen = new Set(names.filter((name) => expected.has(name) && current.has(name)));
    if (!isSettled) return;
    this.settledLooks++;
    for (const name of names) if (!expected.has(name)) fault(`${name} has ended, but is returned`);
    const doubled = names.filter((name, i) => names.indexOf(name) !== i);
    this.#surplusMs = new Map(doubled.map((name) => [name, this.#surplusMs.get(name) ?? nowMs]));
    for (const [name, sinceMs] of this.#surplusMs)
      if (nowMs - sinceMs > 2 * this.#writers.intervalMs) fault(`a former ${name} is still returned`);
  }
}

/** Rejects at the first broken promise, with the end of the trace. */
export function runSteps(seed: number, nodes: number, steps: readonly Step[]): Promise<void> {
  const cluster = new VirtualCluster({ seed, nodes, workers: 2, shards: 8, copies: 2 });
  Object.assign(cluster.world.pace, {
    lateMs: 20,
    diskMs: Math.min(cluster.world.pace.diskMs, 20),
    copyMs: 0,
  });
  return cluster.world.runUntil(run(cluster, steps)).catch((error: Error) => {
    const trace = cluster.trace.filter((line) => !line.includes(' table ')).slice(-25);
    throw new Error(`seed ${seed}: ${error.message}\n${trace.join('\n')}`);
  });
}

async function run(cluster: VirtualCluster, steps: readonly Step[]): Promise<void> {
  const { world, targets } = cluster;
  const writers = new Writers(world.random);
  const checker = new Checker(cluster, writers);
  targets.responseMs = 300;
  targets.expose = (url) => writers.expose(url, world.clock.nowMs());
  const settle = async (afterMs: number): Promise<void> => {
    checker.settledMs = world.clock.nowMs() + afterMs + 2 * 5_000;
    const looks = checker.settledLooks + (2 * writers.intervalMs) / lookMs + 3;
    await cluster.until('queries are complete', () => checker.settledLooks >= looks);
    checker.settledMs = Number.POSITIVE_INFINITY;
  };
  await cluster.start();
  void checker.run();
  await Promise.all(cluster.nodes.map((node) => node.reload(writers.files)));
  await settle(20_000);
  for (const [change, nodeChange] of steps) {
    await cluster.pause(world.between(0, writers.intervalMs));
    const victim = cluster.nodes[world.random.below(cluster.nodes.length)] as VirtualNode;
    cluster.note(`====== ${change}, ${nodeChange} ${victim.id}`);
    const edit = async (): Promise<void> => {
      writers.change(change);
      await Promise.all(cluster.nodes.map((node) => node.reload(writers.files).catch(() => undefined)));
    };
    await changeNode(cluster, victim, nodeChange, edit);
    await settle(failoverMs[nodeChange]);
    if (victim.cluster !== undefined) continue;
    await victim.start();
    await cluster.whole();
    await settle(0);
  }
  for (const node of cluster.nodes) node.kill();
}

/** Resolves when the cluster has to start making up for the change. A victim may still be down. */
async function changeNode(
  cluster: VirtualCluster,
  victim: VirtualNode,
  change: NodeChange,
  edit: () => Promise<void>,
): Promise<void> {
  const { world, network, nodes } = cluster;
  switch (change) {
    case 'none':
      return edit();
    case 'stop':
    case 'kill': {
      const isEditedFirst = world.random.below(2) === 0;
      if (isEditedFirst) await edit();
      await victim[change]();
      return isEditedFirst ? undefined : edit();
    }
    case 'killAll':
      for (const node of nodes) node.kill();
      await edit();
      await cluster.pause(20_000);
      await Promise.all(nodes.map((node) => node.start()));
      return cluster.whole();
    case 'drain':
      await Promise.all([edit(), hurt(cluster, victim, 'drain')]);
      return;
    case 'partition':
      network.cut(victim.id);
      await cluster.pause(world.between(0, 20_000));
      await edit();
      await cluster.pause(world.between(0, 20_000));
      network.mend(victim.id);
      return cluster.whole();
  }
}
