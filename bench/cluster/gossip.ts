/**
 * Membership of 50 and of 500 nodes on virtual time, on a good network and on one that loses 5 % of the packets: what a node
 * sends while nothing happens, and how soon the others know that one died. Then a hundred nodes of which eight get their
 * messages through for 0.1 s in every 16: whom the others take for dead though it is well, beside SWIM without Lifeguard.
 */
import { isLiving } from '../../src/cluster/gossip/types.ts';
import type { Figure } from '../figure.ts';
import { GossipWorld, type Verdict } from './support/gossip_world.ts';

const settleMs = 10_000;
const quietMs = 30_000;
const deaths = 5;
const slowNodes = 8;

function start(
  nodes: number,
  gossip: ConstructorParameters<typeof GossipWorld>[0]['gossip'] = {},
): GossipWorld {
  const world = new GossipWorld({ nodes, gossip, seed: 7 });
  world.run(60_000, () => world.isComplete());
  return world;
}

function* quiet(world: GossipWorld, nodes: number, name: string): Generator<Figure> {
  // Earlier messages are still being gossiped for a while.
  world.run(world.nowMs + settleMs);
  const { messages, bytes } = world;
  const from = world.verdicts.length;
  world.run(world.nowMs + quietMs);
  const each = (count: number): number => count / nodes / (quietMs / 1_000);
  yield { figure: `${name}: messages`, value: each(world.messages - messages), unit: '/node/s' };
  yield { figure: `${name}: bytes`, value: each(world.bytes - bytes), unit: 'B/node/s' };
  const wrong = world.verdicts.slice(from).filter(({ state }) => !isLiving(state));
  yield { figure: `${name}: taken for dead though well`, value: wrong.length, unit: 'verdicts' };
}

/** Means over some deaths, one after another. */
function* dying(world: GossipWorld, nodes: number, killed: number, name: string): Generator<Figure> {
  const [suspectedMs, deadMs, knownMs] = [[0], [0], [0]] as [number[], number[], number[]];
  for (let death = 1; death <= deaths; death++) {
    const about = nodes - killed - death;
    const [atMs, from] = [world.nowMs, world.verdicts.length];
    world.kill(about);
    world.run(atMs + 60_000, () => world.believers(about, 'dead') === about);
    const first = (state: Verdict['state']): number =>
      (world.verdicts.slice(from).find((said) => said.about === about && said.state === state)?.atMs ??
        world.nowMs) - atMs;
    suspectedMs.push(first('suspect'));
    deadMs.push(first('dead'));
    knownMs.push(world.nowMs - atMs - first('dead'));
  }
  const mean = (times: readonly number[]): number => times.reduce((sum, ms) => sum + ms, 0) / deaths;
  yield { figure: `${name}: from a death to the first suspicion`, value: mean(suspectedMs), unit: 'ms' };
  yield {
    figure: `${name}: from a death to the first who takes it for dead`,
    value: mean(deadMs),
    unit: 'ms',
  };
  yield { figure: `${name}: from then until all know`, value: mean(knownMs), unit: 'ms' };
}

/** How often a healthy node took a healthy one for dead. */
function wronged(gossip: ConstructorParameters<typeof GossipWorld>[0]['gossip']): number {
  const nodes = 100;
  const healthy = nodes - slowNodes;
  const world = start(nodes, gossip);
  world.run(world.nowMs + settleMs);
  const from = world.verdicts.length;
  for (let slow = healthy; slow < nodes; slow++) world.slow(slow, 16_000, 100);
  world.run(world.nowMs + 60_000);
  return world.verdicts
    .slice(from)
    .filter(({ by, about, state }) => by < healthy && about < healthy && !isLiving(state)).length;
}

export default async function* gossip(): AsyncGenerator<Figure> {
  for (const nodes of [50, 500]) {
    const world = start(nodes);
    for (const [turn, loss] of [0, 0.05].entries()) {
      world.loss = loss;
      const name = `${nodes} nodes, ${loss * 100} % loss`;
      yield* quiet(world, nodes - turn * deaths, name);
      yield* dying(world, nodes, turn * deaths, name);
    }
  }
  yield {
    figure: `${slowNodes} of 100 slow: healthy nodes taken for dead`,
    value: wronged({}),
    unit: 'verdicts',
    peer: 'without Lifeguard',
    peerValue: wronged({ slownessMax: 0, suspicionMaxFactor: 1 }),
  };
}
