/** The faults of `torchring local --drill`. One at a time: the cluster recovers before the next. */
import { delay, pause, repeat, systemClock } from '../../../lib/base/index.ts';
import { ApiClient } from '../../client/api_client.ts';
import { requestRecovery } from '../cluster/recover_command.ts';
import type { DrillCluster } from './drill_cluster.ts';
import { type LocalNode, peerPorts } from './layout.ts';
import { clusterViewOf } from './wait.ts';

/** Long enough for the others to declare a node dead and take over its shards. */
const downMs = 10_000;
/** Long enough for a node to be demoted. */
const sickMs = 30_000;
const calmMs = 2_000;
const splitAttempts = 60;

interface Scene {
  readonly cluster: DrillCluster;
  readonly leader: LocalNode;
  /** The leader, if there is no other node. */
  readonly follower: LocalNode;
  readonly tell: (text: string) => void;
  readonly wait: () => Promise<void>;
  readonly signal: AbortSignal;
}

export const allFaults = [
  'kill',
  'pause',
  'split',
  'add',
  'restart',
  'wipe',
  'recover',
  'slow-node',
  'slow-disk',
  'cut-link',
  'flood',
] as const;
export type Fault = (typeof allFaults)[number];

const injectors: Readonly<Record<Fault, (scene: Scene) => Promise<void>>> = {
  async kill({ cluster, leader, tell, wait }) {
    tell(`> Killing the leader, ${leader.id}, with SIGKILL`);
    await cluster.end(leader, 'SIGKILL');
    await wait();
    tell(`> Starting ${leader.id} again`);
    cluster.start(leader);
  },
  async pause({ cluster, follower, tell, wait }) {
    tell(`> Pausing ${follower.id} with SIGSTOP`);
    cluster.signal(follower, 'SIGSTOP');
    await wait().finally(() => cluster.signal(follower, 'SIGCONT'));
    tell(`> Resumed ${follower.id}`);
  },
  async split({ follower, tell, signal }) {
    tell(`> Running "torchring cluster split --yes" at ${follower.id}`);
    const { runSplit } = await import('../cluster/split.ts');
    const client = await ApiClient.open({ url: `http://127.0.0.1:${follower.httpPort}` });
    const deps = { client, signal, clock: systemClock, out: () => undefined, error: () => undefined };
    try {
      // The handoffs after an earlier fault may outlast the catch-up.
      for (let left = splitAttempts; left > 0 && (await runSplit({}, deps)) !== 0; left--)
        await delay(systemClock, calmMs, signal);
      await runSplit({ yes: true }, deps);
    } finally {
      await client.close();
    }
  },
  async add({ cluster, tell }) {
    tell(`> Adding ${cluster.add().id}`);
  },
  async restart({ cluster, leader, tell }) {
    tell(`> Restarting the leader, ${leader.id}, with SIGTERM`);
    await cluster.end(leader, 'SIGTERM');
    cluster.start(leader);
  },
  async wipe({ cluster, follower, tell, wait }) {
    tell(`> Killing ${follower.id} and deleting its data directory`);
    await cluster.end(follower, 'SIGKILL');
    cluster.wipe(follower);
    await wait();
    tell(`> Starting ${follower.id} with an empty disk`);
    cluster.start(follower);
  },
  recover: loseQuorum,
  'slow-node': sickness(({ cluster, follower, tell }) => {
    tell(`> Letting ${follower.id} run for only 50 ms in every 800`);
    let isPaused = false;
    const toggle = (): void => {
      isPaused = !isPaused;
      cluster.signal(follower, isPaused ? 'SIGSTOP' : 'SIGCONT');
    };
    const timer = repeat(systemClock, () => (isPaused ? 750 : 50), toggle);
    return () => {
      timer.cancel();
      cluster.signal(follower, 'SIGCONT');
    };
  }),
  'slow-disk': sickness(({ cluster, leader, tell }) => {
    tell(`> Delaying each disk write of the leader, ${leader.id}, by a second`);
    cluster.impair(leader, { writeMs: 1_000 });
    return () => cluster.impair(leader, {});
  }),
  'cut-link': sickness(({ cluster, leader, follower, tell }) => {
    tell(`> Cutting the link between the leader, ${leader.id}, and ${follower.id}`);
    cluster.impair(leader, { cutPorts: peerPorts(follower) });
    cluster.impair(follower, { cutPorts: peerPorts(leader) });
    return () => {
      for (const node of [leader, follower]) cluster.impair(node, {});
    };
  }),
  async flood({ cluster: { urls }, tell, signal }) {
    const { flood, floodSenders } = await import('../../../tools/drill/index.ts');
    tell(`> Flooding the nodes with writes on ${floodSenders} connections`);
    const senders = await Promise.all(
      Array.from({ length: floodSenders }, (_, i) => ApiClient.open({ url: urls[i % urls.length] ?? '' })),
    );
    const end = new AbortController();
    void pause(systemClock, sickMs, signal).then(() => end.abort());
    const { accepted, refused, failed } = await flood(senders, systemClock, end.signal);
    await Promise.all(senders.map((sender) => sender.close()));
    tell(
      `> The flood has ended: ${accepted} requests were accepted, ${refused} got 503, and ${failed} failed`,
    );
  },
};

/** `begin` returns the function that ends the fault. */
function sickness(begin: (scene: Scene) => () => void): (scene: Scene) => Promise<void> {
  return async (scene) => {
    const { cluster, tell, signal } = scene;
    if (cluster.nodes.length < 3) return tell('> Skipping a fault that needs three nodes');
    await delay(systemClock, sickMs, signal).finally(begin(scene));
    tell('> The fault has ended');
  };
}

/** A drill must lose no sample, so the voters beyond what the replicas can make up for keep their samples. */
async function loseQuorum({ cluster, leader, tell, wait, signal }: Scene): Promise<void> {
  const view = await clusterViewOf(leader);
  const voters = cluster.nodes.filter(({ id }) => view?.controlGroup?.voters.includes(id));
  if (view === undefined || voters.length < 3)
    return tell('> Skipping the loss of the quorum, which needs three voters');
  const lost = [leader, ...voters.filter((node) => node !== leader)].slice(0, (voters.length + 1) / 2);
  const survivor = voters.find((node) => !lost.includes(node)) as LocalNode;
  const replicas = Math.min(...view.shards.map(({ inSync }) => inSync.length));
  await Promise.all(lost.map((node) => cluster.end(node, 'SIGKILL')));
  for (const [index, node] of lost.entries()) {
    const isWhole = index < replicas - 1;
    tell(`> Killed ${node.id}; deleting its ${isWhole ? 'data directory' : 'Raft log'}`);
    cluster.wipe(node, isWhole ? '' : 'control');
  }
  tell(`> Starting ${lost.map(({ id }) => id).join(' and ')} again`);
  for (const node of lost) cluster.start(node);
  await cluster.waitForProblem(survivor, 'quorum_lost', signal);
  await wait();
  tell(`> The quorum is lost for good; running "torchring cluster recover --yes" at ${survivor.id}`);
  await requestRecovery({ url: `http://127.0.0.1:${survivor.httpPort}` }, [], true);
}

/** Rejects when the signal is aborted, or the cluster does not recover. */
export async function injectFaults(
  cluster: DrillCluster,
  faults: readonly Fault[],
  tell: (text: string) => void,
  signal: AbortSignal,
): Promise<void> {
  const wait = (): Promise<void> => delay(systemClock, downMs, signal);
  for (const [index, fault] of faults.entries()) {
    await delay(systemClock, calmMs, signal);
    const leader = await cluster.leader(signal);
    const others = cluster.nodes.filter((node) => node !== leader);
    await injectors[fault]({
      cluster,
      leader,
      follower: others[index % others.length] ?? leader,
      tell,
      wait,
      signal,
    });
    await cluster.waitUntilInSync(signal);
    tell('> All nodes are in sync');
  }
}
