/** The faults of a virtual cluster. Each resolves when it is over and the node is running again. */

import type { SettableStatus } from '../../../../../src/cluster/index.ts';
import { shuffle } from '../../../../../src/lib/base/index.ts';
import type { VirtualCluster } from '../cluster.ts';
import type { VirtualNode } from '../node.ts';
import { scrapeIntervalMs } from '../targets.ts';
import { type diskFaults, injureDisk } from './disk_faults.ts';
import { sicknesses } from './sicknesses.ts';

/** These destroy no stored data, so any number of them may coincide. */
export const passingInjuries = ['kill', 'restart', 'pause', 'stallDisk', 'cut', 'cutLink', 'split'] as const;
/** The same, but the node stays up and may look healthy. */
export const partialInjuries = ['sicken', 'crashWorker', 'deafen'] as const;
export const moves = ['join', 'drain'] as const;
/** These destroy data that another replica must still have, so other faults begin only after the loss. */
export const losses = ['cutPower', 'loseDisk'] as const;
export const clockFaults = ['stepClock', 'startWithWrongClock'] as const;
/** The largest is beyond the nodes' retention time of 100 years. */
const clockOffsetsMs = [-86_400_000, -3_600_000, -31_000, 47_000, 7_200_000, 101 * 365 * 86_400_000];
export type Injury =
  | (typeof passingInjuries | typeof moves | typeof losses | typeof diskFaults)[number]
  | (typeof clockFaults | typeof partialInjuries)[number]
  | 'oversleep'
  | 'restartAll'
  | 'restoreCopy'
  | 'recover'
  | 'loseLastReplica'
  | 'loseAlone';

type Injure = (cluster: VirtualCluster, node: VirtualNode) => Promise<void>;

/**
 * Pauses for a random time: too short for the node to be missed, about as long as detection takes, or long
 * enough for the others to go on without it.
 */
function awhile(cluster: VirtualCluster): Promise<void> {
  const { world } = cluster;
  if (world.random.below(10) === 0) return cluster.pause(world.between(35_000, 50_000));
  return cluster.pause(
    world.between(
      ...world.oneOf<[number, number]>([
        [300, 2_000],
        [2_000, 9_000],
        [9_000, 22_000],
      ]),
    ),
  );
}

const away =
  (end: (node: VirtualNode) => unknown): Injure =>
  async (cluster, node) => {
    await end(node);
    await awhile(cluster);
    await node.start();
  };

async function split(cluster: VirtualCluster, side: readonly VirtualNode[]): Promise<void> {
  const ids = side.map(({ id }) => id);
  for (const id of ids) cluster.network.cut(id, ids);
  await awhile(cluster);
  for (const id of ids) cluster.network.mend(id);
}

async function withWrongClock(
  cluster: VirtualCluster,
  node: VirtualNode,
  run: () => Promise<void>,
): Promise<void> {
  node.clockOffsetMs = cluster.world.oneOf(clockOffsetsMs);
  cluster.targets.toleranceMs = cluster.world.pace.lateMs;
  await run();
  node.clockOffsetMs = 0;
  await cluster.pause(2 * scrapeIntervalMs);
  cluster.targets.toleranceMs = 0;
}

function setMember(cluster: VirtualCluster, id: string, status: SettableStatus): Promise<void> {
  return cluster.until(`${id} is ${status}`, async () => {
    const asked = cluster.world.oneOf(cluster.nodes).cluster?.admin.setMember(id, status);
    const isDone = asked?.then(
      () => true,
      () => false,
    );
    return (await Promise.race([isDone, cluster.pause(6_000)])) === true;
  });
}

/** Whether the first node reports the member as drained. */
export const isDrained = ({ cluster }: VirtualNode, id: string): boolean =>
  cluster?.members.statusOf(id) === 'drained';

const injure: Readonly<Record<Injury, Injure>> = {
  ...injureDisk,
  kill: away((node) => node.kill()),
  restart: away((node) => node.stop()),
  cutPower: away((node) => node.cutPower()),
  loseDisk: away((node) => node.loseDisk()),
  /** Needs three voters. A node loses its disk while the other replica of one of its shards is down. */
  loseLastReplica: async (cluster) => {
    const shard = cluster.world.random.below(cluster.shape.shards);
    const inSync = (): readonly string[] => cluster.table.shards[shard]?.inSync ?? [];
    const down = cluster.node(cluster.world.oneOf(inSync()));
    down.kill();
    await cluster.until(`${down.id} is out of sync`, () => !inSync().includes(down.id));
    await awhile(cluster);
    const node = cluster.node(cluster.world.oneOf(inSync()));
    // No other node can know what this one has acknowledged without a quorum.
    await cluster.until(
      `${node.id} has a quorum`,
      () => !node.wasFrozenSince(cluster.world.clock.monotonicMs() - 5_000),
    );
    cluster.noteDestroyed(node.id);
    node.loseDisk();
    await Promise.all([down, node].map((one) => awhile(cluster).then(() => one.start())));
  },
  sicken: async (cluster, node) => {
    const { world, nodes } = cluster;
    const [name, { severities, infect }] = world.oneOf(
      Object.entries(sicknesses).filter(([one]) => one !== 'worker' || !node.isWitness),
    );
    const severity = world.oneOf(severities);
    cluster.note(`${name} of severity ${severity}`);
    const heal = infect(cluster, node, severity, world.oneOf(nodes.filter((one) => one !== node)));
    await awhile(cluster);
    heal();
  },
  crashWorker: async (cluster, node) => {
    for (let left = cluster.world.oneOf([1, 1, 3]); left > 0; left--) {
      node.crashWorker(cluster.world.random.below(node.threads.length));
      await cluster.pause(cluster.world.between(300, 3_000));
    }
  },
  deafen: async (cluster, { id }) => {
    cluster.network.deafen(id);
    await awhile(cluster);
    cluster.network.mend(id);
  },
  /** The copy is a snapshot of the running or the stopped node. Often the node is back before it is missed. */
  restoreCopy: async (cluster, node) => {
    const isStopped = cluster.world.random.below(2) === 0;
    if (isStopped) await node.stop();
    const copy = node.disk.copy();
    if (isStopped) await node.start();
    await awhile(cluster);
    await cluster.whole();
    await awhile(cluster);
    await cluster.whole();
    node.loseDisk(copy);
    await cluster.pause(cluster.world.between(0, cluster.world.oneOf([500, 15_000])));
    await node.start();
  },
  restartAll: async (cluster) => {
    const { world, nodes } = cluster;
    const isClean = world.random.below(3) > 0;
    await Promise.all(
      nodes.map((node) =>
        cluster.pause(world.between(0, 300)).then(() => (isClean ? node.stop() : node.kill())),
      ),
    );
    for (const node of shuffle([...nodes], world.random)) {
      await cluster.pause(world.between(0, world.oneOf([1_000, 15_000])));
      await node.start();
    }
  },
  // Sometimes long enough for retention to run.
  stepClock: (cluster, node) =>
    withWrongClock(cluster, node, () => cluster.pause(cluster.world.between(2_000, 70_000))),
  startWithWrongClock: async (cluster, node) => {
    // With two nodes, the other's clock is trusted only if that node has run a minute longer.
    if (cluster.nodes.length === 2) await cluster.pause(61_000);
    node.kill();
    await withWrongClock(cluster, node, () => node.start().then(() => awhile(cluster)));
  },
  pause: async (cluster, node) => {
    node.pause();
    await awhile(cluster);
    node.resume();
  },
  stallDisk: async (cluster, node) => {
    const ms = cluster.world.between(1_000, 12_000);
    node.disk.stalledUntilMs = cluster.world.clock.monotonicMs() + ms;
    await cluster.pause(ms);
  },
  cut: (cluster, node) => split(cluster, [node]),
  split: (cluster, node) => split(cluster, [node, cluster.world.oneOf(cluster.nodes)]),
  cutLink: async (cluster, node) => {
    const others = cluster.nodes.filter((one) => one !== node).map(({ id }) => id);
    cluster.network.cut(node.id, others.toSpliced(cluster.world.random.below(others.length), 1));
    await awhile(cluster);
    cluster.network.mend(node.id);
  },
  /** Needs three data nodes: an owner wakes after its successor has passed the shards on. */
  oversleep: async (cluster, node) => {
    const { id } = cluster.world.oneOf(cluster.withData.filter((one) => one !== node));
    node.pause();
    await setMember(cluster, id, 'draining');
    await cluster.until(`${id} owns nothing`, () =>
      cluster.table.shards.every(({ owner }) => owner !== id && owner !== node.id),
    );
    node.resume();
    await setMember(cluster, id, 'active');
  },
  /** All other nodes crash and are declared gone, but then return with their disks. */
  recover: async (cluster, node) => {
    const gone = cluster.nodes.filter((one) => one !== node);
    for (const one of gone) one.kill();
    await awhile(cluster);
    await cluster.until('the quorum is recovered', () =>
      node
        .use(({ recovery }) =>
          recovery.run(
            gone.map(({ id }) => id),
            true,
          ),
        )
        .then(
          () => true,
          () => false,
        ),
    );
    await awhile(cluster);
    await Promise.all(gone.map((one) => one.start()));
  },
  join: async (cluster) => {
    const node = cluster.add('node');
    await node.start();
    await cluster.until(`${node.id} has shards`, () =>
      cluster.table.shards.some(({ inSync }) => inSync.includes(node.id)),
    );
  },
  /** The node is stopped as soon as `cluster drain --wait` at a random node would return. */
  drain: async (cluster, node) => {
    const { id, isWitness } = node;
    if (isWitness) return;
    await setMember(cluster, id, 'draining');
    await cluster.until(`${id} is drained`, () => isDrained(cluster.world.oneOf(cluster.nodes), id));
    const beganMs = cluster.world.clock.monotonicMs();
    await node.stop();
    const absence = awhile(cluster).then(() => node.start());
    // One of two voters resigns when it stops. If another fault prevents that, its peer has no quorum until it returns.
    const isNeeded = cluster.nodes.length === 2 && cluster.causes.mayCostQuorum(beganMs);
    await (isNeeded ? cluster.causes.during('restart', absence) : absence);
    await setMember(cluster, id, 'active');
  },
  /** A node reaches only one peer, which is not the leader, continues with it, and then loses its disk. */
  loseAlone: async (cluster) => {
    const [node, other] = cluster.nodes.filter((one) => one.cluster?.raft.isLeader() !== true);
    if (node === undefined || other === undefined) return;
    cluster.network.cut(node.id, [other.id]);
    await cluster.pause(cluster.world.between(12_000, 22_000));
    node.loseDisk();
    cluster.network.mend(node.id);
    await awhile(cluster);
    await node.start();
  },
};

export function hurt(cluster: VirtualCluster, node: VirtualNode, injury: Injury): Promise<void> {
  cluster.note(`====== ${injury} ${node.id}`);
  return cluster.causes.during(
    injury,
    cluster.world.task(injury, () => injure[injury](cluster, node)),
  );
}
